// The random search of reboots with many seeds; and reboots in a cluster that has nodes of the previous release.
import { expect, test } from 'vitest'
import { earlierMembership } from './earlier-membership.ts'
import { Fleet, searchReboots } from './membership-reboots.ts'
import { CURRENT } from './membership-world.ts'

const SEEDS = 300 * Number(process.env['MEMBERSHIP_RUNS'] ?? 1)
const FIRST = Number(process.env['MEMBERSHIP_SEED'] ?? 1)
const previous = await earlierMembership()

test('after reboots, replaced pods, lost folders and partitions, all nodes end up in one cluster', () => {
  const seeds = Array.from({ length: SEEDS }, (_, i) => FIRST + i)
  expect(seeds.flatMap(seed => searchReboots(seed) ?? [])).toEqual([])
}, 600_000)

test.skipIf(previous === undefined).each([
  { survivor: 'current', others: 'previous', back: 'previous' },
  { survivor: 'current', others: 'previous', back: 'current' },
  { survivor: 'previous', others: 'current', back: 'current' },
  { survivor: 'previous', others: 'previous', back: 'current' },
] as const)('mixed: a $survivor survivor heals with two $others nodes that come back as $back ones', releases => {
  for (const newAddress of [false, true]) {
    const fleet = new Fleet(1, 1)
    const use = (which: 'current' | 'previous'): void => {
      fleet.world.release = () => (which === 'current' ? CURRENT : previous!)
    }
    use(releases.survivor)
    fleet.heal()
    use(releases.others)
    const others = [fleet.add(), fleet.add()]
    fleet.heal()
    fleet.world.run(500)
    for (const machine of others) fleet.reboot(machine, { afterMs: 2_000, newAddress })
    use(releases.back)
    expect(fleet.heal(), `new addresses: ${newAddress}`).toBeLessThan(40_000)
  }
})
