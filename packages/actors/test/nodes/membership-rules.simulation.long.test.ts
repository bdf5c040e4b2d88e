// Clusters in which a few vote for all, over a simulated network: what must hold under all faults, also beside nodes of
// the release before; and that breaking any one rule is noticed.
//
// MEMBERSHIP_RUNS in the environment multiplies the seeds, MEMBERSHIP_SEED is the first.
import { describe, expect, test } from 'vitest'
import { MembershipConsensus } from '../../src/runtime/membership/consensus.ts'
import type { PaxosRoundWire } from '../../src/runtime/membership/votes.ts'
import { PeerLeases } from '../../src/runtime/membership/peer/leases.ts'
import { Quorum } from '../../src/runtime/membership/quorum.ts'
import { Votes } from '../../src/runtime/membership/votes.ts'
import { breaks } from '../fixtures/breaking.ts'
import { earlierMembership, NO_HISTORY } from './earlier-membership.ts'
import { votesBeginAfter } from './early-votes.ts'
import { expectAgreement } from './membership-audit.ts'
import { FEW, outcomeOf, started } from './membership-faults.ts'

const TIMES = Number(process.env['MEMBERSHIP_RUNS'] ?? 1)
const FIRST = Number(process.env['MEMBERSHIP_SEED'] ?? 1)
const seeds = (count: number): number[] => Array.from({ length: count * TIMES }, (_, i) => FIRST + i)
const earlier = await earlierMembership()

test.for([
  { where: 'three vote', count: 40, release: undefined },
  { where: 'some are of the release before', count: 30, release: earlier },
])(
  'no two sides, one roster of each number, nobody declared down who has a lease, and the living agree; where $where',
  ({ where, count, release }, { skip }) => {
    if (where !== 'three vote' && release === undefined) skip(NO_HISTORY)
    const outcomes = seeds(count).map(seed => [seed, outcomeOf(seed, true, release)] as const)
    expect(outcomes.filter(([, outcome]) => outcome !== 'agreed' && outcome !== 'stuck')).toEqual([])
    // voters of whom most end at once, unseen by the others, are not the rule
    expect(outcomes.filter(([, outcome]) => outcome === 'stuck').length).toBeLessThan((count / 4) * TIMES)
  },
)

const spread = (seed: number): number => 20 * (seed % 20)
/**
 * A node that nobody heard is heard again, shortly before or after the others have gone on without it. True if they did.
 */
function returning(seed: number, votes: boolean, after = (votes ? 1_600 : 1_300) + spread(seed), delay = 50): boolean {
  // soon heard again, while messages are slow: so there is time between the vote and its end
  const { world } = started(seed, 6, 'at', { settings: { ...FEW, times: { every: 50 } } })
  world.run(2_500 + world.random.below(200))
  const { members, voters } = world.nodes[0]!.membership.roster!
  const victim = world.get(members.filter(id => voters.includes(id) === votes)[1]!)!
  for (const other of world.nodes) if (other !== victim) world.cutOne(victim, other)
  world.delay = delay
  world.run(after)
  world.cut.clear()
  world.run(2_000)
  return victim.expelled
}
/** No connection works for a while, and those of one node for longer: who is expelled afterwards. */
function expelledBy(seed: number): string[] {
  const { world, audit } = started(seed, 3 + (seed % 7))
  world.run(3_000)
  const ms = 500 * 2 ** (seed % 5)
  const last = world.nodes.at(-1)!
  for (const other of world.nodes) if (other !== last) world.cutBoth(last, other)
  world.outage(ms, seed % 2 === 0)
  world.run(ms + 500)
  world.cut.clear()
  expectAgreement(world, audit, 15_000)
  return world.told.filter(({ effect }) => effect.kind === 'expelled').map(({ node }) => node.id)
}

test('an outage of the whole network expels nobody', () => {
  for (const seed of seeds(20)) expect(expelledBy(seed), `seed ${seed}`).toEqual([])
})
test('who comes back while the others decide has no lease when it is declared down', () => {
  for (const votes of [false, true]) {
    const ends = seeds(20).map(seed => returning(seed, votes))
    expect(new Set(ends)).toEqual(new Set([true, false]))
  }
})

/** The rules, each broken in turn: some course must show it. */
describe('what breaking a rule does', () => {
  /** One that does not vote, all through the time in which the others decide to go on without it. */
  const comeBack = (): void => {
    for (let after = 1_350; after <= 1_600; after += 50)
      for (const seed of seeds(40)) returning(seed, false, after, 150)
  }
  /** The first outcome that shows it, where there is one. */
  const caught = (most: number, shows: RegExp): string | undefined =>
    seeds(most)
      .values()
      .map(seed => outcomeOf(seed, true))
      .find(outcome => shows.test(outcome))

  test('a voter has a lease of one that has accepted a roster which it has not', () => {
    // as where it does not hear of it: by itself that is no fault
    const isOut = (council: MembershipConsensus, { value }: PaxosRoundWire): boolean =>
      value?.members.includes(council.self) === false
    breaks(
      MembershipConsensus.prototype,
      'mergeRound',
      old =>
        function (this: MembershipConsensus, motion: PaxosRoundWire, now: number) {
          return !isOut(this, motion) && old.call(this, motion, now)
        },
    )
    votesBeginAfter(800)
    const comeBackSoon = (): void => {
      for (const seed of seeds(20)) returning(seed, true, 800 + spread(seed), 1)
    }
    comeBackSoon()
    breaks(Votes.prototype, 'mayGrant', () => () => true)
    expect(comeBackSoon).toThrow(/down, which has a quorum|has a quorum with/)
  })
  test('a lease lasts longer than the quorum of the voter that gave it', () => {
    breaks(
      PeerLeases.prototype,
      'trust',
      old =>
        function (this: PeerLeases, ...args: Parameters<PeerLeases['trust']>) {
          old.apply(this, args)
          this.quorumUntil = this.heldUntil
        },
    )
    expect(caught(60, /has a quorum/)).toBeDefined()
  })
  test('a member that is to be left out gets another lease', () => {
    breaks(Votes.prototype, 'mayKeep', () => () => true)
    expect(comeBack).toThrow(/down, which has a quorum/)
  })
  test('a member is left out before its leases have run out', () => {
    breaks(
      Votes.prototype,
      'decided',
      old =>
        function (this: Votes, ...[now, bound, ...rest]: Parameters<Votes['decided']>) {
          return old.call(this, now, next => bound(next).filter(id => next.members.includes(id)), ...rest)
        },
    )
    expect(comeBack).toThrow(/down, which has a quorum/)
  })
  test('one that does not vote lends its quorum', () => {
    breaks(Quorum.prototype, 'votes', () => () => true)
    expect(caught(60, /has a quorum/)).toBeDefined()
  })
  test('silence counts while nobody is heard', () => {
    breaks(MembershipConsensus.prototype, 'countsSilence', () => () => true)
    expect(seeds(20).flatMap(expelledBy)).not.toEqual([])
  })
})
