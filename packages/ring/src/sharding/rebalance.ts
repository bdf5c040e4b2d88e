// Rebalancing: moves shards to the nodes that they belong to, and the next one when the actors of its keys have
// followed.
//
// Invariants: a thread gives or takes one shard at a time. What a shard's keys are sent waits while that moves, and
// several at a time have the same threads do the work of all, so that each takes as long as all of them. It stops
// between two moves as soon as something else has happened, since then others may be due; and is over only when none is
// under way any more. Only for shards that are lost the coordinator does not wait for that.
import { MoveFailed, type Ref } from '@troupe/actors'
import { type Location, type ShardNode, ThreadAllocation } from './allocation.ts'
import type { Shard } from './shard-coordinator.ts'
import type { Table } from './shard-table.ts'

/** ms that one may take with its keys' actors until the next one goes. */
const PATIENCE = 30_000

/**
 * `stays` is told of one that is too large for another node: it is reached where it is, and would be no smaller if it
 * were tried again. The same goes for one whose node has older code, but of that nobody is told: while a cluster is
 * updated it is to be expected.
 */
export async function rebalance(
  { routers, owners }: Table,
  nodes: readonly ShardNode[],
  isOver: () => boolean,
  stays: (error: MoveFailed) => void,
): Promise<void> {
  const shards = routers as readonly Ref<Shard>[]
  const locations = await Promise.all(shards.map(shard => shard.ask.report()))
  const threads = new ThreadAllocation(nodes, locations)
  /** By thread: the last move that it takes part in. */
  const last = new Map<string, Promise<void>>()
  const moves: Promise<void>[] = []
  for (const [at, shard] of shards.entries()) {
    const [from, node] = [locations[at]!, owners[at]!]
    if (from.node === node) continue
    const to = { node, thread: threads.take(node) }
    const both = [from, to].map(stand => `${stand.node} ${stand.thread}`)
    const free = Promise.allSettled(both.map(thread => last.get(thread) ?? Promise.resolve()))
    const moved = free.then(() => (isOver() ? undefined : move(shard, to, stays)))
    for (const thread of both) last.set(thread, moved)
    moves.push(moved)
  }
  const ends = await Promise.allSettled(moves)
  const failure = ends.find(end => end.status === 'rejected')
  if (failure !== undefined) throw failure.reason
}
async function move(shard: Ref<Shard>, to: Location, stays: (error: MoveFailed) => void): Promise<void> {
  try {
    await shard.move(to)
  } catch (error) {
    if (!(error instanceof MoveFailed)) throw error
    if (error.why === 'behavior' || error.why === 'upgrade') return
    if (error.why !== 'too-large') throw error
    return stays(error)
  }
  await shard.with({ deadline: PATIENCE }).ask.gathered()
}
