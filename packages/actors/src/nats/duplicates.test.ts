import fc from 'fast-check'
import { expect, test } from 'vitest'
import { countStored, nextSpan, type SentBody, type EmittingTurn } from './duplicates.ts'

/** One sender's messages in a stream that others write to as well. */
class Stream {
  messages: SentBody[] = []
  requests = 0

  get #last(): SentBody | { seq: 0; number: 0 } {
    return this.messages.at(-1) ?? { seq: 0, number: 0 }
  }
  async has(...queue: EmittingTurn[]): Promise<boolean> {
    const history = (seq: number): Promise<SentBody | undefined> => {
      this.requests++
      return Promise.resolve(this.messages.find(message => message.seq >= seq))
    }
    return (await countStored(queue, this.#last, history)) > 0
  }
  /** With `storedAt`, as release 8 does. */
  add(turns: readonly EmittingTurn[], storedAt?: number): void {
    const span = storedAt === undefined ? nextSpan(turns, this.#last) : undefined
    const bytes = Buffer.concat(turns.flatMap(({ events }) => events))
    this.messages.push({ seq: this.#last.seq + 3, number: turns.at(-1)!.number, span, bytes, storedAt: storedAt ?? 0 })
  }
}
const turn = (number: number, logTime: number | undefined, event = 'same'): EmittingTurn => ({
  number,
  logTime,
  events: [Buffer.from(event)],
})

test('after any restores, a turn counts as stored exactly if it is, whether log time jumps ahead or not', async () => {
  const step = fc.oneof(fc.constant('emit'), fc.constant('repeat'), fc.nat())
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 60, size: 'max' }), fc.boolean(), async (steps, lags) => {
      const stream = new Stream()
      const backups: EmittingTurn[][] = [[]]
      let log: EmittingTurn[] = []
      for (const [now, one] of steps.entries()) {
        if (one === 'emit') {
          const { number = 0, logTime = 0 } = log.at(-1) ?? {}
          const next = turn(number + 1 + (now % 2), lags ? logTime + 1 + Math.sqrt(now + 0.37) : now + 1)
          expect(await stream.has(next)).toBe(false)
          stream.add([next])
          backups.push((log = [...log, next]))
        } else if (one === 'repeat') for (const old of log) expect(await stream.has(old)).toBe(true)
        else log = backups[one % backups.length]!
      }
    }),
  )
})

test('a restored actor whose clock is behind loses nothing', async () => {
  const stream = new Stream()
  for (let number = 1; number <= 10; number++) stream.add([turn(number, number * 1_000)])
  const restored = [turn(3, 2_001), turn(4, 2_002)]
  for (const one of restored) {
    expect(await stream.has(one)).toBe(false)
    stream.add([one])
  }
  for (const one of [turn(2, 2_000), ...restored]) expect(await stream.has(one)).toBe(true)
})

test('a repeat is known behind a restored turn with a higher number and an earlier time', async () => {
  const stream = new Stream()
  stream.add([turn(1, 900)])
  stream.add([turn(3, 100)])
  expect(await stream.has(turn(1, 900))).toBe(true)
})

test('a restored turn is new although its time lies between those of a batch', async () => {
  const stream = new Stream()
  stream.add([turn(1, 100), turn(2, 900)])
  expect(await stream.has(turn(2, 101))).toBe(false)
})

test('a new turn, and a repeat of the last batch, cost no request', async () => {
  const stream = new Stream()
  stream.add([turn(1, 5), turn(2, 5), turn(4, 6)])
  expect([await stream.has(turn(2, 5)), await stream.has(turn(5, 6))]).toEqual([true, false])
  expect(stream.requests).toBe(0)
})

test('a repeat is not stored again where the stream has dropped the original', async () => {
  const stream = new Stream()
  for (const number of [1, 2, 3]) stream.add([turn(number, number)])
  stream.messages.splice(0, 2)
  expect(await stream.has(turn(1, 1), turn(2, 2), turn(3, 3))).toBe(true)
  expect(await stream.has(turn(2, 1.5), turn(3, 1.6))).toBe(false) // restored
})

test('messages of release 8 are judged by the server’s clock and their content', async () => {
  const stream = new Stream()
  for (const number of [1, 2, 3]) stream.add([turn(number, undefined, `event ${number}`)], 10_000)
  expect(await stream.has(turn(2, undefined))).toBe(true)
  expect(await stream.has(turn(2, 9_999, 'event 2'))).toBe(true)
  expect(await stream.has(turn(2, 10_500, 'event 2'))).toBe(true) // the log's clock is ahead
  expect(await stream.has(turn(2, 9_000, 'restored'))).toBe(false)
  expect(await stream.has(turn(2, 20_000, 'event 2'))).toBe(false)
})
