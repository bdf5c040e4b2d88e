// One owner of a directory at a time.
//
// A lock of the operating system keeps others out, and ends with its owner, whatever ends that. Node.js reaches none
// but by way of SQLite, which locks a file for as long as a transaction is open, and knows of its own connections in
// other threads of the process too. But the system drops the lock as soon as its process closes the locked file for any
// reason, as a program does that copies the folder from within. So the owner also leaves its mark, and looks whether
// that is still there.
// Invariants: the locked file is never removed, or two owners could each have a lock on a file of that name. Whoever
// opens the directory writes its mark before it reads anything else: so what the owner before had stored when it last
// found its own mark is there for the next one, and nothing that it stores later is acknowledged.
import { randomBytes } from 'node:crypto'
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs'
import { join, toNamespacedPath } from 'node:path'
import { StoreError } from './store-error.ts'

const BUSY = 5

/** Gives what ends the lock. Throws `in-use` where somebody else has it. */
export async function lockDirectory(directory: string): Promise<() => void> {
  const unlock = await tryLock(join(directory, 'lock'))
  if (unlock !== undefined) return unlock
  throw new StoreError(
    'in-use',
    `the store in ${directory} is open already, in this process or another one: give each node a directory of its own, or end the other one first`,
  )
}

/** Locks a file, which it creates if need be. Gives what ends the lock, or undefined if somebody else has it. */
export async function tryLock(path: string): Promise<(() => void) | undefined> {
  // only here, as Node.js 24 warns of it, and most of this package needs no disk
  const { DatabaseSync } = await import('node:sqlite')
  // on Windows, SQLite opens a path of more than 260 characters only in this form
  const database = new DatabaseSync(toNamespacedPath(path), { timeout: 0 })
  try {
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
  } catch (error) {
    database.close()
    const { errcode, message } = error as Error & { errcode?: number }
    // Deno gives only the message
    if (errcode !== BUSY && message !== 'database is locked') throw error
    return undefined
  }
  return () => database.close()
}

/** Bytes of a mark. */
const LENGTH = 16

/** Who has opened a directory last. */
export class Owner {
  readonly #fd: number
  readonly #mark = randomBytes(LENGTH)
  readonly #found = Buffer.alloc(LENGTH)

  /** Becomes the owner. */
  constructor(directory: string) {
    this.#fd = openSync(join(directory, 'owner'), constants.O_RDWR | constants.O_CREAT, 0o600)
    writeSync(this.#fd, this.#mark, 0, LENGTH, 0)
  }
  /** Whether nobody else has become the owner since. */
  get isLast(): boolean {
    readSync(this.#fd, this.#found, 0, LENGTH, 0)
    return this.#found.equals(this.#mark)
  }
  close(): void {
    closeSync(this.#fd)
  }
}
