// A state stays whole if something else is encoded while it is being copied: a warning, or what user code sends or spawns.
import { behavior, node, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const NEXT_VERSION = new URL('./fixtures/upgrade/counter-2.ts', import.meta.url)
/** In the codec's smallest buffer, in a grown one, and in a temporary one. */
const SIZES = [10, 100_000, 1_500_000]

const sink = behavior(import.meta, {
  name: 'sink',
  state: () => ({}),
  handlers: { take: (_ctx, _value: unknown) => {} },
})
const tellList = (to: Ref<typeof sink>): void => to.tell.take([{ other: 'value'.repeat(20) }])

/** Runs whenever the state of a counter is read. */
let onRead = (): void => {}
/** Its getter causes a warning when the state is copied. */
export const counter = behavior(import.meta, {
  name: 'counter',
  version: 1,
  state: (size: number) => ({
    n: 7,
    heard: ['x'.repeat(size)],
    get zero() {
      onRead()
      return 0
    },
  }),
  handlers: { get: ctx => ctx.state.n, heard: ctx => ctx.state.heard },
})

test.for(SIZES.flatMap(size => [0, 1].map(from => ({ size, from }))))(
  'a move keeps a state of $size bytes that causes a warning on thread $from, whose getter and log listener send',
  ({ size, from }) =>
    simulate(1, async sim => {
      const other = await sim.spawn(sink, undefined, { on: thread(2) })
      const warnings: string[] = []
      onRead = () => tellList(other)
      sim.on('log', ({ text }) => {
        warnings.push(text)
        tellList(other)
      })
      const ref = await sim.spawn(counter, size, { on: thread(from) })
      await ref.move(thread(2))
      expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['x'.repeat(size)]])
      expect(warnings).toEqual([expect.stringContaining('the getter state.zero')])
    }),
)

test('a move to another node keeps a state that causes a warning', () =>
  simulateNodes(1, async cluster => {
    onRead = () => {}
    const system = cluster.system('a')
    system.on('log', () => {})
    const ref = await system.spawn(counter, 3, { on: thread(1) })
    await ref.move(node('b'))
    expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['xxx']])
  }))

test('an upgrade in place keeps a state whose warning makes a log listener send', () =>
  simulate(1, async sim => {
    const other = await sim.spawn(sink, undefined, { on: thread(2) })
    onRead = () => {}
    sim.on('log', () => tellList(other))
    const ref = await sim.spawn(counter, 3, { on: thread(0) })
    await sim.upgrade(NEXT_VERSION)
    expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['xxx', 'upgraded from 1']])
  }))

const parent = behavior(import.meta, {
  name: 'parent',
  checkpoint: 'turn',
  state: () => ({ first: 0, second: 0, third: 0 }),
  handlers: {
    count: ctx => void ctx.state.first++,
    get: ctx => ({ ...ctx.state }),
    spawnInCheckpoint(ctx) {
      let child: Ref<typeof sink> | undefined
      const get = (): number => {
        child ??= ctx.spawn(sink, undefined, { name: 'child', on: thread(1) })
        return 3
      }
      Object.defineProperty(ctx.state, 'third', { get })
    },
  },
})

test('a checkpoint keeps a state whose getter spawns an actor', () =>
  simulate(1, async sim => {
    sim.on('log', () => {})
    const ref = await sim.spawn(parent, undefined, { on: thread(1) })
    // A shape that recurs is written straight into the record, field by field.
    for (let i = 0; i < 10; i++) await ref.ask.count()
    await ref.ask.spawnInCheckpoint()
    sim.loseThread(1)
    await sim.sleep(5_000)
    expect(await ref.ask.get()).toEqual({ first: 10, second: 0, third: 3 })
  }))
