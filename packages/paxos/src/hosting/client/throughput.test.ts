import { expect, test } from 'vitest'
import { Throughput } from './throughput.ts'

/** `rate` calls a ms are answered, for so many ms. */
function run(throughput: Throughput, isCrowded: boolean, rate: number, from: number, to: number, window = 50): void {
  for (let now = from; now <= to; now += 50) {
    for (let n = 0; n < rate * 50; n++) throughput.answered()
    throughput.measure(isCrowded, now, window)
  }
}

test('it is known how long calls would wait, and only while many wait', () => {
  const throughput = new Throughput()
  run(throughput, true, 1, 0, 1_000)
  expect(throughput.msFor(5_000)).toBeCloseTo(5_000, -2)
  run(throughput, false, 0.1, 1_050, 1_100)
  expect(throughput.msFor(20_000)).toBe(0)
})

test('few calls, or a time without any answer, say nothing of what a group can do', () => {
  const throughput = new Throughput()
  run(throughput, false, 0.1, 0, 1_000)
  expect(throughput.msFor(50_000)).toBe(0)
  run(throughput, true, 10, 1_050, 2_000)
  run(throughput, true, 0, 2_050, 6_000)
  expect(throughput.msFor(30_000)).toBeCloseTo(3_000)
})

test('a crowd that a change of leaders has left behind does not make the group look slow', () => {
  const throughput = new Throughput()
  run(throughput, false, 1, 0, 1_000)
  run(throughput, true, 0, 1_050, 1_800)
  run(throughput, true, 1, 1_850, 2_400)
  expect(throughput.msFor(1_000)).toBeCloseTo(1_000)
})

test('nor does one slow round trip', () => {
  const throughput = new Throughput()
  run(throughput, true, 20, 0, 0)
  run(throughput, true, 0, 50, 350)
  run(throughput, true, 20, 400, 400)
  expect(throughput.msFor(20_000)).toBe(0)
})

test('nor do two in a row; a group that stays slow is known after a second', () => {
  const throughput = new Throughput()
  run(throughput, true, 3, 0, 600, 1_024)
  expect(throughput.msFor(20_000)).toBe(0)
  run(throughput, true, 3, 650, 1_050, 1_024)
  expect(throughput.msFor(3_000)).toBeCloseTo(1_000)
})
