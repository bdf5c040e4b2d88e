// Handoff: a stopping node sends the owners of its shards the changes that they lack. A node that was declared down
// rejoins as a new node for this, and runs only the handoff task.
//
// Invariants:
// - A handoff is complete when the owner replies that the data is on its disk.
// - An owner that does not reply in time gets nothing. A durable node delivers the data after its next start.
import { behavior, type Context, type Ref } from '@troupe/actors'
import { declareTraits, detached, type Sealed, sites } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import { type AnswerPart, inParts, type HandoffWire } from './protocol/messages.ts'
import { covers, type VersionVector } from '../mergeable/version-vector.ts'
import { findHostOn } from './settings.ts'

/**
 * The changes to one shard that a stopping node hands off (`left`), and the nodes to send them to. The field names are
 * fixed.
 */
export interface ShardHandoffWire {
  readonly shard: number
  readonly owners: readonly string[]
  readonly left: HandoffWire
}
/** The call by which a node receives the unreplicated changes that a stopping node hands off. */
export interface HandoffReceiver {
  /**
   * Merges one part of the handoff data, and replies with the version vector of what is then on the receiver's disk.
   */
  inherit(from: string, shard: number, part: HandoffWire & AnswerPart): VersionVector
}

/** How long to wait for the reply to one part of a handoff. */
const REPLY_TIMEOUT_MS = 3_000
export const KEYS_PER_MESSAGE = 50
/**
 * How often a handoff to one receiver is attempted. A receiver that has lost its disk lacks more than the sender knew,
 * and needs a second, larger handoff.
 */
const MAX_ATTEMPTS = 3

/**
 * Sends a shard's handoff data to one receiver. `remaining` returns what a receiver with the given version vector still
 * lacks, or undefined if that is nothing or unknown.
 */
export async function sendHandoff(
  receiver: Ref<HandoffReceiver>,
  from: string,
  { shard, left }: ShardHandoffWire,
  remaining: (seen: VersionVector) => HandoffWire | undefined,
): Promise<void> {
  const { ask } = detached(receiver).with({ deadline: REPLY_TIMEOUT_MS })
  for (let tries = 0, next: HandoffWire | undefined = left; next !== undefined && tries < MAX_ATTEMPTS; tries++) {
    const { since } = next
    const parts = inParts(`${from} ${tries}`, next, KEYS_PER_MESSAGE)
    const answers = await Promise.all(parts.map(part => ask.inherit(from, shard, { ...part, since })))
    next = remaining(answers.at(-1)!)
  }
}

interface HandoffTaskWire {
  readonly group: string
  readonly from: string
  readonly legacies: Sealed
}
/**
 * Delivers the unreplicated changes of a node that was declared down to the shards' owners, after that node has
 * rejoined.
 */
export const handoffTask = behavior(import.meta, {
  name: 'executor of copies',
  state: (task: HandoffTaskWire): HandoffTaskWire => task,
  handlers: {
    /** Replies with the number of shards whose data has reached no owner. */
    async give(ctx): Promise<number> {
      const { group, from, legacies } = ctx.state
      const hosts = await hostsOf(ctx, group)
      const all = unseal(ctx, legacies) as readonly ShardHandoffWire[]
      const undelivered = new Set(all)
      const transfers = all.flatMap(handoff => {
        const remaining = (seen: VersionVector): HandoffWire | undefined => {
          if (covers(seen, handoff.left.seen)) undelivered.delete(handoff)
          return dataToResend(handoff, seen)
        }
        const receivers = handoff.owners.flatMap(owner => hosts.get(owner) ?? [])
        return receivers.map(host => sendHandoff(host, from, handoff, remaining))
      })
      await Promise.allSettled(transfers)
      return undelivered.size
    },
  },
  options: { give: { deadline: Infinity } },
})
declareTraits(handoffTask, { label: 'replica handoff task', internal: true })
/**
 * Returns the handoff data for another attempt, unless the receiver has it already or lacks the changes it builds on.
 */
function dataToResend({ left }: ShardHandoffWire, seen: VersionVector): HandoffWire | undefined {
  return covers(seen, left.seen) || !covers(seen, left.since) ? undefined : left
}
async function hostsOf(ctx: Context, group: string): Promise<ReadonlyMap<string, Ref<HandoffReceiver>>> {
  const found = sites(ctx).map(async site => {
    const { id, name, self } = site
    const host = self ? undefined : await findHostOn<HandoffReceiver>(ctx, id, group)
    return host === undefined ? [] : [[name, host] as const]
  })
  return new Map((await Promise.all(found)).flat())
}
