// A persistent group in a cluster whose other nodes cannot host it: one of the previous release that lacks its code, and one without a store.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type SystemOptions } from '@troupe/actors'
import { persistent, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, PREVIOUS } from './releases.ts'

const counter = behavior(import.meta, {
  name: 'stored counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

test.skipIf((await missing()) !== undefined)('all keys run on the node that has the store', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'troupe-mixed-'))
  const address = (name: string): string => `unix:${join(folder.path, `${name}.sock`)}`
  const optionsOf = (name: string): SystemOptions => ({
    threads: 0,
    node: { name, cluster: 'mixed', listen: address(name), join: [address('old')], within: 60_000 },
  })
  const cluster = new MixedCluster(folder.path)
  try {
    await cluster.start('old', await checkOut(join(folder.path, 'previous'), PREVIOUS))
    await using bare = await createSystem(optionsOf('bare'))
    await using system = await createSystem({ ...optionsOf('new'), store: sqlite(join(folder.path, 'store.sqlite')) })
    const counters = await system.spawn(sharded(persistent(counter), { shards: 8 }))
    const keys = Array.from({ length: 24 }, (_, n) => `key ${n}`)
    expect(await Promise.all(keys.map(key => counters.at(key).ask.add()))).toEqual(keys.map(() => 1))
    await expect(bare.spawn(sharded(persistent(counter), { shards: 8 }))).rejects.toThrow('need a store')
  } finally {
    await cluster.end()
  }
})
