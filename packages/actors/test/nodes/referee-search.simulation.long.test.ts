// The seeded search for `node: 'auto'`, the rules without which it must fail, and how long 100 nodes take to heal.
//
// SEEDS in the environment is the number of seeds, FIRST_SEED the first one.
import { expect, test } from 'vitest'
import { Quorum } from '../../src/runtime/membership/quorum.ts'
import { Referee } from '../../src/runtime/membership/referee.ts'
import { breaks } from '../fixtures/breaking.ts'
import type { SimNode } from './membership-world.ts'
import { refereeFailure } from './referee-faults.ts'
import { RefereeWorld, SimStore } from './referee-world.ts'

function firstFailure(first: number, count: number): string | undefined {
  for (let seed = first; seed < first + count; seed++) {
    const failure = refereeFailure(seed)
    if (failure !== undefined) return failure
  }
  return undefined
}

test('under random faults, one cluster serves at a time, and one remains', () => {
  expect(firstFailure(Number(process.env['FIRST_SEED'] ?? 1), Number(process.env['SEEDS'] ?? 100))).toBeUndefined()
})

test('the search fails if a member without a row stays', () => {
  breaks(Referee.prototype, 'expulsion', () => () => undefined)
  expect(firstFailure(1, 200)).toMatch(/no agreement|has a quorum after/)
})

test('the search fails if the store takes the batches of any node', () => {
  breaks(SimStore.prototype, 'roleOf', () => () => 'member')
  expect(firstFailure(1, 200)).toMatch(/the store takes a claim/)
})

test('the search fails if any refusal expels a member', () => {
  breaks(Referee.prototype, 'obeys', () => () => true)
  expect(firstFailure(1, 200)).toMatch(/expels the winner/)
})

test('the search fails if a quorum alone allows turns', () => {
  breaks(
    Quorum.prototype,
    'until',
    until =>
      function (this: Quorum, ...[views, now]: Parameters<typeof until>) {
        return until.call(this, views, now)
      },
  )
  expect(firstFailure(1, 200)).toMatch(/has a quorum after/)
})

test.each<[string, number, number, (nodes: SimNode[]) => SimNode[]]>([
  ['a third', 5_000, 5_000, nodes => nodes.filter((_, at) => at % 3 === 0)],
  ['all voters', 10_000, 15_000, nodes => nodes.slice(0, 5)],
  ['all but one', 10_000, 10_000, nodes => nodes.slice(0, -1)],
])('100 nodes lose %s', (what, servesWithin, healsWithin, choose) => {
  const world = new RefereeWorld(1)
  world.watch = () => void (world.told.length = 0) // the audit looks at all nodes after each step of one
  const lost = choose(world.grow(100))
  const lostAt = world.now
  for (const node of lost) world.kill(node, false)
  const hasMovedOn = ({ membership }: SimNode): boolean =>
    !lost.some(({ id }) => membership.roster!.members.includes(id))
  let servesAfter: number | undefined
  world.settle(healsWithin, () => {
    if (world.serving().some(hasMovedOn)) servesAfter ??= world.now - lostAt
    while (world.living().length < 100 - lost.length) world.add() // in place of an expelled one
  })
  console.log(`100 nodes lose ${what}: one serves after ${servesAfter} ms, all after ${world.now - lostAt} ms`)
  expect(servesAfter).toBeLessThanOrEqual(servesWithin)
  expect(world.store.claims.length).toBeLessThanOrEqual(2)
})
