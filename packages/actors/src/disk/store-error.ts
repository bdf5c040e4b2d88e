// The errors of a store. They come from the environment, and the host must handle them.

/**
 * The codes of a StoreError. `in-use`: another process, thread or store has the folder open. `full`: the disk is full,
 * and unsynced writes are dropped; their replicas restart when there is room. `failed`: a write has failed and the
 * disk's content is unknown, so the store accepts nothing more. `lost`: a replica's promises are unreadable, so it must
 * not vote again under its name. `closed`: the store, or this replica's incarnation, has ended.
 */
export type StoreErrorCode = 'in-use' | 'full' | 'failed' | 'lost' | 'closed'

/** A store has failed, or cannot be opened. `code` says why. */
export class StoreError extends Error {
  readonly code: StoreErrorCode
  constructor(code: StoreErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause })
    this.code = code
  }
  override get name(): string {
    return 'StoreError'
  }
}
