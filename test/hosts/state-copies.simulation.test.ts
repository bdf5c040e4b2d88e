// A state that would act differently after a move, a checkpoint or a commit is reported, and no other is.
import { behavior, type Ref, type System, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

function warningsOf(run: (sim: Simulation) => Promise<unknown>): Promise<string[]> {
  return simulate(1, async sim => {
    const warnings: string[] = []
    sim.on('log', ({ text }) => warnings.push(text))
    await run(sim)
    await sim.sleep(1_000)
    return warnings
  })
}

type State = Record<string, unknown>
const holder = (state: () => State, more: object = {}) =>
  behavior(import.meta, {
    name: 'holder',
    state,
    handlers: {
      group: ctx => void (ctx.state['groups'] = Object.groupBy([1, 2], String)),
      knows: (ctx, word: string) => word in (ctx.state['words'] as object),
    },
    ...more,
  })
const withGetter = (): State => ({
  get size() {
    return Object.keys(this).length
  },
})
const withDictionary = (): State => ({ words: Object.create(null) })

const COPIES = {
  async move(system: System, state: () => State, more?: object) {
    const ref = await system.spawn(holder(state, more), undefined, { on: thread(1) })
    await ref.ask.group()
    await ref.move(thread(2))
  },
  async checkpoint(system: System, state: () => State, more?: object) {
    const ref = await system.spawn(holder(state, { ...more, checkpoint: 'turn' }), undefined, { on: thread(1) })
    await ref.ask.group()
  },
  async commit(system: System, state: () => State, more?: object) {
    const group = await system.spawn(sharded(persistent(holder(state, more))))
    for (const key of 'abc') await group.at(key).ask.group()
  },
}

describe.for(Object.entries(COPIES))('a %s', ([, copy]) => {
  test.for([
    ['the getter state.size becomes a fixed value', withGetter],
    ['state.words has no prototype', withDictionary],
    ['loses its hidden property Symbol(id)', () => ({ [Symbol('id')]: 1 })],
    ['loses its hidden property id', () => Object.defineProperty({}, 'id', { value: 1 })],
  ] as const)('warns once: %s', async ([text, state]) => {
    expect(await warningsOf(sim => copy(sim, state))).toEqual([expect.stringContaining(text)])
  })
  test('does not warn of plain data, or of a state that restore rebuilds', async () => {
    expect(await warningsOf(sim => copy(sim, () => ({ at: new Date(0), all: new Map([[1, {}]]) })))).toEqual([])
    expect(await warningsOf(sim => copy(sim, withGetter, { snapshot: () => 0, restore: withGetter }))).toEqual([])
  })
})

test('the first state of a key or a replica keeps its dictionary without a prototype', async () => {
  await simulate(1, async sim => {
    const words = holder(withDictionary)
    expect(await (await sim.spawn(sharded(words))).at('a').ask.knows('constructor')).toBe(false)
    expect(await (await sim.spawn(replicated(words, { durable: false }))).ask.knows('constructor')).toBe(false)
  })
})

const game = behavior(import.meta, {
  name: 'game',
  state: () => ({ round: 0, players: [{ cards: [1] }], current: { cards: [0] } }),
  handlers: {
    choose: ({ state }) => void (state.current = state.players[0]!),
    draw: ({ state }) => state.current.cards.push(2),
    next: ({ state }) => state.round++,
    retire: ({ state }) => state.players.pop()!.cards.pop(),
  },
})

test.for([
  ['draw', [expect.stringContaining('state.current.cards is also in another place')]],
  ['next', []],
  ['retire', []],
] as const)('an object that is stored twice is reported only if it changes in both places: %s', async ([call, all]) => {
  const warnings = await warningsOf(async sim => {
    const { ask } = (await sim.spawn(sharded(persistent(game)))).at('a')
    for (const method of ['choose', 'next', call] as const) await ask[method]()
  })
  expect(warnings).toEqual(all)
})

test.for([
  [{ deadline: 60_000 }, [expect.stringContaining('a ref in state loses the options of with()')]],
  [{}, []],
] as const)('a stored ref is reported if it has options: %o', async ([options, all]) => {
  const keeper = behavior(import.meta, {
    name: 'keeper',
    state: () => ({ ref: undefined as unknown }),
    handlers: { keep: ctx => void (ctx.state.ref = ctx.self.with(options)) },
  })
  expect(await warningsOf(async sim => (await sim.spawn(sharded(persistent(keeper)))).at('a').ask.keep())).toEqual(all)
})

test.for([
  [{ deadline: 1 }, 100, [expect.stringContaining('loses the options of with()')]],
  [{ deadline: 1 }, 1e7, []],
  [{}, 100, []],
] as const)(
  'a ref with the options %o is reported only if its key is evicted: idle %i',
  async ([options, idle, all]) => {
    const keeper = behavior(import.meta, {
      name: 'keeper',
      checkpoint: 'turn',
      state: () => ({ ref: undefined as unknown }),
      handlers: { keep: ctx => void (ctx.state.ref = ctx.self.with(options)) },
    })
    const warnings = await warningsOf(async sim => {
      await (await sim.spawn(sharded(keeper, { idle }))).at('a').ask.keep()
      await sim.sleep(10_000)
    })
    expect(warnings).toEqual(all)
  },
)

const SLOTS_PER_SNAPSHOT = 10_000

test.for([
  ['a ref with options', (self: Ref<unknown>) => ({ ref: self.with({ deadline: 1 }) }), /loses the options of with/],
  ['a getter', withGetter, /the getter state.kept.size becomes a fixed value/],
  ['a plain ref', (self: Ref<unknown>) => ({ ref: self }), /^$/],
] as const)('the snapshot of a replica warns only of what it loses: %s', async ([, make, warning]) => {
  const keeper = behavior(import.meta, {
    name: 'keeper',
    state: (): State => withDictionary(),
    handlers: { keep: ctx => void (ctx.state['kept'] = make(ctx.self as Ref<unknown>)) },
  })
  const warnings = await warningsOf(async sim => {
    const { ask } = await sim.spawn(replicated(keeper, { durable: false }))
    for (let slot = 0; slot <= SLOTS_PER_SNAPSHOT; slot++) await ask.keep()
  })
  expect(warnings.join()).toMatch(warning)
})
