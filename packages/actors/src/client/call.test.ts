import { expect, test } from 'vitest'
import { encodeArguments, retryDelayOf } from './call.ts'
import { type CallError, failure } from './failure.ts'

const unavailable = (ran: 'no' | 'unknown'): CallError => failure('node-lost', 'gone', ran, 503)

test.for<[what: string, CallError, isMadeAgain: boolean]>([
  ['there was no answer', failure('unreachable', 'nobody'), true],
  ['it has not run, and may run later', unavailable('no'), true],
  ['nobody knows whether it has run', unavailable('unknown'), false],
  ['its time was over', failure('expired', 'late', 'no', 504), false],
  ['its handler failed', failure('fault', 'oh', 'yes', 500), false],
  ['it was refused', failure('sold-out', 'no lamps', 'yes', 409), false],
  ['it came too often', failure('too-many-requests', 'wait', 'no', 429), true],
  ['this side of a split network lacks what was seen', failure('behind', 'later', 'no', 409), true],
  ['its body stalled', failure('request-timeout', 'silent', 'no', 408), true],
  ['its file was cut off', failure('interrupted', 'cut', 'unknown', 409), true],
  ['a handler says that it was interrupted', failure('interrupted', 'lunch', 'yes', 409), false],
  ['a handler says that somebody is behind', failure('behind', 'run', 'yes', 409), false],
  ['a handler says that it came too often', failure('too-many-requests', 'wait', 'yes', 429), false],
])('made again where %s', ([, error, isMadeAgain]) => {
  expect(retryDelayOf(error, 0, 0) !== undefined).toBe(isMadeAgain)
  expect(retryDelayOf(error, 3, 0) !== undefined).toBe(isMadeAgain)
})

test('made again at once where its headers were refused, as the next ones are fresh; but only once', () => {
  const error = failure('unauthorized', 'who?', 'no', 401)
  expect([retryDelayOf(error, 0, 1), retryDelayOf(error, 1, 1)]).toEqual([0, undefined])
})

test('pauses grow, and are no shorter than the gateway wants them', () => {
  const pauses = [0, 1, 2, 3].map(tries => retryDelayOf(failure('unreachable', 'nobody'), tries, 0.5))
  expect(pauses).toEqual([75, 150, 300, 600])
  expect(retryDelayOf(Object.assign(unavailable('no'), { retryAfter: 2 }), 0, 0)).toBe(2_000)
})

test('arguments are a list, but for bytes that are all of them', () => {
  const bytes = Uint8Array.of(1, 2)
  expect(encodeArguments([bytes])).toEqual([bytes, 'application/octet-stream'])
  expect(encodeArguments([bytes, 1])).toEqual(['[{"$bytes":"AQI="},1]', 'application/json'])
  expect(encodeArguments([])).toEqual(['[]', 'application/json'])
  expect(() => encodeArguments([() => 1])).toThrow(TypeError)
})
