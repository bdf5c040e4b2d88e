// The arguments of calls between nodes, as they are and as they should not be.
import { describe, expect, test } from 'vitest'
import { callNames } from '../../core/thread/call-table.ts'
import { callSchemas } from '../../core/thread/cluster-part.ts'
import { snapshotSchema, errorSchema, type CallSchema, subscribersSchema } from '../../core/thread/call-schemas.ts'
import { packError, TroupeError } from '../../core/errors.ts'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import { Moment, ThreadNumber } from '../../core/values/local-numbers.ts'
import { systemSerializers } from '../../core/thread/serializers.ts'
import { BadFrame } from './wire-bytes.ts'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'
import { SchemaValidator } from './wire-schemas.ts'
import { wireNames } from './wire-tables.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'

const table = (): SharedTable => SharedTable.create({ entries: 64, units: 4096 })
const protocols = table()
const places = new ThreadIds({ id: 'a~1', places: RemoteThreads.create(64) })
const codec = new Codec(
  table(),
  systemSerializers,
  undefined,
  wireNames(places, protocols, () => 0),
)
const forms = new SchemaValidator(systemSerializers)
const check = (form: CallSchema, value: unknown) => () => {
  const { bytes, start, end } = codec.packWire(value)
  forms.check(form, bytes, start, end, { place: () => true, protocol: text => text === protocol }, 24)
}
const protocol = JSON.stringify({ name: 'x', version: 1, methods: ['m'] })
const behavior = [{ name: 'x' }, protocol]
const composed = [{ name: 'cached', options: [{ ttl: 5 }], inner: { name: 'x' } }, protocol]
const formOf = (name: string): CallSchema => callSchemas[callNames.indexOf(name)]!
const [spawn, move, find, spoken, childFault, piped] = 'spawn move find spoken childFault piped'.split(' ').map(formOf)
const thread = (): ThreadNumber => new ThreadNumber(0)
const at = new Moment(5)
const error = new TroupeError('odd', 'something')

describe('what is right passes', () => {
  test.each<[string, CallSchema, unknown]>([
    ['a spawn', spawn!, [behavior, 1, 1, { any: [thing()] }, undefined, undefined, undefined]],
    ['one of a composed behavior, with a name', spawn!, [composed, 1, 1, undefined, undefined, 'name', true]],
    ['a text that looks like a mark', find!, ['\0k']],
    ['half a surrogate', find!, ['\ud800']],
    ['threads', spoken!, [[thread(), thread()], []]],
    ['baggage of an actor', snapshotSchema, [behavior, undefined, 3, 0, 0]],
    [
      'all that it may take along',
      snapshotSchema,
      [
        ...[behavior, undefined, 3, 0, 0, true, 'init', undefined, 'name', [new Moment(4)], undefined, undefined],
        {
          timers: [[1, 'm', [1], undefined, at, true, false]],
          watching: [],
          calls: [[1], ['m', []]],
          heard: [['a', 2]],
          origin: new Moment(2),
        },
      ],
    ],
    ['who knows an actor', subscribersSchema, [thread()]],
    ['an error', errorSchema, packError(error)],
  ])('%s', (_, form, value) => {
    expect(check(form, value)).not.toThrow()
  })
})
function thing(): unknown {
  return new Map([[1, new Date(5)]])
}

describe('what is not is refused', () => {
  test.each<[string, CallSchema, unknown]>([
    ['a primitive', find!, 5],
    ['an object instead of a list', find!, { 0: 'name' }],
    ['a Map', find!, new Map([[0, 'name']])],
    ['a number as a text', find!, [5]],
    ['too many', find!, ['a', 'b']],
    ['too few', find!, []],
    ['no ref', move!, ['a', thread(), at]],
    ['a moment as a thread', spoken!, [[at], []]],
    ['a number as a thread', spoken!, [[5], []]],
    ['a list in a list', spoken!, [[[thread()]], []]],
    ['a negative serial', spawn!, [behavior, 1, -1, undefined, undefined, undefined, undefined]],
    ['a serial that is none', spawn!, [behavior, 1, Number.NaN, undefined, undefined, undefined, undefined]],
    [
      'a module to be loaded',
      spawn!,
      [[{ name: 'x', url: 'file:///x' }, protocol], 1, 1, 0, undefined, undefined, undefined],
    ],
    ['a protocol that is not admitted', spawn!, [[{ name: 'x' }, 'y'], 1, 1, 0, undefined, undefined, undefined]],
    ['a behavior without a protocol', spawn!, [[{ name: 'x' }], 1, 1, 0, undefined, undefined, undefined]],
    [
      'a wrapper without an inner behavior',
      spawn!,
      [[{ name: 'x', options: [] }, protocol], 1, 1, 0, undefined, undefined, undefined],
    ],
    ['a text as an error', childFault!, [thread(), 'wrong']],
    ['a call without arguments', piped!, [thread(), 0, 'm']],
    ['baggage of a thread of one process', snapshotSchema, [undefined, 3, 3, 0, 0]],
    [
      'timers that are none',
      snapshotSchema,
      [
        behavior,
        undefined,
        3,
        0,
        0,
        true,
        0,
        undefined,
        'n',
        [],
        [],
        [],
        { timers: [5], watching: [], calls: [], heard: [] },
      ],
    ],
    ['an error of another kind', errorSchema, { ...packError(error), kind: 'error' }],
    ['an error with more to it', errorSchema, { ...packError(error), url: 'file:///x' }],
  ])('%s', (_, form, value) => {
    expect(check(form, value)).toThrow(BadFrame)
  })
})
