// Refuses a group that would start empty because a wrapper was added or removed, which changes its default name.
//
// Invariant: the store is read before the spawn resolves, as the group's first write would hide that it is new.
import { InvalidCall } from '../core/errors.ts'
import type { PersistentThread } from './thread.ts'

/** Returns `cart` for `logged(cached(cart))`. */
export const withoutWrappers = (group: string): string => /^(?:[^()]+\()+([^()]+)\)+$/.exec(group)?.[1] ?? group

/** Rejects with InvalidCall if the group's data is stored under another name. Waits while the store is down. */
export async function throwIfGroupStoredUnderOldName(
  { store, spawned }: PersistentThread,
  group: string,
): Promise<void> {
  if (spawned.has(group)) return
  const stored = await store.query('the spawn of a persistent group', () => store.groups())
  const old = stored.find(name => withoutWrappers(name) === withoutWrappers(group) && !spawned.has(name))
  if (old === undefined || stored.includes(group)) return
  throw new InvalidCall(
    `the group '${group}' would start empty, while the store has keys of '${old}': wrappers are part of a group's default name. ` +
      `To use those keys, spawn it with { name: '${old}' }. To start empty, spawn it with { name: '${group}' }`,
  )
}
