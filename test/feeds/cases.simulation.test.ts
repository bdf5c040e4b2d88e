// Ways for a feed to go wrong that the room of the search (search.ts) does not have.
import { after, behavior, type Context, pool, select, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway } from '@troupe/actors/http'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'
import { room, type Room, type Secret, user } from './room.ts'
import { Web } from './web.ts'

function tryCaller(ctx: Context<{ readonly other: Room }>): string | undefined {
  try {
    return user.of(ctx)
  } catch {
    return undefined
  }
}
const readonly = { readonly: true } as const
const shop = behavior(import.meta, {
  name: 'shop',
  state: (other: Room) => ({ other }),
  handlers: {
    async awaited(ctx) {
      await ctx.state.other.ask.level()
      return tryCaller(ctx) ?? 'the fallback'
    },
    rethrown(ctx) {
      if (tryCaller(ctx) === undefined) throw new Error('the database is away')
      return 'ann'
    },
    forwarded: ctx => (tryCaller(ctx) === undefined ? ctx.forward(ctx.state.other, 'level') : 'ann'),
    level: (ctx): Promise<number> => ctx.state.other.ask.level(),
  },
  options: { awaited: readonly, rethrown: readonly, forwarded: readonly, level: readonly },
})
const READS = ['awaited', 'rethrown', 'forwarded', 'level'] as const

/** Resolves with the live answers of a read, of which `meanwhile` may change the other actor. */
async function answersOf(read: (typeof READS)[number], meanwhile?: (other: Room) => unknown): Promise<unknown[]> {
  let web: Web | undefined
  const answers: unknown[] = []
  const run = async (sim: Simulation): Promise<void> => {
    web = new Web(sim)
    sim.on('fault', ({ error }) => answers.push(error))
    const other = await sim.spawn(room)
    const doors = { shop: door(await sim.spawn(shop, other), { reads: READS, allow: user }) }
    const stop = client(gateway(sim, doors, { identify: () => user('ann') })).shop.live(read, one => answers.push(one))
    await sim.sleep(1_000)
    await meanwhile?.(other)
    await sim.sleep(10_000)
    stop()
  }
  await simulate(1, run).finally(() => web?.restoreGlobals())
  return answers
}

test.for(READS.slice(0, 3))('a read that catches errors around its caller is asked for each caller: %s', async read => {
  expect(await answersOf(read)).toEqual(['ann'])
})

test('an answer that depends on another actor follows it within 10 s', async () => {
  expect(await answersOf('level', other => other.ask.set(7))).toEqual([0, 7])
})

const cramped = behavior(import.meta, {
  name: 'cramped',
  state: () => ({}),
  handlers: {
    busy: ctx => ctx.channel().receive(),
    dismiss: (ctx, name: string) => user.dismiss(ctx, who => who === name),
  },
  options: { busy: { deadline: 1_000 } },
  mailbox: { capacity: 1 },
})

test('a gateway notices a dismissal that has skipped a page, whose join a full mailbox has dropped', async () => {
  await simulate(1, async sim => {
    for (const event of ['deadLetter', 'fault'] as const) sim.on(event, () => {})
    const ref = await sim.spawn(cramped)
    const { following, heard } = gatewayTo(sim, ref)
    const steps = [
      () => ref.tell.busy(),
      () => ref.tell.dismiss('nobody'),
      () => following.pageJoined(1, user('bob')),
      () => sim.sleep(2_000),
      () => following.pageJoined(2, user('ann')),
    ]
    for (const step of steps) await sim.sleep(100).then(step)
    const doubts = async (): Promise<boolean> => {
      await sim.sleep(100)
      heard.length = 0
      await ref.ask.dismiss('bob')
      await sim.sleep(100)
      return heard.some(({ mayLackDismissal }) => mayLackDismissal)
    }
    expect(await doubts()).toBe(true)
    await sim.sleep(10_000) // a renewal repeats the join
    expect(await doubts()).toBe(false)
  })
})

const numbersIn = (heard: ReturnType<typeof gatewayTo>['heard']): (number | 'missed')[] =>
  heard.flatMap(({ missed, events }) => [
    ...(missed ? (['missed'] as const) : []),
    ...events.map(([, data]) => (data as Secret).n),
  ])

