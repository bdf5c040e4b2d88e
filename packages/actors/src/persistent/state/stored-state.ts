// Converts between an actor's state in memory and its stored text, and takes a faulted turn's changes back.
//
// Invariants:
// - `#text` is the state after the last ended transaction, whether that is stored yet or not.
// - A key whose state is still that of a new actor is not stored, unless it has rows or reminders.
import type { Schema, Validated } from '../../api/takes.ts'
import {
  type BehaviorValue,
  INNER,
  OWN,
  persistence,
  plainOf,
  stateOf,
  wraps,
} from '../../core/behaviors/definition.ts'
import { InvalidCall, messageOf } from '../../core/errors.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { unshareInitialState } from '../../core/turns/first-states.ts'
import { isPromise } from '../../core/turns/turn.ts'
import {
  type FieldPath,
  type Fields,
  fieldsOf,
  formatPath,
  isRecord,
  setField,
  valueAt,
} from '../../core/values/fields.ts'
import type { Claimed, JsonText } from '../../store/contract.ts'
import type { IndexedState } from '../../store/index-contract.ts'
import { decode, encode, type RefHooks } from '../../store/values.ts'
import { AbsentFields, TRACKED_SUFFIX } from './absent-fields.ts'
import type { KeyData } from '../key-data.ts'
import type { Changes } from '../changes.ts'
import { NotStored } from '../errors.ts'
import type { Indexer } from '../indexes/indexer.ts'
import { ComputedNames } from './computed-names.ts'
import { SchemaCheck } from './schema-check.ts'
import { applySchema, describeIssues } from './state-schema.ts'
import { StateTemplate } from './state-template.ts'

/** Returns the columns that are stored beside a state. The version is that of the behavior by default. */
export type Describe = (state: never) => { readonly status?: string | undefined; readonly version?: number | undefined }

/** Whose state it is: an activation's, or that of a key which is read at rest, and so has no cell. */
export type StateOwner = Pick<
  KeyData,
  'id' | 'group' | 'thread' | 'behavior' | 'refs' | 'state' | 'isEnded' | 'readRow'
> & { readonly cell?: Cell }

/** For each behavior: where its initial state has getters and null prototypes. The first key's state serves for all. */
const templateByBehavior = new WeakMap<BehaviorValue, StateTemplate>()

export class StoredState {
  readonly #owner: StateOwner
  readonly #init: unknown
  readonly #behavior: BehaviorValue
  readonly #refs: RefHooks
  readonly #describe: Describe | undefined
  readonly #indexer: Indexer | undefined
  readonly #schema: Schema | undefined
  readonly schemaCheck: SchemaCheck | undefined
  /** Where the initial state has getters and null prototypes. Undefined for the state of an internal behavior. */
  #template: StateTemplate | undefined = undefined
  #text: JsonText = ''
  /** What `restore` has made of a text, if that differs from it. Another call may not repeat it, as with a time. */
  #asRestored: { readonly from: JsonText; readonly text: JsonText | undefined } | undefined = undefined
  /** The version under which the state is stored; undefined if the key has no state in the store. */
  #version: number | undefined = undefined
  /** Undefined for a workflow's run, whose state is not the user's. */
  #absent: AbsentFields | undefined = undefined
  /** The texts that a key at rest has passed before its defaults and its schema. */
  #stages: Record<'stored' | 'upgraded', JsonText> | undefined = undefined
  /** True if the state was changed while it was loaded, and the store does not have that yet. */
  isMigrated = false

  constructor(owner: StateOwner, init: unknown, describe?: Describe, indexer?: Indexer) {
    this.#owner = owner
    this.#init = init
    this.#indexer = indexer
    this.#behavior = owner.behavior
    this.#refs = owner.refs
    this.#describe = describe
    this.#schema = innermostOf(owner.behavior).behavior.schema as Schema | undefined
    this.schemaCheck = this.#schema && new SchemaCheck(this.#schema, innermostOf(owner.behavior).path, owner, this)
  }

