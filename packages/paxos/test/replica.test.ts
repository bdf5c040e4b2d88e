// What one replica makes of single events: messages, records and refusals that a host can rely on.
import { type LogMessage, Replica, salvaged } from '@troupe/paxos'
import { expect, test } from 'vitest'
import type { Command } from './simulation/key-values.ts'
import { type Broken, type Effect, type Host, World } from './simulation/world.ts'

function settled(
  names: readonly string[],
  options: { waiting?: number } = {},
  broken: Broken = {},
): {
  world: World
  leader: Host
  effects: (event: Parameters<Host['step']>[0]) => Effect[]
} {
  const world = new World({
    seed: 1,
    founders: names,
    options: { batch: 1_000, window: 1_000, ...options },
    broken,
    drift: 0,
  })
  world.isFaulty = false
  world.agenda.runTo(600)
  const leader = [...world.hosts.values()].find(({ replica }) => replica!.status.role === 'leader')!
  return { world, leader, effects: event => leader.replica!.step(event, leader.now) }
}
const command: Command = { uid: 1, op: 'write', key: 'x', input: 1 }
const shown = (effects: readonly Effect[]): string[] =>
  effects.map(effect => (effect.do === 'send' ? `${effect.message.kind}${effect.ahead ? ' ahead' : ''}` : effect.do))

