// The budget of waiting messages, and their packing, on real threads and between real nodes.
import { randomUUID } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { createSystem, shared, type System, type SystemOptions, thread } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { flood, sink } from './sinks.ts'

const MIB = 2 ** 20
const BALLAST = 'x'.repeat(10_000)

async function start(options: SystemOptions): Promise<System> {
  const system = await createSystem({ threads: 1, askDeadline: 60_000, ...options })
  onTestFinished(() => system.close())
  return system
}
async function spawnHeld(system: System, on: number) {
  const to = await system.spawn(sink, undefined, { on: thread(on), name: 'held' })
  const gate = system.channel<true>()
  to.tell.wait(gate)
  return { to, release: () => gate.close() }
}

test('a backlog that is larger than the heap of its thread arrives whole', async () => {
  const system = await start({ messageMemory: 512 * MIB, resourceLimits: { maxOldGenerationSizeMb: 48 } })
  const { to, release } = await spawnHeld(system, 1)
  expect(await flood(to, 300_000, undefined, 'x'.repeat(100))).toBe(300_000)
  const bytes = shared(new Uint8Array(1_000).fill(7))
  to.tell.keep(bytes)
  await setImmediate()
  release()
  expect(await to.ask.tally()).toEqual({ taken: 300_000, inOrder: true })
  expect(await to.ask.values()).toEqual([bytes])
}, 60_000)

test("a large backlog for an actor on the sender's own thread is kept outside the heap", async () => {
  const { to, release } = await spawnHeld(await start({ threads: 0, messageMemory: 256 * MIB }), 0)
  const before = getHeapStatistics().external_memory
  expect(await flood(to, 10_000, undefined, BALLAST)).toBe(10_000)
  expect(getHeapStatistics().external_memory - before).toBeGreaterThan(50 * MIB)
  release()
  expect(await to.ask.tally()).toEqual({ taken: 10_000, inOrder: true })
})

test('tells to another thread throw once the memory budget for messages is used up', async () => {
  const { to, release } = await spawnHeld(await start({ messageMemory: 32 * MIB }), 1)
  const sent = await flood(to, 20_000, undefined, BALLAST)
  expect(sent * BALLAST.length).toBeGreaterThan(16 * MIB)
  expect(sent * BALLAST.length).toBeLessThan(34 * MIB)
  release()
  await to.ready()
  expect(await to.ask.tally()).toEqual({ taken: sent, inOrder: true })
})

test.each([false, true])(
  'tells to another node throw once the memory budget for messages is used up, with paths: %s',
  async paths => {
    const common = { cluster: `budget-${randomUUID().slice(0, 8)}`, join: ['a'], paths }
    const a = await start({ messageMemory: 16 * MIB, node: { ...common, name: 'a' } })
    const b = await start({ messageMemory: 16 * MIB, node: { ...common, name: 'b' } })
    const warm = await a.spawn(sink, undefined, { on: thread(1), name: 'warm' })
    const { release } = await spawnHeld(a, 1)
    const [near, to] = [(await b.lookup(sink, 'warm'))!, (await b.lookup(sink, 'held'))!]
    expect(near.id).toBe(warm.id)
    // Only threads with some traffic open a path.
    for (let n = 0; paths && n < 500; n++) await near.ask.tally()
    const sent = await flood(to, 20_000, () => new Promise(done => setTimeout(done, 5)), BALLAST)
    expect(sent).toBeLessThan(10_000)
    release()
    await to.ready()
    expect(await to.ask.tally()).toEqual({ taken: sent, inOrder: true })
  },
  60_000,
)
