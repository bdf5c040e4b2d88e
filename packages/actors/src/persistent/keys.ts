// `keysOf`: lists the stored keys of a persistent group from the store, so that no actor wakes.
//
// Invariant: a key that is stored during the whole listing appears exactly once.
import { KeyedRefs } from '../core/actors/keyed-ref.ts'
import { checkOptionKeys } from '../core/behaviors/definition.ts'
import { describeValue, InvalidCall } from '../core/errors.ts'
import { checkChoice } from '../core/option-checks.ts'
import type { Keyed } from '../hosting/hosted.ts'
import { PersistentThread, type StoringThread } from './thread.ts'

/** A stored key, as `keysOf` lists it. */
export interface StoredKey {
  /** The key, for `group.at(key)`. */
  readonly key: string
  /** The version of the behavior that has written its state. For a workflow, the version with which the run began. */
  readonly version: number
  /** The status of a workflow's run; `undefined` for other actors. */
  readonly status: string | undefined
}

/** The options of `keysOf`. */
export interface KeysOptions {
  /** Lists only the runs of a workflow that have this status. @default all keys */
  readonly status?: string | undefined
  /** Starts after this key. @default from the first */
  readonly after?: string | undefined
}

/** The statuses with which the runs of workflows are stored. No other key has one. */
export const RUN_STATUSES = ['new', 'queued', 'running', 'stuck', 'done', 'failed', 'cancelled'] as const

const PAGE_KEYS = 1_000
/** The prefix of the status of keys that Troupe keeps for itself in a user's group. */
const INTERNAL_STATUS = '~'

/**
 * Lists the stored keys of a persistent group in order, and wakes none: `for await (const { key } of keysOf(carts))`.
 * It waits while the store is down. Throws InvalidCall if the group is not persistent.
 */
export function keysOf<B>(group: Keyed<B>, options: KeysOptions = {}): AsyncGenerator<StoredKey, void> {
  const refs = checkPersistentGroup('keysOf', group)
  checkOptionKeys('keysOf', options, ['status', 'after'] satisfies (keyof KeysOptions)[])
  const { status } = options
  if (status?.[0] !== INTERNAL_STATUS) checkChoice('keysOf', 'status', status, RUN_STATUSES)
  return listKeys(PersistentThread.of(refs.group.core as StoringThread), refs.group.name, options)
}

export function checkPersistentGroup(call: string, group: unknown): KeyedRefs {
  if (group instanceof KeyedRefs && group.protocol.isPersistent) return group
  const what = group instanceof KeyedRefs ? `'${group.group.name}'` : describeValue(group)
  throw new InvalidCall(`${call}: ${what} is not a persistent group; pass what spawning sharded(persistent(…)) gave`)
}

async function* listKeys(
  { store }: PersistentThread,
  group: string,
  { status, after }: KeysOptions,
): AsyncGenerator<StoredKey, void> {
  for (;;) {
    const query = { group, status, after, limit: PAGE_KEYS }
    const { items, more } = await store.query('keysOf', () => store.keys(query))
    for (const item of items) {
      if (status === undefined && item.status?.startsWith(INTERNAL_STATUS)) continue
      yield { key: item.key, version: item.version, status: item.status ?? undefined }
    }
    if (!more || items.length === 0) return
    after = items.at(-1)!.key
  }
}
