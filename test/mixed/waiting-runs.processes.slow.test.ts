// Runs that sleep, receive and share children go from an earlier release to this working tree, back, and forth again.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { node } from '../harness/run.ts'
import { WITH_STORE, checkOut, missing, programs } from './releases.ts'

test.for(WITH_STORE)(
  '$version: journals and waiting runs go on after an update and a rollback, and repeat no step',
  async ({ commit }, { skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const folder = mkdtempSync(join(tmpdir(), 'troupe-waiting-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const previous = await checkOut(join(folder, 'previous'), commit)
    const stage = async (release: string, number: number): Promise<string[]> => {
      const args = [join(release, 'waiting-runs.ts'), join(folder, 'store.sqlite'), `${number}`]
      return (await node(args, { cwd: folder, timeout: 120_000 })).stdout.trim().split('\n')
    }

    expect(await stage(previous, 1)).toEqual(['cancelled 1: leg 1', 'trip 1: leg 1'])
    expect(await stage(programs, 2)).toEqual([
      'cancelled 1: undo leg 1 of stage 1',
      'trip 1: leg 2',
      'cancelled 2: leg 1',
      'trip 2: leg 1',
    ])
    expect(await stage(previous, 3)).toEqual([
      'cancelled 2: undo leg 1 of stage 2',
      'trip 1: 1, go 2, ferry 2, 2, go 3, ferry 3, early 1',
      'trip 2: leg 2',
    ])
    expect(await stage(programs, 4)).toEqual(['trip 2: 2, go 3, ferry 3, 3, go 4, ferry 4, early 2'])
  },
)
