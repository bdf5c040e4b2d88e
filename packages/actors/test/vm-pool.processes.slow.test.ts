// Tests of actors often run in a vm context: in vitest's vm pools, and always in Jest. There the arrays, dates and
// errors of Node.js's own modules are those of another realm. This file starts itself once more, in such a pool, and
// sends them from there.
import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { createSystem, moved, thread } from '@troupe/actors'
import { holder } from './fixtures/node-actors.ts'
import { echo } from './fixtures/offloads.ts'

const isInContext = Object.getPrototypeOf(readdirSync('.')) !== Array.prototype
const workspace = join(import.meta.dirname, '../../..')

test('what Node.js gives can be sent, and handed over, in a vm pool', { timeout: 60_000 }, async () => {
  if (isInContext) return inContext()
  const command = ['node_modules/vitest/vitest.mjs', 'run', '--mode=slow', '--pool=vmThreads', '--reporter=default']
  const env = { ...process.env, NO_COLOR: '1', CI: '' }
  const done = await promisify(execFile)(process.execPath, [...command, import.meta.filename], { env, cwd: workspace })
  expect(done.stdout).toMatch(/Tests\s+1 passed/)
})

async function inContext(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-vm-'))
  await using system = await createSystem({ threads: 1 })
  const { mtime } = statSync(folder)
  for (const place of [0, 1]) {
    const ref = await system.spawn(holder, undefined, { on: thread(place) })
    const given = [readdirSync(folder), mtime, missing(folder), Buffer.from('abc')]
    const [names, date, error, bytes] = (await ref.ask.echo(given)) as [unknown, Date, Error, Buffer]
    expect(names).toStrictEqual([])
    expect(date).toStrictEqual(new Date(mtime.getTime()))
    expect(error).toBeInstanceOf(Error)
    expect(error).toMatchObject({ code: 'ENOENT', syscall: 'scandir' })
    expect(bytes).toStrictEqual(Buffer.from('abc'))
  }
  const bytes = Buffer.alloc(100_000, 1)
  expect(await system.run(echo, moved(bytes))).toStrictEqual([Buffer.alloc(100_000, 1)])
  expect(bytes.length).toBe(0)
  rmSync(folder, { recursive: true })
}

function missing(folder: string): unknown {
  try {
    return readdirSync(join(folder, 'none'))
  } catch (error) {
    return error
  }
}
