// Membership as the release before this one has it, where everybody votes: out of the repository's own history, for the
// simulation of a cluster that is updated node by node.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { MembershipView } from '../../src/core/membership/membership-view.ts'
import type { Release } from './membership-world.ts'

const COMMIT = '60a3477'
/** Why it cannot be had. */
export const NO_HISTORY = `${COMMIT} is not in the history of this clone: fetch all of it (git fetch --unshallow)`

/** Undefined where this clone does not have that commit. */
export async function earlierMembership(): Promise<Release | undefined> {
  const release = await membershipOf(COMMIT)
  return release && { ...release, Membership: ofAllVoters(release.Membership), forWire: message => message }
}

/** The protocol as that commit has it; undefined where this clone does not have the commit. */
export async function membershipOf(commit: string): Promise<Release | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-membership-'))
  const cwd = join(import.meta.dirname, '../..')
  try {
    const tar = execFileSync('git', ['archive', commit, 'src/core', 'src/client'], {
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

/** Its roster is one list; what a joiner has heard of one that it is not in is not all there is to it. */
function ofAllVoters(Earlier: Release['Membership']): Release['Membership'] {
  return class extends Earlier {
    override get roster(): MembershipView | undefined {
      const roster = super.roster
      return roster?.voters.includes(this.id) === true ? { ...roster, members: roster.voters } : undefined
    }
  }
}
