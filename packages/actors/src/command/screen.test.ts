// Tables line up and fit the terminal, and no text of a user reaches it as a control character.
import fc from 'fast-check'
import stringWidth from 'string-width'
import { expect, test } from 'vitest'
import { styled } from './cell.ts'
import { figureColumn, noteColumn, optional, textColumn } from './columns.ts'
import { Screen } from './screen.ts'

type Row = readonly [name: string, calls: string]
const COLUMNS = [
  textColumn<Row>('actor', ([name]) => name),
  textColumn<Row>('turn', () => ''),
  figureColumn<Row>('calls', ([, calls]) => calls),
]
const tableOf = (rows: readonly Row[], columns = Infinity): string[] =>
  new Screen({ columns, hasColor: false }).table(rows, COLUMNS).lines

test('columns line up beside wide characters, and an empty one is left out', () => {
  expect(
    tableOf([
      ['cart/東京', '5'],
      ['cart/a', '1,000,000'],
    ]),
  ).toEqual(['ACTOR          CALLS', 'cart/東京          5', 'cart/a     1,000,000'])
})

test('a terminal cuts the text of a wide table and no figure; a pipe gets all of it', () => {
  const rows: Row[] = [[`cart/${'🛒'.repeat(500)}`, '1,000,000']]
  const [, line] = tableOf(rows, 40)
  expect(line).toMatch(/^cart\/(🛒)+… +1,000,000$/u)
  expect(stringWidth(line!)).toBe(40)
  expect(tableOf(rows)[1]).toContain(rows[0]![0])
})

test('in a pipe one long cell widens no other row, and a last space is visible', () => {
  expect(
    tableOf([
      ['x'.repeat(300), '1'],
      ['pad ', '2'],
    ])[2],
  ).toBe(String.raw`pad\u{20}`.padEnd(66) + '2')
})

test('no text puts a control character on the screen, or starts a line of its own', () => {
  const hostile = fc.string({
    unit: fc.constantFrom('a', '\x1b', '[2J', '\r', '\n', '\x9b', '\u202e', '\u2028', '\ud800', '\x07'),
  })
  fc.assert(
    fc.property(hostile, text => {
      const screen = new Screen({ columns: 30, hasColor: false })
      screen
        .line(styled('red', text))
        .fields({ key: text })
        .table([[text, '1'] as const], COLUMNS)
      expect(screen.lines).toHaveLength(4)
      const block = new Screen({ columns: 30, hasColor: false }).block(text).lines
      expect([...screen.lines, ...block].join('')).toMatch(/^[ -~…]*$/)
      expect(block.filter(line => /^\S/.test(line))).toEqual([])
    }),
  )
})

test('a screen that cannot wrap marks where it cuts a line', () => {
  const screen = new Screen({ columns: 12, hasColor: false, cutsLines: true })
  expect(screen.line('error  ', 'a long text', '!').line('just fits in').lines).toEqual([
    'error  a lo…',
    'just fits in',
  ])
})

const WIDE = [
  textColumn<string>('key', key => key),
  optional(textColumn<string>('behavior', () => 'subscription')),
  figureColumn<string>('calls', () => '1,234'),
  noteColumn<string>('error', key => (key.endsWith('bob') ? 'the card has expired, and so has the other one' : '')),
]

test('a narrow terminal keeps names and errors whole, and says which columns it leaves out', () => {
  const screen = new Screen({ columns: 32, hasColor: false }).table(['subscription/ann', 'subscription/bob'], WIDE)
  expect(screen.lines).toEqual([
    'KEY               CALLS',
    'subscription/ann  1,234',
    'subscription/bob  1,234',
    '    error: the card has expired,',
    '    and so has the other one',
    'No room for BEHAVIOR. To see',
    'all, add `| cat`.',
  ])
})

test('no line of a table is wider than the terminal, and no figure is cut', () => {
  const keys = fc.array(fc.string({ unit: fc.constantFrom('a', '東', ' ', 'bob'), minLength: 1, maxLength: 60 }), {
    minLength: 1,
  })
  fc.assert(
    fc.property(keys, fc.integer({ min: 2, max: 140 }), (rows, columns) => {
      const { lines } = new Screen({ columns, hasColor: false, cutsLines: true }).table(rows, WIDE)
      expect(lines.filter(line => stringWidth(line) > columns || /1(?!,234)/.test(line))).toEqual([])
    }),
  )
})

test('a terminal wraps a field between words and keeps a link whole; a pipe does not wrap', () => {
  const fields = { why: 'its code has thrown an error', page: 'http://127.0.0.1:4300/#token=secret' }
  expect(new Screen({ columns: 22, hasColor: false }).fields(fields).lines).toEqual([
    'why   its code has',
    '      thrown an error',
    `page  ${fields.page}`,
  ])
  expect(new Screen({ columns: Infinity, hasColor: false }).fields(fields).lines).toHaveLength(2)
})

test('a coloured line that is just full has no space behind it', () => {
  const { lines } = new Screen({ columns: 7, hasColor: true }).paragraph([styled('dim', 'one two three')], 0)
  expect(lines.map(line => stringWidth(line))).toEqual([7, 5])
})
