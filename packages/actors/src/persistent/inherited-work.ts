// Passes the timers and subscriptions that calls have set to a key's next activation, after a turn has timed out. That
// turn's handler may still run, so its actor ends, and the key gets a new one.
//
// Invariants:
// - What the expired turn has set is taken back first, and what `started` has set is left to its next run.
// - Timers and subscriptions keep their numbers, so a handle in the state and the publisher still know them.
// - The next actor has its own copies, as the refs of the ended one send nothing.
import { type SubscriptionData, unsubscribeAll } from '../core/feeds/actor-subscriptions.ts'
import { threadOf } from '../core/feeds/thread.ts'
import { METHOD_SHIFT, TIMED } from '../core/frames/message.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { WorkOrigin } from '../core/turns/extra.ts'
import type { TakenMessage } from '../core/turns/queues/mailbox.ts'
import { nextPeriod, UserTimer } from '../core/turns/self-calls.ts'
import type { Activation } from './activation.ts'

/** By shard and key: the work that waits for the key's next actor. */
const waiting = new WeakMap<Cell, Map<string, InheritedWork>>()

export class InheritedWork {
  readonly #timerCount: number
  readonly #origins: Map<string, WorkOrigin>
  readonly #timers: UserTimer[]
  readonly #subscriptions: SubscriptionData[]
  /** The events that have arrived, and whose handlers have not run. */
  readonly #events: [method: number, args: unknown[]][] = []

  /** Takes the work from an actor whose incarnation is about to end. */
  constructor(activation: Activation) {
    const { cell, core } = activation
    const { methods } = core.platform
    const { timerCount, origins, timers, subscriptions, systemQueue } = cell.extra!
    const isOfCall = (handler: string): boolean => origins?.get(handler) === 'message'
    this.#timerCount = timerCount
    this.#origins = new Map(origins)
    this.#timers = [...(timers?.values() ?? [])].filter(one => one.isAwaited || isOfCall(methods.text(one.method)))
    this.#subscriptions = [...(subscriptions ?? [])].filter(([, one]) => one.isAwaited ?? isOfCall(one.method))
    for (const [token] of this.#subscriptions) subscriptions!.delete(token)
    activation.bypass(() => unsubscribeAll(cell))
    const handlers = new Set(this.#subscriptions.map(([, { method }]) => methods.intern(method)))
    for (const call = {} as TakenMessage; systemQueue !== undefined && systemQueue.count > 0;) {
      systemQueue.take(call)
      const method = call.head >> METHOD_SHIFT
      if ((call.head & TIMED) === 0 && handlers.has(method)) this.#events.push([method, call.argument as unknown[]])
    }
  }

  /** Keeps the work for the next actor that this shard spawns for the key. Returns false if there is none. */
  leaveAt(shard: Cell, key: string): boolean {
    if (this.#timers.length + this.#subscriptions.length === 0) return false
    waiting.set(shard, (waiting.get(shard) ?? new Map<string, InheritedWork>()).set(key, this))
    return true
  }
  static takeFor({ parent, extra }: Cell): InheritedWork | undefined {
    const byKey = parent?.cell && waiting.get(parent.cell as Cell)
    const work = byKey?.get(extra!.as!.key)
    byKey?.delete(extra!.as!.key)
    return work
  }

  /** Call this before `started`, which then renews the equal timers and subscriptions, as after a move. */
  resumeIn(cell: Cell): void {
    const { core } = cell
    const extra = cell.extra!
    const now = core.platform.now()
    extra.timerCount = Math.max(extra.timerCount, this.#timerCount)
    extra.origins = this.#origins
    for (const old of this.#timers) {
      const [number, , args, period] = old.data()
      const timer = new UserTimer(cell, number, old.method, core.copyFor(args, cell) as unknown[], period)
      timer.ms = old.ms
      timer.isAwaited = old.isAwaited
      ;(extra.timers ??= new Map()).set(number, timer)
      core.timers.set(timer, period === undefined || old.due > now ? old.due : nextPeriod(old.due, period, now))
    }
    const subscriptions = core.copyFor(this.#subscriptions, cell) as SubscriptionData[]
    threadOf(cell).feeds.take(cell, [undefined, subscriptions], false)
    for (const [method, args] of this.#events) cell.notify(method, core.copyFor(args, cell) as unknown[])
  }
  /** A `started` hook may set a call's timer again from the state, with the time that is left. That one replaces it. */
  onStarted({ extra }: Cell): void {
    const timers = [...(extra!.timers?.values() ?? [])]
    const isNew = ({ number }: UserTimer): boolean => number > this.#timerCount
    const renewed = new Set(timers.filter(isNew).map(({ method }) => method))
    for (const timer of timers) if (!isNew(timer) && renewed.has(timer.method)) timer.cancel()
  }
}
