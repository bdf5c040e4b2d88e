// The keys of a door and the journals of refused steps, through an update and a rollback.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../harness/run.ts'
import { checkOut, missing, programs, V0_3_0 } from './releases.ts'

test(
  'no call runs twice, and each release undoes the steps that the other would',
  { timeout: 120_000 },
  async ({ skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const folder = mkdtempSync(join(tmpdir(), 'troupe-keyed-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const previous = await checkOut(join(folder, 'previous'), V0_3_0)
    async function sumsOn(cwd: string, ...actions: string[]): Promise<number[]> {
      const { stdout } = await run(process.execPath, ['keyed-calls.ts', join(folder, 'data'), ...actions], { cwd })
      return stdout.trim().split('\n').map(Number)
    }
    expect(await sumsOn(previous, 'ask a', 'tell b', 'start old')).toEqual([1, 2, 3])
    const updated = await sumsOn(
      programs,
      'ask a',
      'tell b',
      'cancel old',
      'ask c',
      'tell d',
      'start kept',
      'start undone',
    )
    expect(updated).toEqual([3, 3, 3, 4, 5, 6, 7])
    expect(await sumsOn(previous, 'ask c', 'tell d', 'cancel kept', 'cancel undone')).toEqual([7, 7, 7, 6])
  },
)
