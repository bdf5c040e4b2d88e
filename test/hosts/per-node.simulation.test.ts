// `perNode`: one actor on each node, through joins, leaves, kills and lost threads.
import { behavior, goroutine, node, perNode, type PerNode, pool, wrapper } from '@troupe/actors'
import { environmentOf, pinToNode } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { beforeEach, expect, test } from 'vitest'

/** What the actors have done, as `WHAT NODE`. */
let log: string[] = []
beforeEach(() => void (log = []))
const logged = (what: string): string[] =>
  log.filter(line => line.startsWith(what) && !line.includes('guest')).toSorted()

const local = behavior(import.meta, {
  name: 'local',
  state: (label: string = '') => ({ label, seen: [] as number[] }),
  checkpoint: 'turn',
  started(ctx, why) {
    if (ctx.state.label === 'broken') throw new Error('no disk')
    log.push(`${why} ${environmentOf(ctx).node}`)
  },
  stopping: (ctx, why) => void log.push(`${why} ${environmentOf(ctx).node} after ${ctx.state.seen.length}`),
  handlers: {
    where: ctx => environmentOf(ctx).node,
    thread: ctx => environmentOf(ctx).logicalThread,
    key: ctx => ctx.key,
    label: ctx => ctx.state.label,
    add: (ctx, n: number) => void ctx.state.seen.push(n),
    seen: ctx => ctx.state.seen,
    quit: ctx => ctx.stop(),
    neighbour: (ctx, name: string): Promise<string | undefined> => ctx.group(local).at(name).ask.where(),
  },
})
const holder = behavior(import.meta, {
  name: 'holder of a per-node ref',
  state: () => ({ refs: [] as PerNode<typeof local>[] }),
  handlers: {
    keep: (ctx, ref: PerNode<typeof local>) => void ctx.state.refs.push(ref),
    call: ({ state: { refs } }) => Promise.all([refs[0]!.ask.where(), refs[0]!.at('c').ask.where()]),
  },
})
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

test('without a cluster perNode runs one actor, which starts again after a stop and keeps its waiting messages', () =>
  simulate(1, async sim => {
    const ref = await sim.spawn(perNode(local, { init: 'x' }))
    expect(log).toEqual(['spawned undefined'])
    for (const tell of [() => ref.tell.add(1), () => ref.tell.quit(), () => ref.tell.add(2)]) tell()
    expect(await ref.ask.seen()).toEqual([2])
    await ref.stop()
    await sim.sleep(2_000)
    expect(logged('spawned')).toHaveLength(3)
    await expect(ref.at('b').ask.where()).rejects.toMatchObject({ code: 'stopped', ran: 'no' })
    await expect(ref.move(node('b'))).rejects.toThrow('move does not work')
    await sim.spawn(perNode(local, { init: 'x' }))
    await expect(sim.spawn(perNode(local, { init: 'y' }))).rejects.toThrow('other settings')
    await expect(sim.spawn(perNode(local, { name: 'other', init: 'broken' }))).rejects.toThrow('no disk')
    expect(() => perNode(persistent(local))).toThrow('sharded(persistent')
    expect(() => perNode(sharded(local) as never)).toThrow('has a host already')
  }))

test.for([1, 2, 3])('one spawn of perNode starts an actor on each node, also after rolling restarts: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      await cluster.system('a').spawn(perNode(local))
      await cluster.system('a').sleep(1_000)
      expect(logged('spawned')).toEqual(['spawned a', 'spawned b', 'spawned c'])
      for (const name of ['a', 'b', 'c']) {
        const ref = await cluster.system(name).spawn(perNode(local))
        expect([await ref.ask.where(), await ref.ask.key(), await ref.ask.neighbour(name === 'a' ? 'b' : 'a')]).toEqual(
          [name, name, name === 'a' ? 'b' : 'a'],
        )
        log = []
        for (const n of range(500)) ref.tell.add(n)
        expect(await cluster.leave(name)).toMatchObject({ left: [] })
        await (await cluster.join(name)).sleep(1_000)
        expect(logged('')).toEqual([`spawned ${name}`, `stopped ${name} after 500`])
      }
    },
    { threads: 2, disturb: seed === 3 },
  ),
)

test('a perNode call to a removed or unknown node fails without running, and one to a restarted node arrives', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(perNode(local))
    expect([await ref.at('b').ask.where(), await ref.at('c').ask.where()]).toEqual(['b', 'c'])
    await cluster.leave('b')
    await cluster.join('d')
    cluster.kill('c')
    await a.sleep(30_000)
    for (const name of ['b', 'c', 'z']) {
      const message = `perNode 'local' has no actor on node '${name}': the cluster has no such node`
      await expect(ref.at(name).ask.where()).rejects.toMatchObject({
        message: expect.stringContaining(message),
        ran: 'no',
      })
    }
    for (const name of ['b', 'c']) await cluster.join(name)
    await a.sleep(100)
    for (const n of range(50)) ref.at('c').tell.add(n)
    expect([await ref.at('b').ask.where(), await ref.at('c').ask.seen()]).toEqual(['b', range(50)])
  }))

