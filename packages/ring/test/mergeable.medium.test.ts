// The three laws of merging, with states as they come about; that a state travels as plain data; and what it costs.
/* oxlint-disable vitest/expect-expect -- a property throws */
import { deepStrictEqual } from 'node:assert'
import { deserialize, serialize } from 'node:v8'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { broken } from '../src/mergeable/joining.ts'
import {
  fullStateOf,
  changesOf,
  counter,
  joining,
  map,
  mergeable,
  packState,
  type DeltaWire,
  plain,
  register,
  set,
  sweep,
  mergeInto,
  combineStates,
  unpackState,
  attachWriter,
} from '../src/mergeable/mergeable.ts'
import { copyOf, hasSeen, type VersionVector } from '../src/mergeable/version-vector.ts'

const make = () =>
  mergeable({
    likes: counter(),
    title: register(''),
    tags: set<string>(),
    stock: map(counter),
    notes: map(register<number>),
  })
type State = ReturnType<typeof make>
function copy(id: string, from: readonly DeltaWire[] = []): State & object {
  const state = make()
  let last = 0
  attachWriter(state, { id, next: () => ++last, now: () => last, seen: new Map(), over: new Map() })
  for (const part of from) mergeInto(state, structuredClone(part))
  return state
}
/** All of it, in an order that says nothing about how it came to be so. */
function inOrder(value: unknown): unknown {
  if (value instanceof Map)
    return [...value]
      .map(([key, item]) => [key, inOrder(item)] as const)
      .toSorted(([a], [b]) => (String(a) < String(b) ? -1 : 1))
  if (Array.isArray(value))
    return value.map(inOrder).toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
  if (typeof value === 'object' && value !== null) return inOrder(new Map(Object.entries(value)))
  return value
}
const joined = (...parts: DeltaWire[]): DeltaWire => structuredClone(fullStateOf(copy('nobody', parts)))

const change = fc.record({ what: fc.nat(8), key: fc.constantFrom('x', 'y'), by: fc.integer({ min: -3, max: 9 }) })
function apply(state: State, { what, key, by }: { what: number; key: string; by: number }): void {
  if (what === 0) state.likes.add(by)
  else if (what === 1) state.likes.clear()
  else if (what === 2) state.title.value = `${by}`
  else if (what === 3) state.tags.add(key)
  else if (what === 4) state.tags.delete(key)
  else if (what === 5) state.stock.at(key).add(by)
  else if (what === 6) state.stock.delete(key)
  else if (what === 7) state.notes.at(key).value = by
  else state.notes.delete(key)
}

test('either way round, whichever two come first, and twice: the same', () => {
  const three = fc.tuple(fc.array(change), fc.array(change), fc.array(change), fc.array(change))
  fc.assert(
    fc.property(three, ([before, ...after]) => {
      const start = copy('start')
      for (const c of before) apply(start, c)
      const [a, b, c] = after.map((changes, n) => {
        const state = copy(`w${n}`, [fullStateOf(start)])
        for (const change of changes) apply(state, change)
        return structuredClone(fullStateOf(state))
      }) as [DeltaWire, DeltaWire, DeltaWire]
      deepStrictEqual(inOrder(joined(a, b)), inOrder(joined(b, a)))
      deepStrictEqual(plain(copy('x', [a, b, c])), plain(copy('y', [c, a, b])))
      deepStrictEqual(inOrder(joined(joined(a, b), c)), inOrder(joined(a, joined(b, c))))
      deepStrictEqual(inOrder(joined(a, a)), inOrder(joined(a)))
    }),
    { numRuns: 200 },
  )
})

test('a join that breaks a law is found, with the values that break it', () => {
  expect(broken(Math.max, [0, 3, 7])).toBeUndefined()
  expect(broken((a, b) => a + b, [0, 3])).toBe('joined with itself a value must stay as it is: 3')
  expect(broken((a: number) => a, [0, 3])).toBe('either way round it must be the same: 0, 3')
  expect(broken((a: number, b: number) => (a === b ? a : Math.abs(a - b)), [1, 2, 4])).toBe(
    'whichever two come first, it must be the same: 1, 1, 4',
  )
})

test('a copy of an older version passes on what it does not know, and has it when it is newer itself', () => {
  const highest = joining('highest', Math.max)
  const older = () => mergeable({ likes: counter() })
  const newer = () => mergeable({ likes: counter(), tags: set<string>(), stock: map(counter), best: highest(0) })
  const written = <S extends object>(state: S, id: string): S => {
    let last = 0
    attachWriter(state, { id, next: () => ++last, now: () => 0, seen: new Map(), over: new Map() })
    return state
  }
  const [a, b, c] = [written(newer(), 'a'), written(older(), 'b'), written(newer(), 'c')]
  a.tags.add('x')
  a.tags.add('y')
  a.stock.at('tea').add(3)
  a.best.join(7)
  mergeInto(b, structuredClone(changesOf(a)!))
  a.tags.delete('y')
  a.best.join(9)
  mergeInto(b, structuredClone(changesOf(a)!))
  b.likes.add(1)
  mergeInto(c, structuredClone(fullStateOf(b)))
  const shown = { likes: 1, tags: ['x'], stock: { tea: 3 }, best: 9 }
  deepStrictEqual(plain(c), shown)
  const upgraded = written(newer(), 'b')
  mergeInto(upgraded, structuredClone(fullStateOf(b)))
  deepStrictEqual(plain(upgraded), shown)
  const other = mergeable({ likes: register(0) })
  expect(() => mergeInto(other, fullStateOf(b))).toThrow('likes is a register here, and a counter elsewhere')
})

