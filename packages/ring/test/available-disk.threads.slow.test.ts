// What available() has on disk over restarts: what `stopping` has changed, and no more than its state needs.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type Ref, type System } from '@troupe/actors'
import { available } from '@troupe/ring'
import { mergeable, register } from '@troupe/ring/mergeable'
import { afterEach, expect, test } from 'vitest'
import { ReplicaStore } from '../src/available/replica-store.ts'
import type { Entry, Snapshot } from '../src/available/protocol/journal.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-available-disk-'))
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const draft = behavior(import.meta, {
  name: 'draft',
  state: () => mergeable({ body: register(''), closed: register({ times: 0 }) }),
  stopping(ctx) {
    ctx.state.closed.value = { times: ctx.state.closed.value.times + 1 }
  },
  handlers: {
    save: (ctx, letter: string) => void (ctx.state.body.value = letter.repeat(200_000)),
    closed: ctx => ctx.state.closed.value.times,
  },
})
function start(): Promise<System> {
  const node = { name: 'a', cluster: `available-disk-${process.pid}`, within: 60_000 }
  return createSystem({ threads: 0, dataDir: folder, askDeadline: 60_000, node })
}
async function oneRun(run: (ref: Ref<typeof draft>) => Promise<void>): Promise<void> {
  await using system = await start()
  await run(await system.spawn(available(draft)))
}
function bytesOnDisk(): number {
  const files = readdirSync(join(folder, 'available'), { recursive: true, withFileTypes: true })
  return files.reduce((sum, file) => sum + (file.isFile() ? statSync(join(file.parentPath, file.name)).size : 0), 0)
}

test('what `stopping` changes as the system closes is there after the restart', async () => {
  for (const times of [0, 1]) await oneRun(async ref => expect(await ref.ask.closed()).toBe(times))
})

test('damage is logged with its file and byte', async () => {
  await oneRun(ref => ref.ask.save('a'))
  const file = join(folder, 'available/draft/0000000001.log')
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('a'.repeat(1_000), 'b'.repeat(1_000)), 'latin1')
  await using system = await start()
  const lines: string[] = []
  system.on('log', ({ text }) => lines.push(text))
  await (await system.spawn(available(draft))).ask.closed()
  expect(lines).toContainEqual(expect.stringMatching(/0000000001\.log, byte \d+: .* check the disk/))
})

test('a log is compacted also if no single run writes much', async () => {
  const counts: number[] = []
  const entry: Entry = { is: 'over', name: 'x'.repeat(20_000) }
  const whole = (): Snapshot => ({
    names: new Map(),
    seen: new Map(),
    gone: new Map(),
    log: new Map(),
    states: new Map(),
  })
  await using system = await start()
  for (let run = 0; run < 20; run++) {
    const store = await ReplicaStore.open(system, 'drafts', true, error => expect.unreachable(error.message))
    counts.push(store.load(0)?.entries.length ?? 0)
    await new Promise<void>(stored => store.keep(0, [entry], whole, stored))
    await store.close()
  }
  expect(Math.max(...counts)).toBe(2)
})

test('the files hold a few MiB of dead records at most', async () => {
  for (let run = 0; run < 3; run++)
    await oneRun(async ref => {
      for (const letter of 'abcdefghijklmnopqrstuvwxyz') await ref.ask.save(letter)
    })
  expect(bytesOnDisk()).toBeLessThan(8 * 2 ** 20)
})
