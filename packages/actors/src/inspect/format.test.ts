import { expect, test } from 'vitest'
import { amount, bytes, count, describeMembers, duration, percent, relative, troupeVersion } from './format.ts'

test('a figure that is not known is a dash, and a small one is not zero', () => {
  for (const format of [amount, bytes, count, duration, percent]) expect(format(null)).toBe('–')
  expect([0, 0.0001, 0.004, 0.456].map(percent)).toEqual(['0 %', '<0.1 %', '0.4 %', '46 %'])
  expect([0, 0.001, 0.256, 12.34, 4210.4, 12_345].map(amount)).toEqual(['0', '<0.01', '0.26', '12.3', '4,210', '12.3K'])
})

test('a duration that rounds up takes the next unit', () => {
  const times = [0.04, 0.9999, 999.9, 59_990, 245_000, 3_599_900, 274_000_000]
  expect(times.map(duration)).toEqual(['40 µs', '1 ms', '1 s', '1 min', '4 min 5 s', '1 h', '3 d 4 h'])
})

test('a time is told from the clock of the cluster', () => {
  expect([5_000, 10_200, 130_000].map(time => relative(time, 10_000))).toEqual(['5 s ago', 'now', 'in 2 min'])
})

test('a node that has left is not missing, and one that has started again counts once', () => {
  const nodes = [
    { node: 'a', state: 'down' },
    { node: 'a', state: 'up' },
    { node: 'b', state: 'left' },
    { node: 'c', state: 'down' },
  ] as const
  expect(describeMembers(nodes)).toBe('1 of 2 nodes up')
})

test('a node is shown with a version of the packages, and not with the number of its protocol', () => {
  expect([0, 9, 10, 11, 12, 13, 14, 15, 16].map(troupeVersion)).toEqual([
    '',
    '0.2.0/0.3.0',
    '0.4.0',
    '0.5.0',
    '0.6.0',
    '0.7.0',
    '0.8.0',
    '0.9.0',
    '>0.9.0',
  ])
})