test('without a host a state keeps nothing of what has gone', () => {
  const state = mergeable({ tags: set<string | number>(), stock: map(counter) })
  for (let n = 0; n < 5_000; n++) {
    state.tags.add(n)
    state.tags.delete(n)
  }
  const held = state.stock.at('held')
  for (let n = 0; n < 5_000; n++) {
    state.stock.at(`${n}`).add(1)
    state.stock.delete(`${n}`)
  }
  held.add(1)
  state.stock.at('held').add(1)
  expect(plain(state).stock).toEqual({ held: 2 })
  for (const tag of ['b', 2, 'a', 10]) state.tags.add(tag)
  expect(plain(state).tags).toEqual([2, 10, 'a', 'b'])
  expect(serialize(fullStateOf(state)).length).toBeLessThan(500)
  expect(changesOf(state)).toBeUndefined()
  state.stock.at('__proto__').add(1)
  expect(Object.entries(plain(state).stock)).toEqual([
    ['__proto__', 1],
    ['held', 2],
  ])
})

test('after 100,000 changes and 1,000 deletions a state is as large as what it shows', () => {
  const states = ['a', 'b', 'c'].map(id => copy(id))
  const seen: VersionVector[] = []
  const meet = (): void => {
    const parts = states.map(state => deserialize(serialize(changesOf(state) ?? fullStateOf(state))) as DeltaWire)
    states.forEach((state, n) => parts.forEach((part, from) => from !== n && mergeInto(state, part)))
  }
  for (let n = 0; n < 100_000; n++) {
    const state = states[n % 3]!
    if (n % 4 === 0) state.likes.add(1)
    else if (n % 4 === 1) state.tags.add(`tag ${n % 50}`)
    else if (n % 4 === 2) state.stock.at(`sku ${n % 1_010}`).add(1)
    else state.title.value = `title ${n}`
    if (n % 100 === 0) meet()
  }
  meet()
  const size = (): number => serialize(fullStateOf(states[0]!)).length
  for (const sku of states[0]!.stock.keys().slice(0, 1_000)) states[0]!.stock.delete(sku)
  meet()
  for (const state of states) seen.push(copyOf(fullStateOf(state).seen))
  states.forEach(state => sweep(state, (writer, event) => hasSeen(seen['abc'.indexOf(writer)]!, ...event)))
  const swept = size()
  const shown = serialize(plain(states[0]!)).length
  expect(swept).toBeLessThan(shown + 6_000)
  deepStrictEqual(plain(states[1]!), plain(states[0]!))
  expect(plain(states[0]!).likes).toBe(25_000)
})

test('several states are merged as one, and each can still be changed and sent by itself', () => {
  const states = ['a', 'b'].map(id => {
    const parts = [mergeable({ likes: counter() }), mergeable({ likes: counter() })] as const
    const all = combineStates([
      [parts[0], name => name],
      [parts[1], name => `other ${name}`],
    ])
    let last = 0
    attachWriter(all, { id, next: () => ++last, now: () => 0, seen: new Map(), over: new Map() })
    return { parts, all }
  })
  const [a, b] = states as [(typeof states)[0], (typeof states)[0]]
  a.parts[0].likes.add(1)
  b.parts[1].likes.add(2)
  mergeInto(a.all, structuredClone(changesOf(b.all)!))
  mergeInto(b.all, structuredClone(changesOf(a.all)!))
  for (const { parts, all } of states) {
    expect(plain(all as State)).toEqual({ likes: 1, 'other likes': 2 })
    expect(parts.map(part => plain(unpackState(packState(part)) as unknown as State))).toEqual([
      { likes: 1 },
      { likes: 2 },
    ])
  }
})

test('sums beyond 2^53 give the same value in whatever order they come', () => {
  const parts = [Number.MAX_SAFE_INTEGER, 2, -Number.MAX_SAFE_INTEGER].map((by, n) => {
    const state = copy(`w${n}`)
    state.likes.add(by)
    return fullStateOf(state)
  })
  expect([parts, [parts[0]!, parts[2]!, parts[1]!]].map(order => copy('x', order).likes.value)).toEqual([2, 2])
})

test('a like costs some 100 bytes at rest', () => {
  const post = mergeable({ likes: counter() })
  attachWriter(post, { id: 'a.7f3c', next: () => 5, now: () => 0, seen: new Map(), over: new Map() })
  post.likes.add(1)
  const { fields } = fullStateOf(post)
  const bytes = serialize(fields).length
  expect(bytes).toBeLessThan(100)
})
