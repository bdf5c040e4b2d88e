// Transactions while the store, a coordinator or a participant fails. SEEDS=2000 looks longer.
import { persistent, remind, transaction } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { activationOf } from '../../../actors/test/fixtures/activation-access.ts'
import { storeOf } from '../../../actors/test/fixtures/store-access.ts'
import { visits } from '../fixtures/upgrade/visits-1.ts'
import { account, balances, inside, transfer, withBank } from './bank.ts'
import { type AnyKey, type Group, open, outcome } from './script.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 200) / 10)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
const NOT_STORED = 'not-stored, ran: no'
const once = { idempotencyKey: 'once' }
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

/** Runs `around` in place of the next joint commit of this thread. */
function interceptCommit(sim: Simulation, around: (send: () => Promise<unknown>) => Promise<unknown>): void {
  const store = storeOf(sim)
  const send = store.send.bind(store)
  store.send = operation => ((store.send = send), around(() => send(operation)) as never)
}

describe('a coordinator that stalls', () => {
  test.each(['stored', 'new'])('before its commit lets %s keys go on, and is refused', kind =>
    withBank(async ({ sim, group }) => {
      const [a, b] = (kind === 'new' ? ['x', 'y'] : ['a', 'b']).map(key => group.at(key))
      const before = await balances(a!, b!)
      let late: unknown
      interceptCommit(sim, async send => (await sim.sleep(8_000), (late = await send())))
      expect(await outcome(transfer(sim, a!, b!, -1))).toBe('expired, ran: unknown')
      expect(await balances(a!, b!)).toEqual(before)
      await sim.sleep(5_000)
      expect(late).toEqual({ kind: 'fenced' })
    }),
  )

  test('after its commit: all see it, and a repeat gets its result', () =>
    withBank(async ({ sim, a, b }) => {
      interceptCommit(sim, send => send().then(answer => sim.sleep(8_000).then(() => answer)))
      expect(await outcome(transfer(sim, a, b, 1, once))).toBe('expired, ran: unknown')
      expect([await transfer(sim, a, b, 1, once), await balances(a, b)]).toEqual([99, [99, 101]])
    }))

  test('does not let a reminder run that the transaction has ended', () =>
    withBank(async ({ sim, a, both }) => {
      await inside(a, ctx => remind(ctx, 'note', { in: 1_000 }))
      interceptCommit(sim, send => sim.sleep(2_000).then(send))
      await both(x => inside(x, ctx => remind(ctx, 'note', null)))
      await sim.sleep(1_000)
      expect((await a.ask.state()).log).toEqual([])
    }))
})

describe('nothing is stored if a participant', () => {
  test('is claimed meanwhile', () =>
    withBank(async ({ sim, a, b, both }) => {
      await expect(both(() => storeOf(sim).send({ kind: 'claim', group: 'script', key: 'b' }))).rejects.toMatchObject({
        message: expect.stringContaining('has another owner'),
        ran: 'no',
      })
      expect(await balances(a, b)).toEqual([100, 100])
    }))

  test('is new, and is stored by another owner meanwhile', () =>
    withBank(async ({ sim, a, group, faults }) => {
      const create = (): unknown => storeOf(sim).send({ kind: 'commit', group: 'script', key: 'new', epoch: 0 })
      expect(await outcome(transaction(sim, [a, group.at('new')], x => x.ask.add(1).then(create)))).toBe(NOT_STORED)
      expect([await balances(a), faults]).toEqual([[100], []])
    }))

  test('starts again between two calls', () =>
    withBank(async ({ sim, a, b, both }) => {
      const failure = both(async x => {
        await inside(x, ctx => void sim.sleep(100).then(() => activationOf(ctx).lose('it is a test')))
        await sim.sleep(500)
        await x.ask.add(1)
      })
      await expect(failure).rejects.toThrow('it is a test')
      expect(await balances(a, b)).toEqual([100, 100])
    }))

  test('has lost its thread between two calls', () =>
    withBank(async ({ sim, a, b, both }) => {
      sim.on('threadLost', () => {})
      const lose = (): Promise<void> => (sim.loseThread(1), sim.loseThread(2), sim.sleep(500))
      expect(await outcome(both(lose))).toBe('thread-lost, ran: no')
      expect(await balances(a, b)).toEqual([100, 100])
    }))
})

test.each([
  [1, 99],
  [2, 'thread-lost, ran: no'],
])('an actor that is lost %i times before it is held gives %s', (losses, expected) =>
  withBank(async ({ sim, a, b }) => {
    sim.on('threadLost', () => {})
    sim.store.isDown = true
    a.tell.note('holds up the transaction')
    const result = outcome(transfer(sim, a, b, 1))
    for (const _ of range(losses)) await sim.sleep(1_000).then(() => [1, 2].map(n => sim.loseThread(n)))
    sim.store.isDown = false
    expect(await result).toBe(expected)
  }),
)

