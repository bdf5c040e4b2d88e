// Mutable and odd values in the fields of available(): each change reaches all copies, or is refused. The copies are
// compared after the change was sent, and on a node that has joined later.
import { behavior, codec, type Keyed } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { available } from '@troupe/ring'
import { clear, counter, fill, joining, map, mergeable, plain, register, set, text } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { type Copies, withCopies } from './fixtures/three-copies.ts'

class Money {
  #cents: number
  constructor(cents: number) {
    this.#cents = cents
  }
  get cents(): number {
    return this.#cents
  }
  add(cents: number): void {
    this.#cents += cents
  }
}
codec(Money, { name: 'money in a register', pack: money => money.cents, unpack: (cents: number) => new Money(cents) })

const union = joining('union in place', (a: Set<string>, b: Set<string>) => {
  for (const item of b) a.add(item)
  return a
})
const picky = joining('picky', (a: number, b: number) => {
  if (a + b === 13 && a * b > 0) throw new Error('unlucky')
  return Math.max(a, b)
})
const NONE = new Set<string>()
const fields = () =>
  mergeable({
    any: register<unknown>(),
    prices: register(new Map<string, number>()),
    byKey: map(register<unknown>),
    tags: set<string | number>(),
    names: union(NONE),
    best: picky(0),
    zero: register(0),
  })
type State = ReturnType<typeof fields>
type Step = (state: Omit<State, 'any'> & { any: { value: any } }) => unknown

/** The handler runs whatever step the test has set: all simulated nodes are in this thread. */
let step: Step
const box = behavior(import.meta, {
  name: 'box',
  state: fields,
  handlers: {
    async run(ctx): Promise<void> {
      await step(ctx.state)
    },
    readAndRun: (ctx): void => void step(ctx.state),
    read: ctx => plain(ctx.state),
  },
  options: { read: { readonly: true }, readAndRun: { readonly: true } },
})

async function run(group: Keyed<typeof box>, key: string, ...steps: Step[]): Promise<void> {
  for (step of steps) await group.at(key).ask.run()
}
/** All four copies of the keys, of which the last has caught up. */
async function everywhere<B>({ cluster, groups, open, sleep }: Copies<B>): Promise<Keyed<B>[]> {
  await cluster.join('d')
  const late = await open('d')
  await sleep(3_000)
  return [...groups, late]
}
const cyclic = (): unknown => {
  const node: Record<string, unknown> = { name: 'loop' }
  return Object.assign(node, { self: node })
}
const ODD: unknown[] = [-0, Number.NaN, -Infinity, 2n ** 70n, '\ud83c', '\ufeffmark', null, undefined]

