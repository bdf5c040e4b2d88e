// Passes the followers and timers of an available key from its actor on one node to its actor on another.
//
// Invariant: `started` runs on both nodes, so only the timers that go back to a message are passed on.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { Feed } from '../../core/feeds/feed.ts'
import { supports } from '../../core/peers/release.ts'
import type { SerializedSubscriber } from '../../core/turns/actor-feed.ts'
import { type TimerData, UserTimer } from '../../core/turns/self-calls.ts'
import { openTurns } from '../../core/turns/turn.ts'
import { receiver, type Sends } from '../host.ts'
import { localCell } from './local-cell.ts'

export type { SerializedSubscriber, TimerData }

const feedOf = (ctx: Sends, ref: AnyRef): Feed | undefined => localCell(ctx, ref)?.extra?.feed as Feed | undefined

/** Returns the subscribers to the events of a key's local actor that its replica `to` does not know of yet. */
export function subscribersToShareWithReplica(
  ctx: Sends,
  ref: AnyRef,
  to: string,
  withListeners: boolean,
): SerializedSubscriber[] {
  const { nodes, routes } = receiver(ctx).core
  const mayShareListener = ({ address }: ActorRef): boolean =>
    withListeners && supports(nodes.releaseOf(routes.threadIdOf(address)), 'keyHandover')
  return feedOf(ctx, ref)?.share(to, mayShareListener) ?? []
}
/** Subscribes another replica's subscribers to a key's local actor, from after its event number `since`. */
export function addSubscribersOfOtherReplica(
  ctx: Sends,
  ref: AnyRef,
  followers: readonly SerializedSubscriber[],
  since?: number,
): void {
  const cell = localCell(ctx, ref)
  if (cell !== undefined) Feed.of(cell.core.platform, cell).inherit(followers, since)
}
/** Sends a key's subscribed clients to the node now serving it, unless calls remain. Returns its last event number. */
export function redirectListeners(ctx: Sends, ref: AnyRef): number {
  const [cell, feed] = [localCell(ctx, ref), feedOf(ctx, ref)]
  if (feed !== undefined && !cell!.mailbox?.count && openTurns(cell!).length === 0) feed.redirect('listeners')
  return feed?.history.last ?? 0
}
/** Tells a key's subscribed clients that they may have missed another replica's events, unless all came from it. */
export function reportMissedEvents(ctx: Sends, ref: AnyRef, isHandover: boolean): void {
  const feed = feedOf(ctx, ref)
  feed?.onChangedElsewhere(!isHandover || feed.hasListenersNotFromHandover)
}

/** Cancels and returns the timers that handlers have set in a key's local actor. A timer that is already due stays. */
export function takeTimersForHandover(ctx: Sends, ref: AnyRef): TimerData[] {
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
 * Sets the timers taken over from another replica in a key's local actor, once it has started. Each is dropped if the
 * actor's `started` hook has set a timer for the same handler.
 */
export function setTimersFromOtherReplica(ctx: Sends, ref: AnyRef, all: readonly TimerData[]): void {
  const cell = localCell(ctx, ref)
  if (cell === undefined) return
  const extra = cell.ensureExtra()
  const [timers, origins] = [(extra.timers ??= new Map()), (extra.origins ??= new Map())]
  const renewed = new Set(timers.values().map(({ method }: UserTimer) => cell.core.platform.methods.text(method)))
  for (const [number, method, args, ...timing] of all) {
    if (origins.get(method) === 'started' && renewed.has(method)) continue
    // A timer keeps its old number if that is free, so that a handle in the state still cancels it.
    const free = timers.has(number) ? extra.timerCount + 1 : number
    const timer = UserTimer.of(cell, [free, method, cell.core.copyFor(args, cell) as unknown[], ...timing])
    extra.timerCount = Math.max(extra.timerCount, free)
    timer.isAwaited = true
    timers.set(free, timer)
    if (!origins.has(method)) origins.set(method, 'message')
    cell.core.timers.set(timer, timer.due)
  }
}
