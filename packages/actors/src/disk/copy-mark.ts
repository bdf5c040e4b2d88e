// Detects whether a directory is a copy: restored from a backup, or brought from another disk. A copy may lack writes
// that were acknowledged.
//
// A marker file contains its own creation time, which differs in any copy. If the file system does not keep that time,
// or is restored as a whole, this check finds nothing, and the other replicas must detect the rollback
// (log/rollback.ts). A directory without the file counts as the original, because earlier releases stored none.
import { closeSync, constants, fstatSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const UNKNOWN = 'unknown'

export class CopyMark {
  readonly #fd: number
  isCopy: boolean

  constructor(directory: string) {
    this.#fd = openSync(join(directory, 'place'), constants.O_RDWR | constants.O_CREAT, 0o600)
    const stored = readFileSync(this.#fd, 'latin1').trim()
    this.isCopy = stored !== '' && stored !== UNKNOWN && stored !== this.#createdAt
    if (stored === '') this.adopt()
  }
  get #createdAt(): string {
    return String(fstatSync(this.#fd, { bigint: true }).birthtimeNs)
  }
  /** Rewrites the marker file, so that this directory no longer counts as a copy restored from a backup. */
  adopt(): void {
    const createdAt = this.#createdAt
    this.#write(createdAt)
    // Some file systems report the modification time as the creation time.
    if (this.#createdAt !== createdAt) this.#write(UNKNOWN)
    fsyncSync(this.#fd)
    this.isCopy = false
  }
  #write(text: string): void {
    writeSync(this.#fd, `${text.padEnd(24)}\n`, 0, 'latin1')
  }
  close(): void {
    closeSync(this.#fd)
  }
}
