import { serialize } from 'node:v8'
import { expect, test } from 'vitest'
import { fullStateOf, counter, map, mergeable, register, set } from '../../mergeable/mergeable.ts'
import { inSizedParts, reassemble } from './answer-parts.ts'
import { gather, type Gathered, type KeyStateWire } from './messages.ts'

const sizeOf = (value: unknown): number => serialize(value).length

test('a key of any size travels in small parts, which may come twice and in any order', () => {
  const state = mergeable({ likes: counter(), tags: set<number>(), lists: map(set<number>), title: register('') })
  state.likes.add(1)
  state.title.value = 'large'
  for (let n = 0; n < 500; n++) state.tags.add(n)
  for (let n = 0; n < 500; n++) state.lists.at(n < 490 ? 'long' : `short ${n}`).add(n)
  const last = new Map([['a', 1]])
  const news: KeyStateWire[] = [
    { key: 'deleted', last, fields: {} },
    { key: 'large', last, fields: fullStateOf(state).fields },
    { key: 'small', last, fields: { likes: fullStateOf(state).fields['likes']! } },
  ]
  const remains = { seen: new Map(), gone: new Map(), whole: false, news }
  const parts = [...inSizedParts('1', remains, 1_000, sizeOf)]
  expect(parts.length).toBeGreaterThan(10)
  expect(Math.max(...parts.map(sizeOf))).toBeLessThan(1_500)

  const gathered: Gathered = new Map()
  const [first, ...others] = parts
  for (const part of [...others.toReversed(), ...others]) expect(gather(gathered, part)).toBeUndefined()
  expect(reassemble(gather(gathered, first!)!)).toEqual(news)
})
