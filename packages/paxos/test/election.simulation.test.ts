// Partial partitions (Ng, Haridi, Carbone: Omni-Paxos, EuroSys 2023, section 2): in each of them one replica at least
// reaches a quorum directly, and something is decided again within four election timeouts. Seeds from 60 on have
// replicas that send heartbeats only on demand, as those of keys do.
import { expect, test } from 'vitest'
import { type Host, World } from './simulation/world.ts'

const TIMEOUT = 100

function settled(
  seed: number,
  count: number,
  electionTimeout = TIMEOUT,
  slowness = 0,
  isQuiescent = false,
): { world: World; hosts: Host[]; leader: Host; first: number; decide: (within: number) => number } {
  const world = new World({
    seed,
    founders: ['a', 'b', 'c', 'd', 'e'].slice(0, count),
    options: { electionTimeout, ...(isQuiescent && { silenceOf: () => Infinity }) },
    broken: {},
    drift: 0,
  })
  world.isFaulty = false
  world.slowness = slowness
  if (slowness > 0) world.gone = () => {} // by chance
  const hosts = [...world.hosts.values()]
  let last = 0
  world.replied = (_, { kind }) => kind === 'opened' && (last = world.agenda.now)
  let ids = 0
  /** After how long something that is asked for from now on is decided. */
  const decide = (within: number): number => {
    const begin = world.agenda.now
    last = 0
    while (last === 0 && world.agenda.now < begin + within) {
      for (const host of hosts) if (host.replica?.isLeading === true) host.step({ on: 'open', id: ++ids })
      if (isQuiescent) for (const host of hosts) host.step({ on: 'wanted' })
      world.agenda.runTo(world.agenda.now + 5)
    }
    return last === 0 ? Infinity : last - begin
  }
  const first = decide(10 * electionTimeout)
  expect(first).toBeLessThan(10 * electionTimeout)
  world.agenda.runTo(world.agenda.now + 3 * electionTimeout + world.random.below(electionTimeout))
  const leader = hosts.find(({ replica }) => replica!.status.role === 'leader')!
  return { world, hosts, leader, first, decide }
}
function cutAllBut(world: World, hosts: readonly Host[], isKept: (a: Host, b: Host) => boolean): void {
  for (const a of hosts) for (const b of hosts) if (a !== b && !isKept(a, b)) world.cutOff(a.name, b.name)
}

test.each<[string, number, (leader: Host, hub: Host) => (a: Host, b: Host) => boolean]>([
  ['quorum loss: all, the leader too, reach the hub alone', 5, (_, hub) => (a, b) => a === hub || b === hub],
  [
    'constrained election: the leader is cut off, and the others reach the hub alone',
    5,
    (leader, hub) => (a, b) => a !== leader && b !== leader && (a === hub || b === hub),
  ],
  ['chained: the leader and another one do not hear each other', 3, (_, hub) => (a, b) => a === hub || b === hub],
])('%s', (_, count, kept) => {
  for (let seed = 0; seed < 120; seed++) {
    const { world, hosts, leader, decide } = settled(seed, count, TIMEOUT, 0, seed >= 60)
    const hub = world.random.pick(hosts.filter(host => host !== leader))
    cutAllBut(world, hosts, kept(leader, hub))
    // what was on its way is there by now, so that it is not taken for news
    world.agenda.runTo(world.agenda.now + 10)
    expect(decide(20 * TIMEOUT), `seed ${seed}`).toBeLessThan(4 * TIMEOUT)
    // and nobody deposes anybody any more
    world.agenda.runTo(world.agenda.now + 3 * TIMEOUT)
    const before = hosts.map(({ replica }) => replica!.status.promised)
    world.agenda.runTo(world.agenda.now + 20 * TIMEOUT)
    expect(
      hosts.map(({ replica }) => replica!.status.promised),
      `seed ${seed}`,
    ).toEqual(before)
  }
})

// More usual rounds were waited for, though all who were left knew that nobody led
test('a leader that nobody hears any more is replaced after two rounds in which it is missed', () => {
  const gaps = Array.from({ length: 60 }, (_, seed) => {
    const { world, hosts, leader, decide } = settled(seed, 3, 500)
    cutAllBut(world, hosts, (a, b) => a !== leader && b !== leader)
    return decide(10_000)
  }).toSorted((a, b) => a - b)
  expect(gaps[30]).toBeLessThan(700)
  expect(gaps.at(-1)).toBeLessThan(850)
})

test('a network slower than the election timeout: a leader is found, and stays', () => {
  for (let seed = 0; seed < 120; seed++) {
    const { world, hosts, decide } = settled(seed, 3, TIMEOUT, 0, seed >= 60)
    world.slowness = TIMEOUT
    expect(decide(60 * TIMEOUT), `seed ${seed}`).toBeLessThan(30 * TIMEOUT)
    world.agenda.runTo(world.agenda.now + 30 * TIMEOUT)
    const before = hosts.map(({ replica }) => replica!.status.promised)
    world.agenda.runTo(world.agenda.now + 60 * TIMEOUT)
    expect(
      hosts.map(({ replica }) => replica!.status.promised),
      `seed ${seed}`,
    ).toEqual(before)
  }
})

// Rounds were shorter than answers took, so an attempt was given up while the promises were on their way
test('answers that are slow, but in time: the first leader is found by its first attempt, and so is the next one', () => {
  for (let seed = 0; seed < 120; seed++) {
    const { world, hosts, leader, first, decide } = settled(seed, 3, 1_000, 80, seed >= 60)
    expect(first, `seed ${seed}`).toBeLessThan(1_000)
    leader.crash()
    world.agenda.runTo(world.agenda.now + 100) // what it has said last is there by now
    const others = hosts.filter(host => host !== leader)
    for (const host of others) host.step({ on: 'gone', member: leader.name })
    expect(decide(10_000), `seed ${seed}`).toBeLessThan(1_000)
  }
})

// Answers of the round that was under way counted no more, and so the leader seemed to hear nobody at its end
test('a change of members leaves the leader in its place', () => {
  for (let seed = 0; seed < 60; seed++) {
    const { world, hosts, leader } = settled(seed, 5)
    const leaves = world.random.pick(hosts.filter(host => host !== leader))
    const voters = hosts.filter(host => host !== leaves).map(({ name }) => name)
    leader.step({ on: 'reconfigure', id: 'change', voters })
    world.agenda.runTo(world.agenda.now + TIMEOUT)
    const before = leader.replica!.status
    expect(before, `seed ${seed}`).toMatchObject({ epoch: 1, role: 'leader' })
    world.agenda.runTo(world.agenda.now + 5 * TIMEOUT)
    expect(leader.replica!.status, `seed ${seed}`).toMatchObject({ role: 'leader', promised: before.promised })
  }
})
