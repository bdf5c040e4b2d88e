// `keysOf`: lists the stored keys of a persistent group from the store, or of a replicated one from its nodes, so
// that no actor wakes.
//
// Invariant: a key that is stored during the whole listing appears exactly once.
import { checkOptions } from '../client/check-options.ts'
import { KeyedRefs } from '../core/actors/keyed-ref.ts'
import { describeValue, InvalidCall } from '../core/errors.ts'
import { checkChoice } from '../core/option-checks.ts'
import type { Keyed } from '../hosting/hosted.ts'
import { awaited } from '../core/keep-alive.ts'
import { isReplicated, replicatedKeys } from '../hosting/nodes/data-hosts.ts'
import { threadScope } from '../hosting/thread-scope.ts'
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
 * Lists the stored keys of a persistent or replicated group in order, and wakes none:
 * `for await (const { key } of keysOf(carts))`. It waits while the store is down, and rejects if missing nodes may have
 * all replicas of a key. Throws InvalidCall for any other group.
 */
export function keysOf<B>(group: Keyed<B>, options: KeysOptions = {}): AsyncGenerator<StoredKey, void> {
  const hasReplicas = group instanceof KeyedRefs && isReplicated(group.protocol)
  const refs = hasReplicas ? group : checkPersistentGroup('keysOf', group)
  checkOptions('keysOf', options, { status: 'string', after: 'string' })
  const { status } = options
  if (status?.[0] !== INTERNAL_STATUS) checkChoice('keysOf', 'status', status, RUN_STATUSES)
  if (hasReplicas) return listReplicatedKeys(refs.group.core as StoringThread, refs.group.name, options)
  return listKeys(PersistentThread.of(refs.group.core as StoringThread), refs.group.name, options)
}

export function checkPersistentGroup(call: string, group: unknown): KeyedRefs {
  if (group instanceof KeyedRefs && group.protocol.isPersistent) return group
  const what = group instanceof KeyedRefs ? `'${group.group.name}'` : describeValue(group)
  throw new InvalidCall(`${call}: ${what} is not a persistent group; pass what spawning sharded(persistent(…)) gave`)
}

async function* listReplicatedKeys(
  core: StoringThread,
  group: string,
  { status, after }: KeysOptions,
): AsyncGenerator<StoredKey, void> {
  if (status !== undefined) return // only the runs of workflows have one
  const keys = await awaited(core, replicatedKeys(threadScope(core), group, after))
  for (const { key, version } of keys) yield { key, version, status }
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
