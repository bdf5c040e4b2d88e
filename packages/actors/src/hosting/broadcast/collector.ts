// Keeps the replies of one shard to a broadcast until the reader takes them. It is an ordinary actor, so it moves away
// from a node that leaves.
//
// Invariant: it ends once the reader has taken all outcomes, stops it, or is silent for `READER_IDLE_TIMEOUT_MINUTES`.
import { behavior, type Later } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import type { TroupeError } from '../../core/errors.ts'
import { declareTraits } from '../declare-traits.ts'
import { moduleAt } from '../pool-member.ts'

/** One key's reply or error in a broadcast. This and the types below are sent between nodes: field names are fixed. */
export type KeyOutcome = { readonly key: string; readonly value?: unknown; readonly error?: TroupeError }
export interface OutcomeBatch {
  outcomes: KeyOutcome[]
  bytes: number
}
export type Collector = Ref<typeof collector>
/** A shard's answer to a broadcast: the actor that collects its keys' replies, if it has keys, and their number. */
export interface ShardBroadcastReply {
  readonly collector?: Collector
  readonly count: number
  /** The ids of the shards that the broadcast has reached: one if a shard answers, all if the whole group does. */
  readonly shardIds: readonly string[]
}

export const MINUTE_MS = 60_000
const READER_IDLE_TIMEOUT_MINUTES = 5
const MAX_OUTCOMES_PER_BATCH = 512
const MAX_BATCH_BYTES = 64 * 1024

export const isBatchFull = ({ outcomes, bytes }: OutcomeBatch): boolean =>
  outcomes.length >= MAX_OUTCOMES_PER_BATCH || bytes >= MAX_BATCH_BYTES

export const collector = behavior(moduleAt(import.meta), {
  name: 'broadcast collector',
  state: (untaken: number) => ({
    untaken,
    batches: [] as OutcomeBatch[],
    reader: undefined as Later<void> | undefined,
    silentMinutes: 0,
  }),
  started(ctx, why) {
    if (why === 'spawned') ctx.every(MINUTE_MS, 'age')
    else if (why !== 'moved') ctx.stop() // its outcomes are lost
  },
  handlers: {
    add({ state }, batch: OutcomeBatch): void {
      const last = state.batches.at(-1)
      if (last === undefined || isBatchFull(last)) state.batches.push(batch)
      else {
        last.outcomes.push(...batch.outcomes)
        last.bytes += batch.bytes
      }
      state.reader?.resolve()
      state.reader = undefined
    },
    /** Replies once the collector holds broadcast results that its reader can take. */
    wait: (ctx): void | Later<void> => (ctx.state.batches.length > 0 ? undefined : (ctx.state.reader = ctx.later())),
    take(ctx): { readonly outcomes: KeyOutcome[]; readonly hasMore: boolean } {
      const { outcomes } = ctx.state.batches.shift()!
      if ((ctx.state.untaken -= outcomes.length) === 0) ctx.stop()
      return { outcomes, hasMore: ctx.state.batches.length > 0 }
    },
    /** Keeps the collector alive while the broadcast's reader is still reading, perhaps from other collectors. */
    keep: (ctx): void => void (ctx.state.silentMinutes = 0),
    age(ctx): void {
      if (ctx.state.reader === undefined && ++ctx.state.silentMinutes > READER_IDLE_TIMEOUT_MINUTES + 1) ctx.stop()
    },
  },
})
declareTraits(collector, { label: 'broadcast collector', internal: true, expendable: ['add', 'wait', 'take', 'keep'] })
