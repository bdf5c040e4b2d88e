import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { codeIn, type Decimal, momentIn, numberIn, type NumberRead, serialHourIn } from './cells.ts'

describe('a number', () => {
  const said: [text: string, decimal: Decimal | undefined, read: NumberRead][] = [
    ['66', undefined, 66],
    ['-5', undefined, -5],
    ['+5', undefined, 5],
    ['−5', undefined, -5],
    ['(5)', undefined, -5],
    ['5-', undefined, -5],
    ['６６', undefined, 66],
    ['6.6E+01', undefined, 66],
    ['12.0', undefined, 12],
    ['12,5', undefined, 12.5],
    ['0.125', undefined, 0.125],
    ['1\u00a0750', undefined, 1_750],
    ["1'750", undefined, 1_750],
    ['1,234,567', undefined, 1_234_567],
    ['1,234.5', undefined, 1_234.5],
    ['1.234,5', undefined, 1_234.5],
    ['1.750', undefined, [1.75, 1_750]],
    ['(1,750)', undefined, [-1_750, -1.75]],
    ['1.750', 'point', 1.75],
    ['1.750', 'comma', 1_750],
    ['1,750', 'point', 1_750],
    ['1,750', 'comma', 1.75],
    ['12,5', 'point', undefined],
  ]
  test.for(said)('%s, decimal %s: %o', ([text, decimal, read]) => {
    expect(numberIn(text, decimal)).toEqual(read)
  })

  test('is none', () => {
    const others = ['', '-', '()', '(-5)', '--5', '-5-', '5 min', '1,75,0', '1 750,5,5', 'NaN', 'inf', '0x10', '1e999',
      '#DIV/0!', '.', '5 6', '12:30', '٣'] // prettier-ignore
    for (const text of others) expect(numberIn(text), text).toBeUndefined()
  })

  test('is the same with its thousands apart, in any notation', () => {
    const notations: [Decimal, group: string, point: string][] = [
      ['point', ',', '.'],
      ['comma', '.', ','],
      ['comma', '\u202f', ','],
      ['point', '’', '.'],
    ]
    fc.assert(
      fc.property(
        fc.integer({ min: -1e9, max: 1e9 }),
        fc.constantFrom(...notations),
        (cents, [decimal, group, point]) => {
          const [whole, fraction] = (Math.abs(cents) / 100).toFixed(2).split('.') as [string, string]
          const text = `${cents < 0 ? '-' : ''}${whole.replace(/\B(?=(\d{3})+$)/g, group)}${point}${fraction}`
          expect(numberIn(text, decimal)).toBe(cents / 100)
        },
      ),
    )
  })
})

test('an airport code is three or four letters or digits, in capitals', () => {
  const said = {
    LAS: 'LAS',
    las: 'LAS',
    ' Klas ': 'KLAS',
    ＬＡＳ: 'LAS',
    'LAS\0': 'LAS',
    '\ufeffLAS': 'LAS',
    '1G4': '1G4',
  }
  for (const [text, code] of Object.entries(said)) expect(codeIn(text), text).toBe(code)
  for (const text of ['', 'LA', 'LASVE', 'LA S', 'LAS.', 'OÅK', 'ıst', 'ﬂy']) expect(codeIn(text), text).toBeUndefined()
})

describe('a date and time', () => {
  test('that is clear', () => {
    const all = ['2001/01/31 17:05', '2001-01-31T17:05:59', '2001-01-31T17:05:59.250', '2001-1-31 17:05', '2001/01/31 5:05 PM',
      '31.01.2001 17:05', '03.04.2001 17:05', '3.4.01 17:05', '31 Jan 2001 17:05', '31-Jan-01 5:05 p.m.', 'January 31, 2001, 5:05 pm',
      'Sept 3, 2001 17:05', '04/04/2001 17:05', '2001/01/31\u202f17:05'] // prettier-ignore
    for (const text of all) expect(momentIn(text), text).toEqual({ hour: 17 })
    expect(momentIn('1/1/2001 12:10 AM')).toEqual({ hour: 0 })
    expect(momentIn('1/1/2001 12:10 PM')).toEqual({ hour: 12 })
  })

  test('that shows the order of day and month, or leaves it open', () => {
    const order = (text: string) => momentIn(`${text} 9:30`)
    expect(order('31/01/2001')).toEqual({ hour: 9, order: 'day-first' })
    expect(order('1/31/2001')).toEqual({ hour: 9, order: 'month-first' })
    expect(order('1/31/01')).toEqual({ hour: 9, order: 'month-first' })
    expect(order('03/04/2001')).toEqual({ hour: 9, order: 'either' })
    expect(order('03-04-2001')).toEqual({ hour: 9, order: 'either' })
  })

  test('that there is not', () => {
    const none = ['', '2001/01/31', '17:05', '2001/02/29 10:00', '2001-2-29 10:00', '1900/02/29 10:00', '2001/13/01 10:00',
      '13.13.2001 10:00', '31/31/2001 10:00', '31 Foo 2001 10:00', '30 Feb 2001 10:00', 'Feb 30, 2001 10:00', '2001/01-01 10:00',
      '2001/01/01 24:00', '2001/01/01 10:60', '1/1/2001 13:00 PM', '1/1/2001 0:00 AM', '2001-01-01T10:00Z', '2001-01-01T10:00+01:00'] // prettier-ignore
    for (const text of none) expect(momentIn(text), text).toBeUndefined()
  })

  test('as a spreadsheet counts days, to the second', () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 99_999 }), fc.nat(86_399), (day, second) => {
        const serial = (day + second / 86_400).toFixed(10)
        expect(serialHourIn(serial)).toEqual({ hour: Math.floor(second / 3_600), whole: second === 0 })
        expect(serialHourIn(Number(serial))).toEqual(serialHourIn(serial.replace('.', ',')))
      }),
    )
    for (const other of ['0.5', '978307200', '-5', '20010131', NaN, '']) expect(serialHourIn(other)).toBeUndefined()
  })
})
