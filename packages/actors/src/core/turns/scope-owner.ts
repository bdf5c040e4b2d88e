// The actor or thread on whose behalf a `ctx` or a system spawns actors, starts goroutines and creates channels.
import type { Cell } from './cell.ts'
import type { TurnThread } from './thread.ts'

/** The owner of new actors, goroutines and channels: an actor, or only a thread for code outside actors. */
export interface ScopeOwner {
  readonly core: TurnThread
  readonly cell: Cell | undefined
}

/** The key of the method that returns the owner of a `ctx` or a system. The method throws once that `ctx` is no longer valid. */
export const scopeOwner: unique symbol = Symbol('host')
