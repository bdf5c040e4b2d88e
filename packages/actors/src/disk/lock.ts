// Gives a directory one owner at a time, with a file lock that the operating system releases when the owner dies.
// Node.js offers such a lock only through SQLite, which holds it during a transaction and also excludes other threads
// of the process. But the lock is dropped when the process closes that file for any reason, as when it copies the
// folder. So the owner also writes a random token, and checks that it is still there.
//
// Invariants:
// - The lock file is never removed, or two owners could each lock a file of that name.
// - A new owner writes its token before it reads anything else. So it sees all that the previous owner stored before
//   its last successful check, and no later write of that owner is acknowledged.
import { randomBytes } from 'node:crypto'
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs'
import { join, toNamespacedPath } from 'node:path'
import { StoreError } from './store-error.ts'

const SQLITE_BUSY = 5

/** Locks a directory, and returns the function that unlocks it. Throws `in-use` if it has another owner. */
export async function lockDirectory(directory: string): Promise<() => void> {
  const unlock = await tryLock(join(directory, 'lock'))
  if (unlock !== undefined) return unlock
  throw new StoreError(
    'in-use',
    `the store in ${directory} is open already, in this process or another one: give each node a directory of its own, or end the other one first`,
  )
}

/**
 * Locks a file, and creates it if needed. Returns the function that unlocks it, or undefined if it is already locked.
 */
export async function tryLock(path: string): Promise<(() => void) | undefined> {
  // Imported lazily, because Node.js 24 prints a warning for this module, and most programs need no disk.
  const { DatabaseSync } = await import('node:sqlite')
  // on Windows, SQLite opens a path of more than 260 characters only in this form
  const database = new DatabaseSync(toNamespacedPath(path), { timeout: 0 })
  try {
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
  } catch (error) {
    database.close()
    const { errcode, message } = error as Error & { errcode?: number }
    // Deno gives only the message
    if (errcode !== SQLITE_BUSY && message !== 'database is locked') throw error
    return undefined
  }
  return () => database.close()
}

const TOKEN_BYTES = 16

/** The token that identifies the latest owner of a directory. */
export class Owner {
  readonly #fd: number
  readonly #token = randomBytes(TOKEN_BYTES)
  readonly #found = Buffer.alloc(TOKEN_BYTES)

  /** Takes ownership by writing a new token. */
  constructor(directory: string) {
    this.#fd = openSync(join(directory, 'owner'), constants.O_RDWR | constants.O_CREAT, 0o600)
    writeSync(this.#fd, this.#token, 0, TOKEN_BYTES, 0)
  }
  /** True if no other owner has written its token since. */
  get isLast(): boolean {
    readSync(this.#fd, this.#found, 0, TOKEN_BYTES, 0)
    return this.#found.equals(this.#token)
  }
  close(): void {
    closeSync(this.#fd)
  }
}
