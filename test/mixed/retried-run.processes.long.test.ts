// A run that has failed under 0.2.0 is retried, and a rollback repeats none of its steps.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../harness/run.ts'
import { checkOut, missing, V0_2_0, programs } from './releases.ts'

test('0.2.0 leaves a retry alone until it is past the failed step', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const folder = mkdtempSync(join(tmpdir(), 'troupe-retried-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const previous = await checkOut(join(folder, 'previous'), V0_2_0)
  const on = async (cwd: string, mode: string): Promise<string> =>
    (await run(process.execPath, ['retried-run.ts', join(folder, 'data'), mode], { cwd })).stdout
      .trim()
      .replaceAll('\n', ' ')
  expect(await on(previous, 'fail')).toBe('hold mail release failed')
  expect(await on(programs, 'retry')).toBe('running')
  expect(await on(previous, 'resume')).toBe('stuck')
  expect(await on(programs, 'resume')).toBe('hold pay running')
  expect(await on(previous, 'finish')).toBe('done')
})
