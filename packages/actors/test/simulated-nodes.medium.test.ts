// `simulateNodes`, as its users have it; and what an actor measures there, where each node has a clock of its own.
import { behavior, Expired, node, NodeLost, type NotSendable, type Ref, thread } from '@troupe/actors'
import { tellAlike } from '@troupe/actors/internal'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const watch = behavior(import.meta, {
  name: 'stop watch',
  state: () => ({}),
  handlers: {
    elapsed: ctx => ctx.elapsed(),
    both: ctx => [ctx.elapsed(), ctx.now()] as const,
  },
  checkpoint: 'turn',
})

const listener = behavior(import.meta, {
  name: 'listener',
  state: (): unknown[] => [],
  handlers: {
    hear: (ctx, ...said: unknown[]) => void ctx.state.push(...said),
    heard: ctx => ctx.state,
  },
})

test('what several are told alike is packed once for all on other nodes, and each has a copy of its own', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const places = [thread(0), node('b'), node('c'), node('b')]
    const all = await Promise.all(places.map(on => a.spawn(listener, undefined, { on })))
    const others = all.slice(1)
    /** How often a getter in it runs. */
    const reads = (refs: typeof all, count: number): number => {
      let sum = 0
      const said = {
        get count() {
          sum++
          return count
        },
      }
      tellAlike(refs, 'hear', ['this', said])
      return sum
    }
    expect(reads(others, 1)).toBe(reads(others.slice(0, 1), 2))
    tellAlike(all, 'hear', ['that', [3]])
    const heard = await Promise.all(all.map(one => one.ask.heard()))
    const [first, second, last] = [
      ['this', { count: 1 }],
      ['this', { count: 2 }],
      ['that', [3]],
    ] as const
    const most = [...first, ...last]
    expect(heard).toEqual([[...last], [...first, ...second, ...last], most, most])
  })
})

test('what has elapsed goes on over moves between threads and nodes, whatever the clocks say', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    await simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      const ref = await a.spawn(watch, undefined, { on: thread(1) })
      const begun = a.now()
      expect(await ref.ask.elapsed()).toBe(0)
      const spent = a.now() - begun
      for (const to of [thread(0), node('b'), node('c'), node('a')]) {
        await ref.move(to)
        await a.sleep(100)
        const before = a.now() - begun
        const elapsed = await ref.ask.elapsed()
        expect(elapsed).toBeGreaterThan(before - spent - 4 * 40) // of a move between nodes the way is not counted
        expect(elapsed).toBeLessThanOrEqual(a.now() - begun)
      }
    })
  }
})

// It was told that the name belongs to an actor of the node that it had been itself
test('a node that comes back gets the names again that it had, also while others have yet to hear of its end', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      await cluster.system('b').spawn(watch, undefined, { name: 'the one' })
      expect(await a.lookup(watch, 'the one')).toBeDefined()
      cluster.cut('c', 'a')
      cluster.kill('b')
      const back = await cluster.join('b')
      const mended = a.sleep(500).then(() => cluster.mend('c', 'a'))
      const ref = await back.spawn(watch, undefined, { name: 'the one' })
      expect((await a.lookup(watch, 'the one'))?.id).toBe(ref.id)
      await mended
    })
  }
})

test('the names of a lost node are free though a thread of another one computes', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    await simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      await cluster.system('b').spawn(watch, undefined, { name: 'the one' })
      const goOn = cluster.block('c')
      cluster.kill('b')
      await a.sleep(100) // until this one has heard of it
      const begun = a.now()
      const ref = await a.spawn(watch, undefined, { name: 'the one' })
      expect(a.now() - begun).toBeLessThan(1_000)
      goOn()
      expect((await cluster.system('c').lookup(watch, 'the one'))?.id).toBe(ref.id)
    })
  }
})

const sizes = behavior(import.meta, {
  name: 'sizes',
  state: () => ({}),
  handlers: { of: (_ctx, list: readonly unknown[]) => list.length },
})
const asker = behavior(import.meta, {
  name: 'asker of sizes',
  state: () => ({}),
  handlers: {
    async ask(_ctx, to: Ref<typeof sizes>, lists: (readonly unknown[])[]) {
      const replies = await Promise.allSettled(lists.map(list => to.ask.of(list)))
      return replies.map(one => (one.status === 'fulfilled' ? one.value : (one.reason as NotSendable).code))
    },
  },
})

