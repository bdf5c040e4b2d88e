// The times of reminders, also where the clocks change.
import fc from 'fast-check'
import { describe, expect, test, vi } from 'vitest'
import { NEVER } from '../../store/contract.ts'
import { firstTime, scheduleOf, timesUpTo, type When } from './schedule.ts'

function timesOf(cron: string, from: string, to: string): string[] {
  const { due, rule } = firstTime({ cron, zone: 'Europe/Berlin' }, Date.parse(from))
  return timesUpTo(scheduleOf({ rule: rule!, due }), due, Date.parse(to)).times.map(time =>
    new Date(time).toISOString().slice(5, 16),
  )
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

describe('cron agrees with a clock that is read each minute', () => {
  const [MINUTE, DAY] = [60_000, 86_400_000]
  type Field = readonly [text: string, fits: (value: number) => boolean]
  const any: Field = ['*', () => true]
  const field = (...values: number[]): fc.Arbitrary<Field> => {
    const [value, step] = [fc.constantFrom(...values), fc.integer({ min: 2, max: 7 })]
    const range = fc.tuple(value, value).map(ends => [Math.min(...ends), Math.max(...ends)] as const)
    return fc.oneof(
      fc.constant(any),
      fc.array(value, { minLength: 1, maxLength: 3 }).map((list): Field => [list.join(), n => list.includes(n)]),
      range.map(([a, b]): Field => [`${a}-${b}`, n => n >= a && n <= b]),
      step.map((by): Field => [`*/${by}`, n => n % by === 0]),
      fc
        .tuple(range, step)
        .map(([[a, b], by]): Field => [`${a}-${b}/${by}`, n => n >= a && n <= b && (n - a) % by === 0]),
    )
  }
  const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n)

  /** Applies the manual's rules to what the clock shows in each minute after `start`. */
  function oracle(
    start: number,
    clock: number[],
    seconds: readonly number[],
    minute: Field,
    hour: Field,
    weekday: Field,
  ): number[] {
    const fits = (local: number, date = new Date(local)): boolean =>
      minute[1](date.getUTCMinutes()) && hour[1](date.getUTCHours()) && weekday[1](date.getUTCDay())
    const isHourly = upTo(24).every(hour[1])
    const [times, shown] = [new Set<number>(), new Set<number>()]
    for (const [n, local] of clock.entries()) {
      const skipped = upTo((local - (clock[n - 1] ?? local)) / MINUTE - 1).map(back => local - (back + 1) * MINUTE)
      if (skipped.some(one => fits(one)) && !(isHourly && skipped.length % 60 === 0)) times.add(start + n * MINUTE)
      if (fits(local) && (!shown.has(local) || isHourly || minute[0].startsWith('*')))
        for (const second of seconds) times.add(start + n * MINUTE + second * 1_000)
      shown.add(local)
    }
    return [...times]
  }

  test.each([
    ['Europe/Berlin', '2024-03-31', '2024-10-27'],
    ['America/St_Johns', '2010-03-14', '2010-11-07'], // at 0:01, back into the previous day
    ['Australia/Lord_Howe', '2024-10-05', '2024-04-06'], // by half an hour
    ['America/Santiago', '2024-09-08', '2024-04-07'], // at midnight
    ['America/Nuuk', '2024-03-31', '2024-10-27'], // the last hour of a day
    ['Pacific/Chatham', '2024-09-28', '2024-04-06'], // at 2:45
    ['Antarctica/Troll', '2024-03-31', '2024-10-27'], // by two hours
    ['Pacific/Apia', '2011-12-30', '2012-03-31'], // by a whole day
  ])('%s', (zone, ...days) => {
    const format = new Intl.DateTimeFormat('sv', { timeZone: zone, dateStyle: 'short', timeStyle: 'short' })
    for (const day of days) {
      const [start, end] = [Date.parse(day) - DAY / 4, Date.parse(day) + DAY]
      const clock = upTo((end - start) / MINUTE).map(n => Date.parse(`${format.format(start + n * MINUTE)}Z`))
      expect(clock.at(-1)! - clock[0]!).not.toBe(end - start - MINUTE)
      const agrees = fc.property(
        fc.constantFrom([0], [30], [0, 1, 59]),
        field(0, 1, 15, 30, 45, 59),
        field(0, 1, 2, 3, 14, 23),
        field(0, 5, 6),
        fc.array(fc.nat(end - start), { minLength: 10 }),
        (seconds, minute, hour, weekday, probes) => {
          const cron = `${seconds.join()} ${minute[0]} ${hour[0]} * * ${weekday[0]}`.replace(/^0 /, '')
          const schedule = scheduleOf({ rule: JSON.stringify({ cron, zone }), due: 0 })
          const expected = [...oracle(start, clock, seconds, minute, hour, weekday), end]
          const after = (time: number): number => Math.min(end, schedule.after(time))
          expect([start - 1, ...expected.slice(0, -1)].map(after).join(), cron).toBe(expected.join())
          for (const ms of probes) expect(after(start + ms - 1), cron).toBe(expected.find(time => time >= start + ms))
        },
      )
      fc.assert(agrees, { numRuns: Number(process.env['SEEDS'] ?? 25) })
    }
  })
})

test('a time that is months ahead follows the clocks of its own day', () => {
  expect(timesOf('30 2 * 3,10 0#L', '2026-01-01', '2027-01-01')).toEqual(['03-29T01:00', '10-25T00:30'])
  expect(timesOf('2026-07-01T12:00:00', '2026-01-01', '2027-01-01')).toEqual(['07-01T10:00'])
})

test('missed cron times cost no call of Intl each', () => {
  const { prototype } = Intl.DateTimeFormat
  const spies = [vi.spyOn(prototype as { format: unknown }, 'format', 'get'), vi.spyOn(prototype, 'formatToParts')]
  expect(timesOf('* * * * *', '2031-05-05', '2031-05-06')).toHaveLength(1_000)
  expect(spies[0]!.mock.calls.length + spies[1]!.mock.calls.length).toBeLessThan(20)
  vi.restoreAllMocks()
})

test('missed times come 1,000 at a time, and do not drift', () => {
  const { due, rule } = firstTime({ every: 10 }, 5.5)
  expect(timesUpTo(scheduleOf({ rule: rule!, due }), due, 38)).toEqual({ times: [15, 25, 35], next: 45 })
  expect(timesUpTo(scheduleOf({ rule: rule!, due }), due, 1e9)).toMatchObject({
    times: { length: 1_000 },
    next: 10_015,
  })
})

test.each([
  [{}, 'pass one of'],
  [{ in: 1, every: 1 }, 'pass one of'],
  [{ every: 1, zone: 'UTC' }, 'pass one of'],
  [{ after: 1 }, "there is no option 'after'"],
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
