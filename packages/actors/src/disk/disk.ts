// The file interface that a store uses. node-disk.ts implements it with real files. sim-disk.ts simulates one that
// tears writes, loses unsynced data, flips bits, fills up and fails.
//
// Reads and rare operations are synchronous, because they happen only when a store opens or a replica starts. Writes
// take a callback, so that records that arrive meanwhile share the next sync, and so that a simulation controls the
// timing.

export interface Disk {
  /** Returns the names of all files, in any order. */
  list(): string[]
  /** Opens a file, and creates it if needed. The file's existence is durable as soon as any of its data is. */
  open(name: string): DiskFile
  remove(name: string): void
  /** False if another owner has opened the disk since. Absent if that cannot happen. */
  readonly isOurs?: boolean
  /** True if the files are a restored copy, which may lack acknowledged writes. Absent if that cannot be detected. */
  readonly isCopy?: boolean
  /** Clears `isCopy`, once the store has durably recorded which logs were restored. */
  adopt?(): void
  /** The source of a store's random id. A simulation sets it, so that a seed gives the same ids. */
  readonly randomBytes?: (size: number) => Buffer
  /** Calls `run` after a short delay, for work that is not urgent. */
  whenQuiet(run: () => void): void
}
export interface DiskFile {
  readonly size: number
  /** Returns fewer than `length` bytes if the file ends earlier. Throws if the disk cannot read them. */
  read(at: number, length: number): Uint8Array
  /**
   * Writes the chunks consecutively from the offset `at`. With `isSynced`, it calls `done` only when they are durable.
   * After an error, any part of them may have been written.
   */
  write(chunks: readonly Uint8Array[], at: number, isSynced: boolean, done: (error?: Error) => void): void
  truncate(size: number): void
  close(): void
}
