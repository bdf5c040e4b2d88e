// A cluster heals by itself after most of its voters have ended at once, and two clusters of one name become one.
//
// SEEDS in the environment is the number of seeds of the random search, FIRST_SEED the first one.
import { describe, expect, test } from 'vitest'
import { MembershipConsensus } from '../../src/runtime/membership/consensus.ts'
import { nameOf } from '../../src/runtime/membership/membership-view.ts'
import type { VoteRecord } from '../../src/runtime/membership/vote-records.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { breaks } from '../fixtures/breaking.ts'
import { Audit, expectAgreement } from './membership-audit.ts'
import { Fleet, type Machine, type Return, searchReboots } from './membership-reboots.ts'
import { type SimNode, World } from './membership-world.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 8)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)

function running(seed: number, count: number, hasFolders = true): Fleet {
  const fleet = new Fleet(seed, count, hasFolders)
  fleet.heal()
  fleet.world.run(500)
  return fleet
}
/** The most senior one first. */
function bySeniority({ machines }: Fleet): Machine[] {
  const { members } = machines[0]!.node!.membership.roster!
  return members.map(id => machines.find(({ node }) => node!.id === id)!)
}
const isMember = ({ membership, id }: SimNode): boolean => membership.roster?.members.includes(id) === true
const whyExpelled = (world: World, node: SimNode): string | undefined =>
  world.told.flatMap(({ node: one, effect }) => (one === node && effect.kind === 'expelled' ? effect.why : []))[0]

test('after reboots, replaced pods, lost folders and partitions, all nodes end up in one cluster', () => {
  const seeds = Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i)
  expect(seeds.flatMap(seed => searchReboots(seed) ?? [])).toEqual([])
})

describe('nodes that come back with their folders', () => {
  test.each([
    { lost: 1, of: 2, newAddress: true },
    { lost: 2, of: 3, newAddress: false },
    { lost: 2, of: 3, newAddress: true },
    { lost: 3, of: 5, newAddress: true },
    { lost: 4, of: 5, newAddress: false },
  ])(
    'join the survivors, which go on: the oldest $lost of $of, new addresses: $newAddress',
    ({ lost, of, newAddress }) => {
      const fleet = running(of, of)
      const machines = bySeniority(fleet)
      const survivors = machines.slice(lost).map(({ node }) => node!)
      machines.slice(0, lost).forEach((machine, i) => fleet.reboot(machine, { afterMs: 4_000 + 1_000 * i, newAddress }))
      fleet.world.run(3_000 + 1_000 * lost)
      fleet.heal(5_000)
      expect(survivors.map(({ expelled }) => expelled)).not.toContain(true)
    },
  )

  test('a survivor goes on whenever the others end during an admission', () => {
    for (let after = 0; after < 60; after += 4) {
      const fleet = running(after, 3)
      const [first, second, { node: survivor }] = bySeniority(fleet) as [Machine, Machine, Machine]
      const newcomer = fleet.add()
      fleet.world.until(() => newcomer.node !== undefined, 1_000)
      fleet.world.run(after)
      for (const machine of [first, second]) fleet.reboot(machine, { afterMs: 2_000, newAddress: true })
      fleet.heal(10_000)
      expect(survivor!.expelled, `after ${after} ms`).toBe(false)
    }
  })

  test('a disk that is slower than a round of votes only delays admissions', () => {
    const fleet = new Fleet(1, 3)
    fleet.world.diskDelay = 1_800
    fleet.heal(30_000)
    expect(fleet.world.nodes).toHaveLength(3)
  })

  /** Two of three vote the third one out, and lose power at once. Returns the third. */
  function votedOutUnseen(): SimNode {
    const fleet = running(1, 3)
    const { world } = fleet
    const [first, second, { node: third }] = bySeniority(fleet) as [Machine, Machine, Machine]
    for (const { node } of [first, second]) world.cutBoth(node!, third!)
    world.until(() => first.node!.membership.roster!.members.length === 2, 5_000)
    for (const machine of [first, second]) fleet.reboot(machine, { afterMs: 500 })
    world.run(400)
    world.cut.clear()
    fleet.heal(10_000)
    return third!
  }
  test('a survivor that they had declared down never acts again', () => {
    expect(votedOutUnseen().expelled).toBe(true)
  })
  test('the audit notices a survivor that ignores their last votes', () => {
    breaks(
      MembershipConsensus.prototype,
      'takeOverVote',
      old =>
        function (this: MembershipConsensus, record: VoteRecord, now: number) {
          old.call(this, { ...record, accepted: null }, now)
        },
    )
    expect(votedOutUnseen).toThrow(/elsewhere it is/)
  })

  test('one of them gives the youngest node no majority, as the oldest may go on alone behind a partition', () => {
    const fleet = running(1, 3)
    const { world } = fleet
    const [{ node: oldest }, second, { node: youngest }] = bySeniority(fleet) as [Machine, Machine, Machine]
    world.settings = { expect: 3 }
    world.cutBoth(oldest!, youngest!)
    world.cutBoth(second.node!, youngest!)
    world.kill(second.node!, true)
    world.run(100)
    world.heal(second.node!, youngest!)
    world.cutBoth(second.node!, oldest!)
    world.run(12_000)
    expect(oldest!.membership.roster!.members).toEqual([oldest!.id])
    expect(youngest!.membership.quorumUntil(world.now + youngest!.skew)).toBe(0)
  })
})

