// Who stands in for threads that are gone, whatever becomes of their heirs.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Peers } from './peers.ts'
import { NOBODY } from './thread-ids.ts'

const SELF = 0

test('what is for a lost thread waits until its heir is known, and follows from heir to heir', () => {
  const peers = new Peers(SELF)
  const seen = () =>
    [1, 2, 3].map(one =>
      peers.awaitsReplacement(one) ? 'open' : peers.hasNoReplacement(one) ? 'over' : peers.lastReplacement(one),
    )
  expect(seen()).toEqual([1, 2, 3])
  expect(peers.lose(1, false)).toBe(true)
  expect(peers.lose(1, false)).toBe(false)
  expect(seen()).toEqual(['open', 2, 3])
  peers.setReplacement(1, 2)
  expect(seen()).toEqual([2, 2, 3])
  peers.lose(2, false)
  expect(seen()).toEqual([2, 'open', 3])
  expect([peers.hasLost(peers.lastReplacement(1)), peers.isGone(1), peers.isGone(2)]).toEqual([true, true, false])
  peers.setReplacement(2, 3)
  expect(seen()).toEqual([3, 3, 3])
  expect(peers.replacedBy(3)).toEqual([2, 1])
  peers.lose(3, false)
  peers.setReplacement(3, NOBODY)
  expect(seen()).toEqual(['over', 'over', 'over'])
})

test('actors may come back until the last heir has said that it is done, but for those of this thread', () => {
  const peers = new Peers(SELF)
  for (const one of [1, 2, 3]) peers.lose(one, false)
  expect(peers.reviving).toEqual([1, 2, 3])
  peers.setReplacement(1, 2)
  peers.setReplacement(2, 4)
  peers.revived([2])
  expect([peers.isRevived(1), peers.reviving]).toEqual([true, [3]])
  peers.takeOver([3])
  expect([peers.lastReplacement(3), peers.answersForLost(3), peers.reviving]).toEqual([SELF, true, []])
})

test('one that has ended in order has a successor; one that was lost has none of what it had', () => {
  const peers = new Peers(SELF)
  peers.lose(1, true)
  peers.lose(2, false)
  peers.setReplacement(1, 3)
  peers.setReplacement(2, 3)
  expect([1, 2].map(one => peers.successor(one))).toEqual([3, 2])
  peers.takeOver([1, 2])
  expect([1, 2].map(one => peers.answersForLost(one))).toEqual([false, true])
})

test('news of ends and heirs may come in any order', () => {
  const threads = [1, 2, 3, 4, 5]
  const steps = threads.flatMap(one => [`lose ${one}`, `inherit ${one}`])
  fc.assert(
    fc.property(fc.shuffledSubarray(steps), order => {
      const peers = new Peers(SELF)
      for (const step of order) {
        const thread = Number(step.at(-1))
        if (step.startsWith('lose')) peers.lose(thread, false)
        else peers.setReplacement(thread, thread === 5 ? NOBODY : thread + 1)
      }
      for (const one of threads) {
        const [isLost, hasReplacement] = [order.includes(`lose ${one}`), order.includes(`inherit ${one}`)]
        expect(peers.hasLost(one)).toBe(isLost)
        expect(peers.awaitsReplacement(one)).toBe(isLost && !hasReplacement)
        const last = threads.find(next => next >= one && !order.includes(`inherit ${next}`)) ?? 5
        expect([peers.lastReplacement(one), peers.hasNoReplacement(one)]).toEqual([
          last,
          last === 5 && order.includes('inherit 5'),
        ])
      }
    }),
  )
})

test('a thread at the end of a chain of 20,000 replacements replaces all of them', () => {
  const peers = new Peers(0)
  for (let thread = 1; thread <= 20_000; thread++) peers.setReplacement(thread, thread + 1)
  expect(peers.replacedBy(20_001)).toHaveLength(20_000)
})
