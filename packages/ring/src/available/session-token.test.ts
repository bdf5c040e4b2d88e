import { expect, test } from 'vitest'
import { seenIn, SessionTokens, mergeTokens } from './session-token.ts'

test('a session in which calls run beside each other knows what any of them has seen', () => {
  const token = (shard: number, ...seen: [string, number[]][]): string => btoa(JSON.stringify([shard, ...seen]))
  const [one, other] = [token(0, ['a', [1, 5]]), token(0, ['a', [1, 4]], ['b', [1, 2]])]
  const both = new Map([
    ['a', [1, 5]],
    ['b', [1, 2]],
  ])
  expect(seenIn(mergeTokens(one, other), 0)).toEqual(both)
  expect(seenIn(`${one},${other}`, 0)).toEqual(both)
  expect(seenIn(`${one}, nonsense,${token(1, ['a', [1, 9]])}`, 0)).toEqual(new Map([['a', [1, 5]]]))
  expect(mergeTokens(one, token(1, ['a', [1, 2]]))).toBe(token(1, ['a', [1, 2]]))
  expect(mergeTokens('', one)).toBe(one)
})

test('a session whose calls always overlap keeps only what its latest answers name', () => {
  const token = (n: number): string => btoa(JSON.stringify([0, [`writer ${n}`, [1, 1]]]))
  const tokens = new SessionTokens('')
  for (let n = 0; n < 100; n++) {
    tokens.add(token(n), Math.max(0, n - 2)) // its call began before the last two answers
    const names = [...seenIn(tokens.token, 0).keys()]
    expect(names).toEqual(expect.arrayContaining([n, n - 1, n - 2].filter(k => k >= 0).map(k => `writer ${k}`)))
    expect(names.length).toBeLessThan(8)
  }
})
