// A node that leaves while its actors are at work: what they have begun there is told to them elsewhere.
// LEAVING_SEEDS in the environment says from how many seeds.
import { after, type AnyRef, behavior, createSystem, node, type Ref, select, type System } from '@troupe/actors'
import { pinToNode } from '@troupe/actors/hosting'
import { simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const SEEDS = Number(process.env['LEAVING_SEEDS'] ?? 20)

const piper = behavior(import.meta, {
  name: 'piper',
  state: () => ({ heard: 0 }),
  handlers: {
    pipe(ctx, ms: number) {
      ctx.pipe(select({ later: after(ms) }), 'hears')
    },
    hears: ctx => void ctx.state.heard++,
    heard: ctx => ctx.state.heard,
  },
})
const pipers = (system: { spawn(of: typeof piper, init: undefined, options: object): Promise<Ref<typeof piper>> }) =>
  Promise.all(Array.from({ length: 200 }, () => system.spawn(piper, undefined, { on: node('b') })))

test('what was piped on a node that leaves is heard where the actor is by then', async () => {
  for (let seed = 1; seed <= SEEDS / 4; seed++) {
    await simulateNodes(seed, async cluster => {
      const all = await pipers(cluster.system('a'))
      await Promise.all(all.map((each, at) => each.ask.pipe(500 + at)))
      expect(await cluster.leave('b')).toEqual({ moved: 200, left: [] })
      await cluster.system('a').sleep(1_000)
      expect(await Promise.all(all.map(each => each.ask.heard()))).toEqual(all.map(() => 1))
    })
  }
})

test('actors that are moved by others meanwhile do not keep it', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    await simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      const all = await pipers(a)
      const begun = a.now()
      const moved = Promise.all(all.toReversed().map(each => each.move(node('c'))))
      expect(await cluster.leave('b')).toMatchObject({ left: [] })
      expect(a.now() - begun).toBeLessThan(2_000)
      await moved
      expect(await Promise.all(all.map(each => each.ask.heard()))).toEqual(all.map(() => 0))
    })
  }
})

const slowMover = behavior(import.meta, {
  name: 'slow mover',
  state: () => 0,
  async stopping() {
    await select({ packed: after(1_000) })
  },
  handlers: {},
})

test('a move that waits behind that of a leaving node is answered', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(slowMover, undefined, { on: node('b') })
    const left = cluster.leave('b')
    await a.sleep(500)
    const begun = a.now()
    await Promise.all([ref.move(node('a')), ref.move(node('c')), left])
    expect(a.now() - begun).toBeLessThan(4_000)
  })
})

/** Has something on its node that others there use, as a store of files. */
const store = behavior(import.meta, {
  name: 'store',
  state: () => 0,
  started: ctx => pinToNode(ctx),
  async stopping() {
    await select({ closed: after(50) })
  },
  handlers: {
    opened(ctx, by: AnyRef) {
      ctx.watch(by, 'closed')
    },
    closed: () => {},
    write: ctx => ++ctx.state,
  },
})
/** Writes all the time. */
const user = behavior(import.meta, {
  name: 'user',
  state: (to: Ref<{ write(): number }>) => to,
  started(ctx) {
    pinToNode(ctx)
    ctx.every(1, 'write')
  },
  handlers: {
    write: ctx => ctx.pipe(ctx.state.ask.write(), 'written'),
    written: () => {},
  },
})

test.each([2, 4])('of what belongs to the node, whoever serves others ends last: %i threads', async threads => {
  for (let seed = 1; seed <= SEEDS / 2; seed++) {
    await simulateNodes(
      seed,
      async cluster => {
        const b = cluster.system('b')
        const faults: unknown[] = []
        b.on('fault', fault => faults.push(fault))
        const files = await b.spawn(store)
        for (let users = 0; users < 3; users++) await files.ask.opened(await b.spawn(user, files))
        await b.sleep(20)
        const begun = b.now()
        expect(await cluster.leave('b')).toMatchObject({ left: [] })
        expect(b.now() - begun).toBeLessThan(1_000)
        expect(faults).toEqual([])
      },
      { threads },
    )
  }
})

describe('a program that ends in more than one way', () => {
  const alone = (): Promise<System> =>
    createSystem({ threads: 0, node: { name: 'a', cluster: `leaving-${process.pid}`, within: 60_000 } })
  const closed = { code: 'system-closed' }

  test('leaves once, however often it is told to', async () => {
    const system = await alone()
    expect(system.health()).toEqual({ member: true, majority: true, leaving: false })
    const leaving = [system.leave(), system.leave()]
    expect(system.health()).toEqual({ member: true, majority: true, leaving: true })
    expect(await Promise.all(leaving)).toEqual([1, 2].map(() => ({ moved: 0, left: [] })))
    expect(await system.leave()).toEqual({ moved: 0, left: [] })
    expect(system.health()).toEqual({ member: false, majority: false, leaving: true })
  })
  test.each(['5 s', Number.NaN])('stays a member if the deadline is %o', async value => {
    await using system = await alone()
    const options = { deadline: value as number }
    await expect(system.drain(options)).rejects.toThrow(/drain: deadline is .*; it must be a number of ms/)
    await expect(system.leave(options)).rejects.toThrow(/leave: deadline is .*; it must be a number of ms/)
    expect(system.health()).toEqual({ member: true, majority: true, leaving: false })
    expect(await system.leave()).toEqual({ moved: 0, left: [] })
  })
  test('leaves if the deadline has passed', async () => {
    await using system = await alone()
    expect(await system.leave({ deadline: -1 })).toEqual({ moved: 0, left: [] })
  })
  test('hears that the system was closed before all had left', async () => {
    const system = await alone()
    const under = [system.drain(), system.leave()].map(one => expect(one).rejects.toMatchObject(closed))
    await system.close()
    await Promise.all(under)
    await expect(system.drain()).rejects.toMatchObject(closed)
  })
})

const rooted = behavior(import.meta, {
  name: 'rooted',
  state: () => 0,
  handlers: { stay: ctx => pinToNode(ctx), never: ctx => ctx.later<void>() },
})
test('an ask of an actor that ends with a node that leaves blames no thread', async () => {
  const codes = new Set<string>()
  // Only some seeds have an ask under way at the moment when the node ends.
  for (let seed = 1; seed <= (codes.has('node-lost') ? SEEDS : 50); seed++) {
    await simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      const staying = await a.spawn(rooted, undefined, { on: node('abc'[seed % 3]!) })
      await staying.move(node('b'))
      await staying.ask.stay()
      let isOver = false
      const leaving = cluster.leave('b').then(() => (isOver = true))
      const asks: Promise<unknown>[] = []
      while (!isOver) {
        asks.push(staying.ask.never().catch(({ code }: { code: string }) => codes.add(code)))
        await a.sleep(0.2)
      }
      await leaving
      // The end of the simulation would fail the asks that are still under way, with errors of its own.
      await Promise.all(asks)
    })
  }
  expect(codes).toContain('node-lost')
  expect(codes).not.toContain('thread-lost')
})
