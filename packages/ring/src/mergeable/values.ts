// Guards the values that registers and joined fields hold in a replicated state.
//
//   write ── checked, copied, frozen ──▶ the field's value ──▶ the other replicas
//   read  ── the value itself if it is immutable; else a working copy, which is compared at the turn's end
//
// Invariants:
// - A field holds only values that every replica can receive, exactly as they receive them.
// - User code never holds a mutable part of a stored value. A Map, a Date, bytes or an instance cannot be frozen.
// - Changing a working copy counts as a write.

/**
 * How a replica copies and compares the values in a mergeable state. `key` identifies the actor that the state belongs
 * to.
 */
export interface ValueRules {
  /** A copy of a value that is to be stored. Throws if the replicas cannot receive it. */
  accept<T>(value: T, key: string): T
  /** A copy of a stored value. */
  copy<T>(value: T, key: string): T
  isEqual(a: unknown, b: unknown): boolean
  /** Reports a failure for which no caller waits. */
  warn(text: string, key: string, error: unknown): void
}

/** How a field stores its values and hands them to user code. */
export interface Values {
  /** Returns the form of a value to store. Throws if the replicas cannot receive it. */
  accept<T>(value: T): T
  /** Returns a stored value for user code, such that changing the result has no effect on the field. */
  copy<T>(stored: T): T
  /** Returns the field's current value for user code. `write` is called if that code changes the result in place. */
  lend<T>(field: object, stored: T, write: (changed: T) => void): T
  /**
   * Returns a copy of the field's current value, including user code's unsaved in-place changes. Changing it has no
   * effect.
   */
  peek<T>(field: object, stored: T): T
  /** Tracks `given`, which user code has just written and may still change in place, as the field's working copy. */
  share<T>(field: object, stored: T, given: T, write: (changed: T) => void): void
  /**
   * If user code has changed its mutable copy of the field's value, writes that to the field. Then stops tracking the
   * copy.
   */
  settle(field: object): void
  /** Stops tracking the mutable copy of the field's value that user code holds, because the value is being replaced. */
  discard(field: object): void
  warn(text: string, error: unknown): void
}

/** The value handling of a state without replicas, which needs no copies. */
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
  /** The error from storing a value that user code changed in place, kept until it is reported. */
  #refusal: Refused | undefined

  /**
   * `onLend` is called when user code gets a mutable copy of a value. The replica must then soon call `check`, which
   * saves changes to the copy, and `release`.
   */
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
  /**
   * Writes back the values that user code has changed in place. Its copies stay tracked, as the handler may continue
   * after an await.
   */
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
  /**
   * Returns and clears the error from storing a value that user code changed in place, if any. The caller must report
   * it.
   */
  takeRefusal(): Refused | undefined {
    const refusal = this.#refusal
    this.#refusal = undefined
    return refusal
  }
  /**
   * Stops tracking the mutable copies that user code holds. Called once no handler is running or awaiting; later
   * changes to them are ignored.
   */
  release(): void {
    this.#working = undefined
    const refusal = this.takeRefusal()
    if (refusal !== undefined) this.warn('a change of a value was refused', refusal.error)
  }
  #hasChanged({ stored, value }: WorkingCopy): boolean {
    return !isImmutable(stored) && !this.#rules.isEqual(stored, value)
  }
}

/** Deep-freezes the plain data that a field holds, because a change in place would not be replicated. */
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

/**
 * A value with at most this many properties counts as small: traversing it is cheaper than encoding it to check its
 * size, or caching whether it is immutable.
 */
const SMALL_PROPERTIES = 64
const SMALL_STRING_CHARS = 2 ** 16

/**
 * True if a value consists of a few arrays and plain objects with short strings, and so is far below any message limit.
 */
export function isSmallData(value: unknown, mustBeFrozen = false): boolean {
  return remainingAfter(value, SMALL_PROPERTIES, mustBeFrozen) >= 0
}
/**
 * Subtracts a value's properties from `budget`. The result is negative if the budget is exceeded or the value is not
 * small plain data.
 */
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

/** Caches whether each large stored value is immutable, so that only its first read traverses it. */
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
  const objects = new Set([value]) // the loop also visits the objects that it adds, each once
  for (const object of objects) {
    if (!isPlain(object) || !Object.isFrozen(object)) return false
    for (const part of Object.values(object) as unknown[])
      if (typeof part === 'object' && part !== null) objects.add(part)
  }
  return true
}
