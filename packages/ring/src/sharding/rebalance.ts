// Rebalancing: moves shards to their allocated nodes. A move is complete when the shard's actors have followed it.
//
// Invariants:
// - A thread sends or receives one shard at a time. Messages wait while their shard moves, and concurrent moves on one
//   thread would each take as long as all of them together.
// - No further move starts once the cluster has changed, since the allocation may have changed too.
// - A rebalance ends only when no move is in progress. The coordinator waits for that, except to replace lost shards.
import { MoveFailed, type Ref } from '@troupe/actors'
import { type ShardLocation, type ShardNode, ThreadAllocation } from './allocation.ts'
import type { Shard } from './shard-coordinator.ts'
import type { Table } from './shard-table.ts'

/** How long to wait for a moved shard's actors to follow it before the next shard moves. */
const COLOCATION_TIMEOUT_MS = 30_000

/**
 * Moves each shard that is not on its allocated node. `onTooLarge` is called for a shard that is too large to move: it
 * stays reachable where it is, and a retry would not help. A shard also stays if the target node has older code. That
 * is expected during a rolling update, and is not reported.
 */
export async function rebalance(
  { routers, owners }: Table,
  nodes: readonly ShardNode[],
  isCancelled: () => boolean,
  onTooLarge: (error: MoveFailed) => void,
): Promise<void> {
  const shards = routers as readonly Ref<Shard>[]
  const locations = await Promise.all(shards.map(shard => shard.ask.report()))
  const threads = new ThreadAllocation(nodes, locations)
  /** The last scheduled shard move from or to each thread. The thread's next move waits for it. */
  const last = new Map<string, Promise<void>>()
  const moves: Promise<void>[] = []
  for (const [at, shard] of shards.entries()) {
    const [from, node] = [locations[at]!, owners[at]!]
    if (from.node === node) continue
    const to = { node, thread: threads.take(node) }
    const both = [from, to].map(location => `${location.node} ${location.thread}`)
    const free = Promise.allSettled(both.map(thread => last.get(thread) ?? Promise.resolve()))
    const isDrained = !nodes.some(({ name }) => name === from.node)
    const moved = free.then(async () => {
      // A drain may have put the shard on another thread of its node meanwhile. Its keys should not move twice.
      if (isCancelled() || (isDrained && (await shard.ask.report()).node === node)) return
      await move(shard, to, onTooLarge)
    })
    for (const thread of both) last.set(thread, moved)
    moves.push(moved)
  }
  const ends = await Promise.allSettled(moves)
  const failure = ends.find(end => end.status === 'rejected')
  if (failure !== undefined) throw failure.reason
}
async function move(shard: Ref<Shard>, to: ShardLocation, onTooLarge: (error: MoveFailed) => void): Promise<void> {
  try {
    await shard.move(to)
  } catch (error) {
    if (!(error instanceof MoveFailed)) throw error
    if (error.why === 'behavior' || error.why === 'upgrade') return
    if (error.why !== 'too-large') throw error
    return onTooLarge(error)
  }
  await shard.with({ deadline: COLOCATION_TIMEOUT_MS }).ask.gathered()
}
