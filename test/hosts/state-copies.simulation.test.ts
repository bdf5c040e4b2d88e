// A state acts after a move, a checkpoint, an eviction, a timeout or a wake as it did before, or is refused with its path.
import { behavior, type Context, node, thread, wrapper } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

type State = Record<string, any>
const sum = (numbers: number[]): number => numbers.reduce((total, one) => total + one, 0)

const newCart = (rate = 1): State => ({
  prices: [],
  words: Object.create(null),
  get total() {
    return sum(this['prices']) * rate
  },
  stock: {
    left: 9,
    get isLow() {
      return this.left < 8
    },
  },
})
const withHidden = (): State => Object.defineProperty({}, 'id', { value: 1 })
const withGetter = (): State => ({
  get size() {
    return Object.keys(this).length
  },
})
const FROZEN = Object.freeze({ tags: Object.freeze(['a']) })

const CHANGES: Record<string, (state: State, ctx: Context<State>) => unknown> = {
  hidden: state => (state['rows'] = [{}, withHidden()]),
  symbol: state => (state['row'] = { [Symbol('id')]: 1 }),
  getter: state => (state['more'] = withGetter()),
  'getter in a Map': state => (state['more'] = new Map([[1, withGetter()]])),
  groups: state => (state['groups'] = [Object.groupBy([1, 2], String)]),
  options: (state, ctx) => (state['ref'] = ctx.self.with({ deadline: 123 })),
  twice: state => (state['players'] = [{}, (state['current'] = { cards: [] })]),
  'twice in one object': state => (state['first'] = state['second'] = []),
  'twice, frozen on top': state => (state['pair'] = Array(2).fill(Object.freeze({ cards: [] }))),
  spread: (state, ctx) => (ctx.state = { ...state }),
  'ordinary dictionary': state => (state['words'] = { ...state['words'] }),
  values: (state, ctx) => (state['all'] = [FROZEN, new Date(0), ctx.self].flatMap(one => [one, one])),
}

/** The simulation on whose clock a handler hangs. */
let running: Simulation

const cartWith = (more: object = {}): any =>
  behavior(import.meta, {
    name: 'cart',
    state: newCart,
    handlers: {
      add({ state }, price: number) {
        state['prices'].push(price)
        state['stock'].left--
        return [state['total'], state['stock'].isLow, 'constructor' in state['words']]
      },
      change: (ctx, name: string) => void CHANGES[name]!(ctx.state, ctx as never),
      kept: ({ state }) => ['constructor' in state['groups'][0], state['ref'].limits?.deadline],
      hang: () => running.sleep(1e6),
      fields: ({ state }) => Object.keys(state),
    },
    ...more,
  })
const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })

/** Returns an actor whose rate is 2, and a function that makes it go on with a copy of its state. */
type Host = (sim: Simulation, cart: (more?: object) => any) => Promise<[ref: any, copy: () => Promise<unknown>]>

const move: Host = async (sim, cart) => {
  const ref: any = await sim.spawn(cart(), 2, { on: thread(1) })
  let at = 1
  return [ref, () => ref.move(thread((at = 3 - at)))]
}
const checkpoint: Host = async (sim, cart) => [
  await sim.spawn(cart({ name: 'saved', checkpoint: 'turn' }), 2, { on: thread(1) }),
  async () => (sim.loseThread(1), sim.sleep(5_000)),
]
const eviction: Host = async (sim, cart) => {
  const group: any = await sim.spawn(sharded(cart({ checkpoint: 'turn' }), { idle: 100, init: 2 }))
  return [group.at('a'), () => sim.sleep(10_000)]
}
const wake: Host = async (sim, cart) => {
  const group: any = await sim.spawn(sharded(persistent(cart()), { init: 2 }))
  return [group.at('a'), () => group.at('a').stop()]
}
const timeout: Host = async (sim, cart) => {
  const ref: any = await sim.spawn(cart(), 2)
  const faults: string[] = []
  running = sim
  sim.on('fault', ({ error }) => faults.push(String(error)))
  const hang = async (): Promise<void> => {
    ref.tell.hang()
    await sim.sleep(60_000)
    expect(faults.splice(0)).toEqual([expect.stringContaining('TurnExpired')])
  }
  return [ref, hang]
}
const play = (run: (sim: Simulation) => Promise<void>): Promise<void> => simulate(1, run, { threads: 2 })

describe.for(Object.entries({ move, checkpoint, eviction, timeout, wake }))('%s', ([, host]) => {
  test.for(Object.entries({ plain: cartWith, wrapped: (more?: object) => passing(cartWith(more)) }))(
    "a copy of an actor's state keeps the getters and null-prototype objects from state(): %s",
    ([, cart]) =>
      play(async sim => {
        const [ref, copy] = await host(sim, cart)
        expect(await ref.ask.add(10)).toEqual([20, false, false])
        for (const total of [30, 40]) {
          await copy()
          expect(await ref.ask.add(5)).toEqual([total, true, false])
        }
      }),
  )
})

