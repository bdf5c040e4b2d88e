// The wire dialect: what only one process knows by number arrives as what the other one knows it by.
// That values arrive as a copy would is proved in test/values.conformance.test.ts.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { keyOf } from '../../core/frames/channel-frame.ts'
import { NotSendable, TroupeError } from '../../core/errors.ts'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import type { Packed } from '../../core/platform.ts'
import { Sealed, sealedSerializer } from '../../core/values/sealed.ts'
import { serializerKey, type Serializer } from '../../core/values/sendable.ts'
import { Moment, momentSerializer, ThreadNumber, threadNumberSerializer } from '../../core/values/local-numbers.ts'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'
import { wireNames } from './wire-tables.ts'
import { WireScan } from './wire-scan.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'

/** What holds numbers of all sorts, as refs and ends of channels do. */
class Mixed {
  readonly items: unknown[]
  constructor(items: unknown[]) {
    this.items = items
  }
}
let raised = 0
const mixedTravel: Serializer<Mixed> = {
  tag: 'mixed',
  wire: [
    'protocol',
    'channel',
    'place',
    'place or none',
    'moment',
    { least: 0, most: 9 },
    { oneOf: ['a', 'b'] },
    'true or absent',
  ],
  pack: ({ items }) => items,
  unpack(plain) {
    raised++
    return new Mixed(plain as unknown[])
  },
}
Object.defineProperty(Mixed.prototype, serializerKey, { value: mixedTravel })
const kinds = [
  mixedTravel,
  threadNumberSerializer,
  momentSerializer,
  sealedSerializer,
] as unknown as Serializer<unknown>[]

const table = (): SharedTable => SharedTable.create({ entries: 1024, units: 1 << 16 })
function node(id: string, now: number) {
  const [shapes, protocols, places] = [table(), table(), RemoteThreads.create(64)]
  const codec = new Codec(
    shapes,
    kinds,
    undefined,
    wireNames(new ThreadIds({ id, places }), protocols, () => now),
  )
  return { codec, protocols, places }
}
const bodyOf = ({ bytes, start, end }: Packed): Uint8Array => Uint8Array.from(bytes.subarray(start, end))

function pair() {
  const one = node('a~1', 1000)
  const two = node('b~1', 50)
  one.places.intern('c~1/7')
  one.places.intern('b~1/3')
  two.places.intern('x~1/1')
  one.protocols.intern('P')
  for (const text of ['Q', 'R']) two.protocols.intern(text)
  const far = 4096
  const value = {
    list: [new Mixed([0, keyOf(far, 5), far + 1, -1, 1200, 3, 'b'])],
    threads: [new ThreadNumber(2), new ThreadNumber(far)],
    when: [new Moment(1500), new Moment(Infinity)],
  }
  return { one, two, value: { ...value, again: [value.list[0], value.threads] } }
}
function expectArrived(two: ReturnType<typeof node>, body: Uint8Array): void {
  const made = two.codec.decode(body, 0, body.length, undefined) as ReturnType<typeof pair>['value']
  const place = (text: string): number => 4096 + two.places.intern(text)
  expect(made.list[0]!.items).toEqual([2, keyOf(place('c~1/7'), 5), 3, -1, 250, 3, 'b'])
  expect(two.protocols.text(2)).toBe('P')
  expect(made.threads.map(({ number }) => number)).toEqual([place('a~1/2'), place('c~1/7')])
  expect(made.when.map(({ at }) => at)).toEqual([550, Infinity])
  expect(made.again[0]).toBe(made.list[0])
  expect(made.again[1]).toBe(made.threads)
}

