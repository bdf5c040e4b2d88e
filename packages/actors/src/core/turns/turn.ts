// A turn: one run of a handler, from taking the message until the handler's promise settles.
//
// Invariants:
// - Synchronous handlers reuse the thread's spare Turn. A handler that returns a promise keeps it, and the thread
//   allocates a new spare.
// - An open turn is stored in its cell (`turn`, or `concurrentTurns`), and is a timer for its own time limit.
// - Once a turn has `ended`, nothing that its handler does has any effect.
import type { Asker, From } from '../actors/ask.ts'
import { Chain } from '../actors/chain.ts'
import { Address } from '../actors/address.ts'
import type { NestedAsk } from './work/background.ts'
import type { CancellableAsk } from './cancellation/cancellable-ask.ts'
import type { Cell } from './cell.ts'
import type { TakenMessage } from './queues/mailbox.ts'
import type { Method } from '../behaviors/protocol.ts'
import { TimerNode } from '../timers.ts'
import { ASKED, MANY_ARGUMENTS } from '../frames/message.ts'
import type { Shields } from './cancellation/shields.ts'

/** The members of a handler's `ctx` that the runtime uses to end or abort it (core/context/context.ts). */
export interface TurnContext {
  /** True once the context's turn, or its actor's incarnation, has ended. */
  readonly isEnded: boolean
  /** Set in the context of a cancellable turn that handles an ask. */
  cancellation?: CancellableAsk
  end(): void
  /** Invalidates the context and aborts its signal, to notify a handler that may still be running. */
  revoke(): void
  /** Invalidates the context while its actor is offered to another thread. `reopen` undoes that. */
  suspend(): void
  reopen(cell: Cell): void
  /** Aborts the signal of a suspended context, as its actor goes on without it. */
  cut(): void
  /** True if the user's code has taken `signal`. */
  readonly isSignalTaken: boolean
  /** True if a move has aborted the signal, or has failed any code of this context. */
  readonly hasInterrupted: boolean
  noteInterrupted(): void
  /** Aborts the signal because the actor is about to stop, or the turn is cancelled. Later readers of the signal see the abort too. */
  abort(reason: Error): void
  /** Aborted when the actor stops or restarts, or when its turn exceeds its time limit. */
  readonly signal: AbortSignal
  /** The same signal, for work that is recorded, and so is known to suffer from a move. */
  readonly lifeSignal: AbortSignal
}

export class Turn extends TimerNode implements TakenMessage {
  head = 0
  from: From = undefined
  argument: unknown = undefined
  /** The bytes that the argument counts against a mailbox's limit. */
  bytes = 0
  cell!: Cell
  method!: Method
  /** The turn's sequence number within its actor. With the actor's address, it identifies the turn in a call chain. */
  serial = 0
  ended = true
  /** For a hook: the continuation, which receives the error that the hook threw, or its return value. */
  after: ((error: unknown, value: unknown) => void) | undefined = undefined
  /** Set if the handler has forwarded the message, or deferred the reply with `ctx.later()`. */
  fate: 'forwarded' | 'later' | undefined = undefined
  /** A separate `ctx` for this handler call, if it is cancellable, or may run concurrently with others. */
  context: TurnContext | undefined = undefined
  /** True while a wrapper has the call, and has not passed it on. A persistent actor resets it for each turn. */
  isIntercepted = false
  /** The turn's asks that have inherited its deadline, and may be open. */
  nested: NestedAsk[] | undefined = undefined
  /** True once the turn has called `ctx.pipe`, so that not all of its code is awaited. */
  hasPiped = false
  /**
   * Set by a queue in which its ask has waited long. It is called if the turn ends at the deadline or later. A handler that
   * stops at its deadline leaves the next ask a moment to start, so none would ever expire in the queue itself.
   */
  onLateEnd: ((now: number) => void) | undefined = undefined
  /** Set once a goroutine's body or a cancellable turn has called `ctx.shield`. */
  shields: Shields | undefined = undefined
  /** Set while the turn must stay open, until the publisher confirms a subscription that the turn has made. */
  subscribing: Promise<void> | undefined = undefined
  #chain: Chain | undefined = undefined

  get asker(): Asker | undefined {
    return (this.head & ASKED) !== 0 ? (this.from as Asker) : undefined
  }
  get sender(): Address | undefined {
    const from = this.from
    return from instanceof Address ? from : from?.sender
  }
  /** The caller's identity, if the message carries one as its first argument. */
  get caller(): unknown {
    if (!this.method.hasCaller) return undefined
    return (this.head & MANY_ARGUMENTS) !== 0 ? (this.argument as unknown[])[0] : this.argument
  }
  /** The call chain for asks made in this turn: the turn itself, followed by the turns that wait for it. */
  get chain(): Chain {
    return (this.#chain ??= new Chain(this.cell.address, this.serial, this.method.name, this.asker?.chain))
  }

  /** True if the turn may have sent an ask, and false if it certainly has not. */
  get mayHaveSentAsk(): boolean {
    return this.#chain !== undefined
  }

  /** Marks the message as forwarded: the asker then waits for the new receiver, and no longer for this turn. */
  forwarded(): void {
    if ((this.head & ASKED) !== 0) this.from = (this.from as Asker).sender
    this.head &= ~ASKED
    this.fate = 'forwarded'
    this.#chain = undefined
  }

  /**
   * Prepares a running turn for a long wait: lifts its time limit, and with `interleave` lets other turns run meanwhile.
   * Returns the `ctx` for the rest of the turn.
   */
  prolong(interleave: boolean): TurnContext {
    this.method = { ...this.method, limit: Infinity, ...(interleave && { interleave, readonly: false }) }
    return (this.context ??= this.cell.core.contextOf(this.cell, this))
  }

  /** Releases the message, and resets the turn for reuse. */
  clear(): void {
    this.fate = undefined
    this.from = undefined
    this.argument = undefined
    this.after = undefined
    this.context?.cancellation?.release()
    this.context?.end()
    this.context = undefined
    this.hasPiped = false
    this.onLateEnd = undefined
    this.shields = undefined
    this.subscribing = undefined
    this.#chain = undefined
    this.ended = true
  }

  fire(): void {
    this.cell.expire(this)
  }
}

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  if (typeof value !== 'object' || value === null) return false
  try {
    return typeof (value as PromiseLike<unknown>).then === 'function'
  } catch {
    return false // A user's `then` getter threw. The error surfaces when the value is copied.
  }
}

/** True while the actor's `started` hook runs, but not in a handler that happens to be named `started`. */
export const isInStartedHook = ({ turn }: Cell): boolean => turn?.after !== undefined && turn.method.name === 'started'

export function openTurns({ extra, turn }: Cell): Turn[] {
  const turns = [...(extra?.concurrentTurns ?? [])]
  if (turn !== undefined) turns.push(turn)
  return turns
}
