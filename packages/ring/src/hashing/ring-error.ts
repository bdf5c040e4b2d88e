// The errors of a ring: an invalid node, option or key, or a load bound that cannot be met. All are the caller's
// mistakes, and are detected before anything changes, so an existing ring always stays usable.

/**
 * The codes of a RingError: `no-nodes`, `bad-node`, `duplicate-node`, `unknown-node`, `too-many-nodes`, `bad-option`,
 * `bad-key`, `bad-count`, `infeasible-bound`.
 */
export type RingErrorCode =
  | 'no-nodes'
  | 'bad-node'
  | 'duplicate-node'
  | 'unknown-node'
  | 'too-many-nodes'
  | 'bad-option'
  | 'bad-key'
  | 'bad-count'
  | 'infeasible-bound'

/** The error that a ring throws for an invalid node, option or key. `code` identifies the problem. */
export class RingError extends Error {
  readonly code: RingErrorCode
  constructor(code: RingErrorCode, message: string) {
    super(message)
    this.code = code
  }
  override get name(): string {
    return 'RingError'
  }
}

/** Formats any value for an error message: short, and on one line. */
export function formatValue(value: unknown): string {
  if (typeof value === 'string') return value.length > 40 ? `'${value.slice(0, 40)}…'` : `'${value}'`
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? 'an array' : 'an object'
  if (typeof value === 'function') return 'a function'
  return String(value)
}
