// How a node leaves, so that nobody hears of it but by its events: it is drained, another one agrees to stand in for
// it, what cannot move ends, and all others part from its threads (retire.ts).
//
// Invariants: what begins here while it is drained goes, too. The heir does not leave before it has inherited, and
// refuses if it leaves already: so nobody stands in for whoever is to stand in for him. Who cannot be reached in time
// hears from others who the heir is (node-down.ts).
import { before } from './deadline.ts'
import { Drain, type Emptied, type Left } from './drain.ts'
import { isLoss, NodeRefused } from '../errors.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { NOBODY } from '../peers/places.ts'
import { RELEASE_9 } from '../peers/release.ts'
import { MIN_STEP_MS } from './retire.ts'
import { stopHookedActors } from '../supervision/close.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

/** How long a thread has to agree to be the heir before the next one is asked as well. */
const HEIR_TIMEOUT_MS = 500
/** How long the actors that cannot move go on after a leave has begun, so that other nodes stop sending to them. */
const NOTICE_MS = 300

/** The result of `drain` and `leave`. */
export interface Drained {
  /** How many actors have moved. */
  readonly moved: number
  /** The actors that could not move, each as `{ actor, why }`. */
  readonly left: readonly Left[]
}

/**
 * Empties all threads of this node: this one, and the others as given. `until`: by the common clock; `last`: nothing
 * may begin here any more.
 */
export async function drainNode(
  core: ClusterThread,
  threads: readonly number[],
  until: number,
  last = false,
): Promise<Drained> {
  // one may have gone to a thread that was empty by then, or have begun another one there: so all are looked at again
  for (let moved = 0, round = 1; ; round++) {
    const others = threads.map(thread => core.calls.ask(thread, 'drain', [until, last])) as Promise<Emptied>[]
    const all = await Promise.all([new Drain(core, until, last).run(), ...others])
    for (const [count] of all) moved += count
    const over = (round > 1 && !all.some(([, , busy]) => busy)) || core.platform.now() > until
    if (over) return { moved, left: all.flatMap(([, left]) => left) }
  }
}

/**
 * Empties this node for good, ends what is left, and hands over to another one. `until`: when it goes without those who
 * have not answered.
 */
export async function leaveNode(core: ClusterThread, threads: readonly number[], until: number): Promise<Drained> {
  const noticeEnd = core.platform.now() + NOTICE_MS
  const first = await drainNode(core, threads, until)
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
  const heir = await before(core, stepEnd(), findHeir(core, [platform.thread, ...threads]))
  if (heir === undefined || heir === NOBODY) return
  const partedBy = stepEnd()
  const others = threads.map(thread => calls.ask(thread, 'retire', [heir, partedBy]))
  // The heir parts after all others, so it gets a step of its own.
  await before(core, partedBy + MIN_STEP_MS, Promise.all([retirements.retire(heir, partedBy), ...others]))
}

/** The first thread of another node that agrees to stand in for those of this one; NOBODY if all refuse. */
async function findHeir(core: ClusterThread, threads: readonly number[]): Promise<number> {
  const { promise: found, resolve, reject } = Promise.withResolvers<number>()
  const attempts: Promise<void>[] = []
  for (const candidate of candidatesForHeir(core)) {
    const attempt = core.calls.ask(candidate, 'standIn', [threadNumbers(threads)]).then(
      () => resolve(candidate),
      (error: unknown) => (isLoss(error) || error instanceof NodeRefused ? undefined : reject(error)),
    )
    attempts.push(attempt)
    const heir = await before(core, core.platform.now() + HEIR_TIMEOUT_MS, Promise.race([found, attempt]))
    if (heir !== undefined) return heir
  }
  return await Promise.race([found, Promise.all(attempts).then(() => NOBODY)])
}

/**
 * One thread of each node that is up, the best first. Messages for the actors that were spawned here go by way of the
 * heir from now on, so a host thread is better than a main thread, which a program may block.
 */
function candidatesForHeir({ nodes, places, names, stalls }: ClusterThread): number[] {
  const threadOf = ({ id, release, threads }: NodeInfo): number =>
    places.number(`${id}/${release >= RELEASE_9 ? (threads[0]?.[0] ?? 0) : 0}`)
  const rank = (thread: number): number => {
    const risk = stalls.isBlocked(thread) ? 4 : places.isMain(thread) ? 2 : 0
    // The node that keeps the names has been there longest, and is the likeliest to stay.
    return places.mainOf(thread) === names.keeper ? risk : risk + 1
  }
  const up = nodes.others.filter(({ state }) => state === 'up')
  return up.map(threadOf).toSorted((a, b) => rank(a) - rank(b))
}
