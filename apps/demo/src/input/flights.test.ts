import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type Column, columns, type Flight, FlightRows, type FormatHints } from './flights.ts'
import { RowError } from './row-error.ts'

const good = { date: '2001/01/31 17:05', delay: -12, distance: 407, origin: 'LAS', destination: 'OAK' }

type Row = Partial<Record<Column, unknown>>
const flightOf = (row: Row, spelling?: FormatHints): Flight | undefined => new FlightRows(spelling).flight(row, 7)

/** What is wrong with the good row once this has been changed in it. */
function fault(change: Partial<Record<Column, unknown>>): RowError | undefined {
  try {
    flightOf({ ...good, ...change })
  } catch (error) {
    if (error instanceof RowError) return error
    throw error
  }
  return undefined
}

test('a good row becomes a flight', () => {
  expect(flightOf(good)).toEqual({ hour: 17, delay: -12, distance: 407, origin: 'LAS', destination: 'OAK' })
})

test('every whole minute of every real day is a date, in both notations', () => {
  const day = fc.date({ min: new Date('1900-01-01'), max: new Date('2099-12-31'), noInvalidDate: true })
  fc.assert(
    fc.property(
      day,
      fc.constantFrom('/', '-'),
      fc.constantFrom(' ', 'T'),
      fc.boolean(),
      (date, slash, gap, seconds) => {
        const [ymd, time] = date.toISOString().split('T') as [string, string]
        const text = `${ymd.replaceAll('-', slash)}${gap}${time.slice(0, seconds ? 8 : 5)}`
        expect(flightOf({ ...good, date: text })?.hour).toBe(date.getUTCHours())
      },
    ),
  )
})

describe('a bad value names its row and column', () => {
  const bad: { [column in Column]: unknown[] } = {
    date: ['2001/02/29 10:00', '2001/13/01 10:00', '2001/00/10 10:00', '2001/04/31 10:00', '1900/02/29 10:00',
      '2001/01/00 10:00', '2001/01/01 24:00', '2001/01/01 10:60', '2001/01-01 10:00', '2001/01/01', '13/13/2001 10:00',
      '2001/01/01 10:00Z', '', 978307200, null],
    delay: [6.5, '6.5', '6 mi', NaN, Infinity, -Infinity, 1_000_001, '-1,000,001', null, true, [3], ''],
    distance: [-1, -0.5, '(5)', NaN, Infinity, 'far', null],
    origin: ['la', 'LASVE', 'LA S', '', 5, null, ['LAS']],
    destination: ['OÅK', '__proto__', {}, 'oak.'],
  } // prettier-ignore
  test.for(columns)('%s', column => {
    for (const value of [undefined, ...bad[column]]) {
      const found = fault({ [column]: value })
      expect(found, `${column} ${String(value)}`).toBeInstanceOf(RowError)
      expect(found).toMatchObject({ row: 7, column })
    }
  })
})

test('29 February is a day in leap years only', () => {
  expect(fault({ date: '2000/02/29 10:00' })).toBeUndefined()
  expect(fault({ date: '2004/02/29 10:00' })).toBeUndefined()
  expect(fault({ date: '2100/02/29 10:00' })).toBeDefined()
})

test('whatever the value is, the fault is one printable line of bounded length', () => {
  fc.assert(
    fc.property(fc.constantFrom(...columns), fc.anything({ withBigInt: true, withDate: true }), (column, value) => {
      const message = fault({ [column]: value })?.message ?? ''
      // oxlint-disable-next-line no-control-regex
      expect(message).not.toMatch(/[\x00-\x1f\x7f-\x9f]/)
      expect(message.length).toBeLessThan(140)
    }),
  )
  expect(fault({ origin: '\x1b[2J\u009b31m\r\n' })?.message).toBe(
    "'\\x1B[2J\\x9B31m\\r\\n' is not an airport code such as ORD",
  )
  expect(fault({ delay: undefined })?.message).toBe('missing')
})

test('minus nought minutes late is on time', () => {
  expect(Object.is(flightOf({ ...good, delay: -0 })?.delay, 0)).toBe(true)
})

test('a date that lacks its time, or has a zone, is told as that', () => {
  expect(fault({ date: '2001/01/31' })?.message).toMatch(/^'2001\/01\/31' is a day without its time/)
  for (const zone of ['Z', '+01:00', ' UTC'])
    expect(fault({ date: `2001-01-31T17:05:00${zone}` })?.message).toMatch(
      /has a time zone; write the local time, without one$/,
    )
})

test('units may stand behind numbers', () => {
  expect(flightOf({ ...good, delay: '12 min', distance: '1,750 miles' }, { decimal: 'point' })).toMatchObject({
    delay: 12,
    distance: 1_750,
  })
})