test('a gateway notices that a key was stopped twice before it has subscribed again', async () => {
  await simulateNodes(1, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const open = async (system: Simulation) => (await system.spawn(sharded(room, { shards: 1 }))).at('lobby')
    const lobby = await open(a)
    await lobby.ask.say(0)
    const { heard } = gatewayTo(b, await open(b))
    await a.sleep(1_000)
    cluster.cut('b', 'a')
    await lobby.stop()
    await lobby.ask.say(1)
    await lobby.stop()
    await lobby.ask.say(2)
    cluster.mend('b', 'a')
    await a.sleep(15_000)
    expect(numbersIn(heard)).toEqual(['missed', 2])
  })
})

test("a pool passes on its members' events, and reports those that a lost member may have taken along", async () => {
  await simulate(1, async sim => {
    const reports: unknown[] = []
    for (const event of ['deadLetter', 'fault'] as const) sim.on(event, report => reports.push(report))
    sim.on('log', () => {})
    const rooms = await sim.spawn(pool(room, { size: 2, strategy: 'roundRobin' }), undefined, { on: thread(0) })
    const { heard } = gatewayTo(sim, rooms)
    await sim.sleep(100)
    for (const n of [1, 2, 3]) await rooms.ask.say(n).then(() => sim.sleep(100))
    sim.loseThread(1)
    await sim.sleep(1_000)
    await rooms.ask.say(4)
    await sim.sleep(100)
    expect(numbersIn(heard)).toEqual([1, 2, 3, 'missed', 4])
    await rooms.stop()
    await sim.sleep(100)
    expect(reports).toEqual([])
  })
})

test('a follower of a replicated actor hears of a change, and of nothing while there is none', async () => {
  await simulateNodes(1, async cluster => {
    const systems = cluster.names.map(name => cluster.system(name))
    const [lobby] = await Promise.all(systems.map(system => system.spawn(replicated(room, { durable: false }))))
    const { following, heard } = gatewayTo(systems[0]!, lobby!)
    await systems[0]!.sleep(1_000)
    following.arm()
    await systems[0]!.sleep(11_000) // includes a renewal
    expect(heard.filter(({ changed }) => changed)).toEqual([])
    await lobby!.ask.set(1)
    await systems[0]!.sleep(500)
    expect(heard.filter(({ changed }) => changed)).toHaveLength(1)
  })
})

const slowWriter = behavior(import.meta, {
  name: 'slow writer',
  state: () => ({}),
  handlers: { write: () => select({ done: after(1_000) }).then(() => {}), read: () => 0 },
  options: { read: readonly },
})

test('a pool reports a change when a member has finished it, and none for a read', async () => {
  await simulate(1, async sim => {
    const writers = await sim.spawn(pool(slowWriter, { size: 2 }))
    const { following, heard } = gatewayTo(sim, writers)
    const reportsChange = async (call: () => Promise<unknown>): Promise<boolean> => {
      const done = call()
      await sim.sleep(100)
      following.arm()
      heard.length = 0
      await done.then(() => writers.ask.read()).then(() => sim.sleep(2_000))
      return heard.some(({ changed }) => changed)
    }
    expect([await reportsChange(() => writers.ask.read()), await reportsChange(() => writers.ask.write())]).toEqual([
      false,
      true,
    ])
  })
})

const doorkeeper = behavior(import.meta, {
  name: 'doorkeeper',
  state: () => ({}),
  supervision: { onFault: 'restart' },
  handlers: {
    stop: ctx => ctx.stop(),
    fail() {
      throw new Error('on purpose')
    },
    dismiss: ctx => user.dismiss(ctx, () => true),
  },
})

test.for(['stop', 'fail', 'dismiss'] as const)("a pool's pages enter again after %s in a member", async handler => {
  await simulate(1, async sim => {
    sim.on('fault', () => {}).on('log', () => {})
    const keepers = await sim.spawn(pool(doorkeeper, { size: 1 }), undefined, { on: thread(0) })
    const { heard } = gatewayTo(sim, keepers)
    await sim.sleep(100)
    expect(heard.filter(({ testedUpTo }) => testedUpTo === 0)).toEqual([])
    await keepers.ask[handler]().catch(() => {})
    await sim.sleep(1_000)
    expect(heard.filter(({ testedUpTo }) => testedUpTo === 0)).toHaveLength(1)
  })
})