describe('a store that', () => {
  test('is down at the commit leaves the outcome unknown at the deadline, and a repeat settles it', () =>
    withBank(async ({ sim, a, b, both }) => {
      const startedAt = sim.now()
      expect(await outcome(both(() => (sim.store.isDown = true), once))).toBe('expired, ran: unknown')
      expect(sim.now() - startedAt).toBeCloseTo(5_000, -2)
      sim.store.isDown = false
      await both(() => {}, once)
      expect(await balances(a, b)).toEqual([99, 101])
    }))

  test('is slow gets time for a commit that begins just before the deadline, and no actor starts again', () =>
    withBank(async ({ sim, a, group }) => {
      const logs: string[] = []
      sim.on('log', ({ text }) => logs.push(text))
      const fresh = group.at('new')
      const late = transaction(
        sim,
        [a, fresh],
        async (x, y) => {
          await Promise.all([x.ask.take(1), y.ask.add(1), sim.sleep(800)])
          sim.store.delay = 500
        },
        { deadline: 1_000 },
      )
      expect(await outcome(late)).toBe('expired, ran: unknown')
      expect([await balances(a, fresh), logs]).toEqual([[99, 1], []])
    }))

  test('loses its answer stores once', () =>
    withBank(async ({ sim, a, b, both }) => {
      await both(() => sim.store.loseAnswers(2))
      expect([await a.ask.add(1), await b.ask.add(1)]).toEqual([100, 102])
    }))

  test.each([
    ['rejected', NOT_STORED],
    ['unknown', 'not-stored, ran: unknown'],
  ])('fails the commit as %s gives %s', (why, expected) =>
    withBank(async ({ sim, a, b }) => {
      interceptCommit(sim, async () => ({ kind: 'failed', why, reason: 'it is a test' }))
      expect([await outcome(transfer(sim, a, b, 1)), await balances(a, b)]).toEqual([expected, [100, 100]])
    }),
  )

  test('has lost a transaction lets no participant write its half again', () =>
    withBank(async ({ sim, a, b }) => {
      const restore = sim.store.backup()
      await transfer(sim, a, b, 50)
      restore()
      expect([await outcome(b.ask.add(1)), await b.ask.add(1)]).toEqual([NOT_STORED, 101])
    }))

  test("has lost a participant's turn lets no transaction build on it", () =>
    withBank(async ({ sim, a, b }) => {
      const restore = sim.store.backup()
      await b.ask.add(1_000)
      restore()
      expect(await outcome(transfer(sim, b, a, 500))).toBe(NOT_STORED)
    }))
})

test('a close ends a transaction that waits for its function', () =>
  withBank(async ({ sim, both }) => {
    const result = outcome(both(() => new Promise(() => {}), { deadline: Infinity }))
    await sim.sleep(500)
    await sim.close().catch(() => {})
    expect(await result).toBe('system-closed, ran: no')
  }))

test('an upgrade under load fails no transaction', () =>
  simulate(1, async sim => {
    const group = await sim.spawn(sharded(persistent(visits), { shards: 2 }))
    const refs = [group.at('a'), group.at('b')] as const
    const add = (): Promise<number[]> => transaction(sim, refs, (a, b) => Promise.all([a.ask.add(), b.ask.add()]))
    const load = Promise.all(range(15).map(n => sim.sleep(n * 50).then(add)))
    await sim.sleep(300)
    await sim.upgrade(new URL('../fixtures/upgrade/visits-2.ts', import.meta.url))
    await load
    expect(await add()).toEqual([16, 16])
  }))

const KEYS = ['a', 'b', 'c', 'd', 'e']
/** Nodes find a behavior by its name, so it needs one of its own. */
const shared = account({}, 'shared')

/** Three nodes, and accounts with 100 each. */
class Branches {
  readonly #cluster: SimulatedNodes
  readonly #groups = new Map<string, Group>()