  /**
   * Gives the actor its stored state, or that of a new actor. Returns a promise if that needs rows or a schema. Throws
   * or rejects if this code cannot use the stored state.
   */
  load({ state, version }: Pick<Claimed, 'state' | 'version'>): Promise<void> | void {
    if (state === null) return this.#reset()
    const { name, version: own } = this.#behavior
    // All versions of a workflow have the same state, so older code can still show and end a newer run.
    if (version > own && this.#describe === undefined) {
      const why = `its state has version ${version}, and this node runs version ${own} of '${name}'; update the node`
      throw new NotStored(this.#owner.id, why)
    }
    const stored = (this.#text = this.#withWrappers(state.trimEnd()))
    this.#version = version
    this.#track()
    let plain = decode(stored, this.#refs)
    if (version < own) {
      const upgraded = (this.#owner.state = this.#upgraded(version, plain))
      this.#template?.applyTo(upgraded, this.#newState)
      this.#text = this.#encode((plain = plainOf(this.#behavior, this.#owner.state)))
      this.isMigrated = true
    }
    if (this.#owner.cell === undefined) this.#stages = { stored, upgraded: this.#text }
    let missing = this.#absent?.missingIn(plain) ?? []
    // What `upgrade` has removed counts as deleted.
    if (version < own) missing = missing.filter(path => valueAt(decode(stored, this.#refs), path) === undefined)
    if (missing.length > 0 || this.#schema !== undefined) return this.#migrate(missing, state.endsWith(TRACKED_SUFFIX))
    if (version >= own) this.adopt(plain)
    if (version < own || this.#behavior.restore !== undefined) this.#unshare()
  }
  /** For a key at rest: returns its state at an earlier stage of `load`. */
  stateAt(stage: 'stored' | 'upgraded'): unknown {
    return this.#restored(decode(this.#stages![stage], this.#refs))
  }
  /** Loads a workflow's state, which needs no migration, so that a turn that leaves it unchanged stores nothing. */
  show(stored: Pick<Claimed, 'state' | 'version'> | null): void {
    void this.load(stored ?? { state: null, version: 0 })
    this.isMigrated = false
  }
  /** True if this is the text of the state in memory. */
  equals(state: JsonText | null): boolean {
    return state === null ? this.#version === undefined : state.trimEnd() === this.#text
  }
  async #migrate(missing: readonly FieldPath[], isTracked: boolean): Promise<void> {
    const owner = this.#owner
    const gained = await this.#absent!.load(missing, isTracked, this.#computedAmong(missing), name =>
      owner.readRow(name),
    )
    // The schema goes first, as it may derive a new field from the old ones.
    let result = await this.#validated(this.#text)
    if (result.issues !== undefined && gained.length > 0)
      result = await this.#validated(this.#withDefaults(this.#text, gained))
    if (result.issues !== undefined) {
      const reasons = describeIssues(result.issues)
      const advice = 'Let the schema accept or convert it, or raise version and repair it in upgrade()'
      throw new InvalidCall(`the stored state of ${owner.id} does not fit its schema (${reasons}). ${advice}`)
    }
    const text = await this.#withValidDefaults(result.value, gained)
    if (owner.isEnded) return // The cell's state belongs to the next activation.
    this.isMigrated ||= text !== this.#text
    this.#text = text
    this.rollBack()
  }
  #computedAmong(missing: readonly FieldPath[]): FieldPath[] {
    if (missing.length === 0) return []
    const { behavior, path: wrappers } = innermostOf(this.#behavior)
    const known = this.#owner.thread.fields.get(this.#owner.group)!
    const names = (known.computed ??= new ComputedNames(behavior, known.fields))
    const stored = decode(this.#text, this.#refs)
    return missing.filter(path => names.has(stored, path, wrappers.length))
  }
  async #validated(text: JsonText): Promise<Validated<JsonText>> {
    const { path } = innermostOf(this.#behavior)
    const schema = this.#schema
    if (schema === undefined) return { value: text }
    if (path.length === 0) return await applySchema(schema, text, this.#refs)
    const plain = decode(text, this.#refs)
    const result = await applySchema(schema, this.#encode(valueAt(plain, path)), this.#refs)
    if (result.issues !== undefined) return result
    setField(valueAt(plain, path.slice(1)), INNER, decode(result.value, this.#refs))
    return { value: this.#encode(plain) }
  }
  /** Leaves out each default that the schema refuses, as one that belongs to another variant of a union. */
  async #withValidDefaults(text: JsonText, paths: readonly FieldPath[]): Promise<JsonText> {
    const filled = this.#withDefaults(text, paths)
    if (filled === text || (await this.#validated(filled)).issues === undefined) return filled
    if (paths.length > 1) for (const path of paths) text = await this.#withValidDefaults(text, [path])
    return text
  }
  #withDefaults(text: JsonText, paths: readonly FieldPath[]): JsonText {
    if (paths.length === 0) return text
    const plain = decode(text, this.#refs)
    const defaults = plainOf(this.#behavior, this.#newState())
    for (const path of paths) {
      const [holder, name, value] = [valueAt(plain, path.slice(0, -1)), path.at(-1)!, valueAt(defaults, path)]
      if (isRecord(holder) && valueAt(plain, path) === undefined && value !== undefined) setField(holder, name, value)
    }
    return this.#encode(plain)
  }
  /** Logs the fields that are still missing after `started`, and that may be either new or deleted. */
  reportUnexplained(cell: Cell): void {
    const { thread, group } = this.#owner
    for (const path of this.#absent?.unexplained ?? []) {
      const problem = `stored keys of '${group}' lack ${formatPath(path)}, and the store does not say whether it is new or a handler has deleted it`
      const advice =
        'If it is new, set it in started with ??=, or give it a default in a schema. If not, set it to undefined there'
      thread.core.stateChecks.warnOnce(cell, `${problem}. It stays missing. ${advice}`)
    }
  }

  /** Puts a state that was stored without wrappers into those that the behavior has now, each with a new state. */
  #withWrappers(text: JsonText): JsonText {
    const { path } = innermostOf(this.#behavior)
    const wrappers = path.length
    if (wrappers === 0) return text
    const old = decode(text, this.#refs)
    let stored = 0
    for (let part = old; stored < wrappers && isLayer(part); part = part[INNER]) stored++
    if (stored === wrappers) return text
    if (stored > 0) {
      const { name } = this.#behavior
      throw new InvalidCall(`${this.#owner.id} was stored with fewer wrappers than '${name}' has; put them back`)
    }
    const fresh = decode(this.#encode(plainOf(this.#behavior, this.#newState())), this.#refs)
    setField(valueAt(fresh, path.slice(1)), INNER, old)
    return this.#encode(fresh)
  }
  #upgraded(from: number, old: unknown): unknown {
    const { name, version, upgrade } = this.#behavior
    const subject = `${this.#owner.id} has a state of version ${from}`
    if (upgrade === undefined)
      throw new InvalidCall(`${subject}: give version ${version} of '${name}' an upgrade(fromVersion, old)`)
    let state: unknown
    try {
      state = upgrade(from, old)
    } catch (error) {
      throw new InvalidCall(`${subject}, and upgrade threw: ${messageOf(error)}`, { cause: error })
    }
    if (isPromise(state)) throw new InvalidCall(`${subject}, and upgrade returned a promise instead of the new state`)
    return state
  }
  readonly #newState = (): unknown => {
    const { cell, thread } = this.#owner
    const copy = <T>(value: T): T => thread.core.copyFor(value, cell) as T
    return stateOf(this.#behavior, copy, copy(this.#init), undefined)
  }
  #reset(): void {
    const plain = plainOf(this.#behavior, (this.#owner.state = this.#newState()))
    this.#text = this.#encode(plain)
    this.#version = undefined
    this.isMigrated = false
    this.#track(plain, this.#owner.state)
    this.#template?.check(this.#owner.state, this.#newState)
    this.#unshare()
  }
  /** Separates the state that the user's code has just made from the constants of its module, which other keys get, too. */
  #unshare(): void {
    const { cell } = this.#owner
    if (cell === undefined || this.#describe !== undefined) return
    if (this.#behavior.snapshot === undefined && this.#behavior.restore === undefined) this.rollBack()
    else unshareInitialState(cell)
  }
  /** Starts tracking which fields of the initial state are absent. `first` is that state, `fresh` its plain form. */
  #track(fresh?: unknown, first?: unknown): void {
    if (this.#describe !== undefined) return
    const { group, thread } = this.#owner
    const { state } = innermostOf(this.#behavior).behavior
    let known = thread.fields.get(group)
    if (known?.state !== state) thread.fields.set(group, (known = { state, fields: this.#defaultFields(fresh) }))
    this.#absent = new AbsentFields(known.fields)
    const host = this.#owner.cell?.loaded!.behavior[persistence]
    if (host !== undefined && host.usersBehavior() === undefined) return
    this.#template =
      templateByBehavior.get(this.#behavior) ?? new StateTemplate(this.#behavior, () => first ?? this.#newState())
    templateByBehavior.set(this.#behavior, this.#template)
  }
  #defaultFields(fresh: unknown): Fields {
    try {
      return fieldsOf(fresh ?? plainOf(this.#behavior, this.#newState()))
    } catch {
      return [] // A `state()` that throws fails only new keys.
    }
  }

  /** Throws NotStorable. */
  #encode(plain: unknown): JsonText {
    return encode(plain, this.#refs, 'state')
  }

  /** Returns the state's JSON if a transaction has changed the state, after checking that it can be stored. */
  changedStateJson(): JsonText | undefined {
    const text = this.currentText()
    return text === this.#text ? undefined : text
  }
  /** Returns the text of the state in memory, or undefined if that cannot be stored. */
  currentText(): JsonText | undefined {
    return this.#textOf(() => this.#owner.state)
  }
  /**
   * True if the state in memory is not that of the last ended transaction. Undefined if its text changes by itself, as
   * when `snapshot` reads the clock.
   */
  hasUnsavedChange(): boolean | undefined {
    const text = this.currentText()
    if (text === this.#text || (this.#asRestored?.from === this.#text && this.#asRestored.text === text)) return false
    // Another writer's text, or one that passes `restore` and `snapshot`, may differ for the same state.
    if (text === this.#textOf(() => this.#restored(decode(this.#text, this.#refs)))) return false
    return text === this.currentText() ? true : undefined
  }
  #textOf(state: () => unknown): JsonText | undefined {
    try {
      return this.#encode(plainOf(this.#behavior, state()))
    } catch {
      return undefined
    }
  }

  /** Adds the state to a transaction's changes if the store needs it. If it throws, it changes nothing. */
  save(changes: Changes): void {
    const plain = plainOf(this.#behavior, this.#owner.state)
    const text = this.#encode(plain)
    this.#template?.check(this.#owner.state, this.#newState)
    const columns = this.#describe?.(this.#owner.state as never)
    const version = columns?.version ?? this.#behavior.version
    const isOutdated = this.#version === undefined ? changes.needsState : this.#version !== version
    if (text === this.#text && !isOutdated && !this.isMigrated) return
    this.schemaCheck?.throwIfStateInvalid(text)
    const index = this.#indexer && this.#indexed(this.#indexer)
    this.#absent?.save(plain, changes)
    this.isMigrated = false
    changes.state = {
      state: this.#absent === undefined ? text : text + TRACKED_SUFFIX,
      version,
      status: columns?.status,
      ...(index && { index }),
    }
    this.#text = text
    this.#version = version
  }
  /**
   * Throws if this transaction has made the index fail. A stored state that fails it already must not lock its key, nor
   * must the state of a workflow's run. Those go without fields, which leaves their keys stale.
   */
  #indexed(indexer: Indexer): IndexedState | undefined {
    try {
      return { definition: indexer.definition, fields: indexer.fieldsOf(this.#owner.state) }
    } catch (cause) {
      if (this.#describe !== undefined || this.#failedBefore(indexer)) return undefined
      throw new InvalidCall(`the index of ${this.#owner.id} has failed: ${messageOf(cause)}`, { cause })
    }
  }
  #failedBefore(indexer: Indexer): boolean {
    try {
      if (this.#version !== undefined) indexer.fieldsOf(this.#restored(decode(this.#text, this.#refs)))
      return false
    } catch {
      return true
    }
  }
  /** Makes a transaction delete the key, and gives the actor the state of a new one. */
  forget(changes: Changes): void {
    const wasStored = this.#version !== undefined
    this.#reset()
    changes.forget()
    // A key without a stored state has no rows and no reminders either.
    changes.forgets = wasStored
    if (changes.messages?.size === 0) changes.messages = undefined
  }
  /** Replaces the actor's state by that of the last ended transaction. */
  rollBack(): void {
    this.adopt(decode(this.#text, this.#refs))
  }
  /** Rebuilds the actor's state from `plain`, which must be the state of the last finished transaction. */
  adopt(plain: unknown): void {
    this.#owner.state = this.#restored(plain)
    if (this.#behavior.restore === undefined) return
    const text = this.currentText()
    this.#asRestored = text === this.#text ? undefined : { from: this.#text, text }
  }
  #restored(plain: unknown): unknown {
    const { restore } = this.#behavior
    const state = restore === undefined ? plain : restore(plain)
    return this.#template === undefined ? state : this.#template.applyTo(state, this.#newState)
  }
}

/** Returns the behavior inside all wrappers, and the path to its part of the state. */
export function innermostOf(outer: BehaviorValue): { behavior: BehaviorValue; path: FieldPath } {
  const path: string[] = []
  let behavior = outer
  for (; behavior[wraps] !== undefined; behavior = behavior[wraps].inner) path.push(INNER)
  return { behavior, path }
}

/** True if the value has the form in which a wrapper combines its own state with the inner one. */
function isLayer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.keys(value).join() === `${OWN},${INNER}`
}
