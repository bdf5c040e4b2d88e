import { JetStreamApiError } from '@nats-io/jetstream'
import { expect, test } from 'vitest'
import { diagnose, isGone, isStoredAlready } from './refusals.ts'
import { FailureLog, Retries } from './retries.ts'

test.each([
  ['permanent', 400, 10109, 'invalid operation on sealed stream'],
  ['permanent', 400, 10113, 'account requires a stream config to have max bytes set'],
  ['permanent', 400, 19999, 'of a later server'],
  ['refused', 400, 10002, 'resource limits exceeded for account'],
  ['refused', 429, 10167, 'too many requests'],
  ['refused', 500, 10118, 'stream is offline'],
  ['refused', 503, 10008, 'JetStream system temporarily unavailable'],
  ['refused', 599, 19998, 'of a later server'],
  ['unanswered', 400, 10071, 'wrong last sequence: 7'],
])('%s: %i, error %i, %s', (kind, status, code, description) => {
  const error = new JetStreamApiError({ code: status, err_code: code, description })
  const expected = { kind, reason: `JetStream refuses: ${description} (error ${code})` }
  expect(diagnose(error)).toEqual(expected)
  expect(diagnose(new Error('wrapped by the client', { cause: error }))).toEqual(expected)
})

test.each([
  [10043, 'sequence 3 not found', true, false],
  [10057, 'no message found', true, false],
  [10057, 'stream store EOF', true, false],
  [10057, 'message delete not permitted', false, false],
  [10071, 'wrong last sequence: 7', false, true],
  [10164, 'wrong last sequence', false, false],
])(
  'JetStream error %i, %s: means that the message is gone (%s), or is stored already (%s)',
  (code, description, ...expected) => {
    const error = new JetStreamApiError({ code: 400, err_code: code, description })
    expect([isGone(error), isStoredAlready(error)]).toEqual(expected)
  },
)

test('ten minutes of refusals cost few requests and two lines; a later one is logged again', () => {
  const lines: string[] = []
  const retries = new Retries(new FailureLog(line => lines.push(line)), 2_000)
  let attempts = 0
  for (let now = 0; now < 600_000; attempts++) now += retries.failed('refused', 'full', now)
  expect(attempts).toBeLessThan(170)
  expect(lines).toEqual(['full', 'full'])
  retries.succeeded()
  expect(retries.failed('refused', 'full', 600_001)).toBeLessThanOrEqual(50)
  expect(lines).toHaveLength(3)
})

test('a missing answer is logged only if it lasts', () => {
  const lines: string[] = []
  const retries = new Retries(new FailureLog(line => lines.push(line)), 2_000)
  for (const now of [0, 1_999]) retries.failed('unanswered', 'silent', now)
  expect(lines).toEqual([])
  retries.failed('unanswered', 'silent', 2_000)
  expect(lines).toEqual(['silent'])
})
