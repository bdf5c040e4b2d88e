// The states of a replica's keys, and their uncommitted changes.
//
//   any code changes a field ─▶ its key is dirty ─▶ commit ─▶ one change, which belongs to all open turns of the key
//
// Invariants:
// - A commit happens only between two synchronous stretches of user code, so half a stretch is never stored or sent.
// - A key keeps the same state object for as long as any code holds it, even after the key was forgotten.
import type { CanDropTombstone } from '../../mergeable/field.ts'
import {
  changesOf,
  isEmpty,
  lentValuesOf,
  type DeltaWire,
  type StateHost,
  sweep,
  type Writer,
  attachWriter,
} from '../../mergeable/mergeable.ts'
import type { Refused, ValueRules } from '../../mergeable/values.ts'
import type { ReplicaDeps } from './replica-deps.ts'
import type { Change, Turn } from './replicator.ts'

export class States<S extends object> implements StateHost {
  readonly rules: ValueRules | undefined
  /** Keys that may have tombstones to drop, or may be empty. */
  readonly untidy = new Set<string>()
  readonly #deps: ReplicaDeps<S>
  readonly #writer: Writer
  readonly #record: (key: string, part: DeltaWire) => Change
  readonly #all = new Map<string, S>()
  /**
   * The states of keys that were garbage-collected as empty. User code may still hold one and change it, which revives
   * the key.
   */
  readonly #forgotten = new Map<string, WeakRef<S>>()
  /**
   * The keys that a commit must examine: they have unrecorded changes, or user code holds mutable copies of their
   * values.
   */
  readonly #dirty = new Set<string>()
  /**
   * The turns of each key that are suspended at an await. Their replies also wait for the replication of every change
   * of the key that is committed meanwhile.
   */
  readonly #open = new Map<string, Set<Turn>>()
  #refusal: ((key: string) => Error) | undefined

  constructor(deps: ReplicaDeps<S>, writer: Writer, record: (key: string, part: DeltaWire) => Change) {
    this.rules = deps.values
    this.#deps = deps
    this.#writer = writer
    this.#record = record
  }
  get all(): ReadonlyMap<string, S> {
    return this.#all
  }
  at(key: string): S {
    return this.#all.get(key) ?? this.#put(key, this.#forgotten.get(key)?.deref() ?? this.#make(key))
  }
  #make(key: string): S {
    const state = this.#deps.make()
    attachWriter(state, this.#writer, this, key)
    return state
  }
  #put(key: string, state: S): S {
    this.#forgotten.delete(key)
    this.#all.set(key, state)
    this.untidy.add(key)
    return state
  }

  touch(key: string, state: object): void {
    if (this.#refusal !== undefined) throw this.#refusal(key)
    if (!this.#all.has(key)) this.#put(key, state as S)
    this.#dirty.add(key)
    this.#deps.effects.changing?.()
  }
  refuse(refusal: (key: string) => Error): void {
    this.#refusal = refusal
  }

  open(key: string, turn: Turn): Turn {
    this.#open.set(key, (this.#open.get(key) ?? new Set<Turn>()).add(turn))
    return turn
  }
  /** Ends a turn, suspended or not, and commits. Returns the error if one of its changes could not be stored. */
  close(key: string, turn: Turn): Refused | undefined {
    const open = this.#open.get(key)
    if (open?.delete(turn) === true && open.size === 0) this.#open.delete(key)
    return this.commit(key, turn)
  }
  /** True if a turn of `key` is suspended; without `key`, a turn of any key. */
  isInUse(key?: string): boolean {
    return key === undefined ? this.#open.size > 0 : this.#open.has(key)
  }
  /**
   * Records the key's changes since the last commit as one delta. Every suspended turn of the key, and the turn
   * `ended`, must wait for its replication.
   */
  commit(key: string, ended?: Turn): Refused | undefined {
    if (!this.#dirty.has(key)) return undefined
    const state = this.#all.get(key)!
    const open = this.#open.get(key)
    const lent = lentValuesOf(state)
    lent?.check()
    const refused = ended && lent?.takeRefusal()
    if (open === undefined) lent?.release()
    if (open === undefined || lent === undefined) this.#dirty.delete(key)
    const part = changesOf(state)
    if (part === undefined) return refused
    const change = this.#record(key, part)
    ended?.add(change)
    for (const turn of open ?? []) turn.add(change)
    return refused
  }
  commitAll(): void {
    for (const key of this.#dirty) this.commit(key)
  }

  /** Drops the tombstones that all owners have seen. Returns the keys that are empty. */
  sweep(isDropped: CanDropTombstone): Set<string> {
    for (const [key, state] of this.#forgotten) if (state.deref() === undefined) this.#forgotten.delete(key)
    const empty = new Set<string>()
    for (const key of this.untidy) {
      const state = this.#all.get(key)
      const isLeft = state !== undefined && sweep(state, isDropped)
      if (state !== undefined && isEmpty(state)) empty.add(key)
      else if (!isLeft) this.untidy.delete(key)
    }
    return empty
  }
  forget(key: string): void {
    this.#forgotten.set(key, new WeakRef(this.#all.get(key)!))
    this.#all.delete(key)
    this.untidy.delete(key)
  }
}
