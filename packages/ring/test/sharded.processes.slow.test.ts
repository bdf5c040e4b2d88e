// sharded() over real processes: keys go to those that join, come back from those that leave, and are taken over from
// one that is killed.
import { join } from 'node:path'
import { createSystem, type Keyed, type NodeOptions, type Ref, type System, TroupeError } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { sharded } from '@troupe/ring'
import { expect, inject, test } from 'vitest'
import { forkForTest, type TestProcess } from '../../../test/harness/processes.ts'
import { type Shard, shardCoordinator } from '../src/sharding/shard-coordinator.ts'
import { type Tally, tally } from './fixtures/keyed-actors.ts'

const KEYS = Array.from({ length: 60 }, (_, n) => `key ${n}`)
/** Over NATS where the tests' project has a server. */
function optionsOf(name: string, cluster: string): NodeOptions {
  const servers = inject('nats')
  const way = servers === undefined ? { join: name === 'a' ? [] : ['a'] } : { over: nats({ servers }), expect: 1 }
  return { name, cluster, ...way, within: 60_000 }
}
async function start(name: string, cluster: string): Promise<TestProcess> {
  const options = optionsOf(name, cluster)
  const file = join(import.meta.dirname, 'fixtures/shard-process.ts')
  const child = forkForTest(file, [options], { quiet: true })
  await child.next()
  return child
}
/** Resolves when these nodes have the shards among them, and their keys. */
async function spread(system: System, names: readonly string[]): Promise<void> {
  for (;;) {
    try {
      const coordinator = (await system.lookup(shardCoordinator, 'tally'))!
      const { routers, owners } = await coordinator.ask.table(0)
      const stands = await Promise.all(routers.map(router => (router as Ref<Shard>).ask.report()))
      const settled = stands.every(({ node }, shard) => node === owners[shard])
      if (settled && new Set(owners).size === names.length && names.every(name => owners.includes(name))) return
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error // some are being taken over
    }
    await new Promise(done => setTimeout(done, 20))
  }
}
const addTo = (group: Keyed<Tally>): Promise<number[]> => Promise.all(KEYS.map(key => group.at(key).ask.add(1)))

test('over processes that join, leave and are killed', { timeout: 120_000 }, async () => {
  const cluster = `shards-${process.pid}`
  await using system = await createSystem({ threads: 1, askDeadline: 60_000, node: optionsOf('a', cluster) })
  system.on('deadLetter', () => {}).on('nodeChanged', () => {})
  const group = await system.spawn(sharded(tally, { init: 0, shards: 12 }))
  expect(new Set(await addTo(group))).toEqual(new Set([1]))

  const [b, c] = await Promise.all([start('b', cluster), start('c', cluster)])
  const during: Promise<number[]>[] = []
  const moving = spread(system, ['a', 'b', 'c'])
  for (let n = 0; n < 10; n++) during.push(addTo(group))
  await moving
  for (const [n, counts] of (await Promise.all(during)).entries()) expect(new Set(counts)).toEqual(new Set([n + 2]))

  const left = b.ask('leave')
  expect(await left).toMatchObject({ left: [] })
  await spread(system, ['a', 'c'])
  expect(new Set(await addTo(group))).toEqual(new Set([12])) // nothing was lost

  c.signal('SIGKILL')
  const read = Promise.all(KEYS.map(key => group.at(key).ask.get()))
  const asked = await Promise.allSettled(KEYS.map(key => group.at(key).ask.add(1)))
  // what may have reached the lost process fails, and all else has waited
  for (const one of asked) if (one.status === 'rejected') expect(one.reason).toMatchObject({ ran: 'unknown' })
  // of what may run twice nothing fails
  expect((await read).length).toBe(KEYS.length)
  await spread(system, ['a'])
  const counts = await addTo(group)
  expect(counts.filter(count => count > 12).length).toBeGreaterThan(10)
  expect(counts.filter(count => count < 3).length).toBeGreaterThan(10) // theirs begin again
})
