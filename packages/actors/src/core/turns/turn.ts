// One handler run: from the message taken to the handler's promise settled.
//
// Invariants: a thread has one spare turn that synchronous handlers use one after the other; a handler that returns a
// promise keeps its turn and the thread makes a new spare. An open turn is in its cell (`turn`, or `beside` for those
// that run beside others) and is a node of the timers until its limit. Once `ended`, whatever its handler does is void.
import { type Asker, Chain, type From } from '../actors/ask.ts'
import { Address } from '../actors/address.ts'
import type { Cell } from './cell.ts'
import type { Taken } from './mailbox.ts'
import type { Method } from '../behaviors/protocol.ts'
import { TimerNode } from '../timers.ts'
import { ASKED, MANY_ARGUMENTS } from '../frames/message.ts'

/** What handlers get as `ctx`, as its turns see it (core/context/context.ts). */
export interface TurnContext {
  /** Its turn, or its actor's life, is over. */
  readonly over: boolean
  end(): void
  /** The same, while a handler may still run: its signal tells it. */
  revoke(): void
  /** Its actor is to end: the signal tells, also whoever looks at it only now. */
  abort(reason: Error): void
  /** Aborted when the actor stops, restarts, or its turn is past its limit. */
  readonly signal: AbortSignal
}

export class Turn extends TimerNode implements Taken {
  head = 0
  from: From = undefined
  argument: unknown = undefined
  /** What the argument counts for in a mailbox. */
  bytes = 0
  cell!: Cell
  method!: Method
  /** Counts the actor's turns: with the actor it names this turn in a call chain. */
  serial = 0
  ended = true
  /** For a hook (started, stopping): what comes after it, with the error it threw, or what it returned. */
  after: ((error: unknown, value: unknown) => void) | undefined = undefined
  /** What has become of its message, or its reply, before its end. */
  fate: 'forwarded' | 'later' | undefined = undefined
  /** Its own context, where the handler may run beside others. */
  context: TurnContext | undefined = undefined
  #chain: Chain | undefined = undefined

  get asker(): Asker | undefined {
    return (this.head & ASKED) !== 0 ? (this.from as Asker) : undefined
  }
  get sender(): Address | undefined {
    const from = this.from
    return from instanceof Address ? from : from?.sender
  }
  /** Who calls, where its message says so: as its first argument. */
  get caller(): unknown {
    if (!this.method.hasCaller) return undefined
    return (this.head & MANY_ARGUMENTS) !== 0 ? (this.argument as unknown[])[0] : this.argument
  }
  /** Who waits for what this turn asks: the turn itself, then whoever waits for it. */
  get chain(): Chain {
    return (this.#chain ??= new Chain(this.cell.address, this.serial, this.method.name, this.asker?.chain))
  }

  /** Its message has been forwarded: from now on nobody waits for this turn, nor for what it asks. */
  forwarded(): void {
    if ((this.head & ASKED) !== 0) this.from = (this.from as Asker).sender
    this.head &= ~ASKED
    this.fate = 'forwarded'
    this.#chain = undefined
  }

  /** Lets go of the message. */
  clear(): void {
    this.fate = undefined
    this.from = undefined
    this.argument = undefined
    this.after = undefined
    this.context?.end()
    this.context = undefined
    this.#chain = undefined
    this.ended = true
  }

  fire(): void {
    this.cell.expire(this)
  }
}