test('what cannot follow an actor to another node fails, and nothing behind it', async () => {
  // so many property classes in patterns no other node takes
  const lists = [[1], Array.from({ length: 65 }, () => /\p{L}/u), [1, 2]]
  const replies = new Set<unknown>()
  // from before the move begins until long after it
  for (let delay = 0; delay < 100; delay += 10) {
    await simulateNodes(delay, async cluster => {
      const a = cluster.system('a')
      const ref = await a.spawn(sizes, undefined, { on: thread(1) })
      const other = await a.spawn(asker, undefined, { on: thread(0) })
      const moved = ref.move(node('b'))
      await a.sleep(delay)
      const [first, large, last] = await other.ask.ask(ref, lists)
      expect([first, last]).toEqual([1, 2])
      replies.add(large)
      await moved
    })
  }
  expect(replies).toEqual(new Set([65, 'not-sendable']))
})

test('who sets the clock changes the time of day, and nothing that is measured', async () => {
  await simulate(1, async sim => {
    const ref = await sim.spawn(watch)
    const [, before] = await ref.ask.both()
    sim.jumpClock(3_600_000)
    await sim.sleep(100)
    const [elapsed, after] = await ref.ask.both()
    expect(after - before).toBeGreaterThan(3_600_000)
    expect(elapsed).toBeGreaterThan(99)
    expect(elapsed).toBeLessThan(200)
    expect(() => sim.jumpClock(0.5)).toThrow('sim.jumpClock(0.5)')
  })
})

test('it goes on with a checkpoint, when the thread is lost', async () => {
  await simulate(3, async sim => {
    const ref = await sim.spawn(watch, undefined, { on: thread(1) })
    await ref.ask.elapsed()
    await sim.sleep(1_000)
    sim.loseThread(1)
    await sim.sleep(1_000)
    expect(await ref.ask.elapsed()).toBeGreaterThan(1_900)
  })
})

test('ways are cut and mended, nodes are killed, and others find out', async () => {
  await simulateNodes(7, async cluster => {
    expect(cluster.names).toEqual(['a', 'b', 'c'])
    const a = cluster.system('a')
    const ref = await a.spawn(watch, undefined, { on: node('b') })
    cluster.cut('a', 'b')
    await expect(ref.with({ deadline: 200 }).ask.elapsed()).rejects.toThrow(Expired)
    cluster.mend('a', 'b')
    expect(await ref.ask.elapsed()).toBeGreaterThanOrEqual(0)
    cluster.kill('b')
    await expect(ref.ask.elapsed()).rejects.toThrow(NodeLost)
    await cluster.expel('c')
    expect(() => cluster.system('z')).toThrow("there is no simulated node 'z', but a, b, c")
  })
  await expect(simulateNodes(1, () => {}, { nodes: 0 })).rejects.toThrow('simulateNodes: nodes is 0')
  await expect(simulateNodes(1, () => {}, { threads: -1 })).rejects.toThrow('simulateNodes: threads is -1')
})

test('one seed, one course', async () => {
  const trace = (seed: number): Promise<string> =>
    simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      const ref = await a.spawn(watch, undefined, { on: node('b') })
      for (const to of ['c', 'a', 'b']) await ref.move(node(to))
      return a.trace
    })
  expect(await trace(1)).toBe(await trace(1))
  expect(await trace(1)).not.toBe(await trace(2))
})

const MiB = 2 ** 20
const chest = behavior(import.meta, {
  name: 'chest',
  state: (bytes: number) => new Uint8Array(bytes),
  handlers: {
    size: (ctx, more: Uint8Array) => ctx.state.length + more.length,
    content: ctx => ctx.state,
  },
})

test('what is too much for a link is refused where it was sent, and costs no node', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const [large, far] = [await a.spawn(chest, 65 * MiB), await a.spawn(chest, 1, { on: node('b') })]
    await expect(large.move(node('b'))).rejects.toMatchObject({ code: 'move-failed', why: 'too-large' })
    await expect(far.ask.size(new Uint8Array(65 * MiB))).rejects.toMatchObject({ code: 'not-sendable' })
    const full = await a.spawn(chest, 65 * MiB, { on: node('b') })
    await expect(full.ask.content()).rejects.toMatchObject({ code: 'not-sendable' })
    expect(await large.ask.size(new Uint8Array(1))).toBe(65 * MiB + 1)
  })
})
