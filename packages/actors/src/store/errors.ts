// The errors of stores. An error that crosses threads keeps its code but not its class, so compare `code`.
//
// Invariant: no message contains a password.
import { InvalidCall, messageOf, TroupeError } from '../core/errors.ts'

/** Thrown when a value cannot be stored, because it would not be read back equal. */
export class NotStorable extends TroupeError {
  /** The path of the offending part within the value, such as `.items[3].fn`. */
  readonly path: string
  constructor(root: string, path: string, what: string) {
    super('not-storable', `${root}${path} is ${what}, which cannot be stored`)
    this.path = path
  }
}

/** The store cannot be reached, or cannot write at the moment. A later call may work. */
export class StoreUnavailable extends TroupeError {
  constructor(message: string) {
    super('store-unavailable', message, { ran: 'unknown' })
  }
}

/**
 * The store cannot be used until an operator acts: its format is newer, its file is damaged, or it refuses the login.
 */
export class StoreUnusable extends TroupeError {
  constructor(message: string) {
    super('store-unusable', message)
  }
}

export const isStoreUnusable = (error: unknown): boolean =>
  (error as { code?: unknown } | null)?.code === 'store-unusable'

/**
 * Returns the message of a thrown value. For an AggregateError without one, as from a failed connection to several
 * addresses, joins the messages of its errors.
 */
export function reasonOf(error: unknown): string {
  if (error instanceof AggregateError && error.message === '') return error.errors.map(reasonOf).join('; ')
  return messageOf(error)
}

/** Makes the error of a call to a store, from a code and a message that may have crossed threads. */
export function storeError(code: unknown, message: string): TroupeError {
  if (code === 'invalid-call') return new InvalidCall(message)
  return code === 'store-unusable' ? new StoreUnusable(message) : new StoreUnavailable(message)
}
