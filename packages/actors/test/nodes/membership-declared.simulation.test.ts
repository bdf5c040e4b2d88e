// An operator declares nodes down on the side of a split that has no majority: rightly, and wrongly.
//
// SEEDS in the environment is five times the number of seeds of each search, FIRST_SEED the first seed.
import { expect, test } from 'vitest'
import { Declarations } from '../../src/runtime/membership/declarations.ts'
import { Membership } from '../../src/runtime/membership/membership.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { breaks } from '../fixtures/breaking.ts'
import { Audit, expectAgreement } from './membership-audit.ts'
import { FEW } from './membership-faults.ts'
import { type SimNode, World } from './membership-world.ts'

const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 25) / 5) }, (_, i) => FIRST_SEED + i)

/** A cluster whose nodes `near`, among them a voter, have lost their majority, as `far` is cut off or paused. */
class Split {
  readonly world: World
  readonly near: SimNode[]
  readonly far: SimNode[]

  constructor(seed: number, how: 'cut' | 'paused' = 'cut') {
    const random = new Random(seed)
    const world = (this.world = Object.assign(new World(random), { distrustsEnded: true }))
    const count = 2 + random.below(5)
    if (count === 6) world.settings = FEW
    // The first node has no seeds, so it dials nobody that has ended.
    for (let i = 0; i < count; i++) world.start(`n${i}`, i === 0 ? [] : ['at-n0'])
    const audit = new Audit(world)
    expectAgreement(world, audit, 20_000)
    world.watch = () => {}
    world.run(500)

    const { voters } = world.nodes[0]!.membership.roster!
    const candidates = this.shuffled(voters.slice(voters.length % 2 === 0 ? 1 : 0))
    const nearVoters = candidates.slice(0, 1 + random.below(Math.floor(voters.length / 2)))
    this.near = world.nodes.filter(({ id }) => (voters.includes(id) ? nearVoters.includes(id) : random.below(2) === 0))
    this.far = world.nodes.filter(node => !this.near.includes(node))
    for (const far of this.far) for (const near of this.near) world.cutBoth(near, far)
    if (how === 'paused') for (const far of this.far) world.pause(far, 20_000)
    world.run(3_000 + random.below(3_000))
    if (this.working(this.near).length > 0) throw new Error('the near side has kept its majority')
  }

  shuffled<T>(all: readonly T[]): T[] {
    const ranked = all.map(one => ({ one, rank: this.world.random.unit() }))
    return ranked.toSorted((a, b) => a.rank - b.rank).map(({ one }) => one)
  }
  /** Those of the nodes that run, and have a quorum. */
  working(nodes: readonly SimNode[]): SimNode[] {
    const { now } = this.world
    return nodes.filter(({ alive, membership, skew }) => alive && membership.quorumUntil(now + skew) > now + skew)
  }
  /** As the action `down` does. Its notice may miss the nodes after the first, which then learn by gossip. */
  declare({ id }: SimNode): void {
    const [first, ...others] = this.near.toSorted((a, b) => Number(isVoter(b)) - Number(isVoter(a)))
    for (const node of [first!, ...others.filter(() => this.world.random.below(4) > 0)])
      this.world.step(node, { kind: 'declared', id })
    this.world.run(this.world.random.below(2_500))
  }
}
const isVoter = ({ id, membership }: SimNode): boolean => membership.roster!.voters.includes(id)

function failures(seeds: readonly number[], search: (seed: number) => void): string[] {
  return seeds.flatMap(seed => {
    try {
      return (search(seed), [])
    } catch (error) {
      return `seed ${seed}: ${String(error)}`
    }
  })
}

/** The far nodes go on as long as they can, and end one by one. Each is declared down after its end. */
function declareRightly(seed: number): void {
  const split = new Split(seed)
  const { world, near, far } = split
  world.watch = () => {
    if (split.working(near).length > 0 && split.working(far).length > 0) throw new Error('both sides have a majority')
  }
  for (const node of split.shuffled(far)) {
    world.kill(node, world.random.below(3) > 0)
    world.run(world.random.below(2_500))
    split.declare(node)
  }
  world.cut.clear()
  const join = near.map(({ address }) => address)
  const newcomer = world.start('new', join)
  const audit = new Audit(world)
  world.watch = () => {}
  expectAgreement(world, audit, 20_000)
  expect(split.working(world.nodes)).toEqual([...near, newcomer])
}

/** Returns the nodes that work after the far ones, which are alive, were declared down and have met the others. */
function declareWrongly(split: Split): SimNode[] {
  const { world, near, far } = split
  for (const node of split.shuffled(far)) split.declare(node)
  expect(world.until(() => split.working(near).length === near.length, 10_000)).toBeDefined()
  world.cut.clear()
  world.run(Math.max(0, far[0]!.pausedUntil - world.now) + 6_000)
  return world.living()
}
function meetsMajority(seed: number): void {
  const split = new Split(seed)
  expect(declareWrongly(split).map(({ id }) => id)).toEqual(split.far.map(({ id }) => id))
  expect(split.working(split.far)).toHaveLength(split.far.length)
}

test('if the declared nodes have ended, two sides never have a majority, and the rest goes on and admits nodes', () => {
  expect(failures(SEEDS, declareRightly)).toEqual([])
})
test('the search notices a majority that comes back while a member is silent', () => {
  breaks(Declarations.prototype, 'isSilent', () => () => false)
  expect(() => {
    for (let seed = 1; seed <= 25; seed++) declareRightly(seed)
  }).toThrow('both sides have a majority')
})

test('declared nodes that were paused end themselves when they meet the others', () => {
  const search = (seed: number): void => {
    const split = new Split(seed, 'paused')
    expect(declareWrongly(split).map(({ id }) => id)).toEqual(split.near.map(({ id }) => id))
    expect(split.working(split.near)).toHaveLength(split.near.length)
  }
  expect(failures(SEEDS, search)).toEqual([])
})

test('if declared nodes have gone on with the majority, the nodes that declared them end when they meet', () => {
  expect(failures(SEEDS, meetsMajority)).toEqual([])
})
test('the search notices two sides that ignore each other', () => {
  breaks(Membership.prototype, 'isDeclared', () => () => false)
  expect(() => meetsMajority(1)).toThrow('to deeply equal')
})
