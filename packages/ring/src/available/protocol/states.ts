// The states of a replica's keys, and their changes until these are recorded.
//
//   any code changes a field ─▶ its key is dirty ─▶ commit ─▶ one change, which belongs to all open turns of the key
//
// Invariants: a commit happens only between two stretches of a program's code, so nothing is stored or sent of half a
// stretch. A key has one state object for as long as anybody holds that, also after the key was forgotten.
import type { Told } from '../../mergeable/field.ts'
import {
  changesOf,
  isEmpty,
  lentValuesOf,
  type Part,
  type StateHost,
  sweep,
  type Writer,
  writtenBy,
} from '../../mergeable/mergeable.ts'
import type { Refused, ValueRules } from '../../mergeable/values.ts'
import type { Place } from './place.ts'
import type { Change, Turn } from './spread.ts'

export class States<S extends object> implements StateHost {
  readonly rules: ValueRules | undefined
  /** Keys that may have something to forget. */
  readonly untidy = new Set<string>()
  readonly #place: Place<S>
  readonly #writer: Writer
  readonly #record: (key: string, part: Part) => Change
  readonly #all = new Map<string, S>()
  /** Empty states that a program may still hold, and change. */
  readonly #forgotten = new Map<string, WeakRef<S>>()
  /** Keys with changes that are not recorded, or with working copies of values. */
  readonly #dirty = new Set<string>()
  /** Turns that wait for something, by key: each stretch between two waits is a change of its own. */
  readonly #open = new Map<string, Set<Turn>>()
  #refusal: ((key: string) => Error) | undefined

  constructor(place: Place<S>, writer: Writer, record: (key: string, part: Part) => Change) {
    this.rules = place.values
    this.#place = place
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
    const state = this.#place.make()
    writtenBy(state, this.#writer, this, key)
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
    this.#place.hands.changing?.()
  }
  refuse(refusal: (key: string) => Error): void {
    this.#refusal = refusal
  }

  open(key: string, turn: Turn): Turn {
    this.#open.set(key, (this.#open.get(key) ?? new Set<Turn>()).add(turn))
    return turn
  }
  /** A turn has ended, whether it was open or not. Returns why one of its changes could not be stored. */
  close(key: string, turn: Turn): Refused | undefined {
    const open = this.#open.get(key)
    if (open?.delete(turn) === true && open.size === 0) this.#open.delete(key)
    return this.commit(key, turn)
  }
  /** Whether a turn of this key is open, or of any key. */
  isInUse(key?: string): boolean {
    return key === undefined ? this.#open.size > 0 : this.#open.has(key)
  }
  /** Records what has changed since the last commit. Any open turn may have made it, or the one that has just `ended`. */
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

  /** Drops what is left of deletions that all have seen. Returns the keys of which nothing is left. */
  sweep(told: Told): Set<string> {
    for (const [key, state] of this.#forgotten) if (state.deref() === undefined) this.#forgotten.delete(key)
    const empty = new Set<string>()
    for (const key of this.untidy) {
      const state = this.#all.get(key)
      const isLeft = state !== undefined && sweep(state, told)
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
