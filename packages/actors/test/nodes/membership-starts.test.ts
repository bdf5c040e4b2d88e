// How a cluster begins, in the simulation: nodes that end just after another one has come, and come back themselves.
import { expect, test } from 'vitest'
import type { HeartbeatWire } from '../../src/runtime/membership/messages.ts'
import { PeerLeases } from '../../src/runtime/membership/peer/leases.ts'
import { nameOf } from '../../src/runtime/membership/membership-view.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { breaks } from '../fixtures/breaking.ts'
import { Audit, expectAgreement } from './membership-audit.ts'
import { type SimNode, World } from './membership-world.ts'

const seeds = Array.from({ length: 30 }, (_, i) => i + 1)
const isMember = ({ membership, id }: SimNode): boolean => membership.roster?.members.includes(id) === true

test.each([1, 2])(
  'a node that ends at any time after the newest has come is admitted again; beside %i others',
  others => {
    for (const seed of seeds) {
      const world = new World(new Random(seed))
      const audit = new Audit(world)
      const names = Array.from({ length: others + 1 }, (_, i) => `n${i}`)
      const join = names.map(name => `at-${name}`)
      const nodes: SimNode[] = []
      for (const name of names) {
        const node = world.start(name, join)
        nodes.push(node)
        expect(
          world.until(() => isMember(node), 10_000),
          `seed ${seed}: ${name} joins`,
        ).toBeDefined()
      }
      world.run(10 * (seed - 1))
      const first = nodes[0]!
      world.kill(first, true)
      world.run(1_500)
      world.start(nameOf(first.id), join, { addresses: [first.address] })
      expectAgreement(world, audit, 10_000)
    }
  },
)

test('two that were told of each other only found one cluster, also where both hear that at the same moment', () => {
  for (const seed of seeds) {
    const world = new World(new Random(seed))
    const audit = new Audit(world)
    world.delay = 1
    const nodes = [world.start('n0', ['at-n1', 'at-gone']), world.start('n1', ['at-n0', 'at-gone'])]
    expectAgreement(world, audit, 5_000)
    expect(nodes.map(({ expelled }) => expelled)).toEqual([false, false])
  }
})

test('a member that never finds a majority says so, and who comes to it hears why nobody is admitted', () => {
  // as with one of an earlier release, which gives a newcomer no lease at first
  breaks(PeerLeases.prototype, 'trust', () => () => {})
  const world = new World(new Random(1))
  const join = ['at-n0', 'at-n1']
  const first = world.start('n0', join)
  world.run(500)
  const second = world.start('n1', join)
  expect(world.until(() => isMember(second), 10_000)).toBeDefined()
  world.kill(first, false)
  world.run(3_000)
  const said = world.told.filter(({ node }) => node === second).map(({ effect }) => effect.kind)
  expect(said.filter(kind => kind === 'minority' || kind === 'majority')).toEqual(['minority'])
  const joiner = world.start('n2', [second.address, 'at-nobody'])
  world.run(3_000)
  expect(joiner.membership.obstacles()).toBe(
    'at-n1: node n1 is not in touch with a majority of its cluster, and admits no node until it is; at-nobody: refused',
  )
})
test('a member that has forgotten a silent joiner does not learn of it again from a late heartbeat', () => {
  const world = new World(new Random(1))
  const [first, second] = [world.start('n0', []), world.start('n1', ['at-n0'])]
  world.run(2_000)
  let last: HeartbeatWire | undefined
  world.watch = (node, effects) => {
    for (const effect of effects)
      if (node === second && effect.kind === 'send' && effect.message.kind === 'beat') last = effect.message
  }
  const joiner = { id: 'n2~1', why: '', addresses: ['at-n2'], about: new Uint8Array(), version: 1 }
  const knowsAfter = (state: 'joining' | 'up'): boolean => {
    world.run(250)
    const message = { ...last!, at: last!.at + 1, facts: [{ ...joiner, state }] }
    world.step(first, { kind: 'received', from: second.id, message })
    return first.membership.knows(joiner.id)
  }
  expect(knowsAfter('joining')).toBe(true)
  world.run(11_000)
  expect([knowsAfter('joining'), knowsAfter('up')]).toEqual([false, true])
})
test('nodes of which none may found a cluster hear what is missing', () => {
  const world = new World(new Random(1))
  const first = world.start('n0', ['at-nobody'])
  const second = world.start('n1', ['at-n0'])
  world.run(3_000)
  const hint = expect.stringMatching(
    /; none of these nodes may start a cluster: start one node without join, or give each/,
  )
  expect([first.membership.obstacles(), second.membership.obstacles()]).toEqual([hint, hint])
  expect(second.membership.obstacles()).toMatch(/^at-n0: node n0 is not in a cluster itself yet;/)
})

