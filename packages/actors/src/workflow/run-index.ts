// Puts runs into the index of their group, so that `findKeys` and operators find them by their fields.
//
// Invariants:
// - Without an `index` of its own, a workflow indexes only the runs that have a `why`. So a sound job adds no row. A query
//   that could miss the others is refused.
// - The input is no part of the state, so the state keeps the fields that were computed from it.
import type { IndexFields } from '../api/behavior.ts'
import { InvalidCall } from '../core/errors.ts'
import { mentions, readsClock, shapeOf } from '../persistent/indexes/index-source.ts'
import { indexerOf, type IndexHook } from '../persistent/indexes/indexer.ts'
import type { JsonText } from '../store/contract.ts'
import { encodeFields } from '../store/index-values.ts'
import { storedError } from '../store/names.ts'
import type { AnyDefinition } from './definition.ts'
import { INPUT_ROW } from './journal/journal.ts'
import { type RunState, whyOf } from './run-state.ts'
import type { RunStore } from './run-store.ts'
import type { RunFields } from './status.ts'

/** The fields that only runs with a `why` have, and the statuses that always come with one. */
const FIELDS_OF_TROUBLE = ['why', 'step', 'code', 'hasWarning'] satisfies (keyof RunFields)[]
const STATUSES_OF_TROUBLE: readonly unknown[] = ['failed', 'stuck', 'cancelled']
const OPTIONAL_FIELDS: readonly string[] = ['endedAt', ...FIELDS_OF_TROUBLE]
export const RUN_FIELDS: readonly string[] = ['status', 'version', 'startedAt', ...OPTIONAL_FIELDS]
const MAX_OWN_FIELDS = 8
/** So many characters always fit into a field. */
const MAX_FIELD_CHARS = 300

const hooks = new WeakMap<AnyDefinition, IndexHook<RunState>>()

export function runIndexOf(definition: AnyDefinition): IndexHook<RunState> {
  if (!hooks.has(definition)) hooks.set(definition, createHook(definition))
  return hooks.get(definition)!
}

function createHook(definition: AnyDefinition): IndexHook<RunState> {
  const { name, index, version = 1 } = definition
  if (index === undefined)
    return {
      code: { label: 'runs' },
      names: RUN_FIELDS,
      mayLack: field => OPTIONAL_FIELDS.includes(field),
      mayGive: () => false,
      fieldsOf: state => (whyOf(state) === undefined ? undefined : builtInFields(state)),
      checkWhere(where) {
        if (
          STATUSES_OF_TROUBLE.includes(where['status']) ||
          FIELDS_OF_TROUBLE.some(field => field in where && where[field] !== null)
        )
          return
        throw new InvalidCall(
          `workflow '${name}' has no index, so only its failed, stuck or cancelled runs can be searched; name one of these statuses, or give it an index, at least index: () => ({})`,
        )
      },
    }
  const text = String(index)
  const varies = shapeOf(text) !== 'fixed'
  return {
    code: { label: String(version), index },
    names: RUN_FIELDS,
    readsClock: readsClock(text),
    mayLack: field => (RUN_FIELDS.includes(field) ? OPTIONAL_FIELDS.includes(field) : varies),
    mayGive: field => varies && mentions(text, field),
    fieldsOf(state, source) {
      if (state.status === 'new') return undefined
      if (state.indexed?.source !== source) throw new Error('other code has computed its fields')
      return { ...state.indexed.fields, ...builtInFields(state) }
    },
    async fieldsAtRest(state, readRow) {
      if (state.status === 'new') return undefined
      return { ...ownFields(definition, await readRow(INPUT_ROW), state.progress), ...builtInFields(state) }
    },
  }
}

/** Computes the workflow's own fields for a run. Throws what its `index` throws, or InvalidCall. */
export function indexRun({ definition, state, keyData }: RunStore, input: JsonText): void {
  if (definition.index === undefined) return
  const fields = ownFields(definition, keyData.decodeDetached(input), state.progress)
  const indexer = indexerOf(keyData, keyData.behavior, hooks.get(definition), undefined)!
  state.indexed = { source: indexer.definition, fields }
}

/** Returns a function like `indexRun` that never throws. It keeps the input as it is, whatever the run does to it. */
export function reindexerOf(store: RunStore, input: unknown): () => void {
  const text = store.keyData.encode(store.definition.index && input)
  return () => {
    try {
      indexRun(store, text)
    } catch {
      // `fieldsAtRest` then meets the same error, and queries report it
      delete store.state.indexed
    }
  }
}

function ownFields({ name, index }: AnyDefinition, input: unknown, progress: unknown): IndexFields {
  const fields = index!(input, progress)
  const names = Object.keys(encodeFields(fields) ?? {})
  const taken = names.find(field => RUN_FIELDS.includes(field))
  if (taken !== undefined)
    throw new InvalidCall(`${name}: index: each run has the field '${taken}'; choose another name`)
  if (names.length > MAX_OWN_FIELDS) throw new InvalidCall(`${name}: index may have up to ${MAX_OWN_FIELDS} fields`)
  return fields
}

function builtInFields(state: RunState): IndexFields {
  const { status, version, startedAt, endedAt, outcome, failedStep, warning } = state
  const cut = (text: string | undefined): string | undefined => text && storedError(text.slice(0, MAX_FIELD_CHARS))
  const fields = {
    status,
    version,
    startedAt: startedAt === undefined ? undefined : new Date(startedAt),
    endedAt: endedAt === undefined ? undefined : new Date(endedAt),
    why: cut(whyOf(state)),
    step: failedStep,
    code: cut(outcome !== undefined && 'error' in outcome ? outcome.error.code : undefined),
    hasWarning: warning && true,
  }
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))
}
