// What is sent arrives as it was, wherever its receiver stands: on this thread, on another one, in another process, and
// in the state of an actor that has moved. structuredClone is the measure, as all know it: for any graph of values the
// two agree but in what the tables below say, each line of which is a difference that we want.
import { Blob } from 'node:buffer'
import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { moved, node, NotSendable, type RefOf, shared, thread } from '@troupe/actors'
import { holder } from './fixtures/node-actors.ts'
import { TestCluster } from './fixtures/node-cluster.ts'
import { build, difference, elsewhere, everything, graph, type Look } from './value-graphs.ts'

let cluster: TestCluster
const actors: Partial<Record<'here' | 'thread' | 'process' | 'traveller', RefOf<typeof holder>>> = {}
beforeAll(async () => {
  cluster = await TestCluster.start('values', ['b'])
  actors.here = await cluster.a.spawn(holder, undefined, { on: thread(0) })
  actors.thread = await cluster.a.spawn(holder, undefined, { on: thread(1) })
  actors.process = await cluster.a.spawn(holder, undefined, { on: node('b') })
  actors.traveller = await cluster.a.spawn(holder, undefined, { on: thread(0) })
}, 60_000)
afterAll(() => cluster?.end())

/** Keeps the value in an actor on this thread, which then goes to another thread, to another process, and back. */
async function carried(value: unknown): Promise<unknown> {
  const ref = actors.traveller!
  await ref.ask.hold(value)
  await ref.move(thread(1))
  await ref.move(node('b'))
  await ref.move(thread(0))
  return ref.ask.held()
}
const ways = {
  'on this thread': (value: unknown) => actors.here!.ask.echo(value),
  'on another thread': (value: unknown) => actors.thread!.ask.echo(value),
  'in another process': (value: unknown) => actors.process!.ask.echo(value),
  'in the state of an actor that moves': carried,
}
const places = Object.keys(ways) as (keyof typeof ways)[]

test.each(places)('large, shared and moved bytes are as they were: %s', async place => {
  const bytes = Buffer.alloc(1_500_001, 'abcdefg')
  const given = Buffer.from(bytes)
  const arrived = (await ways[place]([bytes, shared(bytes), moved(given)])) as Buffer[]
  expect(arrived.map(copy => copy.equals(bytes))).toEqual([true, true, true])
  expect(given.length).toBe(0)
})

test('a message with shared bytes follows its actor to another node, as a copy', async () => {
  const ref = await cluster.a.spawn(holder, undefined, { on: thread(1) })
  const part = shared(Float64Array.of(1, 2, 3)).subarray(1)
  const move = { isDone: false }
  void ref.move(node('b')).then(() => (move.isDone = true))
  while (!move.isDone) expect(await ref.ask.echo({ part })).toEqual({ part })
  expect(((await ref.ask.echo(part)) as Float64Array).buffer).toBeInstanceOf(ArrayBuffer)
})

// ── any graph ───────────────────────────────────────────────────────────────────────────────────────────────────

/**
 * What structuredClone keeps of an object, as far as it agrees: errors lose their own properties there, and a Buffer
 * its class.
 */
const common: Look = {
  classOf(value) {
    if (value instanceof SuppressedError || value instanceof AggregateError) return Error.prototype
    const prototype: unknown = Object.getPrototypeOf(value)
    return prototype === Buffer.prototype ? Uint8Array.prototype : prototype
  },
  contents(value) {
    if (value instanceof DOMException) return [value.name, value.message, value.stack]
    if (value instanceof Error) return [value.message, value.stack]
    return everything.contents(value)
  },
}

test.each(places)('any values are as they were, and as structuredClone gives them: %s', async place => {
  const plain = graph.filter(nodes => !nodes.some(({ shape }) => shape === 'refusal' || shape === 'point'))
  await fc.assert(
    fc.asyncProperty(fc.array(plain, { minLength: 20, maxLength: 20 }), async graphs => {
      const value = graphs.map(nodes => build(nodes))
      const arrived = await ways[place](value)
      expect(difference(value, arrived)).toBeUndefined()
      expect(difference(structuredClone(value), arrived, common)).toBeUndefined()
    }),
    { numRuns: 15 },
  )
})

// ── where we differ from structuredClone ────────────────────────────────────────────────────────────────────────