test('commands that come together are one message to each voter and one record, and only its own vote waits for the disk', () => {
  const { effects } = settled(['a', 'b', 'c'])
  const calls = Array.from({ length: 100 }, (_, n) => ({ id: n, session: 1, number: n + 1, answered: 1, command }))
  const made = effects({ on: 'propose', calls })
  expect(shown(made)).toEqual(['accept ahead', 'accept ahead', 'persist', 'accepted'])
  const [first] = made
  expect(first?.do === 'send' && first.message.kind === 'accept' && first.message.entries).toHaveLength(100)
})
test('a read asks all, without a record', () => {
  const { world, effects } = settled(['a', 'b', 'c'])
  world.agenda.runTo(world.agenda.now + 40)
  expect(shown(effects({ on: 'read', id: 1, query: command }))).toEqual(['accept ahead', 'accept ahead'])
})
test('one replica alone decides once its own disk has it', () => {
  const { world, leader } = settled(['a'])
  const replies: string[] = []
  world.replied = (_, { kind }) => void replies.push(kind)
  leader.step({ on: 'open', id: 1 })
  leader.step({ on: 'read', id: 2, query: command })
  expect(replies).toEqual([]) // a read sees what came before it
  world.agenda.runTo(world.agenda.now + 50)
  expect(replies).toEqual(['opened', 'read'])
})
/** 'a' of three, which stands for its first ballot; 'b' has answered all rounds but the one that has just begun. */
function candidate(): Replica<Command, unknown> {
  const machine = { apply: () => 0, query: () => 0, snapshot: () => 0, restore: () => {} }
  const replica = new Replica<Command, unknown>(
    { member: 'a', founders: ['a', 'b', 'c'], machine, electionTimeout: 100 },
    0,
  )
  for (let round = 1; ; round++) {
    expect(round).toBeLessThan(5)
    replica.step({ on: 'tick' }, replica.deadline)
    if (replica.status.role === 'candidate') return replica
    const rest = {
      epoch: 0,
      ballot: { round: 0, node: 'b' },
      stands: false,
      isWhole: true,
      promised: undefined,
      follows: undefined,
      decided: 0,
    }
    replica.step({ on: 'message', from: 'b', message: { kind: 'alive', round, ...rest } }, replica.deadline - 1)
  }
}
test('a candidate takes no reads: it does not know yet what has been decided', () => {
  const replica = candidate()
  const effects = replica.step({ on: 'read', id: 1, query: command }, replica.deadline - 1)
  expect(effects).toEqual([{ do: 'reply', id: 1, outcome: { kind: 'not-leader', leader: undefined } }])
})
// A long promise kept both busy, so that the heartbeat was answered late: the new leader stepped down at once
test('the promises of a quorum count as its answers, for the round in which they come', () => {
  const replica = candidate()
  const promise = { kind: 'promise', ballot: replica.status.promised!, decided: 0, from: 1, votes: [] } as const
  for (const from of ['a', 'b']) replica.step({ on: 'message', from, message: promise }, replica.deadline - 1)
  const roles = [1_000, 2_000].map(now => {
    replica.step({ on: 'tick' }, now)
    return replica.status.role
  })
  expect(roles).toEqual(['leader', 'follower'])
})
// Two of three old voters could not elect a leader, as the disk of one had lost a vote; only the new voter knew that it
// was no more theirs to do
test('who hears from a stranger that is ahead asks it, once nobody else has told for a round', () => {
  const machine = { apply: () => 0, query: () => 0, snapshot: () => 0, restore: () => {} }
  const replica = new Replica<Command, unknown>({ member: 'a', founders: ['a', 'b', 'c'], machine }, 0)
  const heard = (): string[] =>
    shown(
      replica.step(
        { on: 'message', from: 'z', message: { kind: 'heartbeat', round: 1, decided: 9 } },
        replica.deadline - 1,
      ),
    )
  expect(heard()).toEqual(['alive ahead'])
  for (const now of [1_000, 2_000]) replica.step({ on: 'tick' }, now)
  expect(heard()).toEqual(['alive ahead', 'fetch'])
})
test('votes that a disk has lost: no promise before all is learned again, but votes for what comes', () => {
  const machine = { apply: () => 0, query: () => 0, snapshot: () => 0, restore: () => {} }
  const promised = { round: 1, node: 'b' }
  const vote = (slot: number) => ({ ballot: promised, value: { kind: 'open' as const, time: slot } })
  const stored = salvaged<Command>({
    promised,
    snapshot: undefined,
    first: 1,
    votes: [vote(1), undefined, vote(3)],
    decided: 1,
  })
  const replica = new Replica<Command, unknown>({ member: 'a', founders: ['a', 'b', 'c'], machine, stored }, 0)
  const receive = (message: LogMessage<Command>): Effect[] => replica.step({ on: 'message', from: 'b', message }, 0)
  const later = { round: 2, node: 'c' }
  expect(receive({ kind: 'prepare', ballot: later, decided: 1 })).toEqual([])
  const entries = [vote(2).value]
  const answers = receive({ kind: 'accept', ballot: promised, from: 2, entries, decided: 1, probe: 0 })
  expect(shown(answers)).toEqual(['leader', 'persist', 'accepted'])
  expect(replica.status).toMatchObject({ isWhole: true, decided: 1, last: 3 })
  const promise = receive({ kind: 'prepare', ballot: later, decided: 1 }).at(-1)
  expect(promise).toMatchObject({ message: { kind: 'promise', from: 2, votes: [vote(2), vote(3)] } })
})
test('who does not lead says so, and who does', () => {
  const { world, leader } = settled(['a', 'b', 'c'])
  const other = [...world.hosts.values()].find(host => host !== leader)!
  const effects = other.replica!.step({ on: 'open', id: 7 }, other.now)
  expect(effects).toEqual([{ do: 'reply', id: 7, outcome: { kind: 'not-leader', leader: leader.name } }])
})
test('what goes beyond the limit of waiting requests is refused, and there is room again once they are answered', () => {
  const { world, leader } = settled(['a', 'b', 'c'], { waiting: 3 })
  const replies: string[] = []
  world.replied = (id, { kind }) => void replies.push(`${id} ${kind}`)
  const calls = (...numbers: number[]) =>
    numbers.map(number => ({ id: number, session: 1, number, answered: 1, command }))
  leader.step({ on: 'propose', calls: calls(1, 2, 3, 4) })
  leader.step({ on: 'read', id: 5, query: command })
  expect(replies).toEqual(['4 full', '5 full'])
  world.agenda.runTo(world.agenda.now + 50)
  leader.step({ on: 'read', id: 6, query: command })
  world.agenda.runTo(world.agenda.now + 50)
  expect(replies.slice(2)).toEqual(['1 expired', '2 expired', '3 expired', '6 read'])
})
test('a state that is not asked for is given with its age', () => {
  const { world, leader } = settled(['a', 'b', 'c'])
  const ages: number[] = []
  world.replied = (_, outcome) => void (outcome.kind === 'read' && ages.push(outcome.age))
  const other = [...world.hosts.values()].find(host => host !== leader)!
  const read = (): void => other.step({ on: 'read', id: 1, query: command, isStale: true })
  read()
  for (const { name } of world.hosts.values()) if (name !== other.name) world.cutOff(name, other.name)
  world.agenda.runTo(world.agenda.now + 1_000)
  read()
  expect(ages[0]).toBeLessThan(200)
  expect(ages[1]).toBeGreaterThan(990)
})

