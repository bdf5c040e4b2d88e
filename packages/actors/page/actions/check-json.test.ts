import { expect, test } from 'vitest'
import { checkJson } from './check-json.ts'

test.each(['3544790567247868102', '[{ "id": -9007199254740993 }]', '["\\"", 9007199254740993.5]', '1e999'])(
  '%s is refused, as it would arrive as another number',
  text => expect(checkJson(text)).toContain('does not fit a number'),
)

test.each(['9007199254740991', '0.1', '6.02e23', '"3544790567247868102"', '{ "$bigint": "3544790567247868102" }'])(
  '%s is taken',
  text => expect(checkJson(text)).toBe(''),
)

test('text without quotes is refused', () => expect(checkJson('apples')).toContain('double quotes'))
