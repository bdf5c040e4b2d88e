// A cancelled run rejects at once, but a thread in a native call outlives its termination. A lock stays until it has ended.
import { createSystem, type Ref, thread } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { COMPUTING, computer, type Form } from './fixtures/computer.ts'

const system = await createSystem({ threads: 1 })
afterAll(() => system.close())
system.on('fault', () => {}).on('log', () => {})
const locks = await system.spawn(lockServer)

type End = (ref: Ref<typeof computer>, to: number) => unknown
const move: End = (ref, to) => ref.with({ deadline: 600 }).move(thread(to))
const stop: End = ref => ref.stop({ drain: false })
const CASES: [Form, string, on: number, End][] = [
  ['using', 'a move', 1, move],
  ['using', 'a stop', 0, stop],
  ["with the lock's signal", 'a stop', 1, stop],
  ['beside a kept lock', 'a stop', 0, stop],
  ['with a signal', 'that signal', 1, ref => ref.ask.abort()],
]

test.for(CASES)('a lock stays with a run (%s) that %s has cancelled', async ([form, how, on, end]) => {
  const name = `${form} ${how}`
  const folder = mkdtempSync(join(tmpdir(), 'troupe-runs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const ref = await system.spawn(computer, locks, { on: thread(on) })
  await ref.ask.begin(form, name, folder)
  await expect.poll(() => readdirSync(folder)).toEqual([COMPUTING])
  await end(ref, 1 - on)
  // The wait is shorter than the lease, so the lock has been released.
  expect(await mutex(locks, name).using(() => readdirSync(folder), { wait: 20_000 })).toEqual([])
})
