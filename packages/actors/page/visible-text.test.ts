import { expect, test } from 'vitest'
import { piecesOf, shortened, visible } from './visible-text.ts'

test('characters that hide or reorder text become escapes, and letters of all scripts stay', () => {
  expect(visible('a\u202eb\u200b\x1b[2J\n\ud800 \u{e0041}')).toBe(
    'a\\u{202e}b\\u{200b}\\u{1b}[2J\\u{a}\\u{d800} \\u{e0041}',
  )
  expect(visible('שלום 日本 é 😀')).toBe('שלום 日本 é 😀')
})

test('an escape can be told from text that looks like one', () => {
  expect(piecesOf('\\u{a}\n')).toEqual([
    { text: '\\u{a}', isEscape: false },
    { text: '\\u{a}', isEscape: true },
  ])
})

test('a block keeps its lines, but no carriage return', () => {
  expect(piecesOf('a\n\tb\r', true).map(({ text }) => text)).toEqual(['a\n\tb', '\\u{d}'])
})

test('a cut never splits a character', () => {
  expect(['abc', 'abcd', 'ab😀'].map(text => shortened(text, 3))).toEqual(['abc', 'abc…', 'ab…'])
})

test('a joiner stays only within an emoji', () => {
  expect(visible('👩\u200d👩\u200d👧 a\u200db 👩\u200d')).toBe('👩\u200d👩\u200d👧 a\\u{200d}b 👩\\u{200d}')
})

test('a space at either end of a line is marked', () => {
  expect([' a b ', 'a\u00a0'].map(text => visible(text))).toEqual(['\\u{20}a b\\u{20}', 'a\\u{a0}'])
})
