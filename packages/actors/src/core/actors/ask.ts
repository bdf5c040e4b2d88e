// An ask from the asker's side, and the same ask as the asked actor sees it.
//
// Invariants: an Ask settles once, by whichever comes first of reply, failure, deadline, abort and the asker's end;
// what comes later finds `settled`, and only `onLateReply` sees it.
// It has a number in the thread's table only while something outside this thread's
// heap (a frame, a late reply) may refer to it; a late reply may refer to it for ever, so the numbers count up and come
// again only after 2^31 others. The chain lists who waits for whom, innermost first; entries name (actor, turn), so an
// ended turn is no cycle.
import { Aborted, Expired, type Ran, type TroupeError } from '../errors.ts'
import type { Address } from './address.ts'
import { TimerNode } from '../timers.ts'
import type { ActorThread } from './thread.ts'
import { addKey } from './keys.ts'

export class Chain {
  readonly actor: Address
  readonly turn: number
  readonly method: string
  readonly outer: Chain | undefined
  readonly length: number
  constructor(actor: Address, turn: number, method: string, outer: Chain | undefined) {
    this.actor = actor
    this.turn = turn
    this.method = method
    this.outer = outer
    this.length = outer === undefined ? 1 : outer.length + 1
  }
}

/** Who has sent a message: the ask that waits for the reply, or who told. */
export type From = Asker | Address | undefined

/** Where the reply to a message goes: an Ask of this thread, or one of another (RemoteAsk). */
export interface Asker {
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  /** When the asker stops waiting, by the platform's clock. */
  readonly until: number
  readonly settled: boolean
  begin(): void
  /** Its message has been forwarded: it waits for that actor now. */
  goesTo(to: Address): void
  /** Replies in the name of a handler; a value that cannot travel fails the ask. */
  reply(value: unknown, from: Address, method: string): void
  fail(error: TroupeError): void
  /** The ask as data, for a reply that is given later: the thread that waits and the ask's number there. */
  handle(): { thread: number; number: number }
}

/** What an ask knows of the ref of a key (keyed-ref.ts). */
export interface KeyedTarget {
  readonly id: string
  readonly userKey: string | undefined
}

/** What few asks have. It is apart, as each field of an Ask costs every ask time. */
class Hooks {
  unfollow: (() => void) | undefined = undefined
  onLateReply: ((value: unknown) => void) | undefined = undefined
  /** The ask's number while a late reply is expected. */
  lateNumber = -1
}

export class Ask extends TimerNode implements Asker {
  readonly core: ActorThread
  /** Whom it waits for: whoever was asked, or got the message from there. */
  target: Address
  readonly method: string
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  until = 0
  number = -1
  settled = false
  /** Whether the handler has begun, where this thread can know it. */
  ran: Ran = 'no'
  /** The ref of a group through which it was asked. */
  via: KeyedTarget | undefined = undefined
  #resolve!: (value: unknown) => void
  #reject!: (error: unknown) => void
  #hooks: Hooks | undefined = undefined

  constructor(
    core: ActorThread,
    target: Address,
    method: string,
    sender: Address | undefined,
    chain: Chain | undefined,
  ) {
    super()
    this.core = core
    this.target = target
    this.method = method
    this.sender = sender
    this.chain = chain
  }

