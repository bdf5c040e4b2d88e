// The format version of SQLite and PostgreSQL stores, and the table `store` that holds it.
//
// Invariants:
// - Format N is the result of the first N migrations, and a released migration never changes.
// - A migration that only adds leaves `oldest_format` unchanged, so the previous release can run beside the new one.
import { StoreUnusable } from '../errors.ts'

/** The only row of the table `store`. */
export interface StoreRecord {
  readonly id: string
  readonly format: number
  /** Code that knows at least this format can use the store. */
  readonly oldest_format: number
}

/** Returns the record, or throws StoreUnusable unless code that knows the format `known` can use the store. */
export function checkFormat(record: StoreRecord | undefined, known: number, location: string): StoreRecord {
  if (record === undefined) throw damaged(location, 'its table "store" is empty')
  if (record.oldest_format <= known) return record
  throw new StoreUnusable(
    `the store at ${location} has format ${record.format}, and this release of Troupe knows format ${known}; ` +
      'upgrade Troupe, or restore a backup from before the newer release ran',
  )
}

/** A part of the database cannot be read. The other parts may be intact. */
export class StoreDamaged extends StoreUnusable {}

export function damaged(location: string, reason: string): StoreUnusable {
  return new StoreDamaged(`the store at ${location} is damaged (${reason}); restore it from a backup`)
}

export function missing(location: string): StoreUnusable {
  return new StoreUnusable(`there is no store at ${location}`)
}
