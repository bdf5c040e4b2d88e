// Lets `started` set its timers and subscriptions again after a move, an upgrade or a revival, without doubling them.
//
// Invariants:
// - Timers are equal in handler, arguments and ms. Subscriptions are equal in publisher, event, handler and arguments.
// - What the actor has brought stays as it is: a timer keeps its due time and number, a subscription its position.
// - Each of those stands for one call in a run of the hook, so two equal calls make two timers.
import type { Chan } from '../channels/channel.ts'
import type { SubscriptionWire } from '../turns/actor-feed.ts'
import type { Cell } from '../turns/cell.ts'
import type { UserTimer } from '../turns/self-calls.ts'
import { isInStartedHook, type Turn } from '../turns/turn.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import { describeArguments } from './argument-text.ts'

interface TimerHandle {
  readonly timer: number
}
/** The handler of a timer or subscription, and the other values in which equal ones agree. */
type Call = readonly [handler: number | string, ...rest: unknown[]]

/** Timers or subscriptions, by their calls. Only those of a handler that the hook names have their arguments read. */
class CallIndex<Work> {
  readonly #core: unknown
  readonly #callOf: (work: Work) => Call
  readonly #unread: Map<Call[0], Work[]>
  readonly #byText = new Map<string, Set<Work>>()
  readonly #channelNumbers = new Map<Chan, number>()

  constructor(core: unknown, all: Iterable<Work>, callOf: (work: Work) => Call) {
    this.#core = core
    this.#callOf = callOf
    this.#unread = Map.groupBy(all, work => callOf(work)[0])
  }
  /** Returns those with an equal call, oldest first. The caller deletes the one that it takes. */
  equalTo(work: Work): Set<Work> | undefined {
    const [handler] = this.#callOf(work)
    for (const unread of this.#unread.get(handler) ?? []) {
      const text = this.#textOf(unread)
      if (text !== undefined) this.#byText.set(text, (this.#byText.get(text) ?? new Set<Work>()).add(unread))
    }
    this.#unread.delete(handler)
    return this.#byText.size === 0 ? undefined : this.#byText.get(this.#textOf(work) ?? '')
  }
  #textOf(work: Work): string | undefined {
    const numbers = this.#channelNumbers
    const { text, channels } = describeArguments(this.#core, this.#callOf(work))
    for (const channel of channels) if (!numbers.has(channel)) numbers.set(channel, numbers.size)
    return text && `${text} ${channels.map(channel => numbers.get(channel)).join()}`
  }
}

/** One run of `started`: what the actor had before it, and what the hook has done with that. */
interface HookRun {
  readonly timers: CallIndex<UserTimer>
  readonly subscriptions: CallIndex<SubscriptionWire>
  /** A persistent actor still lists these, until the hook commits. */
  readonly cancelled: Set<UserTimer>
  /** By a renewed timer's number: the handle that the hook has got for it, and whether it has cancelled the earlier one. */
  readonly renewed: Map<number, { readonly handle: TimerHandle; isRestarted: boolean }>
}
const runs = new WeakMap<Turn, HookRun>()

/** The record is made at the hook's first use of a timer or a subscription, when all of them are from before. */
function hookRunOf(cell: Cell): HookRun | undefined {
  if (!isInStartedHook(cell) || managesOwnWork(cell)) return undefined
  const { core, extra, turn } = cell
  const run = runs.get(turn!) ?? {
    timers: new CallIndex<UserTimer>(core, extra!.timers?.values() ?? [], timer => timer.call),
    subscriptions: new CallIndex(core, extra!.subscriptions?.values() ?? [], callOfSubscription),
    cancelled: new Set(),
    renewed: new Map(),
  }
  runs.set(turn!, run)
  return run
}
const callOfSubscription = ({ method, to, name, args }: SubscriptionWire): Call => [method, to.id, name, args]

/** Returns a handle of the timer that stands for `wanted`, if `started` is running and the actor has brought one. */
export function renewTimer(cell: Cell, wanted: UserTimer): TimerHandle | undefined {
  const run = hookRunOf(cell)
  const equal = run?.timers.equalTo(wanted)
  if (run === undefined || equal === undefined) return undefined
  // A node of 0.8.0 does not pass on the ms of `ctx.after`. They were at least the time that is left.
  const latest = cell.core.platform.now() + wanted.ms!
  const isEqual = (timer: UserTimer): boolean => (timer.ms === undefined ? timer.due <= latest : timer.ms === wanted.ms)
  // A hook that has cancelled a timer replaces that one, and not a further one that is equal.
  const cancelled = run.cancelled.values().find(timer => equal.has(timer) && isEqual(timer))
  const found = cancelled ?? equal.values().find(isEqual)
  if (found === undefined) return undefined
  equal.delete(found)
  if (run.cancelled.delete(found)) return undefined
  found.ms = wanted.ms
  const handle = { timer: found.number }
  run.renewed.set(found.number, { handle, isRestarted: false })
  return handle
}

/**
 * Called for `ctx.cancel`. Returns true if the timer must stay, as `started` has renewed it and now cancels only the
 * earlier one. Its time then counts from now.
 */
export function survivesCancel(cell: Cell, timer: UserTimer, handle: TimerHandle): boolean {
  const run = hookRunOf(cell)
  const renewal = run?.renewed.get(timer.number)
  if (renewal === undefined || renewal.handle === handle) {
    run?.cancelled.add(timer)
    run?.renewed.delete(timer.number) // or a cancel through the earlier handle would restart it
    return false
  }
  if (!renewal.isRestarted) timer.restart()
  return (renewal.isRestarted = true)
}

/** True if `started` is running, and the actor has brought a subscription that stands for `wanted`. */
export function renewSubscription(cell: Cell, wanted: SubscriptionWire): boolean {
  const equal = hookRunOf(cell)?.subscriptions.equalTo(wanted)
  return equal !== undefined && equal.delete(equal.values().next().value!)
}
