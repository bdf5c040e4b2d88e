// Replicated keys that meet a frozen node, a partition, or a call at the moment when they fall asleep.
import { type AnyRef, behavior, type Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import type { Simulation } from '@troupe/actors/testing'
import { replicas, replicated, type ReplicatedOptions } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { askStore, nodeReplicasOf, ReplicaDriver } from '../../packages/paxos/test/fixtures/replica-internals.ts'
import { simulateWithDisks } from '../harness/disks.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
/** Tells a key in the same instant in which its thread learns that the key's leader has stopped. */
const prompter = behavior(import.meta, {
  name: 'prompter',
  state: (key: Ref<typeof tally>) => key,
  handlers: {
    add: ctx => ctx.state.ask.add(),
    watch: (ctx, leader: AnyRef, turns: number): void => ctx.watch(leader, 'prompt', turns),
    prompt(ctx, turns: number): void {
      if (turns === 0) ctx.state.tell.add()
      else (ctx.self as Ref<{ prompt(turns: number): void }>).tell.prompt(turns - 1)
    },
  },
})

const open = (system: Simulation, idle: number, options: ReplicatedOptions = {}) =>
  system
    .on('log', () => {})
    .on('deadLetter', () => {})
    .spawn(sharded(replicated(tally, options), { name: 'tally', idle, shards: 1 }))
/** Returns a function that waits until the next replica stops. */
function watchStops(system: Simulation): () => Promise<void> {
  const close = vi.spyOn(ReplicaDriver.prototype, 'close')
  onTestFinished(() => close.mockRestore())
  return async () => {
    await system.sleep(200)
    for (close.mockClear(); close.mock.calls.length === 0;) await system.sleep(1)
  }
}

test('a frozen node does not delay a wake', () =>
  simulateWithDisks(1, async cluster => {
    const a = cluster.system('a')
    const key = (await open(a, 500)).at('k')
    await key.ask.add()
    await a.sleep(4_000)
    cluster.block('b', 1)
    expect(await key.with({ deadline: 700 }).ask.add()).toBe(2)
  }))

test('the keys of a frozen thread fail over together', { timeout: 120_000 }, () =>
  simulateWithDisks(1, async cluster => {
    const a = cluster.system('a')
    const all = await open(a, Infinity, { nodes: ['b', 'c', 'a'] })
    const keys = Array.from({ length: 66 }, (_, key) => all.at(`k${key}`))
    await Promise.all(keys.map(key => key.ask.add()))
    await a.sleep(2_000)
    expect((await replicas(keys[0]!).inspect()).leader).toMatch(/^b!/)
    cluster.block('b', 1)
    const start = a.now()
    await Promise.all(keys.map(key => key.ask.add()))
    expect(a.now() - start).toBeLessThan(2_200)
  }),
)

test('calls that meet a key as it falls asleep run once, and in one session', () =>
  simulateWithDisks(1, async cluster => {
    const a = cluster.system('a')
    const [key, nextStop] = [(await open(a, 300)).at('k'), watchStops(a)]
    let count = await key.ask.add()
    const sessions = async () => Math.max(...(await replicas(key).inspect()).replicas.map(one => one.sessions))
    const before = await sessions()
    for (const ms of [0, 2, 4, 1_000]) {
      await nextStop()
      await a.sleep(ms)
      key.tell.add()
      expect(await key.ask.add()).toBe((count += 2))
    }
    expect(await sessions()).toBe(before)
  }))

test('`inspect` finds the leader of a key that is falling asleep', () =>
  simulateWithDisks(1, async cluster => {
    const a = cluster.system('a')
    const [key, nextStop] = [(await open(a, 300)).at('k'), watchStops(a)]
    await key.ask.add()
    for (const ms of [0, 1, 3]) {
      await nextStop()
      await a.sleep(ms)
      expect((await replicas(key).inspect()).leader).toBeDefined()
    }
    for (const end = a.now() + 2_500; a.now() < end;) expect((await replicas(key).inspect()).leader).toBeDefined()
  }))

test('a call to an idle key does not wait for a long read lease', () =>
  simulateWithDisks(1, async cluster => {
    const a = cluster.system('a')
    const key = (await open(a, 500, { reads: { lease: 5_000, drift: 0.01 } })).at('k')
    await key.ask.add()
    await a.sleep(8_000)
    expect(await key.ask.add()).toBe(2)
  }))

test('a sleeping key is repaired after a partition that its node has survived', () =>
  simulateWithDisks(1, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const key = (await open(a, 300)).at('k')
    await key.ask.add()
    await a.sleep(4_000)
    const links = ['a', 'c'].flatMap(other => [[other, 'b'] as const, ['b', other] as const])
    for (const [from, to] of links) cluster.cut(from, to)
    await a.sleep(4_000)
    await key.ask.add()
    await a.sleep(6_000)
    for (const [from, to] of links) cluster.mend(from, to)
    await a.sleep(15_000)
    const [stored] = (await askStore(await nodeReplicasOf(b), { for: 'logs', group: 'tally/k' }))!
    expect(unseal(b, stored!.log.snapshot!.state as Sealed)).toMatchObject({ actor: { state: { count: 2 } } })
  }))

test('a tell is not lost with the proxies of a key that has fallen asleep', () =>
  simulateWithDisks(
    1,
    async cluster => {
      const a = cluster.system('a')
      const key = (await open(a, 300, { replicas: 1 })).at('k')
      const sender = await a.spawn(prompter, key)
      for (let round = 0; round < 24; round++) {
        expect(await sender.ask.add()).toBe(2 * round + 1)
        await sender.ask.watch((await replicas(key).inspect()).replicas[0]!.ref, round % 4)
        await a.sleep(10_000)
      }
    },
    { nodes: 1 },
  ))