test.for(Object.entries({ move, checkpoint, eviction, timeout }))(
  '%s keeps the null-prototype objects and the ref options that a handler has put into the state',
  ([, host]) =>
    play(async sim => {
      const [ref, copy] = await host(sim, cartWith)
      for (const change of ['groups', 'options']) await ref.ask.change(change)
      await copy()
      expect(await ref.ask.kept()).toEqual([false, 123])
    }),
)

const traveller = cartWith({ name: 'traveller' })

test("a sharded key that moves because its node leaves keeps its state's getters and null-prototype objects", () =>
  simulateNodes(
    1,
    async cluster => {
      const groups: any[] = []
      for (const name of cluster.names) groups.push(await cluster.system(name).spawn(sharded(traveller)))
      const single: any = await cluster.system('a').spawn(traveller, undefined, { on: node('b') })
      const refs = [single, ...Array.from('abcdefgh', key => groups[0].at(key))]
      for (const ref of refs) await ref.ask.add(10)
      expect(await cluster.leave('b')).toMatchObject({ left: [] })
      for (const ref of refs) expect(await ref.ask.add(5)).toEqual([15, true, false])
    },
    { nodes: 2 },
  ))

const LOSSES = [
  ['hidden', 'state.rows[1].id is a hidden property'],
  ['symbol', 'state.row[Symbol(id)] is a hidden property'],
  ['getter', 'state.more.size is a getter or setter that state() does not define'],
  ['getter in a Map', 'state.more[…].size is a getter inside'],
] as const

test.for(LOSSES)(
  'a state that cannot be copied faithfully makes a move fail, and a checkpoint fault: %s',
  ([change, text]) =>
    play(async sim => {
      const faults: string[] = []
      sim.on('fault', ({ error }) => faults.push(String(error)))
      const [ref, copy] = await move(sim, cartWith)
      await ref.ask.change(change)
      await expect(copy()).rejects.toMatchObject({ why: 'state', message: expect.stringContaining(text) })
      expect(await ref.ask.add(1)).toEqual([2, false, false])
      ;(await checkpoint(sim, cartWith))[0].tell.change(change)
      await sim.sleep(100)
      expect(faults).toEqual([expect.stringContaining(text)])
    }),
)

test.for([
  ...LOSSES,
  ['groups', 'state.groups[0] is an object without a prototype'],
  ['options', 'state.ref is a ref with the options of with()'],
  ['twice', 'state.players[1] is the same object as state.current'],
  ['twice in one object', 'state.first is the same object as state.second'],
  ['twice, frozen on top', 'state.pair[1] is the same object as state.pair[0]'],
  ['spread', 'state.total is no longer the getter'],
  ['ordinary dictionary', 'state.words is an ordinary object'],
] as const)(
  'a persistent turn fails, and is rolled back, if its state would differ after a reload: %s',
  ([change, text]) =>
    play(async sim => {
      sim.on('fault', () => {})
      const [ref] = await wake(sim, cartWith)
      await expect(ref.ask.change(change)).rejects.toThrow(text)
      expect(await ref.ask.fields()).toEqual(Object.keys(newCart()))
      expect(await ref.ask.add(1)).toEqual([2, false, false])
    }),
)

test('a persistent state may refer twice to the same date, ref or frozen object', () =>
  play(async sim => await expect((await wake(sim, cartWith))[0].ask.change('values')).resolves.toBeUndefined()))

function withClosure(): State {
  const items: string[] = []
  return {
    items,
    get size() {
      return items.length
    },
  }
}
test.for([
  [withClosure, "state.size is a getter that does not read the state through 'this'"],
  [withHidden, 'state.id is a hidden property'],
] as const)('an initial state that cannot be copied is refused, unless restore rebuilds it: %o', ([state, text]) =>
  play(async sim => {
    sim.on('fault', () => {})
    await expect(checkpoint(sim, more => cartWith({ ...more, state }))).rejects.toThrow(text)
    await expect((await wake(sim, () => cartWith({ state })))[0].ask.fields()).rejects.toThrow(text)
    await (await move(sim, () => cartWith({ name: 'rebuilt', state, snapshot: () => 0, restore: state })))[1]()
  }),
)

function withVariable(): State {
  const prices: number[] = []
  return {
    prices,
    rate: 2,
    get total() {
      return sum(prices) * this['rate']
    },
  }
}
test('a move fails if a getter in the state reads both `this` and a closure variable of state()', () =>
  play(async sim => {
    const handlers = { add: ({ state }: Context<State>) => (state['prices'].push(1), state['total']) }
    const [ref, copy] = await move(sim, () => cartWith({ name: 'mixed', state: withVariable, handlers }))
    expect(await ref.ask.add()).toBe(2)
    await expect(copy()).rejects.toThrow('state.total is a getter that reads a variable of state()')
    expect(await ref.ask.add()).toBe(4)
  }))

test('a state of primitives with a getter keeps that getter through checkpoints', () =>
  play(async sim => {
    const state = (): State => ({
      count: 0,
      get twice() {
        return 2 * this['count']
      },
    })
    const handlers = { next: ({ state }: Context<State>) => (state['count']++, state['twice']) }
    const [ref, copy] = await checkpoint(sim, more => cartWith({ ...more, state, handlers }))
    for (let turn = 0; turn < 10; turn++) await ref.ask.next()
    await copy()
    expect(await ref.ask.next()).toBe(22)
  }))