test('a change of members: refused, behind, busy, and done', () => {
  const { world, leader, effects } = settled(['a', 'b', 'c'])
  const said = (event: Parameters<Host['step']>[0]): unknown =>
    effects(event).flatMap(effect => (effect.do === 'reply' ? [effect.outcome] : []))
  const change = (...voters: string[]) => ({ on: 'reconfigure', id: 1, voters }) as const
  expect(said(change('a', 'a'))).toMatchObject([{ kind: 'refused', error: { code: 'bad-members' } }])
  expect(said(change('a', 'b', 'd'))).toEqual([{ kind: 'lagging', replica: 'd' }])
  expect(said(change('c', 'b', 'a'))).toMatchObject([{ kind: 'changed', members: { epoch: 0 } }])
  world.add('d')
  world.agenda.runTo(world.agenda.now + 200)
  const outcomes: unknown[] = []
  world.replied = (_, outcome) => void outcomes.push(outcome.kind)
  leader.step(change('a', 'b', 'd'))
  leader.step(change('a', 'b'))
  leader.step({ on: 'open', id: 2 })
  world.agenda.runTo(world.agenda.now + 400)
  expect(outcomes.slice(0, 2)).toEqual(['busy', 'changed'])
  for (const name of ['a', 'b', 'd'])
    expect(world.hosts.get(name)!.replica!.status).toMatchObject({ epoch: 1, voters: ['a', 'b', 'd'] })
  // who is left out still learns, and knows whom to send others to
  expect(world.hosts.get('c')!.replica!.status).toMatchObject({
    role: 'learner',
    epoch: 1,
    decided: leader.replica!.status.decided,
  })
  expect(['a', 'b', 'd']).toContain(world.hosts.get('c')!.replica!.status.leader)
})
test.each([95_000, 12_000])(
  'a new group has a leader at once, and another one as soon as the end of that is heard of, after %i ms',
  end => {
    const founders = ['a', 'b', 'c']
    const world = new World({ seed: 1, founders, options: { electionTimeout: 60_000 }, broken: {}, drift: 0 })
    world.isFaulty = false
    const { agenda, hosts } = world
    world.gone = () => {} // by chance
    const leading = (): string[] => [...hosts.values()].filter(host => host.replica?.isLeading).map(({ name }) => name)
    agenda.runTo(5_000)
    expect(leading()).toEqual(['a'])
    agenda.runTo(end)
    hosts.get('a')!.crash()
    agenda.runTo(end + 5_000)
    expect(leading()).toEqual([])
    for (const name of ['b', 'c']) hosts.get(name)!.step({ on: 'gone', member: 'a' })
    // the shortest round there is takes 1,200 ms
    agenda.runTo(end + 6_000)
    expect(leading()).toEqual(['c'])
    agenda.runTo(end + 60_000)
    expect(leading()).toEqual(['c'])
  },
)

test('the first founder follows whom the others have found before it began', () => {
  const machine = { apply: () => 0, query: () => 0, snapshot: () => 0, restore: () => {} }
  const replica = new Replica<Command, unknown>({ member: 'a', founders: ['a', 'b', 'c'], machine }, 0)
  replica.step({ on: 'tick' }, 0)
  const ballot = { round: 1, node: 'b' }
  const alive = {
    kind: 'alive',
    round: 1,
    epoch: 0,
    isWhole: true,
    promised: ballot,
    follows: ballot,
    decided: 0,
  } as const
  replica.step({ on: 'message', from: 'b', message: { ...alive, ballot, stands: true } }, 1)
  replica.step({ on: 'message', from: 'c', message: { ...alive, ballot: { round: 0, node: 'c' }, stands: false } }, 1)
  replica.step({ on: 'tick' }, replica.deadline)
  expect(replica.status).toMatchObject({ role: 'follower', leader: 'b' })
})
test('a replica whose disk was set back unnoticed hears so from the others, and votes only when it has all again', () => {
  const { world, leader } = settled(['a', 'b', 'c'], {}, { trustsCopies: true })
  const other = [...world.hosts.values()].find(host => host !== leader)!
  leader.step({ on: 'open', id: 1 })
  world.agenda.runTo(world.agenda.now + 200)
  const { decided } = leader.replica!.status
  expect(decided).toBeGreaterThan(0)
  other.crash()
  other.restore()
  other.start()
  const seen = new Set<string>()
  for (let n = 0; n < 300; n++) {
    world.agenda.runTo(world.agenda.now + 1)
    const { isWhole, decided: knows } = other.replica!.status
    seen.add(`${isWhole} ${knows}`)
  }
  expect([...seen]).toContain('false 0')
  expect([...seen].at(-1)).toBe(`true ${decided}`)
})
