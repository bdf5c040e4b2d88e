import { expect, test } from 'vitest'
import { Clock } from './clock.ts'

test('it counts from its origin and never goes back', () => {
  const clock = new Clock()
  let last = clock.now()
  expect(last).toBeGreaterThanOrEqual(0)
  for (let i = 0; i < 10_000; i++) {
    const now = clock.now()
    expect(now >= last).toBe(true)
    last = now
  }
})

test('two clocks of one origin agree to a tenth of a millisecond, also when one was made later', () => {
  const first = new Clock()
  const second = new Clock(first.origin)
  for (let i = 0; i < 100; i++) {
    const before = first.now()
    const between = second.now()
    const after = first.now()
    expect(between).toBeGreaterThan(before - 0.1)
    expect(between).toBeLessThan(after + 0.1)
  }
})

test('the wall clock is the machine’s', () => {
  const before = Date.now()
  const wall = new Clock().wall()
  expect(wall).toBeGreaterThanOrEqual(before)
  expect(wall).toBeLessThanOrEqual(Date.now())
})

/**
 * The machine sleeps for so many ms, as Linux shows it: of all clocks only the monotonic one, seen from the others,
 * falls behind.
 */
function sleepFor(ms: number): Disposable {
  const { now } = performance
  performance.now = () => now.call(performance) - ms
  return { [Symbol.dispose]: () => void (performance.now = now) }
}
/** The time of day is set, by so many ms. */
function setTimeOfDay(by: number): Disposable {
  const { now } = Date
  Date.now = () => now() + by
  return { [Symbol.dispose]: () => void (Date.now = now) }
}
const hr = (): number => Number(process.hrtime.bigint()) / 1e6
/**
 * Whether the clock has gone on by what has really passed since, however long the thread stands still between two
 * readings.
 */
function follow(clock: Clock): () => boolean {
  const earliest = hr()
  const from = clock.awake()
  const latest = hr()
  return () => {
    const least = hr() - latest
    const passed = clock.awake() - from
    return passed > least - 25 && passed < hr() - earliest + 25
  }
}

test.runIf(process.platform === 'linux')('it counts the time in which the machine sleeps, once for all threads', () => {
  const [first, others] = [new Clock(), new Clock()]
  const second = new Clock(first.origin)
  const isRight = follow(first)
  using _ = sleepFor(6_000)
  expect(isRight()).toBe(true)
  const before = first.now()
  expect(second.now()).toBeGreaterThan(before - 0.1)
  second.awake()
  expect(first.now()).toBeLessThan(before + 1_000) // it is not counted again
  expect(others.now()).toBeLessThan(0) // which has not looked yet
})

test('the time of day may be set: it counts no sleep that has not been, and misses none', () => {
  const clock = new Clock()
  const isRight = follow(clock)
  for (const by of [86_400_000, -86_400_000]) {
    using _ = setTimeOfDay(by)
    expect(isRight()).toBe(true)
  }
  if (process.platform !== 'linux') return
  // set back by as much as the machine has slept: only the uptime tells
  using _slept = sleepFor(6_000)
  using _set = setTimeOfDay(-6_000)
  expect(isRight()).toBe(true)
})

test('earliestWall stays behind a fake Date of another thread, and does not follow one ahead', () => {
  const faked = new Clock()
  const other = new Clock(faked.origin)
  const readWith = (by: number, read: () => number): number => {
    using _ = setTimeOfDay(by)
    return read()
  }
  expect(readWith(86_400_000, () => faked.earliestWall())).toBeLessThanOrEqual(Date.now())
  readWith(-86_400_000, () => faked.wall())
  expect(other.earliestWall()).toBeLessThanOrEqual(Date.now() - 86_400_000)
})
