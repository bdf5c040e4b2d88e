// Reports the loss of a shard, and tells a lock server for how long the leases of an earlier one, with its name or its key, can still run.
//
// Invariant: keys are too many to report their starts. So for a key any lost node or thread counts, whichever keys it had.
import type { AnyRef } from '../../api/ref.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { supports } from '../../core/peers/release.ts'
import { actorsSpawnedAfterShardLoss } from '../../core/supervision/lifecycle.ts'
import { emitShardLost, type LostShard } from '../../core/thread/calls/thread-calls.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { receiver, type Sends } from '../host.ts'

/** Returns a lock server's key or registered name. Undefined if it has neither, or if its leases are stored durably. */
function inMemoryLockServerNameOf({ extra }: Cell): string | undefined {
  if (extra === undefined || extra.recorded !== undefined || extra.transactions !== undefined) return undefined
  return extra.as?.id ?? extra.name
}

/** Returns how many ms the leases of a lock server's predecessors may still last. `longest` is its own lease limit. */
export function earlierLeases(ctx: Sends, longest: number): number | Promise<number> {
  const { core, cell } = receiver(ctx)
  const name = inMemoryLockServerNameOf(cell!)
  if (name === undefined) return 0
  const lostMs = cell!.extra!.as === undefined ? 0 : core.takeover.lastLossAt + longest - core.platform.now()
  const args = [name, cell!.address.id, longest] as const
  if (core.platform.thread === 0) return Math.max(lostMs, core.leaseServers.succeed(...args))
  const answer = core.noted(core.calls.ask(0, 'earlierLeases', args), 'the main thread')
  return answer.then(ms => Math.max(lostMs, ms as number))
}
/** Tells all nodes that a lock server grants leases of up to `ms`, or has ended with leases that last for `ms`. */
export function announceLockLeaseDuration(ctx: Sends, ms: number, hasEnded: boolean): void {
  const { core, cell } = receiver(ctx)
  const name = inMemoryLockServerNameOf(cell!)
  if (name !== undefined && (cell!.extra!.as === undefined || (hasEnded && ms > 0)))
    core.leaseServers.report(name, cell!.address.id, ms, hasEnded)
}

/** True if the ref leads to a key whose state is in the store. Such a state holds no open reply, and no plain actor's ref. */
export function isPersistent(ref: AnyRef): boolean {
  return ref instanceof RoutedRef && ref.protocol.isPersistent
}

/** Makes a newly spawned local child get the reason `'shardLost'` in its `started` hook. */
export function markSpawnedAfterShardLoss(ctx: Sends, child: AnyRef): void {
  actorsSpawnedAfterShardLoss.add(receiver(ctx).core.directory.at((child as unknown as ActorRef).address)!)
}
/** Emits `shardLost` on the first node that listens, trying this one first. Resolves with false if none does. */
export async function announceLostShard(ctx: Sends, ...lost: LostShard): Promise<boolean> {
  const { core } = receiver(ctx)
  const offer = (thread: number): Promise<unknown> =>
    core.noted(core.calls.ask(thread, 'shardLost', lost), 'a listener')
  if (core.platform.thread === 0 ? emitShardLost(core, lost) : await offer(0)) return true
  for (const { id, state, release } of core.nodes.others) {
    if (state !== 'up' || !supports(release, 'lostShards')) continue
    if (await offer(core.threadIds.number(`${id}/0`))) return true
  }
  return false
}
