// The errors of stores. Their codes survive the way to another thread, and their classes do not: compare `code`.
//
// Invariant: no message holds a password.
import { TroupeError } from '../core/errors.ts'

/** A value cannot be stored, as it would not come back equal. */
export class NotStorable extends TroupeError {
  /** Where it is in the value, such as `.items[3].fn`. */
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

/** The store cannot be used until somebody acts: its format is newer, its file is damaged, or it refuses the login. */
export class StoreUnusable extends TroupeError {
  constructor(message: string) {
    super('store-unusable', message)
  }
}

/** The message of whatever was thrown. A failed connection to several addresses has only the errors of its attempts. */
export function reasonOf(error: unknown): string {
  if (error instanceof AggregateError && error.message === '') return error.errors.map(reasonOf).join('; ')
  return error instanceof Error ? error.message : String(error)
}
