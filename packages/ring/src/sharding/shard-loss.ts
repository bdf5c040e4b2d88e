// Tells the program that a shard has lost its keys' states in a crash: the event `shardLost`.
//
// Invariants:
// - The shard reports its own loss, so the report outlives any coordinator. If the shard is lost again, its replacement reports.
// - Only a shard in the published table reports, because a lost coordinator can leave one that its successor replaces.
import { type AnyBehavior, type Context, InvalidCall, type Timer, TroupeError } from '@troupe/actors'
import { isHosted, slotOf } from '@troupe/actors/hosting'
import { announceLostShard, persistentName } from '@troupe/actors/internal'
import type { GroupSettings } from './group.ts'
import { SHARD_LOSS_STORAGE_KEY, type ShardKeys } from './saved-keys.ts'
import { shardCoordinator } from './shard-coordinator.ts'

/** The part of a shard's state for its report. Sent between nodes: the field names are fixed. */
export interface ShardLossState extends ShardKeys {
  lossTimer?: Timer
}
type ShardLossContext = Context<ShardLossState, 'sweep'>

/** The request of `sweep` by which a region tells a new shard that it replaces a lost one. */
export const REPLACES_LOST_SHARD_REQUEST = 'replaces'
/** The request of `sweep` that calls `reportShardLoss`. */
export const REPORT_LOSS_REQUEST = 'report loss'
/** Keys that end with one node are reported together within this time. The delay doubles while nobody listens. */
const LOSS_REPORT_DELAY_MS = 100
const MAX_LOSS_REPORT_DELAY_MS = 2 ** 30

/** Returns the shard of a key in a group of `shards` shards, as the event `shardLost` numbers it. Throws InvalidCall. */
export function shardOf(key: string, shards: number): number {
  if (typeof key === 'string' && Number.isInteger(shards) && shards > 0) return slotOf(key, shards)
  throw new InvalidCall("shardOf: pass a key as a string, and the number of its group's shards")
}

/** Notes that keys of this shard have ended in a crash. Persistent and replicated ones have lost nothing. */
export function recordShardLoss(ctx: ShardLossContext, inner: AnyBehavior): void {
  if (isHosted(inner) || persistentName(inner) !== undefined) return
  ctx.state.loss = 'unreported'
  ctx.state.save?.(SHARD_LOSS_STORAGE_KEY)
  scheduleLossReport(ctx)
}
export function scheduleLossReport(ctx: ShardLossContext, delayMs = LOSS_REPORT_DELAY_MS): void {
  if (ctx.state.loss !== 'unreported' || delayMs > MAX_LOSS_REPORT_DELAY_MS) return
  ctx.cancel(ctx.state.lossTimer)
  ctx.state.lossTimer = ctx.after(delayMs, 'sweep', REPORT_LOSS_REQUEST, delayMs)
}
export async function reportShardLoss(
  ctx: ShardLossContext,
  { group, shards }: GroupSettings,
  delayMs: number,
): Promise<void> {
  const { state, self } = ctx
  const timer = state.lossTimer
  let isReported = false
  try {
    const table = await (await ctx.lookup(shardCoordinator, group))?.ask.table(0)
    const shard = table?.routers.findIndex(({ id }) => id === self.id) ?? -1
    isReported = shard >= 0 && timer === state.lossTimer && (await announceLostShard(ctx, group, shard, shards))
  } catch (error) {
    // The coordinator is lost, or the listener's node, and with it whatever that had begun to rebuild.
    if (!(error instanceof TroupeError)) throw error
  }
  if (timer !== state.lossTimer) return // a later loss has scheduled its own report
  if (!isReported) return scheduleLossReport(ctx, 2 * delayMs)
  state.loss = 'reported'
  state.save?.(SHARD_LOSS_STORAGE_KEY)
}
