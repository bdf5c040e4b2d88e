// Opens a group on a node with `hosts: false`, which finds the group on other nodes and starts no part of it.
//
// Invariant: such a node never creates a group, so a script with other settings cannot decide them for the servers.
import { InvalidCall, SystemClosed } from '@troupe/actors'
import { type Opener, sites } from '@troupe/actors/hosting'
import { closing, retry } from '@troupe/actors/internal'

/** How long the other nodes get to spawn the group, as they may have started at the same time. */
const FIND_TIMEOUT_MS = 10_000
const RETRY_DELAY_MS = 100

/**
 * Resolves with the answer of the first node that has the group. `find` looks up the group's actor on the node with
 * that id. Rejects with InvalidCall, which begins with `call`, if no node has one in time.
 */
export async function askElsewhere<R, T>(
  system: Opener,
  call: string,
  find: (node: string) => Promise<R | undefined>,
  ask: (actor: R) => Promise<T>,
): Promise<T> {
  const isClosing = closing(system)
  let cause: unknown
  const found = await retry({ every: RETRY_DELAY_MS, within: FIND_TIMEOUT_MS }, async () => {
    for (const { id } of sites(system).filter(({ self, state }) => !self && state !== 'suspect')) {
      try {
        const actor = await find(id)
        if (actor !== undefined) return { answer: await ask(actor) }
      } catch (error) {
        cause = error // that node may just have gone
      }
    }
    if (isClosing()) throw new SystemClosed(`${call}: the system is closed`)
    return undefined
  })
  if (found !== undefined) return found.answer
  const problem = cause === undefined ? 'no other node has spawned the group' : 'no node with the group answers'
  throw new InvalidCall(`${call}: this node has hosts: false, and ${problem}: start a node that hosts it`, { cause })
}
