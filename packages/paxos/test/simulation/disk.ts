// A simulated disk: what was not synced may be there after a crash or not, each sector by itself; it may be full, fail
// to sync, or lose what it had.
import type { Disk, DiskFile } from '@troupe/actors/internal'
import type { Random } from './random.ts'

const SECTOR = 512

interface Write {
  readonly at: number
  readonly bytes: Uint8Array
}
class SimFile {
  /** As a crash leaves it, but for some of `unsynced`. */
  synced: Uint8Array = new Uint8Array()
  unsynced: Write[] = []
  now: Uint8Array = new Uint8Array()
  /** Its name is on disk. */
  isNamed = false
}

export class SimDisk implements Disk {
  readonly #random: Random
  /** Calls back later; the files that a crash has left call back nobody. */
  #later: (run: () => void) => void
  #files = new Map<string, SimFile>()
  #removed = new Map<string, SimFile>()
  #life = 0
  /** Bytes that all files may have. */
  capacity = Infinity
  /** The next sync fails. */
  isFailing = false
  /** What is written cannot be read at once, as on a real one where it is much. */
  isSlow = false
  syncs = 0
  isCopy = false

  constructor(random: Random, later: (run: () => void) => void = run => run()) {
    this.#random = random
    this.#later = later
  }
  get bytes(): number {
    return [...this.#files.values()].reduce((sum, { now }) => sum + now.length, 0)
  }
  /** All that happens in `run` is done when it ends. */
  atOnce(run: () => void): void {
    const later = this.#later
    const calls: (() => void)[] = []
    this.#later = call => calls.push(call)
    run()
    while (calls.length > 0) calls.shift()!()
    this.#later = later
  }
  list(): string[] {
    return [...this.#files.keys()]
  }
  remove(name: string): void {
    const file = this.#files.get(name)
    if (file === undefined) return
    this.#files.delete(name)
    this.#removed.set(name, file)
  }
  whenQuiet(run: () => void): void {
    const life = this.#life
    this.#later(() => life === this.#life && run())
  }
  open(name: string): DiskFile {
    const file = this.#files.get(name) ?? new SimFile()
    this.#files.set(name, file)
    const life = this.#life
    const write: DiskFile['write'] = (chunks, at, isSynced, done) => {
      if (life !== this.#life) return
      const error = this.#write(file, Buffer.concat(chunks), at)
      // a real one knows at once that it is full, and only later that all is synced
      if (error !== undefined && this.#random.chance(0.5)) return done(error)
      this.#later(() => {
        if (life !== this.#life) return
        if (error === undefined && isSynced) this.#sync(file)
        done(error ?? (isSynced && this.isFailing ? new Error('EIO: the disk has failed') : undefined))
      })
    }
    return {
      get size() {
        return file.now.length
      },
      read: (at, length) => file.now.slice(at, at + length),
      write: (...args) => (this.isSlow ? this.#later(() => write(...args)) : write(...args)),
      truncate: size => {
        this.#sync(file)
        file.now = file.now.slice(0, size)
        file.synced = file.synced.slice(0, size)
      },
      close: () => {},
    }
  }
  #write(file: SimFile, bytes: Uint8Array, at: number): Error | undefined {
    // what a file has already can be written over on a full disk, too
    const room = Math.max(0, this.capacity - this.bytes) + Math.max(0, file.now.length - at)
    const there = bytes.subarray(0, room)
    file.unsynced.push({ at, bytes: there })
    file.now = patched(file.now, { at, bytes: there })
    return there.length < bytes.length
      ? Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' })
      : undefined
  }
  /**
   * One that fails takes what it should have stored for stored, and later ones do not try again; all of it can still be
   * read. So does Linux.
   */
  #sync(file: SimFile): void {
    const { unsynced } = file
    file.unsynced = []
    if (this.isFailing) return
    this.syncs++
    for (const write of unsynced) file.synced = patched(file.synced, write)
    file.isNamed = true
    this.#removed.clear()
  }

  /** Whoever had it open is no more. `isPowerCut`: so is what was in memory only. */
  crash(isPowerCut: boolean): void {
    this.#life++
    if (!isPowerCut) return
    for (const [name, file] of this.#removed)
      if (!this.#files.has(name) && this.#random.chance(0.5)) this.#files.set(name, file)
    this.#removed.clear()
    for (const [name, file] of this.#files) {
      if (!file.isNamed && this.#random.chance(0.5)) this.#files.delete(name)
      for (const { at, bytes } of file.unsynced) {
        const end = this.#random.chance(0.3) ? bytes.length : this.#random.below(bytes.length + 1)
        for (let from = 0; from < end; from += SECTOR) {
          const piece = bytes.subarray(from, Math.min(end, from + SECTOR))
          if (this.#random.chance(0.9)) file.synced = patched(file.synced, { at: at + from, bytes: piece })
        }
      }
      file.now = file.synced
      file.unsynced = []
    }
  }
  adopt(): void {
    this.isCopy = false
  }
  /** What is on it now. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map([...this.#files].map(([name, { synced }]) => [name, synced]))
  }
  /** Nobody has it open. */
  restore(copy: ReadonlyMap<string, Uint8Array>): void {
    this.#removed.clear()
    this.#files = new Map(
      [...copy].map(([name, bytes]) => [
        name,
        Object.assign(new SimFile(), { synced: bytes, now: bytes, isNamed: true }),
      ]),
    )
    this.isCopy = true
  }
  /**
   * Bytes of a log are others now, but not all up to its end: that would look like a crash. Gives in which file, if
   * there is one.
   */
  damage(length: number): string | undefined {
    const logs = [...this.#files].filter(([name, { now }]) => name.endsWith('.log') && now.length > 0)
    if (logs.length === 0) return undefined
    const [name, file] = this.#random.pick(logs)
    // what lies behind is room for more
    const end = file.now.findLastIndex(byte => byte !== 0) + 1
    const at = this.#random.below(Math.max(1, end - length))
    const bytes = file.now.slice(at, Math.min(at + length, end - 50)).map(byte => byte ^ (1 + this.#random.below(255)))
    if (bytes.length === 0) return undefined
    file.now = patched(file.now, { at, bytes })
    file.synced = patched(file.synced, { at, bytes })
    return name
  }
}

function patched(bytes: Uint8Array, { at, bytes: piece }: Write): Uint8Array {
  const all = new Uint8Array(Math.max(bytes.length, piece.length === 0 ? 0 : at + piece.length))
  all.set(bytes)
  all.set(piece, at)
  return all
}