  private constructor(cluster: SimulatedNodes) {
    this.#cluster = cluster
  }
  static async of(cluster: SimulatedNodes): Promise<Branches> {
    const branches = new Branches(cluster)
    for (const name of cluster.names) await branches.open(name)
    await cluster.system('a').sleep(2_000)
    await Promise.all(branches.refs('a').map(ref => ref.ask.add(100)))
    return branches
  }
  async open(name: string): Promise<void> {
    const system = this.#cluster.system(name)
    for (const event of ['log', 'deadLetter', 'storeChanged', 'threadLost'] as const) system.on(event, () => {})
    this.#groups.set(name, await open(system, shared, { shards: 4, idle: 700 }))
  }
  refs(name: string): AnyKey[] {
    return KEYS.map(key => this.#groups.get(name)!.at(key))
  }
  transfer(name: string, from: number, to: number, amount: number, idempotencyKey?: string): Promise<number> {
    const refs = this.refs(name)
    return transfer(this.#cluster.system(name), refs[from]!, refs[to]!, amount, { idempotencyKey })
  }
  audit(): Promise<number[]> {
    return transaction(this.#cluster.system('a'), this.refs('a'), balances)
  }
}

test("the actors of a dead node's transaction are free long before its deadline", () =>
  simulateNodes(1, async cluster => {
    const branches = await Branches.of(cluster)
    const die = async (...all: Pick<AnyKey, 'ask'>[]): Promise<void> => {
      await Promise.all(all.map(held => held.ask.add(1)))
      cluster.kill('c')
    }
    void outcome(transaction(cluster.system('c'), branches.refs('c'), die, { deadline: 600_000 }))
    await cluster.system('a').sleep(5_000)
    expect(await branches.audit()).toEqual([100, 100, 100, 100, 100])
  }))

test.for([1, 2, 3, 4])("transactions that begin as their actors' node dies are stored at once, seed %i", seed =>
  simulateNodes(
    seed,
    async cluster => {
      const home = cluster.system('a')
      home.on('deadLetter', () => {})
      const group = await home.spawn(sharded(persistent(visits), { shards: 6 }))
      const accounts = range(16).map(n => group.at(`k${n}`))
      const visit = (): Promise<unknown> => Promise.all(accounts.map(one => one.ask.add()))
      await visit()
      await cluster.join('b')
      await cluster.join('c')
      await home.sleep(8_000)
      await visit()
      await cluster.leave('b')
      await home.sleep(2_000)
      await visit()
      await home.sleep(20_000) // the main thread forgets its idle routes, so it learns late which shards were on c
      cluster.kill('c')
      const sums = accounts.map(one => outcome(transaction(home, [one], held => held.ask.add())))
      expect(await Promise.all(sums)).toEqual(accounts.map(() => 4))
    },
    { nodes: 1, latency: 30 },
  ),
)

describe.each(range(SEEDS).map(n => FIRST_SEED + n))('seed %i', seed => {
  test('a leave under load fails no transaction, nor one that the leaving node has begun', () =>
    simulateNodes(seed, async cluster => {
      const branches = await Branches.of(cluster)
      const home = cluster.system('a')
      const load = range(15).map(n => home.sleep(n * 200).then(() => branches.transfer('a', n % 5, (n + 1) % 5, 1)))
      const aside = (await open(cluster.system('c'), shared, { shards: 4, idle: 700 })).at(`aside ${seed}`)
      const own = transaction(cluster.system('c'), [aside], held => home.sleep(2_500).then(() => held.ask.add(1)))
      await Promise.all([...load, own, home.sleep(300).then(() => cluster.leave('c'))])
      expect(await branches.audit()).toEqual([100, 100, 100, 100, 100])
    }))

  test('under any faults, each read has the same sum, and each transfer counts once', () =>
    simulateNodes(seed, async cluster => {
      const branches = await Branches.of(cluster)
      const home = cluster.system('a')
      const below = (limit: number): number => Math.floor(home.random() * limit)
      const expected = KEYS.map(() => 100)
      const isFinal = (result: unknown): boolean => typeof result === 'number' || result === 'poor, ran: yes'
      const pay = async (id: number): Promise<void> => {
        const job = [below(5), below(5), below(90), `${id}`] as const
        await home.sleep(below(10_000))
        const first = await Promise.race([outcome(branches.transfer('abc'[below(3)]!, ...job)), home.sleep(6_000)])
        let again: unknown
        for (let tries = 0; !isFinal((again = await outcome(branches.transfer('a', ...job)))); tries++) {
          expect(tries, String(again)).toBeLessThan(10)
          await home.sleep(500)
        }
        expect(again).toBe(isFinal(first) ? first : again)
        if (typeof again !== 'number') return
        expected[job[0]]! -= job[2]
        expected[job[1]]! += job[2]
      }
      const read = async (n: number): Promise<void> => {
        await home.sleep(n * 1_500)
        expect((await branches.audit().catch(() => [500])).reduce((x, y) => x + y)).toBe(500)
      }
      await Promise.all([disturb(cluster, branches, below), ...range(25).map(pay), ...range(8).map(read)])
      await home.sleep(5_000)
      expect(await branches.audit()).toEqual(expected)
    }))
})

async function disturb(cluster: SimulatedNodes, branches: Branches, below: (limit: number) => number): Promise<void> {
  const home = cluster.system('a')
  const replace = async (name: string, ended: unknown): Promise<void> => {
    await ended
    await home.sleep(3_000)
    await cluster.join(name)
    await branches.open(name)
  }
  const faults: ((name: string) => unknown)[] = [
    name => replace(name, cluster.kill(name)),
    name => replace(name, cluster.leave(name)),
    name => (
      cluster.system(name).store.deliverLate(4_000),
      replace(
        name,
        home.sleep(300).then(() => cluster.expel(name)),
      )
    ),
    name => home.sleep(6_000).then(cluster.block(name)),
    name => cluster.system(name).loseThread(1),
    name => cluster.system(name).store.loseAnswers(3),
    () => ((cluster.store.isDown = true), home.sleep(below(7_000)).then(() => (cluster.store.isDown = false))),
  ]
  for (const _ of range(3))
    await home.sleep(500 + below(1_500)).then(() => faults[below(faults.length)]!('bc'[below(2)]!))
}
