// Nodes with `hosts: false` in the simulated membership: they never vote or found, so their loss costs no quorum.
import { expect, test } from 'vitest'
import type { MembershipSettings } from '../../src/runtime/membership/events.ts'
import { Membership } from '../../src/runtime/membership/membership.ts'
import { expectAgreement } from './membership-audit.ts'
import { mayVote, ONLY_CALLS, outcomeOf, started } from './membership-faults.ts'
import { CURRENT } from './membership-world.ts'

function withCallers(hosts: number, count: number) {
  const { world, audit } = started(1, hosts, 'at', { settings: { mayVote } })
  const callers = Array.from({ length: count }, (_, at) => world.start(`c${at}`, ['at-n0'], { about: ONLY_CALLS }))
  world.run(300)
  expectAgreement(world, audit, 8_000)
  return { world, audit, callers, hosts: world.nodes.filter(node => !callers.includes(node)) }
}

test.each([1, 2, 7])('%i hosts go on when all of six callers freeze at once', count => {
  const { world, callers, hosts } = withCallers(count, 6)
  const view = () => hosts[0]!.membership.roster!
  expect(view().voters.map(id => id[0])).toEqual(Array(Math.min(count, 5)).fill('n'))
  for (const caller of callers) world.pause(caller, 60_000)
  expect(world.until(() => view().members.length === count, 4_000)).toBeDefined()
})

test('a caller outlives the replacement of the only host, and ends soon after the last', () => {
  const { world, audit, callers, hosts } = withCallers(1, 1)
  const next = world.start('n1', ['at-n0'])
  expectAgreement(world, audit, 5_000)
  world.run(500)
  world.kill(hosts[0]!, true)
  world.run(20_000)
  expect(callers[0]!.membership.roster).toMatchObject({ members: [callers[0]!.id, next.id], voters: [next.id] })
  world.kill(next, true)
  expect(world.until(() => callers[0]!.expelled, 5_000)).toBeDefined()
})

test('a caller founds no cluster, and does not count for expect', () => {
  const { world } = started(1, 0, 'at', { settings: { mayVote } })
  const caller = world.start('c', ['at-c', 'at-n'], { about: ONLY_CALLS })
  world.run(10_000)
  expect(caller.membership.obstacles()).toContain('needs a running node that hosts actors')
  const host = world.start('n', ['at-n'], { expect: 2 })
  world.run(10_000)
  expect(host.membership.roster).toBeUndefined()
  world.start('m', ['at-n'])
  expect(world.until(() => caller.membership.roster?.members.length === 3, 10_000)).toBeDefined()
})

test('under random faults, there are never two sides', () => {
  class Caller extends Membership {
    constructor(settings: MembershipSettings, now: number) {
      super(settings.join.includes(settings.addresses[0]!) ? settings : { ...settings, about: ONLY_CALLS }, now)
    }
  }
  for (let seed = 1; seed <= 5 * Number(process.env['MEMBERSHIP_RUNS'] ?? 1); seed++)
    expect(outcomeOf(seed, true, { ...CURRENT, Membership: Caller }), `seed ${seed}`).toMatch(/^(agreed|stuck)$/)
})
