// The values that registers and joined fields hold, in a state that has replicas.
//
//   write ── checked, copied, frozen ──▶ the field's value ──▶ the other replicas
//   read  ── the value itself if nothing in it can change; else a working copy, which is compared at the turn's end
//
// Invariants: a field holds only what every replica can receive, and exactly as they receive it. No program ever holds
// a mutable part of that: a Map, a Date, bytes or an instance cannot be frozen. A change of a working copy is a write.

/** How the host of a state copies and compares values. `key` says whose state it is. */
export interface ValueRules {
  /** A copy of a value that is to be stored. Throws if the replicas cannot receive it. */
  accept<T>(value: T, key: string): T
  /** A copy of a stored value. */
  copy<T>(value: T, key: string): T
  isEqual(a: unknown, b: unknown): boolean
  /** Reports a failure for which no caller waits. */
  warn(text: string, key: string, error: unknown): void
}

/** What a field does with its values. */
export interface Values {
  /** What to store for a value. Throws if the replicas cannot receive it. */
  accept<T>(value: T): T
  /** What to give a program for a stored value, where a change of it is to have no effect. */
  copy<T>(stored: T): T
  /** What to give a program for the field's current value. `write` is called if the program changes that in place. */
  lend<T>(field: object, stored: T, write: (changed: T) => void): T
  /** A copy of the field's current value, with the changes of its working copy. A change of it has no effect. */
  peek<T>(field: object, stored: T): T
  /** The program has written `given`, and may go on to change it in place. */
  share<T>(field: object, stored: T, given: T, write: (changed: T) => void): void
  /** Writes the field's working copy if it has changed, and forgets it. */
  settle(field: object): void
  /** Forgets the field's working copy, as its value is replaced. */
  discard(field: object): void
  warn(text: string, error: unknown): void
}

/** For a state without replicas: it is ordinary state. */
export const localValues: Values = {
  accept: frozen,
  copy: stored => stored,
  lend: (_, stored) => stored,
  peek: (_, stored) => stored,
  share: () => {},
  settle: () => {},
  discard: () => {},
  warn: (_, error) => {
    throw error
  },
}

export interface Refused {
  readonly error: unknown
}
interface WorkingCopy {
  readonly stored: unknown
  readonly value: unknown
  readonly write: (changed: never) => void
}

export class ReplicatedValues implements Values {
  readonly #rules: ValueRules
  readonly #key: string
  readonly #onLend: () => void
  #working: Map<object, WorkingCopy> | undefined
  /** Why a change of a working copy could not be stored, until somebody is told. */
  #refusal: Refused | undefined

  /** `onLend` asks the host to call `check` and `release` soon. */
  constructor(rules: ValueRules, key: string, onLend: () => void) {
    this.#rules = rules
    this.#key = key
    this.#onLend = onLend
  }
  accept<T>(value: T): T {
    return frozen(this.#rules.accept(value, this.#key))
  }
  copy<T>(stored: T): T {
    if (isImmutable(stored)) return stored
    try {
      return frozen(this.#rules.copy(stored, this.#key))
    } catch {
      return stored // an initial value is never sent, so it need not be sendable
    }
  }
  lend<T>(field: object, stored: T, write: (changed: T) => void): T {
    const known = this.#working?.get(field)
    if (known !== undefined) return known.value as T
    const value = this.copy(stored)
    if (value !== stored) this.share(field, stored, value, write)
    return value
  }
  peek<T>(field: object, stored: T): T {
    const working = this.#working?.get(field)
    return this.copy(working === undefined ? stored : (working.value as T))
  }
  share<T>(field: object, stored: T, given: T, write: (changed: T) => void): void {
    this.#onLend()
    ;(this.#working ??= new Map()).set(field, { stored, value: frozen(given), write })
  }
  settle(field: object): void {
    const working = this.#working?.get(field)
    this.discard(field)
    if (working !== undefined && this.#hasChanged(working)) working.write(working.value as never)
  }
  discard(field: object): void {
    this.#working?.delete(field)
  }
  warn(text: string, error: unknown): void {
    this.#rules.warn(text, this.#key, error)
  }

  get isLending(): boolean {
    return this.#working !== undefined
  }
  /** Writes the working copies that have changed. They stay in use, as their turn may go on. */
  check(): void {
    if (this.#working === undefined) return
    for (const [field, working] of [...this.#working]) {
      try {
        if (this.#hasChanged(working)) working.write(working.value as never)
      } catch (error) {
        this.discard(field)
        this.#refusal ??= { error }
      }
    }
  }
  /** Why a change of a working copy could not be stored, if one could not. Whoever takes it reports it. */
  takeRefusal(): Refused | undefined {
    const refusal = this.#refusal
    this.#refusal = undefined
    return refusal
  }
  /** No turn is open: the working copies belong to whoever still holds them. */
  release(): void {
    this.#working = undefined
    const refusal = this.takeRefusal()
    if (refusal !== undefined) this.warn('a change of a value was refused', refusal.error)
  }
  #hasChanged({ stored, value }: WorkingCopy): boolean {
    return !isImmutable(stored) && !this.#rules.isEqual(stored, value)
  }
}

/** Plain data that a field holds: nobody may change a part of it, as the other copies would not hear of that. */
export function frozen<T>(value: T): T {
  if (!isPlain(value) || Object.isFrozen(value)) return value
  Object.freeze(value)
  for (const part of Object.values(value)) frozen(part)
  return value
}
function isPlain(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null || Array.isArray(value)
}

/** Properties of a value that is cheaper to walk through than to encode or to remember. */
const SMALL_PROPERTIES = 64
const SMALL_STRING_CHARS = 2 ** 16

/** Whether a value is a few arrays and plain objects with short strings, and so far from any limit of a message. */
export function isSmallData(value: unknown, mustBeFrozen = false): boolean {
  return remainingAfter(value, SMALL_PROPERTIES, mustBeFrozen) >= 0
}
/** How many properties are left of a budget; below 0 if it does not last, or the value is no such data. */
function remainingAfter(value: unknown, budget: number, mustBeFrozen: boolean): number {
  if (typeof value === 'string') return value.length > SMALL_STRING_CHARS ? -1 : budget
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint' ? -1 : budget
  if (!isPlain(value) || (mustBeFrozen && !Object.isFrozen(value))) return -1
  if (Array.isArray(value) && value.length > budget) return -1
  let left = budget
  for (const key in value) {
    left = left === 0 ? -1 : remainingAfter((value as Record<string, unknown>)[key], left - 1, mustBeFrozen)
    if (left < 0 || key.length > SMALL_STRING_CHARS) return -1
  }
  return left
}

/** By a large stored value, so that only its first read walks through it. */
const immutability = new WeakMap<object, boolean>()

function isImmutable(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return true
  const known = immutability.get(value)
  if (known !== undefined) return known
  if (isSmallData(value, true)) return true
  const found = isFrozenThroughout(value)
  immutability.set(value, found)
  return found
}
function isFrozenThroughout(value: object): boolean {
  const objects = new Set([value]) // the loop also visits those that it adds, each once
  for (const object of objects) {
    if (!isPlain(object) || !Object.isFrozen(object)) return false
    for (const part of Object.values(object) as unknown[])
      if (typeof part === 'object' && part !== null) objects.add(part)
  }
  return true
}
