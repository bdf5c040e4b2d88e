// `replicated()`: one logical actor, wherever its replicas stand.
import { createSystem, type System, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { decisions, replicas, replicated, stale } from '@troupe/paxos'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { account, Broke, listener } from './fixtures/replicated-actors.ts'

const options = { durable: false, electionTimeout: 200 } as const
const thrown = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => expect.unreachable(),
    (error: unknown) => error,
  )

test('quorums that cannot be are refused before anything begins', () => {
  const wrong = () => replicated(account, { replicas: 1, quorums: { accept: 2 } })
  expect(wrong).toThrow(
    expect.objectContaining({ code: 'invalid-call', message: expect.stringMatching(/accept is 2/) }),
  )
})

test.each<[string, unknown, RegExp]>([
  ['a misspelt option', { replica: 1 }, /no option 'replica'/],
  ['a time in words', { electionTimeout: '1s' }, /electionTimeout is a number of ms/],
  ['a lease without a drift', { reads: { lease: 500 } }, /reads is 'quorum', or \{ lease, drift \}/],
  ['a node by itself', { nodes: 'a' }, /nodes is an array/],
])('%s is refused before anything begins', (_, wrong, message) => {
  expect(() => replicated(account, wrong as object)).toThrow(message)
})

// The group went on being founded with the options of the spawn that had failed
test('where a founding has failed, the next one has its own options', async () => {
  await using system = await createSystem({ threads: 0 })
  const error = await thrown(system.spawn(replicated(account), 5))
  expect(error).toMatchObject({
    code: 'group-refused',
    message: expect.stringMatching(/^replicated account: .*dataDir/),
  })
  const ref = await system.spawn(replicated(account, options), 5)
  expect(await ref.ask.balance()).toBe(5)
})

test('an ask without a deadline is answered like any other', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(replicated(account, options), 5)
  const patient = ref.with({ deadline: Infinity })
  expect([await patient.ask.deposit(1), await patient.ask.balance()]).toEqual([6, 6])
})

// Answers came to the mailbox in which new calls waited, and were dropped when it was full
test('what a group has done is answered, also where it is asked for more than it can do', async () => {
  const flood = async (sim: Simulation): Promise<void> => {
    const ref = await sim.spawn(replicated(account, { durable: false }), 0)
    let [answered, refused] = [0, 0]
    const ask = (): Promise<unknown> => ref.ask.deposit(1).then(() => answered++, () => refused++) // prettier-ignore
    const calls: Promise<unknown>[] = []
    // faster than the calls can leave the mailbox
    for (let n = 0; n < 200; n++) {
      calls.push(...Array.from({ length: 70 }, ask))
      await sim.sleep(0.005)
    }
    const until = sim.now() + 100 // calls whose answers are lost are sent again, but later
    await Promise.all(calls)
    expect(sim.now()).toBeLessThan(until)
    expect(refused).toBeGreaterThan(0)
    expect(await ref.ask.balance()).toBe(answered)
  }
  await simulate(1, flood, { mailbox: { capacity: 200 }, latency: 0.2 })
})

test('of more calls than the leader gets at a time each is answered in order, and a read sees those before it', async () => {
  const count = 6_000
  await simulate(1, async sim => {
    const ref = await sim.spawn(replicated(account, { durable: false }), 0)
    const all = Array.from({ length: count }, () => ref.ask.deposit(1))
    const seen = ref.ask.balance()
    expect(await seen).toBe(count)
    expect(await Promise.all(all)).toEqual(all.map((_, n) => n + 1))
  })
})

// There were two replicas of one member then, with one log on disk
test('another behavior does not get into a group by its name', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(replicated(account, options), 5)
  const error = await thrown(system.spawn(replicated(listener, { ...options, name: account.name })))
  expect(error).toMatchObject({
    code: 'group-refused',
    message: expect.stringMatching(/a group of 'replicated account'/),
  })
  expect(await ref.ask.deposit(1)).toBe(6)
})

test('a timer is in time also when the next leader’s clock is far behind', async () => {
  const real = Date.now
  vi.spyOn(Date, 'now').mockImplementation(() => real() + 60_000) // of this thread, where the first leader is
  onTestFinished(() => void vi.restoreAllMocks())
  await using system = await createSystem({ threads: 2 })
  const ref = await system.spawn(replicated(account, options), 5)
  const { leader, replicas: all } = await replicas(ref).inspect()
  await all.find(({ member }) => member === leader)!.ref.stop()
  const other = await system.spawn(listener)
  const heard = other.ask.next()
  await ref.ask.tellIn(20, other)
  expect(await heard).toBe(5)
})

describe.each([0, 2])('with %i threads beside the first one', threads => {
  let system: System
  const begin = async (): Promise<void> => void (system = await createSystem({ threads }))
  afterEach(async () => await system.close())

  test('its ref is like any other: replies, refusals, faults, order', async () => {
    await begin()
    const leaders = new Set<string | undefined>()
    system.on('groupChanged', ({ group, leader }) => group === 'replicated account' && leaders.add(leader))
    const ref = await system.spawn(replicated(account, options), 5)
    expect(leaders).toContain('') // a process that is no node has no name
    expect(ref.id).toBe('replicated account')
    const all = Array.from({ length: 200 }, (_, n) => ref.ask.deposit(n))
    expect(await Promise.all(all)).toEqual(all.map((_, n) => 5 + (n * (n + 1)) / 2))
    const broke = await thrown(ref.ask.withdraw(1_000_000))
    expect(Broke.is(broke) && broke.data.missing).toBe(1_000_000 - 19_905)
    expect(await thrown(ref.ask.boom())).toMatchObject({ code: 'fault', message: expect.stringMatching(/boom/) })
    ref.tell.withdraw(19_900)
    expect(await ref.ask.balance()).toBe(5)
    // a replica knows how old its state is once its leader has told it, round by round
    const isFresh = async (): Promise<unknown> => {
      const { value, age } = await stale(ref).balance()
      return age < 5_000 && value
    }
    await expect.poll(isFresh).toBe(5)
    const again = await system.spawn(replicated(account, options), 99)
    expect(await again.ask.balance()).toBe(5)
  })

  test('a decision stays', async () => {
    await begin()
    const ref = await system.spawn(replicated(decisions, options))
    const wishes = ['a', 'b', 'c'].map(name => ref.ask.decide('first', name))
    expect(new Set(await Promise.all(wishes)).size).toBe(1)
    expect(await ref.ask.decide('first', 'd')).toBe(await ref.ask.decided('first'))
  })

  test('it replies later, tells others, has timers, and hears of ends', async () => {
    await begin()
    const ref = await system.spawn(replicated(account, { ...options, name: 'other' }), 5)
    const next = ref.ask.next()
    await ref.ask.deposit(1)
    expect(await next).toBe(6)
    const other = await system.spawn(listener, undefined, { on: thread(threads) })
    const heard = other.ask.next()
    await ref.ask.watch(other)
    await ref.ask.tellIn(20, other)
    expect(await heard).toBe(6)
    await other.stop()
    await expect.poll(() => ref.ask.heard()).toEqual([other.id])
  })
})
