// An actor's subscription is in force when the turn that made it has ended, and waiting for that causes no deadlock.
import { behavior, type Context, event, node, type Ref, Refusal, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const said = event('said')
type Speaker = Ref<{ say(): void }>
interface Peer {
  say(): void
  follow(of: Speaker): void
  followAndRefuse(of: Speaker): void
  followAfterAwait(of: Speaker): void
  invite(guest: Ref<Peer>): void
  heard(): number
}

const common = {
  say: (ctx: Context) => said.emit(ctx),
  follow: (ctx: Context, of: Speaker) => said.follow(ctx, of, 'hear'),
  followAndRefuse(ctx: Context, of: Speaker): void {
    said.follow(ctx, of, 'hear')
    throw new Refusal('rejected')
  },
  followAfterAwait: (ctx: Context, of: Speaker) => Promise.resolve().then(() => said.follow(ctx, of, 'hear')),
  async invite(ctx: Context, guest: Ref<Peer>): Promise<void> {
    await guest.ask.follow(ctx.self as never)
    said.emit(ctx)
  },
}
const peer = behavior(import.meta, {
  name: 'peer',
  state: (of: Speaker | undefined) => ({ of, heard: 0 }),
  started: ctx => ctx.state.of && said.follow(ctx, ctx.state.of, 'hear'),
  handlers: { ...common, hear: (ctx, _data: void) => void ctx.state.heard++, heard: ctx => ctx.state.heard },
})
const mergingPeer = behavior(import.meta, {
  name: 'merging peer',
  state: () => mergeable({ heard: counter() }),
  handlers: { ...common, hear: (ctx, _data: void) => void ctx.state.heard.add(1), heard: ctx => ctx.state.heard.value },
})
/** Its `started` hook waits for children whose hooks follow it. */
const parent = behavior(import.meta, {
  name: 'parent',
  state: (count: number) => ({ count, children: [] as Ref<typeof peer>[] }),
  async started(ctx) {
    for (let left = ctx.state.count; left > 0; left--)
      ctx.state.children.push(ctx.spawn(peer, ctx.self as Speaker, { on: thread(0) }))
    await Promise.all(ctx.state.children.map(child => child.ask.heard()))
    said.emit(ctx)
  },
  handlers: { say: common.say, heard: ctx => Promise.all(ctx.state.children.map(child => child.ask.heard())) },
})

const keyOf = async (sim: Simulation, name: string, hosted: unknown): Promise<unknown> =>
  (await sim.spawn(sharded(hosted as typeof peer, { name, shards: 2, init: undefined }))).at(name)
const HOSTS = {
  plain: (sim, name) => sim.spawn(peer, undefined, { on: name === 'publisher' ? node('b') : node('c') }),
  sharded: (sim, name) => keyOf(sim, name, peer),
  persistent: (sim, name) => keyOf(sim, name, persistent(peer)),
  available: (sim, name) => keyOf(sim, name, available(mergingPeer, { durable: false })),
  replicated: (sim, name) => sim.spawn(replicated(peer, { durable: false }), undefined, { name }),
} satisfies Record<string, (sim: Simulation, name: string) => Promise<unknown>>
type Host = keyof typeof HOSTS
const open = (sim: Simulation, host: Host, name: string) => HOSTS[host](sim, name) as Promise<Ref<Peer>>

function logsOf(sim: Simulation): string[] {
  const logs: string[] = []
  sim.on('log', ({ level, text }) => void (level === 'info' || logs.push(text)))
  return logs
}

test('an actor that subscribes while it starts gets an event emitted right after its spawn, on any threads', () =>
  simulate(
    1,
    async sim => {
      const members: Ref<typeof peer>[] = []
      for (let count = 0; count < 45; count++) {
        const room = await sim.spawn(peer, undefined, { on: thread(count % 3) })
        members.push(await sim.spawn(peer, room, { on: thread(Math.floor(count / 15)) }))
        await room.ask.say()
      }
      await sim.sleep(100)
      expect(await Promise.all(members.map(ref => ref.ask.heard()))).toEqual(members.map(() => 1))
    },
    { threads: 2, latency: 5 },
  ))

test.for([
  ['plain', 'plain'],
  ['sharded', 'plain'],
  ['persistent', 'sharded'],
  ['sharded', 'persistent'],
  ['available', 'sharded'],
  ['sharded', 'available'],
  ['plain', 'replicated'],
] as const)(
  "a %s subscriber gets the event that a %s publisher emits right after the subscriber's reply or refusal",
  ([own, other]) =>
    simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const logs = logsOf(a)
        const [subscriber, publisher] = [await open(a, own, 'subscriber'), await open(a, other, 'publisher')]
        await Promise.all([subscriber.ask.heard(), publisher.ask.say()])
        let expected = 0
        for (const [at, handler] of (['follow', 'followAfterAwait', 'followAndRefuse'] as const).entries()) {
          await subscriber.ask[handler](publisher).catch((error: unknown) => expect(error).toBeInstanceOf(Refusal))
          await publisher.ask.say()
          await a.sleep(500)
          expect([handler, await subscriber.ask.heard()]).toEqual([handler, (expected += at + 1)])
        }
        expect(logs).toEqual([])
      },
      { nodes: 3, threads: 1, latency: 5 },
    ),
)