/** What differs, a value that shows it, and what to look at: there, and here. */
const kept: [string, () => unknown, (value: any) => unknown, unknown, unknown][] = [
  ['own properties of errors', () => Object.assign(new Error('a'), { code: 'E' }), e => e.code, undefined, 'E'],
  ['the name of an error', () => Object.assign(new Error('a'), { name: 'Own' }), e => e.name, 'Error', 'Own'],
  ['the errors of an AggregateError', () => new AggregateError([1, 2]), e => e.errors, undefined, [1, 2]],
  [
    'both errors of a SuppressedError',
    () => new SuppressedError(1, 2, 'both'),
    e => [e instanceof SuppressedError, e.error, e.suppressed],
    [false, undefined, undefined],
    [true, 1, 2],
  ],
  ['the cause of a DOMException', () => new DOMException('a', { name: 'b', cause: 1 }), e => e.cause, undefined, 1],
  ['the class of a Buffer', () => Buffer.from('a'), bytes => Buffer.isBuffer(bytes), false, true],
  ['holes: they are undefined', () => Array(1), list => 0 in list, false, true],
  [
    'resizable buffers: their length is fixed',
    () => new ArrayBuffer(1, { maxByteLength: 2 }),
    b => b.resizable,
    true,
    false,
  ],
  ['the rest of a buffer that a view shows', () => new Uint8Array(9).subarray(2, 5), b => b.buffer.byteLength, 9, 3],
  [
    'two views of one buffer: each gets its own',
    () =>
      Array(2)
        .fill(new ArrayBuffer(1))
        .map(buffer => new Uint8Array(buffer)),
    ([a, b]) => a.buffer === b.buffer,
    true,
    false,
  ],
]
const refusedHere: [string, () => unknown, string, string][] = [
  ['instances, which lose their class', () => [new (class Socket {})()], '[0]', 'an instance of Socket'],
  ['classes derived from a Map, and the like', () => [new (class Own extends Map {})()], '[0]', 'an instance of Own'],
  [
    'named properties of a Map, which get lost',
    () => Object.assign(new Map(), { n: 1 }),
    '.n',
    'a named property of a Map',
  ],
  ['boxed primitives', () => ({ a: Object('a') }), '.a', 'a boxed string'],
  ['shared memory', () => new SharedArrayBuffer(1), '', 'a SharedArrayBuffer'],
  ["the platform's own classes", () => new Blob([]), '', 'an instance of Blob'],
]

describe('unlike structuredClone', () => {
  test.each(kept)('%s', async (_, make, look, there, here) => {
    expect(look(structuredClone(make()))).toEqual(there)
    for (const way of Object.values(ways)) expect(look(await way(make()))).toEqual(here)
  })

  test('proxies of plain data travel, as what they show', async () => {
    const proxy = new Proxy({ a: [1] }, {})
    expect(() => structuredClone(proxy)).toThrow('could not be cloned')
    for (const way of Object.values(ways)) expect(await way(proxy)).toEqual({ a: [1] })
  })

  test.each(refusedHere)('refused: %s', async (_, make, path, what) => {
    expect(() => structuredClone(make())).not.toThrow()
    for (const way of [ways['on this thread'], ways['on another thread'], ways['in another process']]) {
      const error = await way(make()).catch((reason: unknown) => reason)
      expect(error).toBeInstanceOf(NotSendable)
      expect(error).toMatchObject({ path, what })
    }
  })
})

// ── what programs send ──────────────────────────────────────────────────────────────────────────────────────────

/** Named groups have no prototype, and get that of any object. */
const asPlain: Look = { ...everything, classOf: value => everything.classOf(value) ?? Object.prototype }
const text = '\ufeff' + 'name;city\n'.repeat(20)
test.each<[string, unknown]>([
  ['a file that was saved with a byte order mark', { text, [text]: new Map([[text, new Error(text)]]) }],
  ['what match found', 't=1 user=ann'.match(/user=(?<user>\w+)/d)],
  ['all that matchAll found', [...'a1b2'.matchAll(/(?<letter>\w)(?<digit>\d)/g)]],
  ['rows with their columns, which hold themselves', cyclic()],
  ['an error of another realm', Object.assign(new elsewhere.TypeError('no such file'), { code: 'ENOENT' })],
  ['an abort', AbortSignal.abort().reason],
])('%s', async (_, value) => {
  for (const way of Object.values(ways)) expect(difference(value, await way(value), asPlain)).toBeUndefined()
})

function cyclic(): unknown {
  const rows: unknown[] & { columns?: string[]; first?: unknown } = ['\0', { a: 1 }]
  rows.push(rows)
  return Object.assign(rows, { columns: ['a'], first: rows[1], all: rows })
}