test('what is changed in place, or is odd, is the same on all copies', async () => {
  const cases: Record<string, readonly [expected: object, ...Step[]]> = {
    map: [{ any: new Map([['tea', 5]]) }, s => (s.any.value = new Map([['tea', 4]])), s => s.any.value.set('tea', 5)],
    initial: [{ prices: new Map([['tea', 1]]) }, s => s.prices.value.set('tea', 1)],
    untouched: [{ prices: new Map(), names: new Set() }, s => s.prices.value.size],
    set: [{ any: { of: new Set([1]) } }, s => (s.any.value = { of: new Set() }), s => s.any.value.of.add(1)],
    date: [{ any: new Date(7) }, s => (s.any.value = new Date(0)), s => s.any.value.setTime(7)],
    bytes: [{ any: Uint8Array.of(9, 2) }, s => (s.any.value = Uint8Array.of(1, 2)), s => (s.any.value[0] = 9)],
    floats: [{ any: Float64Array.of(-0) }, s => (s.any.value = Float64Array.of(0)), s => (s.any.value[0] = -0)],
    within: [
      { any: new Map([['a', { n: 2 }]]) },
      s => (s.any.value = new Map([['a', { n: 1 }]])),
      s => s.any.value.get('a').n++,
    ],
    afterWrite: [{ any: new Set([1]) }, s => (s.any.value = new Set()).add(1)],
    afterAwait: [
      { prices: new Map([['tea', 2]]) },
      async s => {
        const prices = s.prices.value.set('tea', 1)
        await time(50)
        prices.set('tea', 2)
      },
    ],
    readModifyWrite: [{ prices: new Map([['tea', 3]]) }, s => (s.prices.value = s.prices.value.set('tea', 3))],
    all: [{ any: new Set([1]) }, s => (s.any.value = new Set()), s => ((s as State).any.all[0] as Set<1>).add(1)],
    inMap: [
      { byKey: { k: new Date(7) } },
      s => (s.byKey.at('k').value = new Date(0)),
      s => (s.byKey.at('k').value as Date).setTime(7),
    ],
    joined: [{ names: new Set(['a', 'b']) }, s => s.names.join(new Set(['a'])), s => s.names.value.add('b')],
    odd: [{ any: ODD }, s => (s.any.value = [...ODD])],
    minusZero: [{ zero: -0 }, s => fill(s as State, { zero: -0 })],
    cycle: [{ any: cyclic() }, s => (s.any.value = cyclic())],
    getter: [{ any: { n: 1 } }, s => (s.any.value = ticking())],
    proto: [
      {
        any: JSON.parse('{"__proto__":{"x":1}}') as object,
        byKey: JSON.parse('{"__proto__":1,"\\ud83c":2}') as object,
      },
      s => (s.any.value = JSON.parse('{"__proto__":{"x":1}}')),
      s => fill(s as State, { byKey: JSON.parse('{"__proto__":1,"\\ud83c":2}') as never }),
    ],
    items: [
      { tags: [0, 1, 3, Number.NaN, '__proto__', '\ud83c'] },
      s => [3, Number.NaN, '\ud83c', 1, -0, '__proto__', Number.NaN].forEach(tag => s.tags.add(tag)),
    ],
    objectItems: [
      { tags: [{ id: 2 }] },
      s => [1, 2, 2].forEach(id => s.tags.add({ id } as never)),
      s => s.tags.delete({ id: 1 } as never),
    ],
  }
  let time: (ms: number) => Promise<void>
  await withCopies(box, {}, async copies => {
    time = copies.sleep
    const [here] = copies.groups
    for (const [key, [, ...steps]] of Object.entries(cases)) await run(here, key, ...steps)
    await run(here, 'instance', s => (s.any.value = new Money(1)))
    step = s => s.any.value.add(2)
    await copies.sleep(100)
    await copies.groups[2].at('instance').ask.readAndRun()
    for (const group of await everywhere(copies)) {
      for (const [key, [expected]] of Object.entries(cases)) {
        const shown: Record<string, unknown> = await group.at(key).ask.read()
        expect(Object.fromEntries(Object.keys(expected).map(name => [name, shown[name]])), key).toEqual(expected)
      }
      expect(((await group.at('instance').ask.read()).any as Money).cents).toBe(3)
    }
    expect(copies.logged).toEqual([])
  })
})
function ticking(): object {
  let reads = 0
  return {
    get n() {
      return ++reads
    },
  }
}

test('a value that cannot reach the other copies fails its call, and nothing else', async () => {
  const deep = (levels: number): unknown => (levels === 0 ? 0 : [deep(levels - 1)])
  const refused: [string, Step][] = [
    ['an instance of URL', s => (s.any.value = new URL('https://example.org/'))],
    ['a function', s => (s.byKey.at('k').value = { run() {} })],
    ['a symbol', s => s.tags.add(Symbol('tag') as never)],
    ['a set holds strings', s => s.tags.add(new Date(0) as never)],
    ['the key of a map is a string', s => (s.byKey.at({} as never).value = 1)],
    ['a function', s => s.names.join(new Set([(() => {}) as never]))],
    ['a function', s => s.prices.value.set('tea', (() => {}) as never)],
    ['deep', s => (s.any.value = deep(995))],
    ['63 MiB at most', s => (s.any.value = new Uint8Array(2 ** 26))],
  ]
  await withCopies(box, {}, async copies => {
    const [here] = copies.groups
    const untouched = await here.at('bad').ask.read()
    for (const [at, [why, bad]] of refused.entries()) {
      await expect(run(here, `bad ${at}`, bad)).rejects.toThrow(why)
      await run(here, 'good', s => s.zero.value++)
    }
    for (const group of await everywhere(copies)) {
      for (const at of refused.keys()) expect(await group.at(`bad ${at}`).ask.read()).toEqual(untouched)
      expect((await group.at('good').ask.read()).zero).toBe(refused.length)
    }
  })
})

