// A state stays whole if something else is encoded while it is being copied: what a getter sends or spawns.
import { behavior, node, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'

const NEXT_VERSION = new URL('./fixtures/upgrade/counter-2.ts', import.meta.url)
/** In the codec's smallest buffer, in a grown one, and in a temporary one. */
const SIZES = [10, 100_000, 1_500_000]

const sink = behavior(import.meta, {
  name: 'sink',
  state: () => ({}),
  handlers: { take: (_ctx, _value: unknown) => {} },
})
const tellList = (to: Ref<typeof sink>): void => to.tell.take([{ other: 'value'.repeat(20) }])

/** Runs whenever a getter of these states is read. */
let onRead = (): void => {}
export const counter = behavior(import.meta, {
  name: 'counter',
  version: 1,
  state: (size: number) => ({
    n: 7,
    heard: ['x'.repeat(size)],
    get twice(): number {
      onRead()
      return 2 * this.n
    },
  }),
  handlers: { get: ctx => ctx.state.n, heard: ctx => ctx.state.heard },
})

test.for(SIZES.flatMap(size => [0, 1].map(from => ({ size, from }))))(
  'a move keeps a state of $size bytes on thread $from, whose getter sends a message during encoding',
  ({ size, from }) =>
    simulate(1, async sim => {
      const other = await sim.spawn(sink, undefined, { on: thread(2) })
      onRead = vi.fn<() => void>(() => tellList(other))
      const ref = await sim.spawn(counter, size, { on: thread(from) })
      await ref.move(thread(2))
      expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['x'.repeat(size)]])
      expect(onRead).toHaveBeenCalled()
    }),
)

test('a move to another node keeps a state whose getter sends a message during encoding', () =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('a')
    const other = await system.spawn(sink, undefined, { on: thread(0) })
    onRead = () => tellList(other)
    const ref = await system.spawn(counter, 3, { on: thread(1) })
    await ref.move(node('b'))
    expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['xxx']])
  }))

test('an upgrade in place keeps a state whose getter sends a message during encoding', () =>
  simulate(1, async sim => {
    const other = await sim.spawn(sink, undefined, { on: thread(2) })
    onRead = () => tellList(other)
    const ref = await sim.spawn(counter, 3, { on: thread(0) })
    await sim.upgrade(NEXT_VERSION)
    expect([await ref.ask.get(), await ref.ask.heard()]).toEqual([7, ['xxx', 'upgraded from 1']])
  }))

const parent = behavior(import.meta, {
  name: 'parent',
  checkpoint: 'turn',
  state: () => ({
    first: 0,
    second: 0,
    get third(): number {
      onRead()
      return this.second + 3
    },
  }),
  handlers: {
    count: ctx => void ctx.state.first++,
    get: ctx => ({ ...ctx.state }),
    spawnInCheckpoint(ctx) {
      // The check of the state reads the getter too, before the codec does.
      const names = ['first child', 'second child', 'third child']
      onRead = () => void (names.length > 0 && ctx.spawn(sink, undefined, { name: names.pop()!, on: thread(1) }))
    },
  },
})

test('a checkpoint keeps a state whose getter spawns an actor', () =>
  simulate(1, async sim => {
    onRead = () => {}
    const ref = await sim.spawn(parent, undefined, { on: thread(1) })
    // A shape that recurs is written straight into the record, field by field.
    for (let i = 0; i < 10; i++) await ref.ask.count()
    await ref.ask.spawnInCheckpoint()
    onRead = () => {}
    sim.loseThread(1)
    await sim.sleep(5_000)
    expect(await ref.ask.get()).toEqual({ first: 10, second: 0, third: 3 })
  }))
