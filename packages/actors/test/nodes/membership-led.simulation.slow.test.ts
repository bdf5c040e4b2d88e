// Clusters of more than five nodes, of which five vote: what an idle node sends, who votes, and how a cluster is
// updated node by node. Simulated; membership-rules.simulation.long.test.ts has the faults.
import { expect, test } from 'vitest'
import { nameOf } from '../../src/runtime/membership/membership-view.ts'
import { earlierMembership, NO_HISTORY } from './earlier-membership.ts'
import { alarms, expectAgreement } from './membership-audit.ts'
import { type Course, started } from './membership-faults.ts'
import { CURRENT, type Release, type SimNode } from './membership-world.ts'

/** A cluster that has formed. */
function formed(count: number, about: Parameters<typeof started>[3] = {}, seed = 1): Course {
  const course = started(seed, count, 'at', about)
  // looking at all nodes at each step of each takes longer than all else
  if (count > 10) course.world.watch = () => {}
  course.world.run(300)
  expectAgreement(course.world, course.audit, 5_000)
  course.world.run(500)
  return course
}
const votersOf = ({ membership }: SimNode): readonly string[] => membership.roster!.voters

test.each([
  { count: 5, most: 20, ordinary: 20 },
  { count: 10, most: 45, ordinary: 5 },
  { count: 30, most: 65, ordinary: 5 },
])('an idle node of $count sends $ordinary messages a second at most, and one that votes $most', about => {
  const { world } = formed(about.count)
  const sent = new Map<string, number>(world.nodes.map(({ id }) => [id, 0]))
  world.watch = ({ id }, effects) => {
    sent.set(id, sent.get(id)! + effects.filter(({ kind }) => kind === 'send').length / 4)
  }
  world.run(4_000)
  const voters = votersOf(world.nodes[0]!)
  expect(voters).toHaveLength(5)
  for (const [id, messages] of sent) {
    expect(messages).toBeLessThanOrEqual((voters.includes(id) ? about.most : about.ordinary) * 1.05)
    expect(messages).toBeGreaterThan(3.5)
  }
  expect(alarms(world)).toEqual([])
})

test.each([true, false])('an end is known as soon as where all vote; of one that votes: %s', votes => {
  const { world } = formed(9)
  const isDown = (node: SimNode) => (): boolean =>
    world.living().every(({ id, membership }) => {
      return id === node.id || membership.members().some(one => one.id === node.id && one.state === 'down')
    })
  const [ended, stopped] = world.nodes.filter(({ id }) => votersOf(world.nodes[0]!).includes(id) === votes)
  world.kill(ended!, true)
  expect(world.until(isDown(ended!), 50)).toBeDefined()
  world.run(1_000)
  const since = world.now
  world.pause(stopped!, 60_000)
  expect(world.until(isDown(stopped!), 2_000)).toBeDefined()
  expect(alarms(world, since).filter(line => !line.includes(`"id":"${stopped!.id}"`))).toEqual([])
})

test.each([6, 7, 9, 12])(
  'of %i nodes all that vote may leave at once: others have their votes before they go',
  count => {
    for (let seed = 1; seed <= 10; seed++) {
      const { world, audit } = formed(count, {}, seed)
      const voters = world.nodes.filter(({ id }) => votersOf(world.nodes[0]!).includes(id))
      for (const node of voters) world.leave(node, 0)
      expect(world.until(() => voters.every(({ alive }) => !alive), 1_000)).toBeDefined()
      expectAgreement(world, audit, 5_000)
      expect(world.living()).toHaveLength(count - 5)
      for (const { membership, skew } of world.living())
        expect(membership.quorumUntil(world.now + skew)).toBeGreaterThan(0)
    }
  },
)

test('one that does not vote stays when nobody heard it for 0.7 s, and is down when it hears nobody', () => {
  for (const seed of [1, 2, 3]) {
    const { world } = formed(8, {}, seed)
    const { members, voters } = world.nodes[0]!.membership.roster!
    const node = world.get(members.filter(id => !voters.includes(id))[1]!)!
    for (const other of world.nodes) if (other !== node) world.cutOne(node, other)
    world.run(700)
    world.cut.clear()
    world.run(2_000)
    expect(node.expelled).toBe(false)
    for (const other of world.nodes) if (other !== node) world.cutOne(other, node)
    const isOut = (): boolean => !world.nodes[0]!.membership.roster!.members.includes(node.id)
    expect(world.until(isOut, 3_800)).toBeDefined()
  }
})

test('an end is noticed also where all who decide stand still for a moment every now and then', () => {
  const { world } = formed(7)
  const [ended] = world.nodes.filter(({ id }) => !votersOf(world.nodes[0]!).includes(id))
  world.kill(ended!, false)
  for (let i = 0; i < 8; i++) {
    for (const node of world.living()) world.pause(node, 300)
    world.run(700)
  }
  expect(votersOf(world.living()[0]!)).toHaveLength(5)
  expect(world.living()[0]!.membership.roster!.members).not.toContain(ended!.id)
})

test('those who vote are in as many places as there are, and others follow them', () => {
  const { world, audit } = formed(9, { settings: { placesOf: ({ id }) => [id < 'n6' ? 'here' : id.slice(0, 2)] } })
  const [voters] = world.nodes.map(votersOf)
  expect(voters!.map(nameOf)).toEqual(expect.arrayContaining(['n6', 'n7', 'n8']))
  for (const id of voters!.slice(0, 3)) world.kill(world.get(id)!, true)
  expect(world.until(() => audit.agreed(), 3_000)).toBeDefined()
  world.kill(world.get(votersOf(world.living()[0]!)[0]!)!, false)
  expect(world.until(() => audit.agreed(), 3_000)).toBeDefined()
  expect(votersOf(world.living()[0]!)).toHaveLength(5)
})

test.each([false, true])(
  'who has something for a node that it cannot reach suspects it, and nobody else; decides: %s',
  decides => {
    const { world } = formed(8)
    const [senior] = votersOf(world.nodes[0]!)
    const others = world.nodes.filter(({ id }) => !votersOf(world.nodes[0]!).includes(id))
    const [one, other] = [decides ? world.get(senior!) : others[1], others[0]]
    const since = world.now
    world.cutBoth(one!, other!)
    world.run(3_000)
    expect(alarms(world, since)).toEqual([])
    world.step(one!, { kind: 'needed', ids: new Set([other!.id]) })
    world.run(3_000)
    expect(alarms(world, since)).toEqual([expect.stringMatching(`${one!.id} .*"id":"${other!.id}".*"to":"suspect"`)])
  },
)

const earlier = await earlierMembership()
test.for([
  { way: 'from', isBack: false },
  { way: 'back to', isBack: true },
])('a cluster is updated node by node $way the release before', ({ isBack }, { skip }) => {
  if (earlier === undefined) return skip(NO_HISTORY)
  const [from, to] = isBack ? [CURRENT, earlier] : [earlier, CURRENT]
  const { world, audit } = formed(7, { release: (): Release => from })
  world.release = () => to
  const before = [...world.nodes]
  for (const node of before) {
    const join = world.living().flatMap(({ address }) => (address === node.address ? [] : [address]))
    world.leave(node, 100)
    world.run(200)
    world.start(nameOf(node.id), join.slice(0, 3), { addresses: [node.address] })
    expectAgreement(world, audit, 3_000)
    expect(votersOf(world.living().at(-1)!)).toHaveLength(5)
  }
  expect(alarms(world).filter(line => !line.includes('connection has closed'))).toEqual([])
})
