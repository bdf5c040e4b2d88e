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

/** The part of a shard's state that tracks the event `shardLost`. It is sent between nodes: field names are fixed. */
export interface LostShardReportState extends ShardKeys {
  lossTimer?: Timer
}
type LostShardReportContext = Context<LostShardReportState, 'sweep'>

/** The argument of a new shard's `sweep` handler that tells it that it replaces a lost shard. */
export const REPLACES_LOST_SHARD_REQUEST = 'replaces'
/** The argument of a shard's `sweep` handler that makes it emit the event `shardLost`. */
export const REPORT_LOSS_REQUEST = 'report loss'
/** The delay of the event `shardLost`, to report a node's keys together. It doubles while nobody listens. */
const LOSS_REPORT_DELAY_MS = 100
const MAX_LOSS_REPORT_DELAY_MS = 2 ** 30

/** Returns the shard of a key in a group of `shards` shards, as the event `shardLost` numbers it. Throws InvalidCall. */
export function shardOf(key: string, shards: number): number {
  if (typeof key === 'string' && Number.isInteger(shards) && shards > 0) return slotOf(key, shards)
  throw new InvalidCall("shardOf: pass a key as a string, and the number of its group's shards")
}

/** Records that keys of this shard were lost in a crash, unless they are persistent or replicated and lose nothing. */
export function recordShardLoss(ctx: LostShardReportContext, inner: AnyBehavior): void {
  if (isHosted(inner) || persistentName(inner) !== undefined) return
  ctx.state.loss = 'unreported'
  ctx.state.save?.(SHARD_LOSS_STORAGE_KEY)
  scheduleLossReport(ctx)
}
export function scheduleLossReport(ctx: LostShardReportContext, delayMs = LOSS_REPORT_DELAY_MS): void {
  if (ctx.state.loss !== 'unreported' || delayMs > MAX_LOSS_REPORT_DELAY_MS) return
  ctx.cancel(ctx.state.lossTimer)
  ctx.state.lossTimer = ctx.after(delayMs, 'sweep', REPORT_LOSS_REQUEST, delayMs)
}
export async function reportShardLoss(
  ctx: LostShardReportContext,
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
    // The shard coordinator or the listener's node was lost, and so any rebuild that had begun. Report the loss again.
    if (!(error instanceof TroupeError)) throw error
  }
  if (timer !== state.lossTimer) return // a later loss has scheduled its own report
  if (!isReported) return scheduleLossReport(ctx, 2 * delayMs)
  state.loss = 'reported'
  state.save?.(SHARD_LOSS_STORAGE_KEY)
}
