// Persistent groups on nodes whose stores differ.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type System } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { expect, onTestFinished, test } from 'vitest'
import { sharded } from '../src/index.ts'

const counter = behavior(import.meta, {
  name: 'stored counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

test('a node that joins with its own dataDir is refused the group, and gets none of its keys', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-stores-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const start = async (name: string): Promise<System> => {
    const node = { name, cluster: `own-stores-${process.pid}`, join: name === 'a' ? [] : ['a'] }
    const system = await createSystem({ threads: 0, dataDir: join(folder, name), node })
    return system.on('nodeChanged', () => {}).on('minority', () => {})
  }
  const group = sharded(persistent(counter), { shards: 8 })
  await using a = await start('a')
  const counters = await a.spawn(group)
  const addAll = () => Promise.all(Array.from({ length: 16 }, (_, key) => counters.at(`k${key}`).ask.add()))
  await addAll()

  await using b = await start('b')
  await expect(b.spawn(group)).rejects.toMatchObject({
    code: 'store-unusable',
    message: expect.stringContaining('must share one store'),
  })
  expect(new Set(await addAll())).toEqual(new Set([2]))
})
