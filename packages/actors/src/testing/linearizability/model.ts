// The types of a history's operations and of a sequential model, which specifies how an object behaves when operations
// happen atomically, one at a time.
//
// A model must be pure: `step` mutates nothing, and returns the same result for the same state and operation. The
// search backtracks, so it may keep a state and pass it again in any order.
import { isDeepStrictEqual } from 'node:util'

/**
 * One operation of a client, and its result. All times are of one clock that only goes forward, in any unit. It has
 * `client`, `op`, `input`, `output`, an optional `key`, and the times `call` and `return`. Its `status` is `'ok'` if it
 * happened, `'fail'` if it certainly did not, and `'info'` if that is unknown, as after a timeout.
 */
export interface Operation {
  readonly client: number | string
  readonly call: number
  /** The time at which the operation returned. It is null, or ignored, if the outcome is unknown. */
  readonly return: number | null
  readonly op: string
  /** The object that the operation applies to. Omit it if there is only one. */
  readonly key?: string
  readonly input?: unknown
  /** The operation's result. `step` gets undefined if it is unknown. */
  readonly output?: unknown
  /**
   * `fail`: the operation certainly did not happen. `info`: the outcome is unknown; it may have happened at any time
   * after its call, or not at all.
   */
  readonly status: 'ok' | 'fail' | 'info'
}

/**
 * The sequential specification that a history is checked against: how an object behaves when operations run one at a
 * time.
 */
export interface SequentialModel<State> {
  /** The initial state of each key. */
  readonly init: State
  /**
   * Returns the state after the operation, or undefined if its output is impossible in this state. An operation with
   * status `info` has the output undefined, which matches any output.
   */
  step(state: State, op: Operation): { readonly state: State } | undefined
  /** Returns the independent part of the object that an operation belongs to. Default: the operation's `key`. */
  key?(op: Operation): string
  /** Whether two states are the same. Default: by structure. */
  equal?(a: State, b: State): boolean
  /** Hashes a state, which speeds up a search with many states. Equal states must have equal hashes. */
  hash?(state: State): string | number
  /** True of operations that never change a state, whatever it is; it makes the search faster. Default: false. */
  readonly?(op: Operation): boolean
  /**
   * Returns a lower bound of the time in this state. An operation that returned earlier cannot come next, which prunes
   * the search.
   */
  time?(state: State): number
  /** Describes a state briefly, for reports. Default: as JSON. */
  show?(state: State): string
}

/** True if two plain values are structurally equal. */
export const same = (a: unknown, b: unknown): boolean => a === b || isDeepStrictEqual(a, b)

const MAX_VALUE_CHARS = 60

/** Formats a plain value as short JSON, with bigints as in code. */
export function formatValue(value: unknown): string {
  const text =
    JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? `${inner}n` : inner)) ?? 'undefined'
  return text.length > MAX_VALUE_CHARS ? `${text.slice(0, MAX_VALUE_CHARS)}…` : text
}
