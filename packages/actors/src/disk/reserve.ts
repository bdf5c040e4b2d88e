// Reserves disk space with a placeholder file. When the disk is full, the file is deleted so that compaction can run.
//
// Invariant: no records are stored until the file has been written again, with as much free space beside it. Otherwise
// the next record would fill the disk again.
import type { Disk, DiskFile } from './disk.ts'

const NAME = 'reserve'

export class Reserve {
  readonly #disk: Disk
  readonly #bytes: number
  #isReserved: boolean
  /** The callbacks that wait for the placeholder file to be written. */
  readonly #waiting: ((isReserved: boolean) => void)[] = []

  constructor(disk: Disk, bytes: number) {
    this.#disk = disk
    this.#bytes = bytes
    this.#isReserved = bytes === 0
  }
  release(): void {
    if (this.#bytes === 0) return
    this.#isReserved = false
    this.#disk.remove(NAME)
  }
  /** Writes the placeholder file if it is missing, and calls back with whether it now exists. */
  fill(done: (isReserved: boolean) => void): void {
    if (this.#waiting.length > 0) return void this.#waiting.push(done)
    const file = this.#isReserved ? undefined : this.#open()
    if (file === undefined) return done(this.#isReserved)
    this.#waiting.push(done)
    const end = (isReserved: boolean): void => {
      if (isReserved && file.size > this.#bytes) file.truncate(this.#bytes)
      file.close()
      this.#isReserved = isReserved
      if (!isReserved) this.#disk.remove(NAME)
      for (const waiter of this.#waiting.splice(0)) waiter(isReserved)
    }
    if (file.size === this.#bytes) end(true)
    else file.write([new Uint8Array(2 * this.#bytes)], 0, true, error => end(error === undefined))
  }
  /**
   * Opens the placeholder file. Returns undefined on failure, as a full disk may lack room even for a directory entry.
   */
  #open(): DiskFile | undefined {
    try {
      return this.#disk.open(NAME)
    } catch {
      return undefined
    }
  }
}