test('a join that fails on values of two sides is logged, and holds up no other key', async () => {
  await withCopies(box, {}, async copies => {
    const { groups, isolate, sleep, logged } = copies
    const heal = isolate('c')
    await sleep(1_500)
    await run(groups[0], 'k', s => s.best.join(6))
    await run(groups[2], 'k', s => s.best.join(7))
    await run(groups[2], 'other', s => s.best.join(1))
    heal()
    await sleep(3_000)
    for (const group of groups) expect((await group.at('other').ask.read()).best).toBe(1)
    expect(logged.join()).toContain(
      "box/k: a value of another copy could not be merged into a field of the kind 'joined",
    )
    await run(groups[0], 'k', s => s.best.join(8))
    for (const group of await everywhere(copies)) expect((await group.at('k').ask.read()).best).toBe(8)
  })
})

const prefilled = behavior(import.meta, {
  name: 'prefilled',
  state() {
    const state = mergeable({ tags: set<string>(), title: register(''), stock: map(counter), body: text() })
    fill(state, { tags: ['new', 'draft'], title: 'untitled', stock: { tea: 5 }, body: 'Dear ' })
    return state
  },
  handlers: {
    publish: ctx => void ctx.state.tags.delete('draft'),
    write: (ctx, words: string) => ctx.state.body.insert(5, words),
    clear: ctx => clear(ctx.state),
    read: ctx => plain(ctx.state),
  },
  options: { read: { readonly: true } },
})

test('what state() has put into the fields can be changed, and stays in other keys', async () => {
  await withCopies(prefilled, {}, async copies => {
    const { groups, isolate, sleep } = copies
    const first = await groups[2].at('untouched').ask.read()
    const heal = isolate('c')
    await sleep(1_500)
    await groups[0].at('published').ask.publish()
    await groups[0].at('cleared').ask.clear()
    await groups[0].at('written').ask.write('Ann')
    await groups[2].at('written').ask.write('Bob')
    heal()
    await sleep(25_000) // empty keys are forgotten meanwhile
    const bodies = new Set<string>()
    for (const group of await everywhere(copies)) {
      expect(await group.at('untouched').ask.read()).toEqual(first)
      expect(await group.at('published').ask.read()).toEqual({ ...first, tags: ['new'] })
      expect(await group.at('cleared').ask.read()).toEqual({ tags: [], title: '', stock: {}, body: '' })
      bodies.add((await group.at('written').ask.read()).body)
    }
    expect([...bodies]).toEqual([expect.stringMatching(/^Dear (AnnBob|BobAnn)$/)])
  })
})

test('a field that all keys would share is refused', async () => {
  const tags = set<string>()
  const sharing = behavior(import.meta, {
    name: 'sharing',
    state: () => mergeable({ tags }),
    handlers: { size: ctx => ctx.state.tags.size },
  })
  await simulate(1, async sim => {
    sim.on('spawnFailed', () => {})
    await expect(sim.spawn(available(sharing, { durable: false }))).rejects.toThrow("'tags' is used twice")
  })
})

test('a change of what plain() has returned does not change the state', async () => {
  await withCopies(box, {}, async ({ groups: [group] }) => {
    await run(group, 'k', s => {
      s.prices.value = new Map([['tea', 1]])
      s.prices.value.set('coffee', 2)
      s.names.join(new Set(['ann']))
      const { prices, names } = plain(s as State)
      expect(prices.get('coffee')).toBe(2)
      prices.clear()
      names.clear()
    })
    await run(group, 'k', s => plain(s as State).prices.delete('tea'))
    const { prices, names } = await group.at('k').ask.read()
    expect([[...prices.keys()], [...names]]).toEqual([['tea', 'coffee'], ['ann']])
  })
})

test('objects in a set are one item, whatever the order of their properties', async () => {
  await withCopies(box, {}, async copies => {
    const [a, b] = copies.groups
    await run(a, 'k', s => s.tags.add({ x: 1, y: 2 } as never))
    await run(b, 'k', s => s.tags.add({ y: 2, x: 1 } as never))
    await copies.sleep(1_000)
    for (const group of copies.groups) expect((await group.at('k').ask.read()).tags).toEqual([{ x: 1, y: 2 }])
  })
})