test("a node's own perNode spawn replaces the actor that another node has started there with a different init", () =>
  simulateNodes(1, async cluster => {
    const ref = await cluster.system('a').spawn(perNode(local, { init: 'of a' }))
    expect(await ref.at('b').ask.label()).toBe('of a')
    await cluster.system('b').spawn(perNode(local, { init: 'of b' }))
    await cluster.system('a').sleep(100)
    expect([await ref.ask.label(), await ref.at('b').ask.label()]).toEqual(['of a', 'of b'])
  }))

test('no ref but that of a perNode group has the method at', () =>
  simulate(1, async sim => {
    const ref = await sim.spawn(perNode(local))
    expect([ref, ref.with({ deadline: 1 })].map(one => 'at' in one)).toEqual([true, true])
    const others = [
      ref.at('b'),
      await sim.spawn(singleton(holder)),
      (await sim.spawn(sharded(local, { name: 'keys' }))).at(''),
    ]
    expect(others.map(one => 'at' in one)).toEqual([false, false, false])
  }))

test('a perNode ref that is sent, moved or stored reaches the actor on the node of its holder', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(perNode(local))
    const plain = await a.spawn(holder, undefined, { on: node('b') })
    plain.tell.keep(ref)
    expect(await plain.ask.call()).toEqual(['b', 'c'])
    await plain.move(node('a'))
    expect(await plain.ask.call()).toEqual(['a', 'c'])
    const stored = (await a.spawn(sharded(persistent(holder)))).at('key')
    await stored.ask.keep(ref)
    await stored.stop()
    expect(await stored.ask.call()).toEqual([expect.stringMatching(/^[abc]$/), 'c'])
  }))

test.for([1, 2, 3])('after its thread is lost, a perNode actor continues from its checkpoint: seed %i', seed =>
  simulateNodes(seed, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const ref = await a.spawn(perNode(local))
    const pooled = await a.spawn(perNode(pool(local, { size: 2 })))
    await ref.at('b').ask.add(1)
    await pooled.at('b').ask.where()
    log = []
    b.loseThread(1)
    await a.sleep(10_000)
    expect([await ref.at('b').ask.seen(), await pooled.at('b').ask.where()]).toEqual([[1], 'b'])
    log = []
    await cluster.leave('b')
    expect(logged('')).toEqual(['stopped b after 0', 'stopped b after 0', 'stopped b after 1'])
  }),
)

test('a perNode actor keeps running while its node is cut off', () =>
  simulateNodes(1, async cluster => {
    const c = cluster.system('c')
    const ref = await c.spawn(perNode(local))
    await ref.ask.where()
    for (const other of ['a', 'b']) {
      cluster.cut('c', other)
      cluster.cut(other, 'c')
    }
    await c.sleep(20_000)
    expect(await ref.ask.where()).toBe('c')
    for (const other of ['a', 'b']) cluster.mend('c', other)
  }))

const counted = wrapper(import.meta, {
  name: 'counted per node',
  state: () => ({ calls: 0 }),
  around: (ctx, call, next) => (ctx.state.calls++, next(call)),
  handlers: { calls: ctx => ctx.state.calls },
})

test('the members of a perNode pool of wrapped actors use all threads, and stay on their node when it is drained', () =>
  simulateNodes(
    1,
    async cluster => {
      const b = cluster.system('b')
      const ref = await b.spawn(perNode(pool(counted(local), { strategy: 'roundRobin' })))
      await b.sleep(1_000)
      expect(await b.drain()).toMatchObject({ moved: 0, left: [] })
      expect(await Promise.all([ref.ask.where(), ref.ask.where()])).toEqual(['b', 'b'])
      expect(new Set(await Promise.all([ref.ask.thread(), ref.ask.thread()])).size).toBe(2)
      expect(await ref.ask.calls()).toBe(2)
      await cluster.leave('b')
      expect([...logged('moved'), ...logged('stopped')]).toEqual(['stopped b after 0', 'stopped b after 0'])
    },
    { threads: 2 },
  ))

const assist = goroutine(import.meta, 'assist a service', async ctx => {
  for (;;) await ctx.sleep(100, { signal: ctx.signal })
})
const tick = goroutine(import.meta, 'tick until asked to end', async ctx => {
  try {
    for (const thread of [1, 2]) ctx.go(assist(), { on: { thread } })
    for (;;) await ctx.sleep(100, { signal: ctx.signal })
  } finally {
    log.push('service ended')
  }
})
const serving = behavior(import.meta, {
  name: 'actor with a service',
  state: (isPinned: boolean) => ({ isPinned }),
  started(ctx) {
    if (ctx.state.isPinned) pinToNode(ctx)
    if (environmentOf(ctx).node !== 'b') return
    ctx.go(tick(), { localName: 'tick', kind: 'service' })
  },
  handlers: {},
})

test.for(['pinToNode', 'perNode', 'perNode(pool)'])(
  "a perNode service with goroutines on all threads does not delay its node's leave: %s",
  how =>
    simulateNodes(
      1,
      async cluster => {
        const [a, b] = [cluster.system('a'), cluster.system('b')]
        if (how === 'pinToNode') await b.spawn(serving, true)
        else await b.spawn(perNode(how === 'perNode' ? serving : pool(serving, { size: 1 }), { init: false }))
        await a.sleep(1_000)
        const began = a.now()
        expect(await cluster.leave('b')).toEqual({ moved: 0, left: [] })
        expect(a.now() - began).toBeLessThan(2_000)
        expect(log).toEqual(['service ended'])
      },
      { threads: 2 },
    ),
)
