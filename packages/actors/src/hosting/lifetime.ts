// What hosts need to end actors at the right moment: whether one is idle, and which ones outlast users' `stopping`
// hooks when the system closes.
//
// Invariant: core/supervision/idle.ts alone says what counts as work.
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { Context } from '../core/context/context.ts'
import type { RoutedRef } from '../core/actors/keyed-ref.ts'
import { hasWork } from '../core/supervision/idle.ts'
import { receiver, type Sends } from './host.ts'

export { FLUSH } from '../core/behaviors/built-in.ts'

/**
 * Whether an actor has work in progress: messages, pipes, runs, goroutines, followers, replies that it owes, or a child that has
 * any. Without `ref`, it means the calling actor apart from the calling turn. Call it at regular intervals: what happens
 * on other threads shows one call later. Returns false for an actor on another thread, where `stopIfIdle` decides.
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

/**
 * `ctx.watch` for a host that watches on behalf of the actor that `self` leads to. The handler is called only after the
 * messages have arrived that the ended actor had sent to `self`.
 */
export function watchAs(ctx: Sends, self: AnyRef, ref: AnyRef, then: string, ...args: unknown[]): void {
  ;(ctx as unknown as Context).watch(ref as unknown as ActorRef, then, ...args)
  const watch = receiver(ctx).cell!.extra!.watching!.get(ref.id)!
  watch.onBehalfOf = self as unknown as RoutedRef
}

/**
 * For an actor that serves others and has a `stopping` hook of its own. Call it whenever the actor has started. When
 * the system closes, the actor then keeps running until the hooks of users' actors have ended.
 */
export function stopsLast(ctx: Sends): void {
  receiver(ctx).cell!.more.stopsLast = true
}
