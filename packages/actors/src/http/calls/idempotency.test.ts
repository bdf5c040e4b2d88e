import { expect, test } from 'vitest'
import { Idempotency } from './idempotency.ts'

function setUp(maxKeys = Infinity) {
  const state = { now: 0, runs: 0 }
  const idempotency = new Idempotency(maxKeys, () => state.now)
  /** Gives the number of the run that has made the answer, or the code of the refusal. */
  const call = (id: string, bytes = 0): Promise<unknown> =>
    idempotency
      .once({
        id,
        input: { digest: { value: '' }, arguments: () => expect.unreachable(), skip: async () => {} },
        isRepeat: false,
        isSafe: false,
        run: async () => ({ answer: { status: ++state.runs, headers: {}, body: 'x'.repeat(bytes) }, isFinal: true }),
      })
      .then(
        answer => answer.status,
        (error: { code: string }) => error.code,
      )
  return { state, call }
}

test('a key outlasts its answer, for 5 minutes', async () => {
  const { state, call } = setUp()
  expect(await call('first')).toBe(1)
  for (let n = 0; n < 11_000; n++) await call(`${n}`)
  state.now = 299_999
  expect([await call('first'), await call('1000')]).toEqual(['in-doubt', 1_002])
  state.now = 330_000
  expect(await call('first')).toBe(11_002)
})

test('large answers do not push small ones out', async () => {
  const { call } = setUp()
  await call('small', 10)
  for (let n = 0; n < 40; n++) await call(`${n}`, 2 ** 20)
  expect([await call('small'), await call('0'), await call('39')]).toEqual([1, 'in-doubt', 41])
})

test('when no more keys fit, new ones are refused, and none is forgotten', async () => {
  const { state, call } = setUp(2)
  expect([await call('a'), await call('b'), await call('c'), await call('a')]).toEqual([1, 2, 'too-many-calls', 1])
  state.now = 300_000
  expect(await call('c')).toBe(3)
})
