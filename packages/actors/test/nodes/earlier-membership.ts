// Membership as the last release has it, out of the repository's own history, for the simulation of a cluster that is
// updated node by node.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Release } from './membership-world.ts'

/** `PREVIOUS` of test/mixed/releases.ts. */
const COMMIT = '6d436b3'
/** Why it cannot be had. */
export const NO_HISTORY = `${COMMIT} is not in the history of this clone: fetch all of it (git fetch --unshallow)`

/** Undefined where this clone does not have that commit. */
export async function earlierMembership(): Promise<Release | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-membership-'))
  const cwd = join(import.meta.dirname, '../..')
  try {
    const tar = execFileSync('git', ['archive', COMMIT, 'src/core', 'src/client'], {
      cwd,
      maxBuffer: 1 << 26,
      stdio: 'pipe',
    })
    execFileSync('tar', ['-x'], { cwd: folder, input: tar })
    const load = (file: string): Promise<object> => import(join(folder, 'src/core/membership', file))
    const { Membership } = (await load('membership.ts')) as Pick<Release, 'Membership'>
    const { membershipMessage, forWire } = (await load('messages.ts')) as Omit<Release, 'Membership'>
    return { Membership, membershipMessage, forWire }
  } catch (error) {
    if (String(error).includes('not a valid object name')) return undefined
    throw error
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
