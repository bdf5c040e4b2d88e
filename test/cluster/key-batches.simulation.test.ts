// A shard's keys move in batches. BATCH_SEEDS=20 STRIDE=1 ends a node at every step of more schedules.
import { after, behavior, type Keyed, type Ref, select } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { afterEach, expect, test, vi } from 'vitest'
import { ARRIVED, Handoffs, OFFER, Outbound } from '../../packages/actors/test/fixtures/move-protocol.ts'

const SEEDS = Number(process.env['BATCH_SEEDS'] ?? 1)
const STRIDE = Number(process.env['STRIDE'] ?? 13)

afterEach(() => void vi.restoreAllMocks())

/** The keys whose periodic timer has fired, on any node. A key with two live copies is listed twice in a period. */
const beats: string[] = []
const BEAT_MS = 20_000
const note = behavior(import.meta, {
  name: 'note',
  state: (stopMs?: number) => ({ stopMs, lines: [] as unknown[], hooks: [] as string[] }),
  started: (ctx, why) => ctx.state.hooks.push(`started ${why}`),
  stopping(ctx, why) {
    if (why !== 'moved') return undefined
    ctx.state.hooks.push('stopping')
    return ctx.state.stopMs === undefined ? undefined : select({ done: after(ctx.state.stopMs) })
  },
  handlers: {
    write: (ctx, line: unknown) => void ctx.state.lines.push(line),
    writeLater: (ctx, ms: number): void => void ctx.after(ms, 'write', 'timer'),
    startBeats: (ctx): void => void ctx.every(BEAT_MS, 'beat'),
    beat: ctx => void beats.push(ctx.key!),
    work: async (_ctx, ms: number) => void (await select({ done: after(ms) })),
    fill: (ctx, bytes: number) => void ctx.state.lines.push(new Uint8Array(bytes)),
    spoil: ctx => void ctx.state.lines.push(() => {}),
    greet: (_ctx, to: Ref<{ meet(): void }>) => to.ask.meet(),
    read: ctx => ctx.state,
  },
})
const observer = behavior(import.meta, {
  name: 'observer',
  state: () => ({ met: [] as Ref<{ write(line: unknown): void }>[], ends: 0 }),
  handlers: {
    meet(ctx): void {
      ctx.state.met.push(ctx.sender as never)
      ctx.watch(ctx.sender!, 'ended')
    },
    writeToAll: ctx => Promise.all(ctx.state.met.map(ref => ref.ask.write('direct'))),
    ended: ctx => void ctx.state.ends++,
    ends: ctx => ctx.state.ends,
  },
})

const range = (length: number): number[] => [...Array(length).keys()]
/** The first key is too long to be written without the codec. */
const keysOf = (count: number): string[] => range(count).map(at => (at === 0 ? 'ä'.repeat(100) : `key ${at}`))
const readAll = (notes: Keyed<typeof note>, keys: string[]) => Promise.all(keys.map(key => notes.at(key).ask.read()))

async function openNotes(cluster: SimulatedNodes, keys: string[], shards: number, stopMs?: number) {
  for (const name of cluster.names) cluster.system(name).on('deadLetter', () => {})
  const notes = await cluster.system('a').spawn(sharded(note, { shards, init: stopMs }))
  await Promise.all(keys.map(key => notes.at(key).ask.write('first')))
  return notes
}
/** Calls `listener` after a thread has handled a message of the move protocol. */
function onMoveMessage(listener: (op: number, behavior: string) => void): void {
  const receive = Reflect.get(Handoffs.prototype, 'receive')
  vi.spyOn(Handoffs.prototype, 'receive').mockImplementation(function (this: Handoffs, message) {
    receive.call(this, message)
    listener(message.op, message.address.protocol.name)
  })
}
const CHANGES = {
  leave: (cluster: SimulatedNodes): Promise<unknown> => cluster.leave('c'),
  join: async (cluster: SimulatedNodes): Promise<unknown> => (await cluster.join('d')).on('deadLetter', () => {}),
}

