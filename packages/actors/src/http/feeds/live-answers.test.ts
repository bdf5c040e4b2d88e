import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { LiveAnswers } from './live-answers.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function counter() {
  let value = 0
  let isArmed = false
  const answers = new LiveAnswers(() => (isArmed = true), String)
  /** The read sees the value at once, and its answer takes `ms`. */
  const prepare = (question: string, ms: number) => {
    const read = (): Promise<string> => {
      const seen = String(value)
      return new Promise(resolve => setTimeout(resolve, ms, seen))
    }
    return answers.prepare(question, read, undefined)
  }
  const follow = (question: string, ms: number): unknown[] => {
    const seen: unknown[] = []
    void prepare(question, ms).then(start => start(({ data }) => seen.push(data)))
    return seen
  }
  const add = (): void => {
    value++
    if (!isArmed) return
    isArmed = false
    answers.changed()
  }
  return { prepare, follow, add }
}

test('a change during a slow first read is not lost when another read has dealt with it', async () => {
  const { follow, add } = counter()
  const [fast, slow] = [follow('fast', 1), follow('slow', 1_000)]
  await vi.advanceTimersByTimeAsync(100)
  add()
  await vi.runAllTimersAsync()
  expect({ fast, slow }).toEqual({ fast: ['0', '1'], slow: ['0', '1'] })
})

test('an answer stays live when its last subscriber leaves as the next one comes', async () => {
  const { prepare, add } = counter()
  const first = prepare('n', 1)
  await vi.runAllTimersAsync()
  const leave = (await first)(() => {})
  const start = await prepare('n', 1)
  leave()
  add()
  const seen: unknown[] = []
  start(({ data }) => seen.push(data))
  await vi.runAllTimersAsync()
  expect(seen).toEqual(['0', '1'])
})

test('a slow read does not delay the others', async () => {
  const { follow, add } = counter()
  const fast = follow('fast', 1)
  follow('slow', 1_000)
  await vi.runAllTimersAsync()
  for (let n = 0; n < 3; n++) {
    add()
    await vi.advanceTimersByTimeAsync(100)
  }
  expect(fast).toEqual(['0', '1', '2', '3'])
})
