// Trees of short-lived actors: few of them are alive at a time, and nobody has to wait for the end of a tree.
import { expect, test } from 'vitest'
import { MAX_ACTORS_IN_SPAWN_ORDER, STARTS_PER_SHALLOWEST } from '../src/core/turns/scheduling/spawn-tree.ts'
import { behavior, createSystem, type Ref, type System } from '../src/index.ts'

const PATIENT = { timeout: 20_000 }
/** All actors run on this thread, so they can count here. */
const seen = { starts: 0, alive: 0, maxAlive: 0, order: [] as string[], isOver: false }

async function withSystem(run: (system: System) => Promise<void>): Promise<void> {
  Object.assign(seen, { starts: 0, alive: 0, maxAlive: 0, order: [], isOver: false })
  const system = await createSystem({ threads: 0, askDeadline: 60_000 })
  try {
    await run(system)
  } finally {
    seen.isOver = true
    await system.close()
  }
}

interface Parent {
  part(leaves: number): void
}
/** Counts the leaves of a binary tree. `isLate`: it spawns in its second turn. */
const branch = behavior(import.meta, {
  name: 'branch',
  state(parent: Ref<Parent>) {
    seen.starts++
    seen.maxAlive = Math.max(seen.maxAlive, ++seen.alive)
    return { parent, leaves: 0, parts: 0 }
  },
  handlers: {
    grow(ctx, depth: number, isLate: boolean): void {
      if (depth === 0) {
        ctx.state.parts = 1
        ctx.self.tell.part(1)
      } else if (isLate) ctx.self.tell.split(depth, isLate)
      else for (let n = 0; n < 2; n++) ctx.spawn(branch, ctx.self).tell.grow(depth - 1, isLate)
    },
    split(ctx, depth: number, isLate: boolean): void {
      for (let n = 0; n < 2; n++) ctx.spawn(branch, ctx.self).tell.grow(depth - 1, isLate)
    },
    part(ctx, leaves: number): void {
      ctx.state.leaves += leaves
      if (++ctx.state.parts < 2) return
      ctx.state.parent.tell.part(ctx.state.leaves)
      seen.alive--
      ctx.stop()
    },
  },
})
const job = behavior(import.meta, {
  name: 'job',
  state: () => ({ done: (_leaves: number): void => {} }),
  handlers: {
    count(ctx, depth: number, isLate: boolean) {
      ctx.spawn(branch, ctx.self).tell.grow(depth, isLate)
      const reply = ctx.later<number>()
      ctx.state.done = leaves => reply.resolve(leaves)
      return reply
    },
    part: (ctx, leaves: number) => ctx.state.done(leaves),
  },
})

test.each([false, true])('few actors of a tree are alive at a time (spawned in a later turn: %s)', async isLate => {
  await withSystem(async system => {
    expect(await (await system.spawn(job)).ask.count(13, isLate)).toBe(2 ** 13)
    expect(seen.maxAlive).toBeLessThan(2 ** 13 / 8)
  })
})

/** Grows in its hook, without any turn, until the test is over. */
const weed = behavior(import.meta, {
  name: 'weed',
  state: () => void seen.starts++,
  started(ctx): void {
    if (!seen.isOver && seen.starts < 100_000) for (let n = 0; n < 2; n++) ctx.spawn(weed)
  },
  handlers: {},
})

test('a tree without an end lets the event loop and another tree run', async () => {
  await withSystem(async system => {
    await system.spawn(weed)
    await new Promise(resolve => setImmediate(resolve))
    expect(await (await system.spawn(job)).ask.count(8, false)).toBe(2 ** 8)
    expect(seen.starts).toBeLessThan(100_000)
  })
})

const finder = behavior(import.meta, {
  name: 'finder',
  state: () => void (seen.isOver = true),
  handlers: {},
})
const idler = behavior(import.meta, {
  name: 'idler',
  state: (name: string) => void seen.order.push(name),
  handlers: {},
})
const search = behavior(import.meta, {
  name: 'search',
  state: () => ({}),
  handlers: {
    begin(ctx) {
      for (let n = 0; n < MAX_ACTORS_IN_SPAWN_ORDER; n++) ctx.spawn(idler, '')
      ctx.spawn(weed)
      ctx.spawn(finder)
    },
    fanOut(ctx, count: number) {
      for (let n = 0; n < count; n++) ctx.spawn(idler, String(n))
    },
  },
})

test('a branch without an end does not starve its sibling', async () => {
  await withSystem(async system => {
    await (await system.spawn(search)).ask.begin()
    await expect.poll(() => seen.isOver, PATIENT).toBe(true)
    expect(seen.starts).toBeLessThanOrEqual(3 * STARTS_PER_SHALLOWEST)
  })
})

test('siblings start in the order of their spawns, however many they are', async () => {
  await withSystem(async system => {
    const count = 3 * STARTS_PER_SHALLOWEST
    await (await system.spawn(search)).ask.fanOut(count)
    await expect.poll(() => seen.order.length, PATIENT).toBe(count)
    expect(seen.order).toEqual(Array.from({ length: count }, (_, n) => String(n)))
  })
})

const named = behavior(import.meta, {
  name: 'named',
  state: (name: string) => name,
  started(ctx): void {
    seen.order.push(ctx.state)
    if (ctx.state.length < 3) for (const side of 'ab') ctx.spawn(named, ctx.state + side)
  },
  handlers: {},
})

test('a small tree starts level by level', async () => {
  await withSystem(async system => {
    await system.spawn(named, '-')
    await expect.poll(() => seen.order, PATIENT).toEqual(['-', '-a', '-b', '-aa', '-ab', '-ba', '-bb'])
  })
})

const link = behavior(import.meta, {
  name: 'link',
  state: (below: number) => below,
  started(ctx): void {
    seen.alive++
    if (ctx.state > 0) ctx.spawn(link, ctx.state - 1)
  },
  stopping: () => void seen.alive--,
  handlers: {},
})

test('a tree that is deeper than the stack stops', async () => {
  await withSystem(async system => {
    const top = await system.spawn(link, 5_000)
    await expect.poll(() => seen.alive, PATIENT).toBe(5_001)
    await top.stop()
    expect(seen.alive).toBe(0)
  })
})
