// The texts that e4ca077 sends and stores, as that release has written them. Pages and databases depend on each line.
// Its msgpack decodes to the same values, but had longer headers for maps, and invalid bytes for an invalid date.
import { expect, test } from 'vitest'
import { toJson } from '../src/client/value.ts'
import { toMsgpack } from '../src/http/msgpack.ts'
import { jsonOf, keyOf } from '../src/http/values.ts'
import { encode } from '../src/store/values.ts'

test.for<[value: unknown, json: string, msgpack: string, stored?: string]>([
  [{ z: [1.5, true, null], a: 'é' }, '{"z":[1.5,true,null],"a":"é"}', '82a17a93cb3ff8000000000000c3c0a161a2c3a9'],
  [
    { a: undefined, b: [undefined] },
    '{"b":[{"$undefined":true}]}',
    '81a1629181aa24756e646566696e6564c3',
    '{"a":{"$undefined":true},"b":[{"$undefined":true}]}',
  ],
  [
    [-0, Number.NaN, -Infinity],
    '[0,{"$number":"NaN"},{"$number":"-Infinity"}]',
    '9300cb7ff8000000000000cbfff0000000000000',
    '[{"$number":"-0"},{"$number":"NaN"},{"$number":"-Infinity"}]',
  ],
  [-12n, '{"$bigint":"-12"}', '81a724626967696e74a32d3132'],
  [
    [new Date(1), new Date(Number.NaN)],
    '[{"$date":"1970-01-01T00:00:00.001Z"},{"$date":""}]',
    '92d7ff003d09000000000081a52464617465a0',
  ],
  [Uint8Array.of(1, 255), '{"$bytes":"Af8="}', 'c40201ff'],
  [Buffer.from('hi'), '{"$bytes":"aGk="}', 'c4026869', '{"$native":["b",{"$bytes":"aGk="}]}'],
  [new Map([[1, new Set(['a'])]]), '{"$map":[[1,{"$set":["a"]}]]}', '81a4246d617091920181a42473657491a161'],
  [{ $date: 1 }, '{"$$date":1}', '81a624246461746501'],
  [{ $date: 1, b: undefined }, '{"$$date":1}', '81a624246461746501', '{"$date":1,"b":{"$undefined":true}}'],
  [{ $date: 1, b: 2 }, '{"$date":1,"b":2}', '82a5246461746501a16202'],
  ['a\0', '"a\\u0000"', 'a26100', '{"$text":"\\"a\\\\u0000\\""}'],
])('%o is written as released', ([value, json, msgpack, stored = json]) => {
  expect([toJson(value), jsonOf(value, 'reply'), keyOf(value)]).toEqual([json, json, json])
  expect(Buffer.from(toMsgpack(value)).toString('hex')).toBe(msgpack)
  expect(encode(value)).toBe(stored)
})
