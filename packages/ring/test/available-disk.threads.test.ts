// What available() has on disk over restarts: what `stopping` has changed, and no more than its state needs.
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type Ref } from '@troupe/actors'
import { available } from '@troupe/ring'
import { mergeable, register } from '@troupe/ring/mergeable'
import { afterEach, expect, test } from 'vitest'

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
async function oneRun(run: (ref: Ref<typeof draft>) => Promise<void>): Promise<void> {
  const node = { name: 'a', cluster: `available-disk-${process.pid}`, within: 60_000 }
  await using system = await createSystem({ threads: 0, dataDir: folder, askDeadline: 60_000, node })
  await run(await system.spawn(available(draft)))
}
function bytesOnDisk(): number {
  const files = readdirSync(join(folder, 'available'), { recursive: true, withFileTypes: true })
  return files.reduce((sum, file) => sum + (file.isFile() ? statSync(join(file.parentPath, file.name)).size : 0), 0)
}

test('what `stopping` changes as the system closes is there after the restart', async () => {
  for (const times of [0, 1]) await oneRun(async ref => expect(await ref.ask.closed()).toBe(times))
})

test('the disk does not grow with the changes that each run makes', async () => {
  for (let run = 0; run < 3; run++)
    await oneRun(async ref => {
      for (const letter of 'abcdefghijklmnopqrstuvwxyz') await ref.ask.save(letter)
    })
  expect(bytesOnDisk()).toBeLessThan(8 * 2 ** 20)
})