describe('a survivor that nobody can prove anything to', () => {
  test.each<[string, Partial<Return>, number]>([
    ['without their folders', { losesFolder: true }, 8_000],
    ['without their folders, at new addresses', { losesFolder: true, newAddress: true }, 8_000],
    ['under new names', { newName: true }, 22_000],
  ])('gives up when the others come back %s, and no second cluster starts before', (_, how, withinMs) => {
    const fleet = running(1, 3)
    const [{ node: survivor }, ...others] = bySeniority(fleet) as [Machine, ...Machine[]]
    for (const machine of others) fleet.reboot(machine, { afterMs: 2_000, ...how })
    fleet.world.until(() => survivor!.expelled || fleet.world.living().filter(isMember).length > 1, withinMs)
    expect(whyExpelled(fleet.world, survivor!)).toMatch(/has lost its majority.*restart this node/)
    fleet.heal(5_000)
  })
  test('waits through a long partition while nobody waits for it, or too few', () => {
    const fleet = running(1, 5)
    const [{ node: alone }, ...others] = bySeniority(fleet) as [Machine, ...Machine[]]
    const newcomer = fleet.add()
    for (const { name } of others) {
      for (const near of [nameOf(alone!.id), newcomer.name])
        fleet.world.cut.add(`${name}>${near}`).add(`${near}>${name}`)
    }
    fleet.world.run(70_000)
    expect([alone!.expelled, isMember(newcomer.node!)]).toEqual([false, false])
  })
})

describe('two clusters of one name', () => {
  /** Two clusters that are founded apart, and then get each other's addresses. Returns their nodes. */
  function meeting(seed: number, names: string[][], before: (world: World, sides: SimNode[][]) => void = () => {}) {
    const world = new World(new Random(seed))
    const sides = names.map((side, i) => {
      const join = side.map(name => `at-${name}-${i}`)
      const nodes = side.map(name => world.start(name, join, { addresses: [`at-${name}-${i}`] }))
      world.run(2_000)
      return nodes
    })
    before(world, sides)
    const join = world.nodes.map(({ address }) => address)
    for (const node of world.nodes) world.step(node, { kind: 'seeds', join })
    world.run(22_000)
    return sides.map(side => side.filter(node => world.living().includes(node)).length)
  }
  test.each([
    ['a b c', 'b c', [3, 0]],
    ['a b', 'a b', [2, 0]],
    ['a', 'a', [1, 0]],
  ])('become one, also if they share names: %s and %s', (one, other, left) => {
    expect(meeting(1, [one.split(' '), other.split(' ')])).toEqual(left)
  })
  test('the one with a majority goes on, also if it is the smaller one', () => {
    const losesTwo = (world: World, [larger]: SimNode[][]): void => {
      for (const node of larger!.slice(1)) world.kill(node, false)
      world.run(2_000)
    }
    expect(
      meeting(
        1,
        [
          ['a', 'b', 'c'],
          ['b', 'c'],
        ],
        losesTwo,
      ),
    ).toEqual([0, 2])
  })
  test('a node whose name is taken founds no cluster of its own', () => {
    const world = new World(new Random(1))
    const join = ['at-a', 'at-b', 'at-again']
    for (const name of ['a', 'b']) world.start(name, join)
    world.run(1_000)
    const again = world.start('b', join, { addresses: ['at-again'] })
    world.run(8_000)
    expect(again.membership.roster).toBeUndefined()
  })
})

describe('an expected size', () => {
  test('keeps fewer nodes from founding a cluster, and they say so', () => {
    const world = Object.assign(new World(new Random(1)), { settings: { expect: 3 } })
    const audit = new Audit(world)
    const join = ['at-a', 'at-b', 'at-c']
    const nodes = [world.start('a', join), world.start('b', join)]
    world.run(8_000)
    expect(nodes.map(isMember)).toEqual([false, false])
    expect(nodes[0]!.membership.obstacles()).toMatch(/only 2 of the 3 nodes that expect asks for are in touch/)
    world.start('c', join)
    expectAgreement(world, audit, 2_000)
  })
  test('of a majority lets one of two nodes found a cluster that only a third one connects', () => {
    for (let seed = 1; seed <= 5; seed++) {
      const world = Object.assign(new World(new Random(seed)), { settings: { expect: 2 } })
      const audit = new Audit(world)
      const join = ['at-a', 'at-b', 'at-c']
      world.cutBoth(world.start('a', join), world.start('b', join))
      world.run(3_500)
      world.start('c', join)
      world.run(5_000)
      world.cut.clear()
      expectAgreement(world, audit, 10_000)
      expect(world.living()).toHaveLength(3)
    }
  })
})

test.each([0, 1, 2])('a node that restarts is admitted, though it cannot reach member %i', index => {
  const fleet = running(1, 4)
  const machines = bySeniority(fleet)
  const last = machines.at(-1)!
  fleet.world.cutBoth(last.node!, machines[index]!.node!)
  fleet.reboot(last, { afterMs: 1_000 })
  expect(fleet.world.until(() => last.node !== undefined && isMember(last.node), 7_000)).toBeDefined()
  const admitted = last.node!
  fleet.world.run(5_000)
  expect(admitted.membership.quorumUntil(fleet.world.now + admitted.skew)).toBeGreaterThan(0)
})

test('what a member tells of itself reaches a member that it cannot reach', () => {
  const fleet = running(1, 3)
  const [one, other] = fleet.machines.map(({ node }) => node!) as [SimNode, SimNode]
  fleet.world.cutBoth(one, other)
  fleet.world.step(one, { kind: 'about', about: Uint8Array.of(7) })
  fleet.world.run(1_000)
  expect(other.membership.members().find(({ id }) => id === one.id)!.about).toEqual(Uint8Array.of(7))
})
