// Passes the timers, subscriptions, watches, pipes and children of earlier calls to a key's next activation, after a turn
// has timed out. That turn's handler may still run, so its actor ends, and the key gets a new one.
//
// Invariants:
// - What the expired turn has set is taken back first, and what `started` has set is left to its next run.
// - Timers and subscriptions keep their numbers, so a handle in the state and the publisher still know them.
// - The work is plain data in the first message to the next actor, so it follows a shard that has moved.
import { ActorRef } from '../core/actors/ref.ts'
import { WAKE } from '../core/behaviors/built-in.ts'
import { type SubscriptionData, unsubscribeAll } from '../core/feeds/actor-subscriptions.ts'
import { threadOf } from '../core/feeds/thread.ts'
import { METHOD_SHIFT, TIMED } from '../core/frames/message.ts'
import * as deathWatch from '../core/supervision/death-watch.ts'
import { childLabel } from '../core/supervision/standing-work.ts'
import type { Cell } from '../core/turns/cell.ts'
import { unlink, type WorkOrigin } from '../core/turns/extra.ts'
import type { TakenMessage } from '../core/turns/queues/mailbox.ts'
import { nextPeriod, type TimerData, UserTimer, type WatchData } from '../core/turns/self-calls.ts'
import type { Activation } from './activation.ts'

export interface InheritedWork {
  readonly timerCount: number
  readonly origins: [name: string, origin: WorkOrigin][]
  readonly timers: [data: TimerData, ms: number | undefined, isAwaited: boolean][]
  readonly subscriptions: SubscriptionData[]
  readonly watches: WatchData[]
  readonly children: ActorRef[]
  /** The events and `ctx.pipe` results that have arrived at the old activation, and whose handlers have not run. */
  readonly calls: [method: string, args: unknown[]][]
}

export const hasAnyWork = ({ timers, subscriptions, watches, children, calls }: InheritedWork): boolean =>
  [timers, subscriptions, watches, children, calls].some(list => list.length > 0)

/** Removes and returns the timers, subscriptions and other work of an activation that ends after a timeout. */
export function takeWorkToPassOn(activation: Activation): InheritedWork {
  const { cell, core } = activation
  const extra = cell.extra!
  const { methods } = core.platform
  const isOfCall = (name: string): boolean => extra.origins?.get(name) === 'message'
  const subscriptions = [...(extra.subscriptions ?? [])].filter(([, one]) => one.isAwaited ?? isOfCall(one.method))
  for (const [token] of subscriptions) extra.subscriptions!.delete(token)
  activation.bypass(() => unsubscribeAll(cell))
  for (const pipe of extra.pipes?.values() ?? []) pipe.isResultForSuccessorActor = isOfCall(pipe.method)
  const children = [
    ...extra.children().map(({ address }) => address),
    ...(extra.remoteChildren?.values() ?? []),
  ].filter(child => isOfCall(childLabel(child)))
  for (const { id, present } of children) {
    extra.remoteChildren?.delete(id)
    if (present === undefined) continue
    unlink(cell, present as Cell)
    ;(present as Cell).parent = undefined // so a close stops it meanwhile
  }
  return {
    timerCount: extra.timerCount,
    origins: [...(extra.origins ?? [])],
    timers: [...(extra.timers?.values() ?? [])]
      .filter(({ isAwaited, method }) => isAwaited || isOfCall(methods.text(method)))
      .map(timer => [timer.data(), timer.ms, timer.isAwaited]),
    subscriptions,
    watches: Array.from(extra.watching?.values() ?? [], watch => watch.data()).filter(([, name]) => isOfCall(name)),
    children: children.map(child => new ActorRef(child, undefined)),
    calls: takePendingSelfCalls(cell).filter(
      ([name]) => isOfCall(name) || subscriptions.some(([, one]) => one.method === name),
    ),
  }
}
function takePendingSelfCalls({ core, extra }: Cell): InheritedWork['calls'] {
  const calls: InheritedWork['calls'] = []
  const { methods } = core.platform
  for (const call = {} as TakenMessage; extra!.systemQueue?.count;) {
    extra!.systemQueue.take(call)
    if ((call.head & TIMED) === 0) calls.push([methods.text(call.head >> METHOD_SHIFT), call.argument as unknown[]])
  }
  for (const call of extra!.endNotices?.calls ?? [])
    if ('args' in call) calls.push([methods.text(call.method), call.args])
  return calls
}

/** Returns the timers and other work that the key's previous activation has sent to this one after a timeout. */
export function findInheritedWork({ core, extra, mailbox }: Cell): InheritedWork | undefined {
  const queue = extra!.interleavedQueue ?? mailbox
  if (!queue?.count || queue.peek() >> METHOD_SHIFT !== core.platform.methods.intern(WAKE)) return undefined
  const work = queue.argumentAt(0) as Partial<InheritedWork> | undefined
  return work?.timers === undefined ? undefined : (work as InheritedWork)
}

/** Restores inherited timers and subscriptions. Call it before `started`, so that the hook does not duplicate them. */
export function resumeInheritedWork(cell: Cell, left: InheritedWork): void {
  const core = threadOf(cell)
  const extra = cell.extra!
  const { methods } = core.platform
  const now = core.platform.now()
  const work = core.copyFor(left, cell) as InheritedWork // the refs of an ended actor send nothing
  extra.timerCount = Math.max(extra.timerCount, work.timerCount)
  extra.origins = new Map(work.origins)
  for (const [[number, method, args, period, { at }], ms, isAwaited] of work.timers) {
    const timer = Object.assign(new UserTimer(cell, number, methods.intern(method), args, period), { ms, isAwaited })
    ;(extra.timers ??= new Map()).set(number, timer)
    core.timers.set(timer, period === undefined || at > now ? at : nextPeriod(at, period, now))
  }
  core.feeds.take(cell, [undefined, work.subscriptions], false)
  for (const [method, args] of work.calls) cell.notify(methods.intern(method), args)
  for (const [{ address }, method, args, how] of work.watches) {
    deathWatch.watch(cell, address, methods.intern(method), args, how)
  }
  adoptChildren(cell, work)
}
export function adoptChildren(cell: Cell, { children }: InheritedWork): void {
  for (const { address } of children) {
    ;(cell.extra!.remoteChildren ??= new Map()).set(address.id, address)
    threadOf(cell).calls.parented(address, cell.address)
  }
}
