// What `keyedHost` gives a host, beyond what `checkHost` covers (conformance.simulation.slow.test.ts).
import { after, behavior, type Keyed, node, type Ref, select, thread } from '@troupe/actors'
import { environmentOf, keyedHost } from '@troupe/actors/hosting'
import { simulate, type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { perKey, TooManyKeys } from '../fixtures/example-host.ts'

const counter = behavior(import.meta, {
  name: 'counter',
  state: (count?: number) => ({ count: count ?? 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    async addSlowly(ctx, ms: number) {
      await select({ done: after(ms) })
      return ++ctx.state.count
    },
    where: ctx => `${environmentOf(ctx).node ?? ''}/${environmentOf(ctx).thread}`,
    end: ctx => ctx.stop(),
  },
})
const relay = behavior(import.meta, {
  name: 'relay',
  state: () => ({}),
  handlers: { add: (_ctx, to: Ref<typeof counter>) => to.ask.add() },
})
const regional = keyedHost<{ regions: Record<string, { thread: number } | { node: string }> }>(import.meta, {
  name: 'regional',
  routers: ({ regions }) => Object.keys(regions),
  routerOf: key => key.split('/')[0],
  place: (router, _nodes, { regions }) => regions[router],
})
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `key ${at}`)
const open = (cluster: SimulatedNodes, name: string): Promise<Keyed<typeof counter>> =>
  cluster.system(name).spawn(perKey(counter, 'counters'))

test('the example of keyedHost spreads its keys over the nodes, and keeps their states in a join and a leave', () =>
  simulateNodes(1, async cluster => {
    const [counters, keys] = [await open(cluster, 'b'), keysOf(1_000)]
    const nodes = async (): Promise<string[]> =>
      [...new Set(await Promise.all(keys.map(async key => (await counters.at(key).ask.where())[0]!)))].toSorted()
    for (const key of keys) counters.at(key).tell.add()
    expect(await nodes()).toEqual(['a', 'b', 'c'])
    await (await cluster.join('d')).sleep(2_000)
    expect(await nodes()).toEqual(['a', 'b', 'c', 'd'])
    expect(await cluster.leave('a')).toMatchObject({ left: [] })
    expect(await nodes()).toEqual(['b', 'c', 'd'])
    expect(new Set(await Promise.all(keys.map(key => counters.at(key).ask.add())))).toEqual(new Set([2]))
  }))

test('a keyedHost group keeps running after the only node that has spawned it is gone', () =>
  simulateNodes(2, async cluster => {
    const holder = behavior(import.meta, {
      name: 'holder',
      state: (counters: Keyed<typeof counter>) => ({ counters }),
      handlers: { add: (ctx, key: string) => ctx.state.counters.at(key).ask.add() },
    })
    await cluster.system('a').spawn(holder, await open(cluster, 'a'), { name: 'holder', on: node('c') })
    await cluster.system('c').sleep(500)
    cluster.kill('a')
    await cluster.system('c').sleep(5_000)
    const found = (await cluster.system('c').lookup(holder, 'holder'))!
    for (const key of keysOf(20)) expect(await found.ask.add(key)).toBe(1)
  }))

test('a keyedHost call with an idempotency key that is running while its node leaves is answered, and runs once', () =>
  simulateNodes(3, async cluster => {
    const counters = await open(cluster, 'b')
    // Most of these calls still wait in a mailbox when their actor moves.
    const add = (key: string, count: number): Promise<number> =>
      counters
        .at(key)
        .with({ idempotencyKey: `${count}`, deadline: 20_000 })
        .ask.addSlowly(1_000)
    const counts = [1, 2, 3, 4, 5]
    const addAll = () => Promise.all(keysOf(12).map(key => Promise.all(counts.map(count => add(key, count)))))
    const first = addAll()
    await cluster.system('b').sleep(100)
    await cluster.leave('a')
    for (const replies of [...(await first), ...(await addAll())]) expect(replies).toEqual(counts)
  }))

test("a keyedHost's options apply on every thread, and keys placed on a node return to it when it rejoins", () =>
  simulateNodes(4, async cluster => {
    const host = regional(counter, 'rooms', { regions: { eu: node('a'), us: node('b') }, init: 10 })
    const rooms = await cluster.system('c').spawn(host)
    const elsewhere = await cluster.system('c').spawn(relay, undefined, { on: node('b') })
    expect([await elsewhere.ask.add(rooms.at('eu/1')), await rooms.at('eu/1').ask.where()]).toEqual([11, 'a/1'])
    await cluster.leave('a')
    await (await cluster.join('a')).sleep(2_000)
    expect([await rooms.at('eu/1').ask.add(), await rooms.at('eu/1').ask.where()]).toEqual([12, 'a/1'])
  }))

test('a call to a key of a keyedHost goes straight to the router actor that routerOf names, without a detour', () =>
  simulate(1, async system => {
    const routed: string[] = []
    const byLength = keyedHost(import.meta, {
      name: 'by length',
      routers: () => ['1', '2', '3'],
      routerOf: key => (routed.push(key), `${key.length}`),
    })
    const counters = await system.spawn(byLength(counter, 'counters'))
    for (const key of ['x', 'xx', 'xxx']) await counters.at(key).ask.add()
    routed.length = 0
    const replies = ['x', 'xx', 'xxx'].map(key => counters.at(key).ask.add())
    expect(routed).toEqual(['x', 'xx', 'xxx'])
    expect(await Promise.all(replies)).toEqual([2, 2, 2])
  }))

test("an ask that a keyedHost refuses fails as not run (ran: 'no'), and such a tell becomes a dead letter", () =>
  simulate(1, async system => {
    const letters: unknown[] = []
    system.on('deadLetter', letter => void letters.push(letter))
    const rooms = await system.spawn(regional(counter, 'rooms', { regions: { eu: thread(1) } }))
    const full = await system.spawn(perKey(counter, 'full', { maxKeys: 0 }))
    await rooms.at('eu/1').ask.add() // later messages bypass the proxy
    await expect(rooms.at('mars/1').ask.add()).rejects.toMatchObject({ code: 'no-router', ran: 'no' })
    const refused: unknown = await full
      .at('ann')
      .ask.add()
      .catch((error: unknown) => error)
    expect(TooManyKeys.is(refused) && [refused.data, refused.ran]).toEqual(['ann', 'no'])
    rooms.at('mars/1').tell.add()
    await system.sleep(2_000)
    full.at('ann').tell.add()
    await system.sleep(2_000)
    expect(letters).toMatchObject([
      { key: 'mars/1', method: 'add', ran: 'no' },
      { key: 'ann', method: 'add', ran: 'no' },
    ])
  }))

test('a keyedHost admits the repeat of an idempotent call that has already run', () =>
  simulate(1, async system => {
    const firstCallOnly = keyedHost(import.meta, {
      name: 'first call only',
      routers: () => ['all'],
      admit(key, _call, awake) {
        if (awake.has(key)) throw TooManyKeys(key)
      },
      idempotencyKeys: true,
    })
    const ann = (await system.spawn(firstCallOnly(counter, 'counters'))).at('ann')
    const once = ann.with({ idempotencyKey: 'k' })
    expect([await once.ask.add(), await once.ask.add()]).toEqual([1, 1])
    await expect(ann.ask.add()).rejects.toMatchObject({ ran: 'no' })
  }))

test('when the last node of a keyedHost leaves, its report counts the keys as lost, but not the routers', () =>
  simulateNodes(
    1,
    async cluster => {
      await (await open(cluster, 'a')).at('ann').ask.add()
      expect(await cluster.leave('a')).toMatchObject({ lost: 1 })
    },
    { nodes: 1 },
  ))

test("messages that are queued when a key's actor stops go to the key's next actor, in order", () =>
  simulate(2, async system => {
    const ann = (await system.spawn(perKey(counter, 'counters'))).at('ann')
    ann.tell.addSlowly(50)
    ann.tell.end()
    expect(await Promise.all([ann.ask.add(), ann.ask.add()])).toEqual([1, 2])
    expect(await Promise.all([ann.ask.add(), ann.stop(), ann.ask.add()])).toEqual([3, undefined, 1])
  }))

test.for([1, 2])('all keys of a keyedHost answer again after thread %i is lost', lost =>
  simulate(
    lost,
    async system => {
      system.on('fault', () => {})
      const counters = await system.spawn(perKey(counter, 'counters'))
      const addAll = () => Promise.all(keysOf(40).map(key => counters.at(key).ask.add()))
      await addAll()
      system.loseThread(lost)
      await system.sleep(3_000)
      expect(new Set(await addAll())).toEqual(new Set([1, 2]))
    },
    { threads: 2 },
  ),
)

test('a keyedHost router that a partition cuts off is replaced only when its node is declared down', () =>
  simulateNodes(5, async cluster => {
    const host = regional(counter, 'rooms', { regions: { eu: node('c') } })
    const [onA, onC] = [await cluster.system('a').spawn(host), await cluster.system('c').spawn(host)]
    expect(await onC.at('eu/1').ask.add()).toBe(1)
    for (const other of ['a', 'b']) {
      cluster.cut(other, 'c')
      cluster.cut('c', other)
    }
    await cluster.system('a').sleep(10_000)
    await expect(onA.at('eu/1').ask.where()).rejects.toThrow(/no reply .* \(key 'eu\/1'\)/)
    for (const other of ['a', 'b']) cluster.mend(other, 'c')
    await cluster.system('a').sleep(3_000)
    expect(await onA.at('eu/1').ask.add()).toBe(2)
    await cluster.expel('c')
    await cluster.system('a').sleep(3_000)
    expect(await onA.at('eu/1').ask.add()).toBe(1)
  }))

test('misuse of a keyedHost is refused with an error that says what to do', () =>
  simulate(1, async system => {
    await system.spawn(perKey(counter, 'counters', { maxKeys: 5 }))
    await system.spawn(perKey(counter, 'counters', { maxKeys: 5 }))
    await expect(system.spawn(perKey(counter, 'counters'))).rejects.toThrow('a group of this name exists')
    await expect(system.spawn(perKey(relay, 'counters', { maxKeys: 5 }))).rejects.toThrow('a group of this name exists')
    await expect(system.spawn(perKey(counter, 'other'), { on: thread(1) })).rejects.toThrow('leave out on')
    expect(() => perKey(replicated(counter), 'other')).toThrow('has a host already')
    expect(() => perKey(counter, undefined as never)).toThrow("the group's name")
    expect(() => regional(counter, 'other', { regions: {} })).toThrow('at least one')
    expect(() => keyedHost(import.meta, { name: 'empty' } as never)).toThrow('the function routers')
  }))
