// Lets hosts stop actors at the right moment: it detects idle actors, and marks the actors that must outlive users'
// `stopping` hooks when the system closes.
//
// Invariant: only core/supervision/idle.ts defines what counts as work.
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { StateGettersAndPrototypes } from '../core/actors/state-shape.ts'
import { shapeOfState } from '../core/turns/state-copy.ts'
import type { Context } from '../core/context/context.ts'
import type { RoutedRef } from '../core/actors/keyed-ref.ts'
import { hasOnlyStartedWork, hasWork, WAS_IDLE } from '../core/supervision/idle.ts'
import { receiver, type Sends } from './host.ts'
import { actorsWhoseKeyMovedToOtherNode, warnOfDropped } from '../core/supervision/standing-work.ts'
import { cutContext } from '../core/supervision/cuts.ts'
import { startedGoroutines } from '../core/supervision/started-goroutines.ts'
import type { Cell } from '../core/turns/cell.ts'

export { FLUSH, PASSIVATE_IF_IDLE } from '../core/behaviors/built-in.ts'

/**
 * True if an actor has work in progress: messages, pipes, runs, locks, goroutines, event subscribers, pending
 * replies, or a child with any of these. Without `ref`, it checks the calling actor and ignores the current turn. Call
 * it at regular intervals, because work on other threads shows one call later. Returns false for an actor on another
 * thread; use `stopIfIdle` there.
 */
export function isWorking(ctx: Sends, ref?: AnyRef): boolean {
  const { core, cell } = receiver(ctx)
  if (ref === undefined) return hasWork(cell!, (ctx as unknown as Context).turn)
  const found = core.directory.at(core.routes.of((ref as unknown as ActorRef).address))
  return found !== undefined && hasWork(found)
}

/** Stops an actor unless it has work in progress. Resolves with true if it stops, or has stopped already. */
export function stopIfIdle(ctx: Sends, ref: AnyRef): Promise<boolean> {
  const { core, cell } = receiver(ctx)
  return core.calls.stopIfIdle((ref as unknown as ActorRef).address, cell)
}

/** Records whether another node serves a key. If so, the key's local actor can be passivated although it has timers. */
export function setKeyServedByOtherNode(ctx: Sends, ref: AnyRef, isElsewhere: boolean): void {
  const { core } = receiver(ctx)
  const cell = core.directory.at(core.routes.of((ref as unknown as ActorRef).address))
  if (cell === undefined) return
  if (isElsewhere) actorsWhoseKeyMovedToOtherNode.add(cell)
  else actorsWhoseKeyMovedToOtherNode.delete(cell)
}

/** The actors that `stopIfRenewable` is about to stop. */
const displaced = new WeakSet<Cell>()
const IS_DISPLACED = 'another node serves it now'

/**
 * For a key that another node serves now: stops its actor on this thread, if only goroutines and pipes of `started`
 * keep it awake. Those goroutines are asked to end first. If this returns true, start the key on that node, where the
 * hook begins them again. In any case, the actors that follow its events subscribe there.
 */
export function stopIfRenewable(ctx: Sends, ref: AnyRef): boolean {
  const { core } = receiver(ctx)
  const cell = core.directory.at(core.routes.of((ref as unknown as ActorRef).address))
  if (cell === undefined || displaced.has(cell)) return false
  // The key's events arise on the other node now, and those for its subscriptions arrive there.
  if (cell.turn === undefined && !cell.mailbox?.count) cell.extra?.feed?.redirect('actors')
  if (cell.extra?.subscriptions?.size) warnOfDropped(cell, IS_DISPLACED, 'subscription')
  for (const subscription of cell.extra?.subscriptions?.values() ?? []) subscription.isAwaited = false
  if (!hasOnlyStartedWork(cell)) return false
  displaced.add(cell)
  warnOfDropped(cell, IS_DISPLACED)
  // As after a move, a listener of `ctx.signal` may stop the goroutines.
  if (cell.context?.isSignalTaken === true) {
    cell.context.suspend()
    cutContext(cell)
  }
  cell.extra!.supervisor?.hold()
  const ended = startedGoroutines(cell).map(goroutine => core.calls.awaitGoroutineEnd(goroutine, 'replace'))
  Promise.all(ended)
    .then(() => core.stop(cell.address, true))
    .catch(() => {}) // the system is closed
  return true
}

/** Stops an idle actor like `ctx.stop()`, and warns if that ends watches or children that its handlers have created. */
export function stopAsIdle(ctx: Sends): void {
  warnOfDropped(receiver(ctx).cell!, WAS_IDLE)
  ;(ctx as unknown as Context).stop()
}

/**
 * Returns what copying the caller's state would lose. Send it with the state, for `restoreGettersAndPrototypes`.
 */
export function stateGettersAndPrototypesOf(ctx: Sends): StateGettersAndPrototypes | undefined {
  return shapeOfState(receiver(ctx).cell!)
}

/**
 * Like `ctx.watch`, for an actor that watches on behalf of another, as a replica does for its replicated actor `self`.
 * The handler runs only after all messages from the watched actor to `self` have arrived.
 */
export function watchAs(ctx: Sends, self: AnyRef, ref: AnyRef, then: string, ...args: unknown[]): void {
  ;(ctx as unknown as Context).watch(ref as unknown as ActorRef, then, ...args)
  const watch = receiver(ctx).cell!.extra!.watching!.get(ref.id)!
  watch.onBehalfOf = self as unknown as RoutedRef
}

/**
 * Keeps the calling actor running during a system close until the `stopping` hooks of users' actors have ended. It is
 * for an actor that serves others and has its own `stopping` hook. Call it in each `started`.
 */
export function stopsLast(ctx: Sends): void {
  receiver(ctx).cell!.ensureExtra().stopsLast = true
}
