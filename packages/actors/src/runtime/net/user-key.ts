// A random key in a file that only one user can read. Processes use it to prove that they belong to that user.
//
// Invariant: processes that start concurrently get the same key. The file is completed first, and then hard-linked to
// its name, which fails if the name is taken.
import { randomBytes } from 'node:crypto'
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { InvalidCall, messageOf } from '../../core/errors.ts'

const KEY_BYTES = 32

/** Reads the key, and creates it first if there is none. Throws InvalidCall. */
export function userKey(file: string): Buffer {
  let key: Buffer
  try {
    if (!existsSync(file)) createKey(file)
    key = readFileSync(file)
  } catch (cause) {
    throw new InvalidCall(
      `the key of this user's nodes, ${file}, cannot be read or created (${messageOf(cause)}): let this process write to its folder, or give node: { listen } a TCP address`,
      { cause },
    )
  }
  if (key.length === KEY_BYTES) return key
  throw new InvalidCall(`the key of this user's nodes, ${file}, is damaged: remove the file, and restart those nodes`)
}

function createKey(file: string): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  const draft = `${file}.${randomBytes(8).toString('hex')}`
  try {
    writeFileSync(draft, randomBytes(KEY_BYTES), { mode: 0o600, flush: true })
    linkSync(draft, file)
  } catch (error) {
    if (!existsSync(file)) throw error
  } finally {
    rmSync(draft, { force: true })
  }
}
