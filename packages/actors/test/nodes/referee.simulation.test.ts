// `node: 'auto'` in the simulated membership, case by case. referee-world.ts checks after each step that no two
// clusters serve.
import { describe, expect, test } from 'vitest'
import { alarms } from './membership-audit.ts'
import { FEW } from './membership-faults.ts'
import type { SimNode } from './membership-world.ts'
import { refereeFailure } from './referee-faults.ts'
import { RefereeWorld, SimStore } from './referee-world.ts'

function cluster(count: number): {
  world: RefereeWorld
  store: SimStore
  nodes: SimNode[]
  last: SimNode
  rest: SimNode[]
} {
  const world = new RefereeWorld(1, { voters: FEW.voters })
  const nodes = world.grow(count)
  return { world, store: world.store, nodes, last: nodes.at(-1)!, rest: nodes.slice(0, -1) }
}
const ids = (nodes: readonly { id: string }[]): string[] => nodes.map(({ id }) => id).toSorted()
const reports = (world: RefereeWorld, of: SimNode): string[] =>
  world.told.flatMap(({ node, effect }) => (node === of && effect.kind.endsWith('ByStore') ? effect.kind : []))
function expectServing(world: RefereeWorld, afterMs: number, nodes: readonly SimNode[]): void {
  world.run(afterMs)
  expect(ids(world.serving())).toEqual(ids(nodes))
}

describe('starting', () => {
  test('three that start at once are one cluster within a second', () => {
    const world = new RefereeWorld(1)
    expectServing(world, 1_000, [world.add(), world.add(), world.add()])
    expect(world.store.claims).toHaveLength(1)
  })

  test.each([
    ['after 8 s', false, 8_000],
    ['at once on their machine', true, 0],
  ])('when all are lost and their rows remain, a new node starts %s', (_, isOneMachine, wait) => {
    const { world, store, nodes } = cluster(2)
    world.isOneMachine = isOneMachine
    for (const node of nodes) world.kill(node, true)
    const next = world.add()
    expectServing(world, wait, [])
    expectServing(world, 200, [next])
    expect(ids(store.table.rows)).toEqual([next.id])
  })

  test('a newcomer that reaches no member founds nothing, and names the address', () => {
    const { world, last } = cluster(1)
    const next = world.add()
    world.split([next])
    expectServing(world, 25_000, [last])
    expect(next.membership.obstacles()).toBe(`${last.address}: unreachable`)
    world.cut.clear()
    expectServing(world, 3_000, [last, next])
  })

  test('a newcomer founds nothing while a member says that it cannot check', () => {
    const { world, store, last } = cluster(1)
    store.cut.add(last)
    const next = world.add()
    expectServing(world, 20_000, [last])
    store.cut.clear()
    expectServing(world, 4_000, [last, next])
  })

  test('a node on a copy of the database stays apart', () => {
    const { world, store, nodes } = cluster(2)
    const staging = world.add({ store: Object.assign(new SimStore(), { table: store.table }) })
    expectServing(world, 9_000, [...nodes, staging])
    expect(staging.membership.roster!.members).toEqual([staging.id])
    expect(alarms(world)).toEqual([])
  })

  test('callers found nothing, take nothing over, and leave no rows', () => {
    const world = new RefereeWorld(1)
    const [caller, lost, neverJoined] = [0, 1, 2].map(() => world.add({ isCaller: true }))
    expectServing(world, 10_000, [])
    world.kill(neverJoined!, false)
    const [host] = world.grow(1)
    world.store.isDown = true
    world.kill(lost!, false)
    expectServing(world, 8_000, [host!, caller!])
    world.store.isDown = false
    world.run(4_000)
    expect(ids(world.store.table.rows)).toEqual(ids([host!, caller!]))
    world.kill(host!, false)
    expectServing(world, 12_000, [])
  })
})

describe('losing the majority', () => {
  test.each([2, 3, 4])('the last of %i goes on within 10 s, and the frozen ones give way', count => {
    const { world, last, rest } = cluster(count)
    for (const node of rest) world.pause(node, 11_000)
    expectServing(world, 9_500, [last])
    world.run(2_500)
    expect(ids(world.living())).toEqual([last.id])
  })

  test.each([3, 4])('if only one of %i reaches the store, it wins, also when the sides meet', count => {
    const { world, store, last, rest } = cluster(count)
    world.split(rest)
    world.cutFromStore(rest)
    expectServing(world, 9_500, [last])
    world.cut.clear()
    expectServing(world, 3_000, [last])
    store.cut.clear()
    world.run(3_000)
    expect(ids(world.living())).toEqual([last.id])
  })

  test('a majority without the store cannot expel the node that is about to win', () => {
    const { world, last, rest } = cluster(3)
    world.split(rest)
    world.cutFromStore(rest)
    world.run(3_000)
    world.cut.clear()
    expectServing(world, 6_000, [last])
  })

  test('if all reach the store, the majority wins', () => {
    const { world, last, rest } = cluster(3)
    world.split(rest)
    expectServing(world, 3_500, rest)
    expect(last.expelled).toBe(true)
  })

  test('if all reach only the store, one wins', () => {
    const { world } = cluster(3)
    world.outage(60_000, true)
    world.run(2_000)
    world.settle(6_000)
    expect(world.living()).toHaveLength(1)
  })

  test('a takeover counts although its answer is lost', () => {
    const { world, store, last, rest } = cluster(2)
    store.losesAnswer = ({ claim }) => claim !== undefined
    world.kill(rest[0]!, false)
    expectServing(world, 10_000, [last])
  })

  test('a node that was frozen while another founded a cluster does not serve, even without the store', () => {
    const { world, store, last } = cluster(1)
    world.pause(last, 10_000)
    store.cut.add(last)
    expectServing(world, 12_000, [world.add()])
  })
})

