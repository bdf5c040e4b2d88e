// Where actors stand that others need in order to go on: who looks after a group, for instance.
//
// Invariant: not on a first thread, as long as any node has others: a program may compute on its first thread for as
// long as it likes, while a host thread that is blocked is ended, and followed by another one.
import type { AnyBehavior } from '../api/behavior.ts'
import type { Scope } from '../api/scope.ts'
import { NameTaken } from '../core/errors.ts'
import type { HandleOf } from './hosted.ts'
import { spawnRoot } from './recorded.ts'
import { type Site, sites } from './routing.ts'

const isShelter = ({ state, threads }: Site): boolean => state === 'up' && threads.length > 0 && !threads.includes(0)

/**
 * As `spawnRoot` does, on a host thread: of this node, or of another one that knows the behavior. Where nobody has any,
 * it stands here.
 */
export async function spawnSheltered<B extends AnyBehavior>(
  by: Pick<Scope, 'lookup'>,
  behavior: B,
  init: unknown,
  name: string,
): Promise<HandleOf<B>> {
  const [here, ...others] = sites(by)
  const there = isShelter(here!) ? undefined : others.find(isShelter)
  if (there !== undefined) {
    try {
      return await spawnRoot(by, behavior, init, { name, on: { node: there.name }, pinned: false })
    } catch (error) {
      if (error instanceof NameTaken) throw error
    }
  }
  return await spawnRoot(by, behavior, init, { name })
}
