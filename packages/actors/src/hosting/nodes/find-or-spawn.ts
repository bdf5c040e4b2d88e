// Finds a named actor, or spawns it, while other threads and nodes may be doing the same.
//
// Invariant: a caller that loses the race for the name looks again, so NameTaken never reaches it.
import { NameTaken } from '../../core/errors.ts'

/**
 * Returns the actor that `find` finds, or else the one that `spawn` spawns under the same name. Concurrent callers all
 * get the same actor. Rejects as `find` and `spawn` do, except with NameTaken.
 */
export async function findOrSpawn<R>(find: () => Promise<R | undefined>, spawn: () => Promise<R>): Promise<R> {
  for (;;) {
    const found = await find()
    if (found !== undefined) return found
    try {
      return await spawn()
    } catch (error) {
      if (!(error instanceof NameTaken)) throw error
    }
  }
}
