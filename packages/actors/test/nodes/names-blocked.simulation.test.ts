// A name stays with its live actor, whichever thread is blocked while an actor moves between nodes.
import { behavior, NameTaken, node } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import type { ActorRef } from '../../src/core/actors/ref.ts'
import { receiver } from '../fixtures/store-access.ts'

const holder = behavior(import.meta, { name: 'blocked name holder', state: () => ({}), handlers: {} })
const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 50) / 10) }, (_, seed) => seed)

/** Node a has the registry at first, and b takes it over. */
function run(seed: number, program: (cluster: SimulatedNodes) => Promise<string>): Promise<void> {
  return simulateNodes(
    seed,
    async cluster => {
      const lost: string[] = []
      for (const name of cluster.names) cluster.system(name).on('nameLost', ({ actor }) => lost.push(actor))
      const owner = await program(cluster)
      const b = cluster.system('b')
      await b.sleep(5_000)
      expect(lost).toEqual([])
      for (const name of ['b', 'd']) expect((await cluster.system(name).lookup(holder, 'one'))?.id).toBe(owner)
      await expect(b.spawn(holder, undefined, { name: 'one' })).rejects.toThrow(NameTaken)
    },
    { nodes: 4, threads: 2 },
  )
}

test.each(SEEDS)('an actor that moves back to a node with a blocked main thread keeps its name: seed %i', seed =>
  run(seed, async cluster => {
    const b = cluster.system('b')
    const [from, to] = seed % 2 === 0 ? [1, 2] : [2, 1]
    const ref = await b.spawn(holder, undefined, { name: 'one', on: node('c', from) })
    const goOn = cluster.block('c')
    await ref.move(node('d', 1))
    await ref.move(node('c', to))
    await b.sleep(50)
    const answer = cluster.block('c', to)
    goOn()
    await b.sleep(500)
    cluster.kill('a')
    await b.sleep(4_000)
    await expect(b.spawn(holder, undefined, { name: 'one' })).rejects.toThrow(NameTaken)
    answer()
    return ref.id
  }),
)

test.each(SEEDS)(
  'the name registry moves before a blocked main thread has learned that its last node left: seed %i',
  seed =>
    run(seed, async cluster => {
      const [b, d] = [cluster.system('b'), cluster.system('d')]
      const first = await b.spawn(holder, undefined, { name: 'one', on: node('c', 1) })
      const goOn = cluster.block('c')
      await first.move(node('d', 1))
      await first.stop()
      const second = await d.spawn(holder, undefined, { name: 'one', on: node('d', 1) })
      cluster.block('a')
      await b.sleep(900)
      // Node d reports its names last.
      cluster.cut('d', 'b')
      await b.sleep(700)
      goOn()
      await b.sleep(200)
      cluster.mend('d', 'b')
      await expect(b.spawn(holder, undefined, { name: 'one' })).rejects.toThrow(NameTaken)
      return second.id
    }),
)

test.each(SEEDS)("an actor moving to a blocked thread keeps its name if the name registry's node dies: seed %i", seed =>
  run(seed, async cluster => {
    const [b, d] = [cluster.system('b'), cluster.system('d')]
    const ref = await d.spawn(holder, undefined, { name: 'one', on: node('d', 0) })
    // The source emits this before it tells the target to start the actor.
    const blocked = new Promise<() => void>(resolve => d.on('moved', () => resolve(cluster.block('c', 1))))
    await ref.move(node('c', 1))
    const goOn = await blocked
    await b.sleep(500)
    if (seed % 2 === 0) cluster.block('c')
    cluster.kill('a')
    await b.sleep(4_000)
    await expect(b.spawn(holder, undefined, { name: 'one' })).rejects.toThrow(NameTaken)
    goOn()
    return ref.id
  }),
)

test('of two live actors with the same name, the one that reports to the registry later loses the name', () =>
  simulateNodes(1, async cluster => {
    const [b, c] = [cluster.system('b'), cluster.system('c')]
    const first = await b.spawn(holder, undefined, { name: 'one' })
    const second = await c.spawn(holder)
    const lost: string[] = []
    for (const system of [b, c]) system.on('nameLost', ({ actor }) => lost.push(actor))
    receiver(c).core.names.confirm('one', (second as unknown as ActorRef).address)
    await c.sleep(1_000)
    expect([lost, (await c.lookup(holder, 'one'))?.id]).toEqual([[second.id], first.id])
    await first.stop()
    expect(await c.lookup(holder, 'one')).toBeUndefined()
  }))
