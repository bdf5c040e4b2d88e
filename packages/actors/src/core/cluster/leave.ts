// The graceful leave of a node, which applications notice only through events. The node is drained, immovable actors
// stop, another node agrees to replace it, and all other threads disconnect from its threads (retire.ts).
//
// Invariants:
// - Actors that start here during the drain move too.
// - The replacement does not leave before it has taken over, and a leaving node refuses to be a replacement. So
//   replacements form no cycle.
// - A thread that is unreachable until the deadline learns the replacement from other threads (node-down.ts).
import { Drain, type ThreadDrainResult, type Left } from './drain.ts'
import { isLoss, NodeRefused } from '../errors.ts'
import { withTimeout } from '../timeout.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { NOBODY } from '../peers/thread-ids.ts'
import { MIN_STEP_MS } from './retire.ts'
import { finishSteps, stopHookedActors } from '../supervision/close.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

/** How long a leaving node waits for a remote thread to agree to replace it, before it also asks the next candidate. */
const REPLACEMENT_TIMEOUT_MS = 500
/**
 * How long actors pinned to a leaving node keep serving after the leave begins, so that other nodes stop sending to
 * them.
 */
const NOTICE_MS = 300

/** The result of `drain` and `leave`. */
export interface Drained {
  /** How many actors have moved. */
  readonly moved: number
  /** The actors that could not move, each as `{ actor, why }`. */
  readonly left: readonly Left[]
}

/**
 * Drains the current thread and `threads`, the other threads of this node. `until`: the deadline, by `platform.now()`.
 * `last`: no actor may start on this node any more.
 */
export async function drainNode(
  core: ClusterThread,
  threads: readonly number[],
  until: number,
  last = false,
): Promise<Drained> {
  // An actor may move to, or spawn on, a thread that was already drained, so repeat until a round finds nothing.
  for (let moved = 0, round = 1; ; round++) {
    const others = threads.map(thread => core.calls.ask(thread, 'drain', [until, last])) as Promise<ThreadDrainResult>[]
    const all = await Promise.all([new Drain(core, until, last).run(), ...others])
    for (const [count] of all) moved += count
    const isDone = (round > 1 && !all.some(([, , busy]) => busy)) || core.platform.now() > until
    if (isDone) return { moved, left: all.flatMap(([, left]) => left) }
  }
}

/**
 * Drains this node for good, stops the remaining actors, and hands over to a replacement. After the deadline `until`,
 * the node leaves without waiting for threads that have not answered.
 */
export async function leaveNode(core: ClusterThread, threads: readonly number[], until: number): Promise<Drained> {
  const noticeEnd = core.platform.now() + NOTICE_MS
  const stepsEnded = finishSteps(core, threads, until - core.platform.now())
  const [first] = await Promise.all([drainNode(core, threads, until), stepsEnded])
  const { moved, left } = await drainNode(core, threads, until, true)
  if (left.length > 0) await stopHookedActors(core, threads)
  await retire(core, threads, until, noticeEnd)
  return { moved: first.moved + moved, left }
}
async function retire(
  core: ClusterThread,
  threads: readonly number[],
  until: number,
  noticeEnd: number,
): Promise<void> {
  const { calls, retirements, platform } = core
  const stepEnd = (): number => Math.max(until, platform.now() + MIN_STEP_MS)
  const emptied = threads.map(thread => calls.ask(thread, 'empty', [until, noticeEnd]))
  await Promise.all([retirements.empty(until, noticeEnd), ...emptied])
  const replacement = await withTimeout(
    core,
    stepEnd() - platform.now(),
    findReplacement(core, [platform.thread, ...threads]),
  )
  if (replacement === undefined || replacement === NOBODY) return
  const partedBy = stepEnd()
  const others = threads.map(thread => calls.ask(thread, 'retire', [replacement, partedBy]))
  // The replacement disconnects after all other threads, so it gets an extra `MIN_STEP_MS`.
  const parted = Promise.all([retirements.retire(replacement, partedBy), ...others])
  await withTimeout(core, partedBy + MIN_STEP_MS - platform.now(), parted)
}

/** Returns the first remote thread that agrees to replace the threads of this node; NOBODY if all refuse. */
async function findReplacement(core: ClusterThread, threads: readonly number[]): Promise<number> {
  const { promise: found, resolve, reject } = Promise.withResolvers<number>()
  const attempts: Promise<void>[] = []
  for (const candidate of replacementCandidates(core)) {
    const attempt = core.calls.ask(candidate, 'standIn', [threadNumbers(threads)]).then(
      () => resolve(candidate),
      (error: unknown) => (isLoss(error) || error instanceof NodeRefused ? undefined : reject(error)),
    )
    attempts.push(attempt)
    const replacement = await withTimeout(core, REPLACEMENT_TIMEOUT_MS, Promise.race([found, attempt]))
    if (replacement !== undefined) return replacement
  }
  return await Promise.race([found, Promise.all(attempts).then(() => NOBODY)])
}

/**
 * Lists one thread of each node that is up, as candidates to forward messages for the actors that were spawned on this
 * leaving node. The best come first: a worker thread beats a main thread, which the application may block.
 */
function replacementCandidates({ nodes, threadIds, names, stalls }: ClusterThread): number[] {
  const threadOf = ({ id, threads }: NodeInfo): number => threadIds.number(`${id}/${threads[0]?.[0] ?? 0}`)
  const rank = (thread: number): number => {
    const risk = stalls.isBlocked(thread) ? 4 : threadIds.isMain(thread) ? 2 : 0
    // The node with the name registry is the oldest, and so the likeliest to stay.
    return threadIds.mainOf(thread) === names.registryThread ? risk : risk + 1
  }
  const up = nodes.hosting.filter(({ state }) => state === 'up')
  return up.map(threadOf).toSorted((a, b) => rank(a) - rank(b))
}
