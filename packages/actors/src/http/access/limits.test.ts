import { expect, test } from 'vitest'
import { Limiter, type Limits } from './limits.ts'

test('a limit that is undefined has its default', () => {
  const { limits } = new Limiter({ body: undefined, feeds: undefined, rate: 5 } as unknown as Limits)
  expect(limits).toMatchObject({ body: 2 ** 20, feeds: [32, 10_000], rate: 5 })
})

test.each([
  ['countFeed', 'too-many-feeds', 'no'],
  ['countStream', 'too-many-streams', 'yes'],
] as const)('%s limits each caller and all, until one ends', (name, code, ran) => {
  const count = new Limiter({ feeds: [1, 2], streams: [1, 2] })[name]
  const end = count('ann')
  expect(() => count('ann')).toThrow(expect.objectContaining({ status: 429, ran }))
  count(undefined)
  expect(() => count('bob')).toThrow(expect.objectContaining({ status: 503, code, ran }))
  end()
  expect(() => count('ann')).not.toThrow()
})
