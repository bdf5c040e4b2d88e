// Warns of a group that starts empty because a wrapper was added or removed, which changes its default name.
//
// Invariant: the store is read before the spawn resolves, as the group's first write would hide that it is new.
import type { PersistentThread } from './thread.ts'

/** A spawn waits no longer for the check, as the store may be down. */
const CHECK_TIMEOUT_MS = 1_000

/** Returns `cart` for `logged(cached(cart))`. */
export const withoutWrappers = (group: string): string => /^(?:[^()]+\()+([^()]+)\)+$/.exec(group)?.[1] ?? group

export async function warnIfRenamed({ core, store, refs }: PersistentThread, group: string): Promise<void> {
  if (refs.groups.has(group)) return
  const compare = (stored: readonly string[]): void => {
    const old = stored.find(name => withoutWrappers(name) === withoutWrappers(group) && !refs.groups.has(name))
    if (old === undefined || stored.includes(group)) return
    const problem = `the group '${group}' starts empty, while the store has keys of '${old}'`
    const text = `${problem}: wrappers are part of a group's default name. To use those keys, spawn it with { name: '${old}' }`
    const line = { actor: group, level: 'warn', text, data: undefined }
    core.stateChecks.logOnce(line)
  }
  const { promise, resolve } = Promise.withResolvers<void>()
  // A store that fails is reported by its own event.
  store.groups().then(compare).then(resolve, resolve)
  await promise.finally(core.later(CHECK_TIMEOUT_MS, resolve))
}
