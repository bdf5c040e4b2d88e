// Nodes forget those that have ended, and give the ids of their threads to others. No program can tell.
import { describe, expect, test } from 'vitest'
import { packed, unsealed } from '../../src/core/values/sealed.ts'
import { behavior, node, type Ref, type Later, type Place, thread } from '../../src/index.ts'
import type { SimNode } from '../../src/testing/simulation/node.ts'
import { idsOf, type LongLife, withLongLife } from '../fixtures/long-life.ts'

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0, replies: [] as Later<string>[] }),
  handlers: {
    add: ctx => ++ctx.state.count,
    defer(ctx) {
      const reply = ctx.later<string>()
      ctx.state.replies.push(reply)
      return reply
    },
    resolveFirst: (ctx, text: string) => ctx.state.replies.shift()!.resolve(text),
  },
})
type Counter = Ref<{ add(): number }>
type Servers = [SimNode, SimNode]

/** Too small to keep any ended node, so an id is reused at once. */
const OPTIONS = { seed: 1, counts: [2, 2], remoteThreads: 15, paths: true }
const ENDED = { code: expect.stringMatching(/stopped|lost/) as string }

/** Keeps a ref as a mailbox or a checkpoint does. */
async function asBytes({ system, world }: SimNode, name: string): Promise<() => Counter> {
  const { core } = world.threads[0]!
  const bytes = packed(core, await system.lookup(counter, name))
  return () => unsealed(core, bytes) as Counter
}
/** Starts a script with an actor, whose address differs from that of the last script's in the node alone. */
async function scriptWithActor(life: LongLife, name: string, on: Place = thread(0)): Promise<SimNode> {
  const script = await life.startScript()
  await script.system.sleep(100)
  await script.system.spawn(counter, undefined, { name, on })
  return script
}
/** Displaces the addresses that the threads have cached. */
async function work({ cluster }: LongLife): Promise<void> {
  await cluster.scheduler.sleep(3_000)
  for (const { system } of cluster.living)
    for (const { name } of cluster.living)
      for (const at of [0, 1]) await (await system.spawn(counter, undefined, { on: node(name, at) })).ask.add()
}

describe.for(['leaves', 'is killed'] as const)('a script that %s', how => {
  test('can run twice as often as the table has ids', () =>
    withLongLife(OPTIONS, async life => {
      const [a] = life.cluster.nodes as Servers
      await (await a.system.spawn(counter, undefined, { name: 'total' })).move(node('b'))
      for (let run = 0; run < 30; run++) {
        const script = await life.startScript()
        const total = (await script.system.lookup(counter, 'total'))!
        for (let call = 1; call <= 12; call++) expect(await total.ask.add()).toBe(12 * run + call)
        await life.end(script, how)
        if (run % 5 === 4) await life.forget()
      }
      for (const { core } of a.world.threads) expect(core.nodes.all.length + core.peers.gone.length).toBeLessThan(8)
    }))

  test('keeps its id while a ref names it', () =>
    withLongLife(OPTIONS, async life => {
      const [a, b] = life.cluster.nodes as Servers
      const script = await scriptWithActor(life, 'first')
      const stale = (await a.system.lookup(counter, 'first'))!
      await stale.stop()
      await life.end(script, how)
      await work(life)
      await life.forget()
      expect([idsOf(script, a).length, idsOf(script, b).length]).toEqual([1, 0])
      await scriptWithActor(life, 'second')
      await expect(stale.ask.add()).rejects.toMatchObject(ENDED)
      expect(stale.id).toContain(script.id)
    }))

  test.for([
    ['itself', 1],
    ['itself', 2],
    ['a server', 1],
    ['a server', 2],
  ] as const)('leaves refs to an actor on %s that reach no stranger, if %i of 2 servers forget', ([where, count]) =>
    withLongLife(OPTIONS, async life => {
      const [a] = life.cluster.nodes as Servers
      const on = where === 'itself' ? thread(0) : node('a', 1)
      const script = await scriptWithActor(life, 'first', on)
      const ids = idsOf(script, a)
      const stale = await asBytes(a, 'first')
      await (await script.system.lookup(counter, 'first'))!.stop()
      await life.end(script, how)
      await work(life)
      await life.forget(life.cluster.living.slice(0, count))
      expect(idsOf(await scriptWithActor(life, 'second', on), a)).toEqual(ids)
      await expect(stale().ask.add()).rejects.toMatchObject(ENDED)
      expect(await (await a.system.lookup(counter, 'second'))!.ask.add()).toBe(1)
    }),
  )

  test.for(['spawned', 'moved'])('leaves an actor that it has %s, and a server that has forgotten it finds that', did =>
    withLongLife({ ...OPTIONS, counts: [2, 2, 2] }, async life => {
      const c = life.cluster.nodes[2]!
      const script = await scriptWithActor(life, 'heir', did === 'moved' ? thread(0) : node('b'))
      if (did === 'moved') await (await script.system.lookup(counter, 'heir'))!.move(node('b'))
      await life.end(script, how)
      await work(life)
      await life.forget()
      const isOrphan = did === 'moved' && how === 'is killed' // which every thread keeps track of
      expect(idsOf(script, c)).toHaveLength(isOrphan ? 1 : 0)
      await scriptWithActor(life, 'second')
      expect(await (await c.system.lookup(counter, 'heir'))!.ask.add()).toBe(1)
    }),
  )
})

test('a late reply to a script does not reach the next one', () =>
  withLongLife(OPTIONS, async life => {
    const [a] = life.cluster.nodes as Servers
    const server = await a.system.spawn(counter, undefined, { name: 'server' })
    const ask = async ({ system }: SimNode): Promise<string> => (await system.lookup(counter, 'server'))!.ask.defer()
    const script = await life.startScript()
    ask(script).catch(() => {})
    await a.system.sleep(200)
    await life.end(script, 'is killed')
    await life.forget()
    const reply = ask(await life.startScript())
    await a.system.sleep(200)
    for (const text of ['for the first', 'for the second']) await server.ask.resolveFirst(text)
    expect(await reply).toBe('for the second')
  }))

test.for([1, 2])('an actor outlives more deployments than the table has ids, seed %i', seed =>
  withLongLife({ ...OPTIONS, seed, remoteThreads: 24 }, async life => {
    const { cluster } = life
    const watcher = await life.startScript()
    await cluster.nodes[0]!.system.spawn(counter, undefined, { name: 'ancient' })
    const ancient = (await watcher.system.lookup(counter, 'ancient'))!
    for (let run = 1; run <= 20; run++) {
      const { system } = await cluster.join(2)
      await system.sleep(200)
      await life.end(
        cluster.living.find(one => one !== watcher)!,
        'leaves',
      )
      if (run % 3 === 0) await life.forget()
      expect(await ancient.ask.add()).toBe(2 * run - 1)
      expect(await (await system.lookup(counter, 'ancient'))!.ask.add()).toBe(2 * run)
    }
  }),
)

test('nothing is forgotten while a thread is blocked', () =>
  withLongLife(OPTIONS, async life => {
    const [a] = life.cluster.nodes as Servers
    const script = await life.startScript()
    await life.end(script, 'is killed')
    a.world.threads[1]!.hangs = true
    await life.forget()
    expect(idsOf(script, a)).toHaveLength(1)
    a.world.threads[1]!.hangs = false
    await life.forget()
    expect(idsOf(script, a)).toEqual([])
  }))
