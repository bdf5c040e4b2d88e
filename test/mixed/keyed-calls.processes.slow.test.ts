// The keys of a door and the journals of refused steps, through an update and a rollback.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../harness/run.ts'
import { checkOut, missing, programs, V0_3_0, V0_8_0 } from './releases.ts'

// 0.3.0 has stored a tell under another key, so only its asks are recognized.
test.for([
  { version: '0.3.0', commit: V0_3_0, second: 'ask' },
  { version: '0.8.0', commit: V0_8_0, second: 'tell' },
])(
  'across an upgrade from $version, no idempotent call runs twice, and both releases undo the same workflow steps',
  { timeout: 120_000 },
  async ({ commit, second }, { skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const folder = mkdtempSync(join(tmpdir(), 'troupe-keyed-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const previous = await checkOut(join(folder, 'previous'), commit)
    async function sumsOn(cwd: string, ...actions: string[]): Promise<number[]> {
      const { stdout } = await run(process.execPath, ['keyed-calls.ts', join(folder, 'data'), ...actions], { cwd })
      return stdout.trim().split('\n').map(Number)
    }
    expect(await sumsOn(previous, 'ask a', `${second} b`, 'start old')).toEqual([1, 2, 3])
    const updated = await sumsOn(
      programs,
      'ask a',
      `${second} b`,
      'cancel old',
      'ask c',
      `${second} d`,
      'start kept',
      'start undone',
    )
    expect(updated).toEqual([3, 3, 3, 4, 5, 6, 7])
    expect(await sumsOn(previous, 'ask c', `${second} d`, 'cancel kept', 'cancel undone')).toEqual([7, 7, 7, 6])
  },
)