test.each(['leave', 'join'] as const)('a %s moves each key once, without a request or metadata of its own', change =>
  simulateNodes(1, async cluster => {
    const keys = keysOf(400)
    const notes = await openNotes(cluster, keys, 8)
    const [offers, calls] = [vi.spyOn(Outbound.prototype, 'offer'), vi.spyOn(Outbound.prototype, 'callActor')]
    await CHANGES[change](cluster)
    await cluster.system('a').sleep(5_000)
    const moved = (await readAll(notes, keys)).filter(({ hooks }) => hooks.length > 1)
    expect(moved.length).toBeGreaterThan(80)
    for (const { hooks } of moved) expect(hooks).toEqual(['started spawned', 'stopping', 'started moved'])
    expect(offers.mock.calls.filter(call => call[4].sealed === undefined)).toHaveLength(moved.length)
    expect(calls.mock.calls.length).toBeLessThan(moved.length)
  }),
)

test.each(range(SEEDS * 2))('keys keep their order, timers, refs and watchers through leaves and a join: %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const [a, keys] = [cluster.system('a'), keysOf(20)]
      const notes = await openNotes(cluster, keys, 4)
      const watcher = await a.spawn(observer)
      for (const key of keys) notes.at(key).tell.writeLater(60_000)
      await Promise.all(keys.map(key => notes.at(key).ask.greet(watcher)))
      let count = 0
      for (const change of [CHANGES.leave, CHANGES.join, () => cluster.leave('b')]) {
        const changed = change(cluster)
        for (let round = 0; round < 20; round++, count++) {
          for (const key of keys) notes.at(key).tell.write(count)
          await a.sleep(a.random() * 30)
        }
        await changed
      }
      await a.sleep(60_000)
      await watcher.ask.writeToAll()
      for (const { lines } of await readAll(notes, keys))
        expect(lines).toEqual(['first', ...range(count), 'timer', 'direct'])
      expect(await watcher.ask.ends()).toBe(0)
      await Promise.all(keys.map(key => notes.at(key).stop()))
      await a.sleep(1_000)
      expect(await watcher.ask.ends()).toBe(keys.length)
      for (const { lines } of await readAll(notes, keys)) expect(lines).toEqual([])
    },
    { threads: seed % 3 },
  ),
)

test('a key that is busy for long follows its shard in one move, from a node that has joined', () =>
  simulateNodes(
    1,
    async cluster => {
      const [a, keys] = [cluster.system('a'), keysOf(60)]
      await openNotes(cluster, [], 24)
      const d = await cluster.join('d')
      await a.sleep(5_000)
      const notes = await openNotes(cluster, keys, 24)
      for (const key of keys) notes.at(key).tell.work(7_000)
      await a.sleep(100)
      const moved: string[] = []
      d.on('moved', ({ key }) => key !== undefined && moved.push(key))
      await cluster.leave('d')
      await a.sleep(10_000)
      expect(new Set((await readAll(notes, moved)).map(({ hooks }) => hooks.length))).toEqual(new Set([3]))
    },
    { threads: 2 },
  ))

test('leave lists a key whose state cannot move, and moves the rest of its batch', () =>
  simulateNodes(
    1,
    async cluster => {
      const keys = keysOf(20)
      await (await openNotes(cluster, keys, 1)).at('key 7').ask.spoil()
      const notes = await (await cluster.join('b')).spawn(sharded(note, { shards: 1 }))
      expect((await cluster.leave('a')).left).toMatchObject([{ why: expect.stringContaining('a function') }])
      expect((await readAll(notes, keys)).flatMap(({ lines }, at) => (lines.length === 0 ? [at] : []))).toEqual([7])
    },
    { nodes: 1 },
  ))

