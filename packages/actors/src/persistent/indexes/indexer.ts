// Computes the indexed fields of a behavior's states, and names the code that does so.
//
// Invariant: each thread defines an index by its own modules, so a commit never claims the definition of other code.
import type { IndexFields } from '../../api/behavior.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { type ActorId, messageOf } from '../../core/errors.ts'
import { valueAt } from '../../core/values/fields.ts'
import type { JsonText } from '../../store/contract.ts'
import type { IndexedKey, Repair, StoredFields } from '../../store/index-contract.ts'
import { encodeFields } from '../../store/index-values.ts'
import { storedError } from '../../store/names.ts'
import { decode } from '../../store/values.ts'
import { defineIndex, type IndexCode, type IndexDefinition } from './index-definition.ts'
import { mentions, readsClock, shapeOf } from './index-source.ts'
import { innermostOf, type StateOwner, StoredState } from '../state/stored-state.ts'

/** The index of a behavior of Troupe's own, such as a workflow. */
export interface IndexHook<State = never> {
  /** When it changes, all keys are indexed again. */
  readonly code: IndexCode
  /** The fields that may be queried even if no key has them. */
  readonly names: readonly string[]
  /** True if the fields depend on the time at which they are computed. */
  readonly readsClock?: boolean
  /** False if all keys of the index have the field, or none has. That makes some queries faster. */
  readonly mayLack: (field: string) => boolean
  /** True if the code names a field that it gives only to some keys, and so perhaps to none yet. */
  readonly mayGive: (field: string) => boolean
  /** For an index that leaves keys out: throws InvalidCall if the query could miss some. */
  readonly checkWhere?: ((where: Readonly<Record<string, unknown>>) => void) | undefined
  /** If it throws, the commit goes on, and leaves the key to `fieldsAtRest`. */
  readonly fieldsOf: (state: State, definition: string) => IndexFields | undefined
  /** `readRow` gives a row's decoded value, or undefined. By default, `fieldsOf` is used. */
  readonly fieldsAtRest?: (
    state: State,
    readRow: (name: string) => Promise<unknown>,
  ) => Promise<IndexFields | undefined>
}

/** A stored key that is read without waking it. */
export interface KeyAtRest extends Pick<StateOwner, 'id' | 'group' | 'thread' | 'refs' | 'readRow'> {
  readonly init: unknown
  readonly stored: { readonly state: JsonText; readonly version: number }
}

/** Its functions throw what the user's code throws, or InvalidCall for a value that cannot be indexed. */
export interface Indexer extends IndexDefinition, Pick<IndexHook, 'checkWhere' | 'readsClock' | 'mayLack' | 'mayGive'> {
  /** The fields that are known without a stored key. There may be more. */
  readonly names: readonly string[]
  /** True if `fieldsAtRest` needs the group's init. */
  readonly takesInit?: boolean
  fieldsOf(state: unknown): StoredFields
  /** Undefined if the key must wake and store its migrated state first, as that differs from one load to the next. */
  fieldsAtRest(key: KeyAtRest): Promise<StoredFields | undefined>
}

/** After this pause, a second migration reads another time. */
const CLOCK_TICK_MS = 2
const WITHOUT_PARAMETERS = /^[\w\s$]*\(\s*\)/

/** `behavior` is the one inside `persistent(…)`. Returns undefined if it has no index. */
export function indexerOf(
  { thread, group }: Pick<StateOwner, 'thread' | 'group'>,
  behavior: BehaviorValue,
  hook: IndexHook | undefined,
  init: unknown,
): Indexer | undefined {
  let indexers = thread.indexers.get(group)
  if (indexers === undefined) thread.indexers.set(group, (indexers = new WeakMap()))
  if (!indexers.has(behavior)) {
    indexers.set(behavior, hook === undefined ? usersIndexer(behavior, init) : hookIndexer(hook))
    thread.inits.set(group, init)
  }
  return indexers.get(behavior)
}

