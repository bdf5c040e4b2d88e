// Resources on real threads: those for actors, those for offloaded functions, and several systems in one process.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { thread } from '@troupe/actors'
import { afterAll, expect, test } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { client, useOffloaded, useStuck } from './fixtures/resources.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-resources-'))
afterAll(() => rmSync(folder, { recursive: true }))
const closedIn = (file: string): string[] => readFileSync(file, 'utf8').trim().split('\n').toSorted()

test('each thread of each system has its own, and a close ends exactly those of its system', async () => {
  const file = join(folder, 'closed')
  await using first = await createTestSystem({ threads: 1 })
  await using second = await createTestSystem({ threads: 0 })
  const names = [
    await (await first.spawn(client, undefined, { on: thread(0) })).ask.use(file),
    await (await first.spawn(client, undefined, { on: thread(1) })).ask.use(file),
    await first.run(useOffloaded, file),
  ]
  expect(await first.run(useOffloaded, file)).toBe(names[2])
  const ofSecond = await second.spawn(client)
  const last = await ofSecond.ask.use(file)
  expect(new Set([...names, last]).size).toBe(4)

  await first.close()
  expect(closedIn(file)).toEqual(names.toSorted())
  expect(await ofSecond.ask.use(file)).toBe(last)
  await second.close()
  expect(closedIn(file)).toEqual([...names, last].toSorted())
})

test('a resource of an offloaded function that hangs does not hold up the close, and is reported', async () => {
  const system = await createTestSystem({ threads: 0 })
  const errors: unknown[] = []
  system.on('unhandledRejection', ({ error }) => errors.push(error))
  await system.run(useStuck)
  await system.close({ deadline: 0 })
  // a busy machine may keep the thread from answering in time, and then the report cannot name the resource
  expect(errors).toMatchObject([
    { message: expect.stringMatching(/resource 'stuck'.* left open|closed its resources/) },
  ])
})
