// One thread's part in forgetting the nodes that ended long ago (runtime/hub/ended-nodes.ts).
//
// Invariants:
// - Whatever keeps the id of a remote thread beyond the end of its node has a pin (core/peers/thread-ids.ts), or is
//   listed in `threadsInUse`, or is dropped in `forget`. Otherwise it would come to mean another thread.
// - A thread that has forgotten a node treats it as one that departed before this thread started.
import type { ClusterThread } from '../cluster/thread.ts'
import { wordsOf } from '../frames/frame.ts'
import { eachThread } from '../frames/threads-in.ts'
import type { Address } from '../actors/address.ts'

/** Keeps those of the nodes that this thread needs, and forgets those that no thread has needed for three rounds. */
export function checkEndedNodes(core: ClusterThread, ids: readonly string[]): void {
  const { threadIds, nodes, takeover, barriers, platform, calls } = core
  const hasWaitingFrames = !takeover.isIdle || barriers.raised !== undefined || platform.stalled?.() === true
  if (!hasWaitingFrames) dropLostWatchers(core)
  const inUse = threadsInUse(core)
  const expired: string[] = []
  for (const id of ids) {
    const threads = threadIds.of(id)
    for (const thread of threads) core.systemAddresses.delete(thread) // the cache alone must not pin a thread
    const isNeeded = threadIds.isPinned(threads) || threads.some(thread => inUse.has(thread)) || nodes.needs(id)
    if (isNeeded || hasWaitingFrames) threadIds.keep(threads)
    else if (threadIds.haveExpired(threads)) expired.push(id)
  }
  if (expired.length > 0) forget(core, expired)
  // A WeakRef keeps its target until the end of the task that has used it.
  if (threadIds.takeCollectionDue()) core.later(1, () => platform.heapGauge?.collect())
  calls.tellHub('hubNotice', ['checked'])
}

/** Drops the watchers and subscribers that were lost with their nodes, and so could not withdraw. */
function dropLostWatchers({ directory, peers, routes }: ClusterThread): void {
  const isLost = (address: Address): boolean =>
    routes.of(address).route === undefined && peers.hasNoReplacement(routes.threadIdOf(address))
  for (const { extra } of directory) {
    extra?.feed?.dropFollowers(isLost)
    if (extra?.watchers === undefined) continue
    for (const watcher of extra.watchers.values()) if (isLost(watcher)) extra.watchers.delete(watcher.id)
  }
}

function threadsInUse({ routes, channels, nodes }: ClusterThread): Set<number> {
  const threads = new Set([...nodes.losses.lastReplacements(), ...channels.entries.threads()])
  for (const { origin, threadId, via, blockedByLossOf, held } of routes.all()) {
    threads.add(origin).add(threadId).add(via).add(blockedByLossOf)
    for (const frame of held) eachThread(wordsOf(frame), 0, thread => threads.add(thread))
  }
  return threads
}

function forget(core: ClusterThread, ids: readonly string[]): void {
  const threads = new Set(ids.flatMap(id => core.threadIds.of(id)))
  core.nodes.forgetNodes(ids, threads)
  core.stalls.forgetNodes(ids)
  core.platform.forgetThreads?.(threads)
  const { retirements, barriers, takeover, routes, channels, directory, peers, threadIds } = core
  // `peers` and `threadIds` come last, because the others consult them.
  for (const part of [retirements, barriers, takeover, routes, channels.entries, directory, peers, threadIds])
    part.forgetThreads(threads)
}