  promise(): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
  }

  /** Fails with Aborted as soon as the signal is aborted. */
  follow(signal: AbortSignal): void {
    const abort = (): void => {
      const about = { actor: this.target.id, method: this.method, ran: this.ran, cause: signal.reason }
      this.#giveUp(new Aborted(`${this.target.id}.${this.method}: the ask's signal was aborted`, about))
    }
    if (signal.aborted) return abort()
    signal.addEventListener('abort', abort, { once: true })
    ;(this.#hooks ??= new Hooks()).unfollow = () => signal.removeEventListener('abort', abort)
  }

  /** `listener` gets a reply that comes after the deadline or the abort. */
  onLateReply(listener: (value: unknown) => void): void {
    ;(this.#hooks ??= new Hooks()).onLateReply = listener
  }
  get #lateNumber(): number {
    return this.#hooks?.lateNumber ?? -1
  }

  begin(): void {
    this.ran = 'unknown'
  }

  goesTo(to: Address): void {
    this.target = to
  }

  handle(): { thread: number; number: number } {
    if (this.number < 0 && !this.settled) this.number = this.core.asks.add(this)
    return { thread: this.core.platform.thread, number: this.settled ? this.#lateNumber : this.number }
  }

  /** The value must already belong to the asker. */
  settle(value: unknown): void {
    if (this.settled) return this.#late(value)
    this.#close()
    this.#resolve(value)
  }

  reply(value: unknown, from: Address): void {
    if (this.settled) return this.#late(value)
    const type = typeof value
    if ((type === 'object' && value !== null) || type === 'function' || type === 'symbol') {
      try {
        value = this.core.copyFor(value, this.sender?.present)
      } catch (error) {
        return this.fail(
          this.core.failures.unsendable(error, `the reply of ${this.method}`, from.id, this.method, 'yes'),
        )
      }
    }
    this.settle(value)
  }

  #late(value: unknown): void {
    if (this.#lateNumber >= 0) this.#hooks!.onLateReply!(value)
  }

  fail(error: TroupeError): void {
    if (this.settled) return
    this.#close()
    if (this.via !== undefined) addKey(error, this.via.userKey, this.via.id)
    this.#reject(error)
  }

  fire(): void {
    const waited = Math.round(this.until - this.begun)
    const whom = this.sender === undefined ? '' : ` to ${this.sender.id}`
    const hint = this.ran === 'no' ? 'its handler had not begun, and will not run' : 'the handler may still run'
    const text = `${this.target.id}.${this.method}: no reply${whom} within ${waited} ms; ${hint}`
    this.#giveUp(new Expired(text, { actor: this.target.id, method: this.method, ran: this.ran }))
  }
  /** Fails although a reply may still come. */
  #giveUp(error: TroupeError): void {
    if (this.settled) return
    const number = this.#hooks?.onLateReply === undefined || this.ran === 'no' ? -1 : this.handle().number
    this.fail(error)
    if (number >= 0) this.core.asks.expectLate((this.#hooks!.lateNumber = number), this)
  }
  begun = 0

  #close(): void {
    this.settled = true
    const core = this.core
    if (this.slot >= 0) core.timers.clear(this)
    if (this.number >= 0) core.asks.remove(this)
    this.#hooks?.unfollow?.()
  }
}

const FEWEST_SLOTS = 64
const LAST_NUMBER = 2 ** 31 - 1
const MAX_LATE_ASKS = 10_000

/**
 * The asks of a thread that have a number. An ask's slot is the low bits of its number; a number whose slot is taken,
 * by an ask that waits for long, is passed over. At most half of the slots are taken, so that few are.
 */
export class Asks {
  #slots: (Ask | undefined)[] = new Array<Ask | undefined>(FEWEST_SLOTS).fill(undefined)
  #mask = FEWEST_SLOTS - 1
  #last = -1
  /** Asks that have given up and want to see a late reply, the oldest first. Nothing waits for them. */
  readonly #late = new Map<number, Ask>()
  /** How many are waiting for another thread. */
  size = 0

  /** Gives an ask its number. */
  add(ask: Ask): number {
    if (this.size * 2 > this.#mask) this.#grow()
    do this.#last = (this.#last + 1) & LAST_NUMBER
    while (this.#slots[this.#last & this.#mask] !== undefined)
    this.#slots[this.#last & this.#mask] = ask
    this.size++
    return this.#last
  }

  find(number: number): Ask | undefined {
    const ask = this.#slots[number & this.#mask]
    return ask !== undefined && ask.number === number ? ask : undefined
  }

  expectLate(number: number, ask: Ask): void {
    this.#late.set(number, ask)
    if (this.#late.size > MAX_LATE_ASKS) this.#late.delete(this.#late.keys().next().value!)
  }
  /** The ask that a reply has come for, also if the reply is late. */
  forReply(number: number): Ask | undefined {
    const ask = this.find(number) ?? this.#late.get(number)
    if (ask?.settled === true) this.#late.delete(number)
    return ask
  }

  remove(ask: Ask): void {
    this.#slots[ask.number & this.#mask] = undefined
    ask.number = -1
    this.size--
  }

  /** Those that wait for an actor. */
  to(address: Address): Ask[] {
    return [...this].filter(ask => ask.target.equals(address))
  }
  *[Symbol.iterator](): Iterator<Ask> {
    for (const ask of this.#slots) if (ask !== undefined) yield ask
  }

  #grow(): void {
    const old = this.#slots
    this.#mask = old.length * 2 - 1
    this.#slots = new Array<Ask | undefined>(old.length * 2).fill(undefined)
    for (const ask of old) if (ask !== undefined) this.#slots[ask.number & this.#mask] = ask
  }
}
