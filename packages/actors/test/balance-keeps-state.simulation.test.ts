// Balance moves no actor whose state a copy would change: not eagerly, not in a round, and not under a wrapper.
//
// SEEDS in the environment sets the number of seeds.
import { type BalancePolicy, type Events, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { bare, fragile, guarded, restoring } from './fixtures/fragile.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 2)
/** At this latency a simulated turn is a long one. */
const LONG_TURNS = 2_000
const ON_FIRST_HOST = { on: thread(1), pinned: false }

const allToSecondHost: BalancePolicy = ({ actors }) => ({
  moves: actors.map(({ actor }) => ({ actor, to: 2 })),
  memory: undefined,
})

describe.each([
  ['eager moves', { every: 1e9 }, LONG_TURNS],
  ['rounds', { every: 100, policy: allToSecondHost }, 1],
] as const)('%s', (kind, balance, latency) => {
  test.each([
    ['leave a sealed dictionary', fragile, false],
    ['move a dictionary without a prototype', bare, true],
    ['leave one inside a wrapper', guarded(fragile, false), false],
    ["leave a wrapper's own, around a behavior with restore", guarded(restoring, true), false],
    ['move one that restore makes again', restoring, true],
    ['move that inside a wrapper, too', guarded(restoring, false), true],
  ] as const)('%s', { timeout: 20_000 + SEEDS * 500 }, async (_what, behavior, mayMove) => {
    let moves = 0
    const failures: Events['moveFailed'][] = []
    for (let seed = 0; seed < SEEDS; seed++) {
      await simulate(
        seed,
        async sim => {
          sim.on('moved', () => moves++)
          sim.on('moveFailed', failure => failures.push(failure))
          const refs = await Promise.all([1, 2, 3, 4].map(() => sim.spawn(behavior, undefined, ON_FIRST_HOST)))
          for (let burst = 0; burst < 6; burst++) {
            const asks = refs.flatMap(ref => Array.from({ length: 10 }, () => ref.ask.isIntact()))
            expect(await Promise.all(asks)).not.toContain(false)
            await sim.sleep(50)
          }
        },
        { threads: 2, latency, balance, askDeadline: 1e7, turnLimit: 1e7 },
      )
    }
    expect(moves > 0).toBe(mayMove)
    expect(failures.length > 0).toBe(kind === 'rounds' && !mayMove)
    for (const { error } of failures) expect(String(error)).toContain('holds a frozen or sealed object')
  })
})

test('an explicit move keeps an object without a prototype in the state', () =>
  simulate(
    1,
    async sim => {
      const ref = await sim.spawn(bare, undefined, ON_FIRST_HOST)
      await ref.move(thread(2))
      expect(await ref.ask.isIntact()).toBe(true)
    },
    { threads: 2, balance: 'on' },
  ))
