// Computes the indexed fields of a behavior's states, and names the code that does so.
//
// Invariant: the same code has the same definition on all threads and nodes. It changes with the text of `index`, the
// names of its fields, and the behavior's version.
import type { IndexFields } from '../../api/behavior.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { valueAt } from '../../core/values/fields.ts'
import type { JsonText } from '../../store/contract.ts'
import type { StoredFields } from '../../store/index-contract.ts'
import { encodeFields } from '../../store/index-values.ts'
import { decode } from '../../store/values.ts'
import { isSelfContained, mentions, readsClock, shapeOf } from './index-source.ts'
import { migrationSource } from './migration-source.ts'
import { innermostOf, type StateOwner, StoredState } from '../state/stored-state.ts'

/** The index of a behavior of Troupe's own, such as a workflow. */
export interface IndexHook<State = never> {
  /** Identifies the code. When it changes, all keys are indexed again. */
  readonly source: string
  /** The fields that may be queried even if no key has them. */
  readonly names: readonly string[]
  /** False if the fields may depend on more than `source` shows, such as a constant. */
  readonly isSelfContained: boolean
  /** True if the fields depend on the time at which they are computed. */
  readonly readsClock?: boolean
  /** False if all keys of the index have the field, or none has. That makes some queries faster. */
  readonly mayLack: (field: string) => boolean
  /** True if the code names a field that it gives only to some keys, and so perhaps to none yet. */
  readonly mayGive: (field: string) => boolean
  /** For an index that leaves keys out: throws InvalidCall if the query could miss some. */
  readonly checkWhere?: ((where: Readonly<Record<string, unknown>>) => void) | undefined
  /** If it throws, the commit goes on, and leaves the key to `fieldsAtRest`. */
  readonly fieldsOf: (state: State) => IndexFields | undefined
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
export interface Indexer extends Pick<
  IndexHook,
  'checkWhere' | 'isSelfContained' | 'readsClock' | 'mayLack' | 'mayGive'
> {
  readonly definition: string
  /** The fields that are known without a stored key. There may be more. */
  readonly names: readonly string[]
  /** True if one build computes the same fields for a key at rest as it did in the key's last turn. */
  readonly isRepeatable?: boolean
  /** Identifies what happens to a stored state before its fields are computed, if anything does. */
  migrationOf?(init: unknown): string
  fieldsOf(state: unknown): StoredFields
  fieldsAtRest(key: KeyAtRest): Promise<StoredFields>
}

const indexers = new WeakMap<BehaviorValue, Indexer | undefined>()

/** `behavior` is the one inside `persistent(…)`. Returns undefined if it has no index. */
export function indexerOf(behavior: BehaviorValue, hook: IndexHook | undefined): Indexer | undefined {
  if (!indexers.has(behavior)) indexers.set(behavior, hook === undefined ? usersIndexer(behavior) : hookIndexer(hook))
  return indexers.get(behavior)
}

function usersIndexer(outer: BehaviorValue): Indexer | undefined {
  const { behavior, path } = innermostOf(outer)
  const { index, version, upgrade, restore, schema } = behavior
  if (index === undefined) return undefined
  const names = namesOf(behavior)
  const source = String(index)
  const varies = shapeOf(source) === 'varying'
  const fieldsOf = (state: unknown): StoredFields => encodeFields(index(valueAt(state, path)))
  return {
    definition: definitionOf(`${version} ${names.join()} ${source}`),
    names,
    isSelfContained: [index, upgrade, restore].every(code => code === undefined || isSelfContained(String(code))),
    readsClock: readsClock(source),
    isRepeatable: restore === undefined && schema === undefined && !readsClock(source),
    mayLack: () => varies,
    mayGive: field => varies && mentions(source, field),
    migrationOf: init => definitionOf(migrationSource(behavior, init)),
    fieldsOf,
    async fieldsAtRest(key) {
      const owner: StateOwner = { ...key, behavior: outer, state: undefined, isEnded: false }
      await new StoredState(owner, key.init).load(key.stored)
      return fieldsOf(owner.state)
    },
  }
}

function hookIndexer({ source, fieldsOf, fieldsAtRest, ...rest }: IndexHook): Indexer {
  return {
    ...rest,
    definition: definitionOf(source),
    fieldsOf: state => encodeFields(fieldsOf(state as never)),
    async fieldsAtRest({ stored, refs, readRow }) {
      const decodedRow = (name: string): Promise<unknown> =>
        readRow(name).then(text => (text === null ? undefined : decode(text, refs)))
      return encodeFields(await (fieldsAtRest ?? fieldsOf)(decode(stored.state, refs) as never, decodedRow))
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

/** FNV-1a of 64 bits. The layout of the code does not count, as it differs between checkouts and compilers. */
export function definitionOf(source: string): string {
  let hash = 0xcbf29ce484222325n
  for (const char of source.replaceAll(/\s+/g, ' '))
    hash = BigInt.asUintN(64, (hash ^ BigInt(char.codePointAt(0)!)) * 0x100000001b3n)
  return hash.toString(36)
}
