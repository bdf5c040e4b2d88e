// How a node leaves, so that nobody hears of it but by its events: it is drained, another one agrees to stand in for
// it, what cannot move ends, and all others part from its threads (retire.ts).
//
// Invariants: what begins here while it is drained goes, too. The heir does not leave before it has inherited, and
// refuses if it leaves already: so nobody stands in for whoever is to stand in for him. Who cannot be reached in time
// hears from others who the heir is (node-down.ts).
import { Drain, type Emptied, type Left } from './drain.ts'
import { isLoss, NodeRefused } from '../errors.ts'
import { NOBODY } from '../peers/places.ts'
import { stopHookedActors } from '../supervision/close.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

/** ms between two looks whether it can go on; that others have to part, whatever the deadline was. */
const PAUSE = 1
const LEAST = 1_000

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
  const first = await drainNode(core, threads, until)
  const { moved, left } = await drainNode(core, threads, until, true)
  if (left.length > 0) await stopHookedActors(core, threads)
  await retire(core, threads, until)
  return { moved: first.moved + moved, left }
}
async function retire(core: ClusterThread, threads: readonly number[], until: number): Promise<void> {
  const { calls, retirements, platform } = core
  while (retirements.isHeir && platform.now() < until) await core.sleep(PAUSE)
  await Promise.all([retirements.empty(), ...threads.map(thread => calls.ask(thread, 'empty', []))])
  const heir = await findHeir(core, [platform.thread, ...threads])
  if (heir === NOBODY) return
  const all = Promise.all([retirements.retire(heir), ...threads.map(one => calls.ask(one, 'retire', [heir]))])
  await Promise.race([all, core.sleep(Math.max(LEAST, until - platform.now()))])
}

/** The thread of another node that stands in for those of this one; NOBODY where there is none that could. */
async function findHeir(core: ClusterThread, threads: readonly number[]): Promise<number> {
  const { nodes, places, names, calls } = core
  const up = nodes.others.filter(({ state }) => state === 'up').map(({ id }) => places.number(`${id}/0`))
  // the one that has been there longest is the likeliest to stay
  for (const thread of up.toSorted((a, b) => Number(b === names.keeper) - Number(a === names.keeper))) {
    try {
      await calls.ask(thread, 'standIn', [threadNumbers(threads)])
      return thread
    } catch (error) {
      if (!isLoss(error) && !(error instanceof NodeRefused)) throw error
    }
  }
  return NOBODY
}