/** Computes the fields of a stored key, unless it must wake for that. `onRead` sees its state, and each row that is read. */
export async function repairOf(
  item: IndexedKey,
  { thread, group, indexer, init }: Pick<KeyAtRest, 'thread' | 'group' | 'init'> & { readonly indexer: Indexer },
  onRead?: (stored: JsonText) => void,
): Promise<Repair | undefined> {
  const { key, state, version } = item
  if (state === null) return { ...item, fields: null, error: null }
  const id = `${group}/${key}` as ActorId
  onRead?.(state)
  const readRow = async (name: string): Promise<JsonText | null> => {
    const row = await thread.read({ kind: 'row', group, key, name }, id)
    if (row !== null) onRead?.(row)
    return row
  }
  const owner = { id, group, thread, refs: thread.detachedRefs, readRow }
  try {
    const fields = await indexer.fieldsAtRest({ ...owner, init, stored: { state, version } })
    return fields === undefined ? undefined : { ...item, fields, error: null }
  } catch (error) {
    return { ...item, fields: null, error: storedError(`key ${JSON.stringify(key)}: ${messageOf(error)}`) }
  }
}

export function areEqual(a: StoredFields, b: StoredFields): boolean {
  return a === null || b === null ? a === b : Object.keys({ ...a, ...b }).every(name => a[name] === b[name])
}

function usersIndexer(outer: BehaviorValue, init: unknown): Indexer | undefined {
  const { behavior, path } = innermostOf(outer)
  const { index, version, state, upgrade, snapshot, restore, schema } = behavior
  if (index === undefined) return undefined
  const names = namesOf(behavior)
  const source = String(index)
  const varies = shapeOf(source) === 'varying'
  const code = { label: String(version), index, migration: { state, upgrade, snapshot, restore, schema } }
  const fieldsOf = (whole: unknown): StoredFields => encodeFields(index(valueAt(whole, path)))
  const defined = defineIndex(code, init)
  async function load(key: KeyAtRest): Promise<[StoredFields, StoredState]> {
    const owner: StateOwner = { ...key, behavior: outer, state: undefined, isEnded: false }
    const stored = new StoredState(owner, key.init)
    await stored.load(key.stored)
    return [fieldsOf(owner.state), stored]
  }
  /** True if the fields are not those of an earlier stage of the migration, which `index` may be unable to read. */
  function differ(fields: StoredFields, earlierState: () => unknown): boolean {
    try {
      return !areEqual(fields, fieldsOf(earlierState()))
    } catch {
      return true
    }
  }
  return {
    ...defined,
    names,
    takesInit: path.length > 0 || !WITHOUT_PARAMETERS.test(String(state)),
    readsClock: readsClock(source),
    mayLack: () => varies,
    mayGive: field => varies && mentions(source, field),
    fieldsOf,
    async fieldsAtRest(key) {
      const [fields, stored] = await load(key)
      if (!stored.isMigrated) return fields
      // A varying part counts only if it has changed this key's fields. Storing other keys would hinder a rollback.
      const isUpgraded = key.stored.version < outer.version
      if (isUpgraded && defined.varying.includes('upgrade') && differ(fields, () => stored.stateAt('stored'))) return
      const hasNewDefault = differ(fields, () => stored.stateAt('upgraded'))
      if (hasNewDefault && defined.varying.some(name => name !== 'upgrade')) return
      if (!hasNewDefault && !isUpgraded) return fields
      // No fingerprint shows a counter, for example.
      await key.thread.core.sleep(CLOCK_TICK_MS)
      return areEqual(fields, (await load(key))[0]) ? fields : undefined
    },
  }
}

function hookIndexer({ code, fieldsOf, fieldsAtRest, ...rest }: IndexHook): Indexer {
  const defined = defineIndex(code)
  return {
    ...rest,
    ...defined,
    fieldsOf: state => encodeFields(fieldsOf(state as never, defined.definition)),
    async fieldsAtRest({ stored, refs, readRow }) {
      const decodedRow = (name: string): Promise<unknown> =>
        readRow(name).then(text => (text === null ? undefined : decode(text, refs)))
      const state = decode(stored.state, refs) as never
      return encodeFields(fieldsAtRest ? await fieldsAtRest(state, decodedRow) : fieldsOf(state, defined.definition))
    },
  }
}

/** Returns the fields of a new actor. It passes no init, which not every thread knows, so it may find none. */
function namesOf({ index, state }: BehaviorValue): string[] {
  try {
    return Object.keys(encodeFields(index!(state())) ?? {})
  } catch {
    return []
  }
}
