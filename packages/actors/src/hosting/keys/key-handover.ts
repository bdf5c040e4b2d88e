// Passes the followers and timers of an available key from its actor on one node to its actor on another.
//
// Invariant: `started` runs on both nodes, so only the timers that go back to a message are passed on.
import type { AnyRef } from '../../api/ref.ts'
import { Feed } from '../../core/feeds/feed.ts'
import type { FollowerWire } from '../../core/turns/actor-feed.ts'
import { type TimerData, UserTimer } from '../../core/turns/self-calls.ts'
import type { Sends } from '../host.ts'
import { localCell } from './local-actor.ts'

export type { FollowerWire, TimerData }

/** Returns the actors that follow a key's actor on this thread, and that its copy `to` has not been told of. */
export function followersToShare(ctx: Sends, ref: AnyRef, to: string): FollowerWire[] {
  return localCell(ctx, ref)?.extra?.feed?.shareActors(to) ?? []
}
/** Lets the followers of another copy follow a key's actor on this thread. With `replays` they get its past events. */
export function admitFollowers(ctx: Sends, ref: AnyRef, followers: readonly FollowerWire[], replays: boolean): void {
  const cell = localCell(ctx, ref)
  if (cell !== undefined) Feed.of(cell.core.platform, cell).inherit(followers, replays)
}

/** Cancels and returns the timers that messages have set in a key's actor on this thread. One that is due stays. */
export function takeTimers(ctx: Sends, ref: AnyRef): TimerData[] {
  const extra = localCell(ctx, ref)?.extra
  return [...(extra?.timers?.values() ?? [])].flatMap(timer => {
    const data = timer.data()
    const [, method, , , , , isWaiting] = data
    if (isWaiting || !(timer.isAwaited || extra!.origins?.get(method) === 'message')) return []
    timer.cancel()
    return [data]
  })
}
/**
 * Sets the timers of another copy in a key's actor on this thread, once that has started. If its `started` has set a
 * timer for the same handler, that one stands for them.
 */
export function adoptTimers(ctx: Sends, ref: AnyRef, all: readonly TimerData[]): void {
  const cell = localCell(ctx, ref)
  if (cell === undefined) return
  const extra = cell.ensureExtra()
  const [timers, origins] = [(extra.timers ??= new Map()), (extra.origins ??= new Map())]
  const renewed = new Set(timers.values().map(({ method }: UserTimer) => cell.core.platform.methods.text(method)))
  for (const [number, method, args, ...timing] of all) {
    if (origins.get(method) === 'started' && renewed.has(method)) continue
    // Under its old number, a handle in the state still cancels it.
    const free = timers.has(number) ? extra.timerCount + 1 : number
    const timer = UserTimer.of(cell, [free, method, cell.core.copyFor(args, cell) as unknown[], ...timing])
    extra.timerCount = Math.max(extra.timerCount, free)
    timer.isAwaited = true
    timers.set(free, timer)
    if (!origins.has(method)) origins.set(method, 'message')
    cell.core.timers.set(timer, timer.due)
  }
}
