import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Ranking } from './ranking.ts'

test('a ranking has the items that a stable sort of all would put first', () => {
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: -3, max: 9 }), { size: 'medium' }),
      fc.integer({ min: 1, max: 8 }),
      (scores, limit) => {
        const ranking = new Ranking<number>(limit)
        scores.forEach((score, index) => ranking.add(score, index))
        expect(ranking.items).toEqual([...scores.keys()].toSorted((a, b) => scores[b]! - scores[a]!).slice(0, limit))
      },
    ),
  )
})
