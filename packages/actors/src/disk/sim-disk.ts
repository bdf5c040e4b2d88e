// A disk in memory, for simulations. After a power cut, each sector that was not synced may be there or not. The disk
// can also be full, fail to sync, or be restored from a copy.
import type { Disk, DiskFile } from './disk.ts'

interface Random {
  unit(): number
  below(end: number): number
}

const SECTOR_BYTES = 512

interface FileWrite {
  readonly at: number
  readonly bytes: Uint8Array
}
class SimFile {
  /** The file content that survives a simulated power cut. Parts of the `unsynced` writes may survive too. */
  synced: Uint8Array = new Uint8Array()
  unsynced: FileWrite[] = []
  now: Uint8Array = new Uint8Array()
  /** True once the file's directory entry is durable. */
  hasDurableDirectoryEntry = false

  patch(write: FileWrite): void {
    this.now = withWriteApplied(this.now, write)
  }
  sync(write: FileWrite): void {
    this.synced = withWriteApplied(this.synced, write)
  }
}

export class SimDisk implements Disk {
  readonly #random: Random
  /** Schedules the completion callback of a simulated write. */
  later: (run: () => void) => void
  randomBytes?: (size: number) => Buffer
  protected files: Map<string, SimFile> = new Map<string, SimFile>()
  #removedFiles = new Map<string, SimFile>()
  #incarnation = 0
  /** The size of the simulated disk: the most bytes that all its files together may have. */
  capacity: number = Infinity
  /** While true, each sync of the simulated disk fails. */
  isFailing = false
  /** While true, a write becomes readable only later, as a large one does on a real disk. */
  isSlow = false
  syncs = 0
  isCopy = false

  constructor(random: Random, later: (run: () => void) => void = run => run()) {
    this.#random = random
    this.later = later
  }
  get bytes(): number {
    return [...this.files.values()].reduce((sum, { now }) => sum + now.length, 0)
  }
  list(): string[] {
    return [...this.files.keys()]
  }
  remove(name: string): void {
    const file = this.files.get(name)
    if (file === undefined) return
    this.files.delete(name)
    this.#removedFiles.set(name, file)
  }
  whenQuiet(run: () => void): void {
    const life = this.#incarnation
    this.later(() => life === this.#incarnation && run())
  }
  open(name: string): DiskFile {
    const file = this.files.get(name) ?? new SimFile()
    this.files.set(name, file)
    const life = this.#incarnation
    const write: DiskFile['write'] = (chunks, at, isSynced, done) => {
      if (life !== this.#incarnation) return
      const error = this.#write(file, Buffer.concat(chunks), at)
      // Report a full disk synchronously half of the time, as a real disk may.
      if (error !== undefined && this.#random.unit() < 0.5) return done(error)
      this.later(() => {
        if (life !== this.#incarnation) return
        if (error === undefined && isSynced) this.#sync(file)
        done(error ?? (isSynced && this.isFailing ? new Error('EIO: the disk has failed') : undefined))
      })
    }
    return {
      get size() {
        return file.now.length
      },
      read: (at, length) => file.now.slice(at, at + length),
      write: (...args) => (this.isSlow ? this.later(() => write(...args)) : write(...args)),
      truncate: size => {
        this.#sync(file)
        file.now = file.now.slice(0, size)
        file.synced = file.synced.slice(0, size)
      },
      close: () => {},
    }
  }
  #write(file: SimFile, bytes: Uint8Array, at: number): Error | undefined {
    // Existing bytes can be overwritten even on a full disk.
    const room = Math.max(0, this.capacity - this.bytes) + Math.max(0, file.now.length - at)
    const there = bytes.subarray(0, room)
    file.unsynced.push({ at, bytes: there })
    file.patch({ at, bytes: there })
    return there.length < bytes.length
      ? Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' })
      : undefined
  }
  /**
   * As on Linux, a failed sync drops the pending writes, which stay readable. Later syncs do not retry them.
   */
  #sync(file: SimFile): void {
    const { unsynced } = file
    file.unsynced = []
    if (this.isFailing) return
    this.syncs++
    for (const write of unsynced) file.sync(write)
    file.hasDurableDirectoryEntry = true
    this.#removedFiles.clear()
  }

  /** Simulates a crash, after which all open files are unusable. A power cut also loses unsynced data. */
  crash(isPowerCut: boolean): void {
    this.#incarnation++
    if (!isPowerCut) return
    for (const [name, file] of this.#removedFiles)
      if (!this.files.has(name) && this.#random.unit() < 0.5) this.files.set(name, file)
    this.#removedFiles.clear()
    for (const [name, file] of this.files) {
      if (!file.hasDurableDirectoryEntry && this.#random.unit() < 0.5) this.files.delete(name)
      for (const { at, bytes } of file.unsynced) {
        const end = this.#random.unit() < 0.3 ? bytes.length : this.#random.below(bytes.length + 1)
        for (let from = 0; from < end; from += SECTOR_BYTES) {
          const piece = bytes.subarray(from, Math.min(end, from + SECTOR_BYTES))
          if (this.#random.unit() < 0.9) file.sync({ at: at + from, bytes: piece })
        }
      }
      file.now = file.synced
      file.unsynced = []
    }
  }
  adopt(): void {
    this.isCopy = false
  }
  /** Returns the synced content of all files. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map([...this.files].map(([name, { synced }]) => [name, synced]))
  }
  /** Replaces all files of the simulated disk with those from an earlier `copy()`. No store may have the disk open. */
  restore(copy: ReadonlyMap<string, Uint8Array>): void {
    this.#removedFiles.clear()
    this.files = new Map(
      [...copy].map(([name, bytes]) => [
        name,
        Object.assign(new SimFile(), { synced: bytes, now: bytes, hasDurableDirectoryEntry: true }),
      ]),
    )
    this.isCopy = true
  }
}

function withWriteApplied(bytes: Uint8Array, { at, bytes: piece }: FileWrite): Uint8Array {
  const all = new Uint8Array(Math.max(bytes.length, piece.length === 0 ? 0 : at + piece.length))
  all.set(bytes)
  all.set(piece, at)
  return all
}