describe('the wire dialect', () => {
  test('says in words what is numbers of one process', () => {
    const { one, two, value } = pair()
    const body = bodyOf(one.codec.packWire(value))
    expect(Buffer.from(body).includes('c~1/7')).toBe(true)
    expectArrived(two, body)
  })

  test('is what a local body becomes, and nothing is raised on the way', () => {
    const { one, two, value } = pair()
    const local = Uint8Array.from(one.codec.encode(value))
    raised = 0
    const body = bodyOf(one.codec.transcode(local, 0, local.length))
    expect(raised).toBe(0)
    expectArrived(two, body)
    expect(bodyOf(one.codec.transcode(body, 0, body.length))).toEqual(body)
  })

  test('takes primitives and flat records, and needs no table of the sender', () => {
    const { one, two } = pair()
    for (const value of [5, 'short', undefined, 'long '.repeat(20), null, 2n ** 70n]) {
      const body = bodyOf(one.codec.packWire(value))
      expect(two.codec.decode(body, 0, body.length, undefined)).toBe(value)
    }
    const record = { kind: 'deposit', n: 5 }
    const target = new Uint8Array(256)
    for (let i = 0; i < 10; i++) one.codec.encode(record)
    one.codec.writeFlat(record, target, 8) // it learns the shape
    expect(one.codec.writeFlat(record, target, 8)).toBeGreaterThan(0)
    const body = bodyOf(one.codec.transcodeFlat(target, 8))
    expect(two.codec.decode(body, 0, body.length, undefined)).toEqual(record)
  })

  test('refuses what the other process would refuse', () => {
    const { one } = pair()
    expect(() => one.codec.packWire(Array.from({ length: 200_000 }, () => ({})))).toThrow(NotSendable)
    expect(() => one.codec.packWire(Array.from({ length: 65 }, () => /\p{L}/u))).toThrow(NotSendable)
  })
  test('packs nothing that the scan of another process refuses: that would end the link', () => {
    const { codec } = node('a~1', 0)
    const scan = new WireScan(kinds)
    const known = { place: () => true, protocol: () => true }
    let [packed, refused] = [0, 0]
    const tryOut = (pack: () => Packed): void => {
      try {
        const body = bodyOf(pack())
        scan.body(body, 0, body.length, known)
        packed++
      } catch (error) {
        if (!(error instanceof NotSendable)) throw error
        refused++
      }
    }
    const sealed = (value: unknown): Sealed => {
      const { bytes, start, end, sealed: within = 0 } = codec.packWire(value)
      return new Sealed(Uint8Array.from(bytes.subarray(start, end)), within + 1)
    }
    const leaves: ((i: number) => unknown)[] = [
      i => (1n << 64n) + BigInt(i),
      i => new RegExp('\\p'.repeat(3 * i)),
      i => Object.assign(new TroupeError('odd', ''), i % 5 === 4 ? { message: 5 } : {}),
      () => sealed([sealed(5)]),
    ]
    const holders: ((items: unknown[]) => unknown)[] = [
      items => items,
      items => new Set([new Set(items)]),
      items => sealed([sealed(items)]),
    ]
    const cases = fc.tuple(fc.constantFrom(...leaves), fc.nat(30), fc.constantFrom(...holders))
    fc.assert(
      fc.property(cases, ([leaf, many, hold]) => {
        const items = Array.from({ length: many }, (_, i) => leaf(i))
        tryOut(() => codec.packWire(hold(items)))
        const local = Uint8Array.from(codec.encode(items))
        tryOut(() => codec.transcode(local, 0, local.length))
      }),
    )
    tryOut(() => codec.packWire(new Set([new Set(Array.from({ length: 2500 }, (_, i) => leaves[0]!(i)))])))
    tryOut(() => codec.packWire(new Set(Array.from({ length: 65_000 }, () => ({})))))
    expect(Math.min(packed, refused)).toBeGreaterThan(10)
  })
})

test('a last field that is `true or absent` arrives as it was sent, and any other value is refused', () => {
  const { one, two } = pair()
  const lastItems = (...last: unknown[]): unknown[] => {
    const body = bodyOf(one.codec.packWire(new Mixed([0, keyOf(1, 5), 1, -1, 1200, 3, 'b', ...last])))
    new WireScan(kinds).body(body, 0, body.length, { place: () => true, protocol: () => true })
    return (two.codec.decode(body, 0, body.length, undefined) as Mixed).items.slice(7)
  }
  expect([lastItems(), lastItems(true)]).toEqual([[], [true]])
  expect(() => lastItems(false)).toThrow('a flag that is not true')
})