describe('losing the store', () => {
  test('the cluster goes on, and reports that it is unconfirmed', () => {
    const { world, store, nodes, last } = cluster(4)
    store.isDown = true
    world.run(35_000)
    expect(reports(world, last)).toEqual(['unconfirmedByStore'])
    store.isDown = false
    expectServing(world, 3_000, nodes)
    expect(reports(world, last)).toEqual(['unconfirmedByStore', 'confirmedByStore'])
    expect(alarms(world)).toEqual([])
  })

  test('a node that was paused does not blame the store', () => {
    const { world, store, last } = cluster(1)
    world.pause(last, 7_000)
    world.run(10_000)
    store.isDown = true
    world.run(10_000)
    const reasons = world.told.flatMap(({ effect }) => (effect.kind === 'unconfirmedByStore' ? effect.why : []))
    expect(reasons).toEqual(['this process was paused', expect.not.stringContaining('paused')])
  })

  test('a node that leaves meanwhile pauses nobody', () => {
    const { world, store, last, rest } = cluster(3)
    store.isDown = true
    world.leave(last, 4_000)
    expectServing(world, 9_000, rest)
  })

  test('a node that is cut off meanwhile pauses the majority, which wins when the store is back', () => {
    const { world, store, rest } = cluster(3)
    store.isDown = true
    world.split(rest)
    world.cutFromStore(rest)
    expectServing(world, 8_000, [])
    store.isDown = false
    world.after(1_500, () => store.cut.clear())
    expectServing(world, 6_000, rest)
  })

  test('the only node without it gives up after 30 s', () => {
    const { world, store, nodes, last, rest } = cluster(2)
    store.cut.add(last)
    expectServing(world, 29_000, nodes)
    expectServing(world, 5_000, rest)
  })

  test('a restored backup expels the nodes that it does not list', () => {
    const { world, store, last } = cluster(1)
    const backup = store.table
    world.grow(1)
    store.table = backup
    expectServing(world, 2_000, [last])
  })

  test('the hole: a newcomer that alone reaches it founds a second cluster, after the first has warned', () => {
    const { world, store, last } = cluster(1)
    const next = world.add()
    world.allowsHole = true
    world.split([last])
    store.cut.add(last)
    expectServing(world, 6_000, [last])
    expect(reports(world, last)).toEqual(['unconfirmedByStore'])
    expectServing(world, 3_000, [last, next])
    store.cut.clear()
    expectServing(world, 3_000, [next])
  })
})

test('a node checks in less than twice a second, and only voters write', () => {
  const { world, store } = cluster(5)
  store.statements = store.writes = 0
  world.run(10_000)
  expect(store.statements).toBeLessThanOrEqual(5 * 17)
  expect(store.writes).toBeLessThanOrEqual(3 * 17)
})

describe('moving over from a join list', () => {
  function listed() {
    const world = new RefereeWorld(1)
    const join = (): string[] => world.living().map(({ address }) => address)
    const kinds = {
      listed: () => world.start(`n${world.nodes.length}`, join()),
      both: () => world.add({ join: join() }),
      auto: () => world.add(),
    }
    const start = (kind: keyof typeof kinds): SimNode => {
      const node = kinds[kind]()
      world.settle(3_000)
      world.run(1_500)
      return node
    }
    const deploy = (kind: keyof typeof kinds): SimNode[] =>
      world.living().map(old => {
        const node = start(kind)
        world.leave(old, 0)
        world.run(1_500)
        return node
      })
    return { world, start, deploy, first: [start('listed'), start('listed')] }
  }

  test('takes two deployments, and so does the way back, again and again', () => {
    const { world, deploy } = listed()
    for (const kind of ['both', 'auto', 'both', 'listed', 'both'] as const) deploy(kind)
    expect(world.told.filter(({ effect }) => /minority|expelled/.test(effect.kind))).toEqual([])
    expect(world.store.claims).toHaveLength(1)
  })

  test('a node on a copy of the database stays apart', () => {
    const { world, start } = listed()
    start('both')
    const staging = world.add({ store: Object.assign(new SimStore(), { table: world.store.table }) })
    world.run(9_000)
    expect(staging.membership.roster!.members).toEqual([staging.id])
  })

  test('nobody takes over from members without rows', () => {
    const { world, start, first } = listed()
    start('both')
    world.split(first)
    expectServing(world, 15_000, first)
  })

  test('takeovers begin once every member has a row', () => {
    const { world, deploy } = listed()
    const [older, younger] = deploy('both')
    world.kill(older!, false)
    expectServing(world, 8_000, [younger!])
  })
})

test.each([1, 2, 3, 4, 5])('random faults of seed %i leave one cluster', seed => {
  expect(refereeFailure(seed)).toBeUndefined()
})
