// The times of reminders, also where the clocks change.
import { describe, expect, test } from 'vitest'
import { NEVER } from '../store/contract.ts'
import { firstTime, timesUpTo, type When } from './schedule.ts'

function timesOf(cron: string, from: string, to: string): string[] {
  const { due, rule } = firstTime({ cron, zone: 'Europe/Berlin' }, Date.parse(from))
  return timesUpTo(rule!, due, Date.parse(to)).times.map(time => new Date(time).toISOString().slice(5, 16))
}

describe('cron', () => {
  test('a time in the hour that the clocks skip comes right after the change', () => {
    expect(timesOf('30 2 * * *', '2026-03-28T00:00Z', '2026-03-30T12:00Z')).toEqual([
      '03-28T01:30',
      '03-29T01:00',
      '03-30T00:30',
    ])
  })
  test('a time in the hour that the clocks repeat comes once', () => {
    const days = timesOf('30 2 * * *', '2026-10-24T00:00Z', '2026-10-26T12:00Z').map(time => time.slice(0, 5))
    expect(days).toEqual(['10-24', '10-25', '10-26'])
  })
  test('times only grow around a change of the clocks, wherever they start', () => {
    for (const day of ['2026-03-29', '2026-10-25']) {
      for (const start of ['00:10', '00:50', '01:10', '01:50']) {
        const times = timesOf('*/20 * * * *', `${day}T${start}Z`, `${day}T04:00Z`)
        expect(times).toEqual([...new Set(times)].toSorted())
        expect(times[0]! > `${day.slice(5)}T${start}`).toBe(true)
      }
    }
  })
  test('a pattern whose years are over is never due', () => {
    expect(firstTime({ cron: '0 0 0 1 1 * 2020', zone: 'UTC' }, Date.UTC(2026)).due).toBe(NEVER)
  })
})

test('missed times come 1,000 at a time, and do not drift', () => {
  const { due, rule } = firstTime({ every: 10 }, 5.5)
  expect(timesUpTo(rule!, due, 38)).toEqual({ times: [15, 25, 35], next: 45 })
  expect(timesUpTo(rule!, due, 1e9)).toMatchObject({ times: { length: 1_000 }, next: 10_015 })
})

test.each([
  [{}, 'pass one of'],
  [{ in: 1, every: 1 }, 'pass one of'],
  [{ every: 1, zone: 'UTC' }, 'pass one of'],
  [{ after: 1 }, "there is no 'after'"],
  [{ in: Number.NaN }, 'in is NaN'],
  [{ at: new Date(Number.NaN) }, 'at is NaN'],
  [{ at: null }, 'at is null'],
  [{ at: '2030-01-01' }, 'a Date, or ms'],
  [{ every: 0 }, 'above 0'],
  [{ cron: '* * * * *' }, 'needs a zone'],
  [{ cron: '* * * * *', zone: 'Mars/Olympus' }, "in the zone 'Mars/Olympus'"],
  [{ cron: '0 0 30 2 *', zone: 'UTC' }, 'no date fits'],
  [{ cron: 'daily', zone: 'UTC' }, "cron 'daily'"],
])('%j is refused', (when, reason) => expect(() => firstTime(when as When, 0)).toThrow(reason))
