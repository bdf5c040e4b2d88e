// Nodes of the last release must understand this working tree, and what they stored must open. So no name that they
// exchange or store may change. wire/released.json lists those names. If a test here fails after a rename, keep the old
// name in the type that is sent or stored. If one fails after an addition, raise the number in core/peers/release.ts.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { hasNats } from '../../packages/actors/test/fixtures/nats-server.ts'
import { covers, recordShapes, type Shape } from './cluster.ts'
import type { Released } from './pin.ts'
import { type Tables, tables } from './tables.ts'

const released = JSON.parse(readFileSync(new URL('released.json', import.meta.url), 'utf8')) as Released
/** A renamed field is missing from every run. A message that depends on timing may be missing from one. */
const MAX_RUNS = 3
/** What the last release sends only for still older ones, and does not read itself. Empty this at each release. */
const DROPPED_FIELDS: string[] = ['takesLog', 'takesPieces']
/** The calls that the last release takes only from still older ones. Empty this at each release, too. */
const DROPPED_CALLS: string[] = ['settleChannels']

test('calls between threads, and classes with an encoding of their own, keep their numbers', () => {
  const { calls, kinds } = tables()
  expect(calls.slice(0, released.calls.length)).toEqual(
    released.calls.map(name => (DROPPED_CALLS.includes(name) ? '-' : name)),
  )
  expect(kinds.slice(0, released.kinds.length)).toEqual(released.kinds)
})

test("Troupe's own behaviors keep their names, versions and handlers", () => {
  expect(tables().behaviors).toMatchObject(released.behaviors)
})

test.skipIf(!hasNats)('a cluster sends and stores every field that the last release does', async () => {
  let missing: Shape[] = released.shapes.map(shape => shape.split(' ').filter(field => !DROPPED_FIELDS.includes(field)))
  for (let run = 0; run < MAX_RUNS && missing.length > 0; run++) {
    const shapes = await recordShapes()
    missing = missing.filter(shape => !covers(shapes, shape))
  }
  expect(missing.map(shape => shape.join(' '))).toEqual([])
})

/** Lists what nodes exchange beyond the last release, although they have its protocol number. */
async function unnumberedAdditions(current: Tables, record: () => Promise<Shape[]>): Promise<string[]> {
  if (current.protocol > released.protocol) return []
  const known = [...released.shapes, ...released.occasional].map(shape => shape.split(' '))
  let added = (await record()).filter(shape => !covers(known, shape))
  for (let run = 1; run < MAX_RUNS && added.length > 0; run++) {
    const shapes = await record()
    added = added.filter(shape => covers(shapes, shape))
  }
  return [
    ...current.calls.slice(released.calls.length).filter(name => name !== '-'),
    ...current.kinds.slice(released.kinds.length),
    ...Object.keys(current.behaviors).filter(name => !(name in released.behaviors)),
    ...added.map(shape => shape.join(' ')),
  ]
}

test.skipIf(!hasNats)('nothing is added under the protocol number of a release', async () => {
  expect(await unnumberedAdditions(tables(), recordShapes)).toEqual([])
})

test('an added call or field is noticed under the released number, and allowed under the next', async () => {
  const grown = { ...released, calls: [...released.calls, 'newCall'] }
  const record = async (): Promise<Shape[]> => [['ballot'], ['ballot', 'newField']]
  expect(await unnumberedAdditions(grown, record)).toEqual(['newCall', 'ballot newField'])
  expect(await unnumberedAdditions({ ...grown, protocol: released.protocol + 1 }, record)).toEqual([])
})

test('a renamed field is noticed, also if another shape has its new name; an added field is allowed', () => {
  const shapes = [['slot', 'snapshot'], ['seat'], ['ballot', 'hash', 'value']]
  expect(covers(shapes, ['seat', 'snapshot'])).toBe(false)
  expect(covers(shapes, ['ballot', 'value'])).toBe(true)
})
