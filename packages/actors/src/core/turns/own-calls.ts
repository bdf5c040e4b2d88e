// What calls handlers of an actor by itself: its timers, and the ends of those that it watches.
//
// Invariants: each is data but for its cell, so it goes along where the actor moves, and is in its checkpoints. Due, it
// waits for its turn, with copies of its arguments made only then.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import type { Cell } from './cell.ts'
import type { ActorId } from '../errors.ts'
import type { RoutedRef } from '../actors/keyed-ref.ts'
import { Moment } from '../values/local-numbers.ts'
import { TimerNode } from '../timers.ts'

/**
 * A call that the actor asked for of one of its own handlers. Due, it waits for its turn, and can be cancelled until
 * then.
 */
export interface OwnCall {
  readonly method: number
  readonly cancelled: boolean
  /** Its turn has come: the arguments, the handler's own, so that it may change them. */
  take(): unknown[]
}

/** A timer, as it goes to another thread, or node. */
export type TimerData = [
  number: number,
  method: string,
  args: unknown[],
  period: number | undefined,
  due: Moment,
  set: boolean,
  waiting: boolean,
]

export class UserTimer extends TimerNode implements OwnCall {
  readonly cell: Cell
  readonly number: number
  readonly method: number
  readonly #args: unknown[]
  /** ms between two calls; undefined for one call. */
  readonly #period: number | undefined
  cancelled = false
  #waiting = false
  constructor(cell: Cell, number: number, method: number, args: unknown[], period: number | undefined) {
    super()
    this.cell = cell
    this.number = number
    this.method = method
    this.#args = args
    this.#period = period
  }

  data(): TimerData {
    // not by its slot: it may be one of several that fire just now
    const set = this.#period !== undefined || !this.#waiting
    const method = this.cell.core.platform.methods.text(this.method)
    return [this.number, method, this.#args, this.#period, new Moment(this.due), set, this.#waiting]
  }
  static of(cell: Cell, [number, method, args, period, due, set, waiting]: TimerData): UserTimer {
    const timer = new UserTimer(cell, number, cell.core.platform.methods.intern(method), args, period)
    timer.due = due.at
    timer.#waiting = waiting
    timer.idle = !set
    return timer
  }
  /** It came without being in the wheel: it has fired, and waits for its turn. */
  idle = false

  fire(): void {
    const { cell } = this
    const period = this.#period
    cell.extra!.touch()
    if (period !== undefined) {
      const now = cell.core.platform.now()
      cell.core.timers.set(this, this.due + period * Math.max(1, Math.ceil((now - this.due) / period)))
      // A slow actor is called once for all the times it missed, so that its timers cannot pile up.
      if (this.#waiting) return
    }
    this.#waiting = true
    cell.remind(this)
  }

  take(): unknown[] {
    this.#waiting = false
    this.cell.extra!.touch()
    if (this.#period === undefined) this.cell.extra!.timers!.delete(this.number)
    return this.#args.map(argument => this.cell.core.copyFor(argument, this.cell))
  }
}

/** How an actor ended: the last argument that the handler of `ctx.watch` gets. */
export interface Ended {
  /** The id of the actor. */
  readonly actor: ActorId
  /** `'stopped'`, `'faulted'`, or `'lost'` with its thread or node. */
  readonly why: 'stopped' | 'faulted' | 'lost'
  /** What went wrong, if anything did. */
  readonly error?: string
}

/** A watch, as it goes to another thread, or node. */
export type WatchData = [ref: ActorRef, method: string, args: readonly unknown[], how: Ended | undefined]
/** What a watcher wants to hear: which of its handlers to call, and with what. It lasts until that call's turn. */
export class Watch implements OwnCall {
  readonly cell: Cell
  readonly address: Address
  readonly method: number
  readonly #args: readonly unknown[]
  /** Known once the actor has ended. */
  how: Ended | undefined = undefined
  /** Set by a host that watches for the actor of this ref. It does not move with the watch. */
  onBehalfOf: RoutedRef | undefined = undefined
  cancelled = false

  constructor(cell: Cell, address: Address, method: number, args: readonly unknown[]) {
    this.cell = cell
    this.address = address
    this.method = method
    this.#args = args
  }
  take(): unknown[] {
    const { cell } = this
    cell.extra!.watching!.delete(this.address.id)
    cell.extra!.touch()
    return [...this.#args.map(argument => cell.core.copyFor(argument, cell)), { ...this.how }]
  }
  data(): WatchData {
    const method = this.cell.core.platform.methods.text(this.method)
    return [new ActorRef(this.address, undefined), method, this.#args, this.how]
  }
  static of(cell: Cell, [{ address }, method, args, how]: WatchData): Watch {
    const watch = new Watch(cell, address, cell.core.platform.methods.intern(method), args)
    watch.how = how
    return watch
  }
}