describe('rows without a flight', () => {
  const units = { date: '', delay: 'min', distance: 'mi', origin: '', destination: '' }
  const total = { date: 'Total', delay: '-12', distance: '407', origin: '', destination: '' }

  test('are units right below the header, and totals below all flights', () => {
    const rows = new FlightRows()
    const found = [units, good, good, total, total].map((row, at) => rows.flight(row, at + 1))
    expect(found.map(flight => flight !== undefined)).toEqual([false, true, true, false, false])
    expect(rows.flight({ ...total, date: '', origin: 'Total' }, 6)).toBeUndefined()
    rows.end()
  })

  test('are a fault between flights, and so is a row that is cut off', () => {
    const rows = new FlightRows()
    rows.flight(good, 1)
    rows.flight(total, 2)
    expect(() => rows.flight({ date: 'Source: BTS' }, 3)).toThrow(expect.objectContaining({ row: 3, column: 'date' }))
    expect(() => rows.flight(good, 3)).toThrow(expect.objectContaining({ row: 2, column: 'date' }))
    expect(fault({ date: '2001/01', delay: undefined, origin: undefined, destination: undefined })).toBeDefined()
    expect(fault({ origin: '', destination: '' })).toBeDefined()
    expect(fault({ date: '', destination: '' })).toBeDefined()
  })
})

describe('numbers that may be two', () => {
  const read = (column: 'delay' | 'distance', text: string, spelling?: FormatHints) =>
    flightOf({ ...good, [column]: text }, spelling)?.[column]

  test('are told with the option that settles it', () => {
    expect(() => read('distance', '1.750')).toThrow(
      "'1.750' may be 1.75 or 1750; say --decimal point or --decimal comma",
    )
    expect(() => read('delay', '12,000')).toThrow("'12,000' may be 12000 or 12; say --decimal point or --decimal comma")
    expect(read('distance', '1.750', { decimal: 'comma' })).toBe(1_750)
    expect(read('distance', '1.750', { decimal: 'point' })).toBe(1.75)
    expect(() => read('distance', '12,5', { decimal: 'point' })).toThrow('say --decimal comma')
  })

  test('are one where only one of them is whole minutes', () => {
    expect(read('delay', '1,100')).toBe(1_100)
    expect(read('delay', '1.100')).toBe(1_100)
    expect(() => read('delay', '1.100', { decimal: 'point' })).toThrow('not a whole number of minutes')
  })
})

describe('the order of day and month', () => {
  /** The hours of these dates, each a row, or what is thrown. */
  function hours(dates: readonly (string | number)[], spelling?: FormatHints): (number | undefined)[] {
    const rows = new FlightRows(spelling)
    const found = dates.map((date, at) => rows.flight({ ...good, date }, at + 1)?.hour)
    rows.end()
    return found
  }

  test('is shown by any date of the file', () => {
    expect(hours(['03/04/2001 1:00', '13/04/2001 2:00', '03/04/2001 3:00'])).toEqual([1, 2, 3])
    expect(hours(['03/04/2001 1:00', '04/13/2001 2:00'])).toEqual([1, 2])
  })

  test('has to be said where none shows it', () => {
    const open = ['04/04/2001 1:00', '03/04/2001 2:00', '05/06/2001 3:00']
    const what = "'03/04/2001 2:00' may begin with the day or the month; say --dates day-first or --dates month-first"
    expect(() => hours(open)).toThrow(expect.objectContaining({ row: 2, column: 'date', message: what }))
    for (const dates of ['day-first', 'month-first'] as const) expect(hours(open, { dates })).toEqual([1, 2, 3])
  })

  test('is the same in all rows, and as it was said', () => {
    const mixed = "'04/13/2001 2:00' begins with the month, and other dates with the day"
    expect(() => hours(['13/04/2001 1:00', '04/13/2001 2:00'])).toThrow(mixed)
    expect(() => hours(['04/13/2001 2:00'], { dates: 'day-first' })).toThrow("'04/13/2001 2:00' begins with the month")
  })

  test('is asked for after a million rows, and not at the end of a file that has more', () => {
    const rows = new FlightRows()
    const open = { ...good, date: '03/04/2001 1:00' }
    rows.flight(open, 1)
    rows.flight(open, 1_000_000)
    expect(() => rows.flight(open, 1_000_001)).toThrow(expect.objectContaining({ row: 1 }))
  })

  test('a whole number of days is midnight where others have a time', () => {
    expect(hours([36_892, 36_892.5, '36893'])).toEqual([0, 12, 0])
    expect(() => hours(['36892', '36893'])).toThrow(
      expect.objectContaining({ row: 1, message: "'36892' is a day without its time, such as 2001/01/31 17:05" }),
    )
  })
})