test('a node that founded a cluster apart, as it has no list, hears whom to join', () => {
  const world = new World(new Random(1)) // without an audit: two clusters are two sides
  const first = world.start('n0', [])
  const second = world.start('n1', ['at-n0'])
  expect(world.until(() => isMember(second), 5_000)).toBeDefined()
  world.run(1_000)
  world.kill(first, true)
  world.run(1_000)
  const again = world.start('n0', [], { addresses: [first.address] })
  expect(world.until(() => again.expelled, 10_000)).toBeDefined()
  expect(world.told.findLast(({ node }) => node === again)!.effect).toMatchObject({
    by: second.id,
    why: expect.stringMatching(/can be joined at \['at-n1'\]; this node started without join/),
  })
})

// The first row is a restart of all, in which `a` has no `join`, and lists the others because its folder remembers them.
test.each([
  { a: 'abc', b: 'a', c: 'a' },
  { a: 'bc', b: 'a', c: 'a' },
])('nodes that know each other only through a third found one cluster, with the join lists %o', lists => {
  for (const seed of seeds) {
    const world = new World(new Random(seed))
    const audit = new Audit(world)
    for (const [name, list] of Object.entries(lists))
      world.start(
        name,
        list.split('').map(other => `at-${other}`),
      )
    expectAgreement(world, audit, 5_000)
    expect(
      world.nodes.map(({ expelled }) => expelled),
      `seed ${seed}`,
    ).toEqual([false, false, false])
  }
})

test('two nodes that list only each other found a cluster without waiting for regular heartbeats', () => {
  for (const seed of seeds) {
    const world = new World(new Random(seed))
    const nodes = [world.start('a', ['at-b']), world.start('b', ['at-a'])]
    world.run(10 * world.delay)
    expect(nodes.some(isMember), `seed ${seed}`).toBe(true)
  }
})

test('an older seed that only calls actors does not keep a node from founding a cluster', () => {
  const world = new World(new Random(1))
  world.settings = { mayVote: ({ about }) => about.length === 0 }
  world.start('a', ['at-a', 'at-b'], { about: new Uint8Array(1) })
  world.run(10)
  const b = world.start('b', ['at-a', 'at-b', 'at-c'], { expect: 2 })
  world.run(2_000)
  world.start('c', ['at-a', 'at-b', 'at-c'], { expect: 2 })
  expect(world.until(() => isMember(b), 5_000)).toBeDefined()
})

test('seeds join a running member that only the youngest of them remembers, also if it answers late', () => {
  for (const seed of seeds) {
    const world = new World(new Random(seed))
    const running = world.start('d', [])
    world.run(1_000)
    world.pause(running, 1_000)
    const join = ['at-a', 'at-b']
    const a = world.start('a', join, { expect: 2 })
    world.run(10)
    const b = world.start('b', join, { expect: 2, remembered: ['at-d'] })
    world.until(() => isMember(a) && isMember(b), 5_000)
    expect(
      [a, b].map(node => isMember(node) && node.membership.roster!.cluster),
      `seed ${seed}`,
    ).toEqual([running.id, running.id])
  }
})

test('nodes that remember each other found no cluster without their seeds', () => {
  const world = new World(new Random(1))
  const d = world.start('d', ['at-a'], { remembered: ['at-e'] })
  const e = world.start('e', ['at-a'], { remembered: ['at-d'] })
  expect(world.until(() => isMember(d) || isMember(e), 10_000)).toBeUndefined()
})

test('a remembered member that never answers delays a new cluster by 3 s at most, and is not dialed afterwards', () => {
  const world = new World(new Random(1))
  world.kill(world.start('d', []), false)
  const a = world.start('a', ['at-a'], { remembered: ['at-d'] })
  expect(world.until(() => isMember(a), 3_200)).toBeDefined()
  const kinds: string[] = []
  world.watch = (_, effects) => void kinds.push(...effects.map(({ kind }) => kind))
  world.run(20_000)
  expect(kinds).not.toContain('connect')
})