test.for(['plain', 'sharded', 'persistent', 'available'] as const)(
  'a %s actor can subscribe without delay to itself, to its own subscriber, and to an actor that waits for it',
  host =>
    simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const [one, other] = [await open(a, host, 'subscriber'), await open(a, host, 'publisher')]
        await Promise.all([one.ask.heard(), other.ask.heard()])
        const start = a.now()
        await Promise.all([one.ask.follow(other), other.ask.follow(one)])
        await other.ask.follow(other)
        await other.ask.invite(one)
        expect(a.now() - start).toBeLessThan(500)
        await a.sleep(500)
        expect([await one.ask.heard(), await other.ask.heard()]).toEqual([2, 1])
      },
      { nodes: 3, threads: 1 },
    ),
)

test('over 1,000 children that subscribe to their parent as they start all get the event that its started hook then emits', () =>
  simulate(
    1,
    async sim => {
      const logs = logsOf(sim)
      const ref = await sim.spawn(parent, 1_020, { on: thread(1) })
      await sim.sleep(500)
      expect([new Set(await ref.ask.heard()), logs]).toEqual([new Set([1]), []])
    },
    { threads: 1, steps: 10_000_000 },
  ))

test('a turn that subscribes ends although the publisher is unreachable, and the subscription begins later', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const logs = logsOf(a)
      const [subscriber, publisher] = [
        await a.spawn(peer, undefined, { on: thread(0) }),
        await open(a, 'plain', 'publisher'),
      ]
      cluster.cut('a', 'b')
      await subscriber.ask.follow(publisher)
      cluster.mend('a', 'b')
      await publisher.ask.say()
      await a.sleep(500)
      expect(await subscriber.ask.heard()).toBe(1)
      expect(logs).toContainEqual(expect.stringContaining("may miss the first events 'said'"))
    },
    { nodes: 3, threads: 0 },
  ))

test('an actor that subscribes to several unreachable publishers is delayed once, and later subscriptions wait for confirmation again', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      logsOf(a)
      const subscriber = await a.spawn(peer, undefined, { on: thread(0) })
      const publishers = await Promise.all([1, 2, 3].map(() => open(a, 'plain', 'publisher')))
      cluster.cut('a', 'b')
      await Promise.all([...publishers.map(publisher => subscriber.ask.follow(publisher)), subscriber.ask.heard()])
      cluster.mend('a', 'b')
      await a.sleep(10_000)
      const start = a.now()
      cluster.cut('a', 'b')
      await subscriber.ask.follow(publishers[0]!)
      cluster.mend('a', 'b')
      expect(a.now() - start).toBeGreaterThan(2_000)
    },
    { nodes: 3, threads: 0 },
  ))

test('a publisher that has stopped neither delays nor fails the turn that subscribes to it', () =>
  simulate(1, async sim => {
    const logs = logsOf(sim)
    const publisher = await sim.spawn(peer, undefined)
    await publisher.stop()
    const start = sim.now()
    await sim.spawn(peer, publisher)
    expect([sim.now() - start < 100, logs]).toEqual([true, []])
  }))