test('leave has at most 4 MiB of large keys on the way to a thread', () =>
  simulateNodes(
    1,
    async cluster => {
      const keys = keysOf(24)
      const notes = await openNotes(cluster, keys, 4)
      await Promise.all(keys.map(key => notes.at(key).ask.fill(2 ** 20)))
      const offers = vi.spyOn(Outbound.prototype, 'offer')
      let [arrived, peak] = [0, 0]
      onMoveMessage((op, name) => {
        peak = Math.max(peak, offers.mock.calls.filter(call => call[1].protocol.name === 'note').length - arrived)
        if (op === ARRIVED && name === 'note') arrived++
      })
      expect((await cluster.leave('b')).left).toEqual([])
      expect(arrived).toBeGreaterThan(4)
      expect(peak).toBe(4)
    },
    { nodes: 2 },
  ))

test('a leave that misses its deadline loses only the keys that it lists', () =>
  simulateNodes(
    1,
    async cluster => {
      const [a, keys] = [cluster.system('a'), keysOf(1_400)]
      await openNotes(cluster, [], 32, 1_000)
      const b = await cluster.join('b')
      await a.sleep(2_000)
      const notes = await openNotes(cluster, keys, 32, 1_000)
      const moved = new Set<string | undefined>()
      b.on('moved', ({ key }) => moved.add(key))
      const { left } = await cluster.leave('b', { deadline: 1_500 })
      const states = await readAll(notes, keys)
      const lost = keys.filter((_, at) => states[at]!.lines.length === 0)
      expect(Math.min(moved.size, lost.length)).toBeGreaterThan(10)
      expect(lost.filter(key => moved.has(key))).toEqual([])
      expect(left.filter(({ actor }) => actor.startsWith('note'))).toHaveLength(lost.length)
    },
    { nodes: 1, latency: 1 },
  ))

/** Kills one end of a shard's move after so many of its messages. Returns what is wrong, or undefined if it had fewer. */
function killAt(seed: number, change: keyof typeof CHANGES, victim: 'old' | 'new', step: number) {
  return simulateNodes(
    seed,
    async cluster => {
      const [a, keys] = [cluster.system('a'), keysOf(16)]
      const notes = await openNotes(cluster, keys, 6)
      await Promise.all(keys.map(key => notes.at(key).ask.startBeats()))
      beats.length = 0
      const [old, next] = ['b', 'c']
      if (change === 'leave') await cluster.join(next).then(() => a.sleep(3_000))
      const handedOver = new Set<string | undefined>()
      cluster.system(old).on('moved', ({ key }) => handedOver.add(key))
      const reached = Promise.withResolvers<true>()
      let steps = 0
      onMoveMessage(op => void ((steps > 0 || op === OFFER) && steps++ === step && reached.resolve(true)))
      const changed = change === 'leave' ? cluster.leave(old) : cluster.join(next)
      changed.catch(() => {})
      const isReached = await Promise.race([reached.promise, a.sleep(900)])
      vi.restoreAllMocks()
      if (!isReached) return undefined
      cluster.system(next).on('deadLetter', () => {})
      cluster.kill(victim === 'old' ? old : next)
      await a.sleep(BEAT_MS)
      await Promise.all(keys.map(key => notes.at(key).ask.write('last')))
      const states = await readAll(notes, keys)
      return keys.flatMap((key, at) => {
        const { lines } = states[at]!
        const copies = beats.filter(one => one === key).length + Number(lines[0] !== 'first')
        if (copies !== 1) return `${key} has ${copies} copies`
        const mayBeLost = victim === 'new' || !handedOver.has(key)
        return lines.join() === 'first,last' || (mayBeLost && lines.join() === 'last') ? [] : `${key}: ${lines.join()}`
      })
    },
    { nodes: 2, threads: seed % 2 },
  )
}

test.each([
  ['leave', 'old'],
  ['leave', 'new'],
  ['join', 'old'],
  ['join', 'new'],
] as const)(
  'in a %s, a kill of the %s node at any step doubles no key, and spares those that have left it',
  { timeout: (SEEDS * 400_000) / STRIDE },
  async (change, victim) => {
    for (const seed of range(SEEDS)) {
      let step = seed % STRIDE
      for (let wrong; (wrong = await killAt(seed, change, victim, step)) !== undefined; step += STRIDE)
        expect(wrong, `seed ${seed}, step ${step}`).toEqual([])
      expect(step).toBeGreaterThan(20)
    }
  },
)
