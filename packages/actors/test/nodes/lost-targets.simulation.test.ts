// An actor is lost, or a way to it, while the asker's thread takes it to be elsewhere. For the random search at
// the end, SEEDS=5000 looks longer.
import { behavior, type Ended, type Later, node, NodeLost, type Ref, thread, ThreadLost } from '@troupe/actors'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { seedsFrom } from '../../../../test/harness/first-seed.ts'

const SEEDS = [1, 2, 3]
const SEARCHED_SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 500) / 10)
/** Long enough for every thread to delete its idle routes. */
const IDLE_MS = 5_000

const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({ waiting: [] as Later<string>[] }),
  checkpoint: 'turn',
  handlers: {
    wait(ctx): Later<string> {
      const later = ctx.later<string>()
      ctx.state.waiting.push(later)
      return later
    },
    take: (ctx, later: Later<string>) => void ctx.state.waiting.push(later),
    passOn(ctx, to: Ref<{ take(later: Later<string>): void }>) {
      for (const later of ctx.state.waiting) to.tell.take(later)
      ctx.stop()
    },
    answer: ctx => ctx.state.waiting.splice(0).forEach(later => later.resolve('answered')),
    ping: () => 'pong',
  },
})
/** Its child has neither a name nor a checkpoint, so nothing revives it. */
const parent = behavior(import.meta, {
  name: 'parent',
  state: () => ({}),
  handlers: { child: ctx => ctx.spawn(echo) },
})
const echo = behavior(import.meta, { name: 'echo', state: () => ({}), handlers: { ping: () => 'pong' } })
const watcher = behavior(import.meta, {
  name: 'watcher',
  state: () => ({ why: 'alive' }),
  handlers: {
    watch: (ctx, ref: Ref<{ ping(): string }>) => ctx.watch(ref, 'ended'),
    ended: (ctx, { why }: Ended) => void (ctx.state.why = why),
    why: ctx => ctx.state.why,
  },
})

/** Follows a promise, so that a test can look at it at a chosen time. */
function outcomeOf(promise: Promise<unknown>): { value: unknown } {
  const outcome = { value: 'open' as unknown }
  const keep = (value: unknown): void => void (outcome.value = value)
  promise.then(keep, keep)
  return outcome
}
async function movedDesk(system: Simulation, origin: string, host: string) {
  const ref = await system.spawn(desk, undefined, { on: node(origin) })
  await ref.move(node(host))
  return ref
}
function quiet(cluster: SimulatedNodes): void {
  for (const name of cluster.names)
    for (const event of ['deadLetter', 'threadLost'] as const) cluster.system(name).on(event, () => {})
}

const cases = SEEDS.flatMap(seed => ['before', 'after'].map(when => ({ seed, when })))
test.each(cases)('an ask fails with the node to which its actor moved $when the ask: seed $seed', ({ seed, when }) =>
  simulateNodes(seed, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(desk, undefined, { on: node('b') })
    if (when === 'before') await ref.move(node('c'))
    const asked = outcomeOf(ref.with({ deadline: Infinity }).ask.wait())
    if (when === 'after') await ref.move(node('c'))
    await a.sleep(IDLE_MS)
    cluster.kill('c')
    await a.sleep(3_000)
    expect(asked.value).toBeInstanceOf(NodeLost)
    expect(asked.value).toMatchObject({ ran: 'unknown' })
  }),
)

test.each(SEEDS)('an ask fails with the thread to which its actor had moved: seed %i', seed =>
  simulate(
    seed,
    async system => {
      system.on('threadLost', () => {})
      const ref = await system.spawn(desk, undefined, { on: thread(1) })
      await ref.move(thread(2))
      const asked = outcomeOf(ref.with({ deadline: Infinity }).ask.wait())
      await system.sleep(IDLE_MS)
      system.loseThread(2)
      await system.sleep(1_000)
      expect(asked.value).toBeInstanceOf(ThreadLost)
    },
    { threads: 2 },
  ),
)

test.each(SEEDS)('a main thread that was blocked during the loss fails its ask afterwards: seed %i', seed =>
  simulateNodes(seed, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    await b.spawn(desk, undefined, { name: 'front', on: thread(1) }).then(ref => ref.move(node('c')))
    const asked = outcomeOf((await a.lookup(desk, 'front'))!.with({ deadline: Infinity }).ask.wait())
    await b.sleep(IDLE_MS)
    const unblock = cluster.block('a')
    cluster.kill('c')
    await b.sleep(IDLE_MS)
    unblock()
    await b.sleep(1_000)
    expect(asked.value).toBeInstanceOf(NodeLost)
  }),
)

test.each(SEEDS)('a loss spares the asks of a live actor, and those that a stopped one passed on: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const spawn = () => a.spawn(desk, undefined, { on: node('b') })
      const [live, stopped] = [await spawn(), await spawn()]
      await Promise.all([live.move(node('d')), stopped.move(node('c'))])
      const asked = [live, stopped].map(ref => ref.with({ deadline: Infinity }).ask.wait())
      await stopped.ask.passOn(live)
      await a.sleep(IDLE_MS)
      cluster.kill('c')
      await a.sleep(3_000)
      live.tell.answer()
      expect(await Promise.all(asked)).toEqual(['answered', 'answered'])
    },
    { nodes: 4 },
  ),
)

test.each(SEEDS)('an actor that was lost after a move is reported as lost, not as stopped: seed %i', seed =>
  simulateNodes(seed, async cluster => {
    quiet(cluster)
    const a = cluster.system('a')
    const ref = await movedDesk(a, 'b', 'c')
    await a.sleep(IDLE_MS)
    cluster.kill('c')
    await a.sleep(3_000)
    await expect(ref.ask.ping()).rejects.toMatchObject({ code: 'node-lost', ran: 'no' })
    const late = await a.spawn(watcher)
    await late.ask.watch(ref)
    await a.sleep(1_000)
    expect(await late.ask.why()).toBe('lost')
  }),
)

test.each(SEEDS)('asks that wait for the revival of a thread fail as lost if their actor stays lost: seed %i', seed =>
  simulateNodes(seed, async cluster => {
    quiet(cluster)
    const a = cluster.system('a')
    const ref = await (await a.spawn(parent, undefined, { on: node('b') })).ask.child()
    await ref.move(node('c'))
    await ref.ask.ping()
    await a.sleep(100)
    cluster.system('c').loseThread(1)
    const outcomes: { value: unknown }[] = []
    for (let count = 0; count < 100; count++, await a.sleep(2)) outcomes.push(outcomeOf(ref.ask.ping()))
    await a.sleep(IDLE_MS)
    expect(new Set(outcomes.map(({ value }) => (value as Error).name))).toEqual(new Set(['ThreadLost']))
  }),
)

test('an ask through a lost origin ends, though the actor is reported alive before the loss is known', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    await simulateNodes(seed, async cluster => {
      quiet(cluster)
      const a = cluster.system('a')
      const ref = await movedDesk(a, 'b', 'c')
      await a.sleep(IDLE_MS)
      cluster.kill('b')
      const asked = outcomeOf(ref.with({ deadline: Infinity }).ask.ping())
      await a.sleep(3_000)
      expect(asked.value).not.toBe('open')
      expect(await ref.ask.ping()).toBe('pong')
    })
  }
})

test.each(['before', 'with'])(
  'an ask ends if its actor moves to a node that is being lost, and its origin is lost %s that node',
  async when => {
    let lost = 0
    for (let killAtMs = 0; killAtMs < 60; killAtMs += 2) {
      await simulateNodes(
        killAtMs,
        async cluster => {
          quiet(cluster)
          const a = cluster.system('a')
          const ref = await movedDesk(a, 'b', 'c')
          const target = when === 'with' ? 'b' : 'd'
          if (when === 'before') cluster.kill('b')
          await a.sleep(IDLE_MS)
          await ref.move(node('c'))
          const asked = outcomeOf(ref.with({ deadline: Infinity }).ask.wait())
          await a.sleep(100)
          outcomeOf(ref.move(node(target)))
          await a.sleep(killAtMs)
          cluster.kill(target)
          // These calls keep the route in use, so no sweep checks it.
          for (let count = 0; count < 20; count++, await a.sleep(500)) outcomeOf(ref.ask.ping())
          outcomeOf(ref.ask.answer())
          await a.sleep(100)
          if (asked.value instanceof NodeLost) lost++
          else expect(asked.value).toBe('answered')
        },
        { nodes: 4 },
      )
    }
    expect(lost).toBeGreaterThan(0)
  },
)

test('an actor that is revived after its origin has left is not taken for lost', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await simulateNodes(seed, async cluster => {
      quiet(cluster)
      const a = cluster.system('a')
      const ref = await movedDesk(a, 'b', 'c')
      await cluster.leave('b')
      const onlooker = await a.spawn(watcher)
      await onlooker.ask.watch(ref)
      await a.sleep(IDLE_MS)
      cluster.system('c').loseThread(1)
      await a.sleep(IDLE_MS)
      expect([await onlooker.ask.why(), await ref.ask.ping()]).toEqual(['alive', 'pong'])
    })
  }
})

test.each(SEEDS)('messages that follow a move are handled if the move is undone: seed %i', async seed => {
  let undone = 0
  for (let blockAtMs = 0; blockAtMs < 60; blockAtMs += 4) {
    await simulateNodes(seed, async cluster => {
      quiet(cluster)
      const a = cluster.system('a')
      const ref = await movedDesk(a, 'c', 'b')
      await a.sleep(IDLE_MS)
      const moved = outcomeOf(ref.move(node('c')))
      await a.sleep(blockAtMs)
      cluster.block('c', 1)
      await a.sleep(200)
      const asked = outcomeOf(ref.ask.ping())
      await a.sleep(200)
      cluster.kill('c')
      await a.sleep(3_000)
      if ((moved.value as { why?: string } | undefined)?.why !== 'gone') return
      undone++
      expect(asked.value).toBe('pong')
    })
  }
  expect(undone).toBeGreaterThan(0)
})

/** The move waits for c, where the actor was before. So it is offered to b just as the loss of c becomes final there. */
async function arriveDuringLoss(cluster: SimulatedNodes): Promise<void> {
  quiet(cluster)
  const a = cluster.system('a')
  const ref = await a.spawn(desk, undefined, { on: node('a') })
  const onlooker = await a.spawn(watcher, undefined, { on: node('a') })
  await onlooker.ask.watch(ref)
  for (const name of ['b', 'c', 'a']) await ref.move(node(name)) // b still takes it to be on c
  for (const number of [0, 1]) cluster.block('c', number)
  const moves = Promise.allSettled([onlooker, ref].map(one => one.move(node('b'))))
  await a.sleep(500)
  cluster.kill('c')
  await moves
  await a.sleep(3_000)
  expect([await onlooker.ask.why(), await ref.ask.ping()]).toEqual(['alive', 'pong'])
}

test('an actor is not taken for lost while it moves to a thread that last saw it on a lost node', async () => {
  for (let seed = 1; seed <= 60; seed++) await simulateNodes(seed, arriveDuringLoss)
})

async function moveAfterLoss(cluster: SimulatedNodes): Promise<void> {
  quiet(cluster)
  const a = cluster.system('a')
  const ref = await movedDesk(a, 'b', 'd')
  await a.sleep(IDLE_MS)
  await ref.ask.ping() // the origin now has frames on the way through d
  await ref.move(node('c'))
  await a.sleep(a.random() * 20)
  cluster.system('c').loseThread(1)
  await a.sleep(IDLE_MS)
  await ref.move(node('b'))
  await ref.move(node('d'))
  expect(await ref.ask.ping()).toBe('pong')
}

// With seed 11, d forwards the origin's fence to the lost thread. With 38, d also finds its route unused meanwhile.
test.each([...new Set([11, 38, ...seedsFrom(1, SEARCHED_SEEDS)])])(
  'move succeeds after an actor is revived from a thread that it had just reached: seed %i',
  seed => simulateNodes(seed, moveAfterLoss, { nodes: 4 }),
)

async function askWhileNodesEnd(cluster: SimulatedNodes): Promise<void> {
  const a = cluster.system('a')
  const hosts = new Set(cluster.names.slice(1))
  const pick = <T>(list: Iterable<T>): T => [...list][Math.floor(a.random() * [...list].length)]!
  const refs = await Promise.all([...hosts].map(name => a.spawn(desk, undefined, { on: node(name) })))
  const outcomes: { value: unknown }[] = []
  const faults = { remaining: 5 }
  const repeat = async (work: () => unknown): Promise<void> => {
    for (; faults.remaining > 0; await a.sleep(a.random() * pick([20, 200, 2_000]))) await work()
  }
  const ask = () =>
    outcomes.push(outcomeOf(pick(refs).with({ deadline: Infinity }).ask[pick(['wait', 'ping'] as const)]()))
  const move = () => Promise.allSettled([pick(refs).move(node(pick(hosts)))])
  const load = Promise.all([ask, ask, move, move].map(repeat))
  for (; faults.remaining > 0; faults.remaining--) {
    quiet(cluster)
    await a.sleep(a.random() * 3_000)
    const [name, fault] = [pick(hosts), pick(['thread', 'leave', 'leave', 'kill', 'freeze'])]
    if (fault === 'thread') {
      cluster.system(name).loseThread(1)
      continue
    }
    hosts.delete(name)
    if (fault === 'freeze') for (const number of [0, 1]) cluster.block(name, number)
    await a.sleep(fault === 'freeze' ? 1_500 : 0)
    await (fault === 'leave' ? cluster.leave(name) : cluster.kill(name))
    const next = `n${faults.remaining}`
    await cluster.join(next)
    await a.sleep(100) // until this node knows the new one
    hosts.add(next)
    refs.push(await a.spawn(desk, undefined, { on: node(next) }))
  }
  await load
  await Promise.allSettled(refs.map(ref => ref.ask.answer()))
  await a.sleep(IDLE_MS)
  expect(outcomes.filter(({ value }) => value === 'open')).toEqual([])
}

// With the first seed, an actor moves back to its origin's node just as that is killed.
test.each([31_000_312, ...seedsFrom(1, SEARCHED_SEEDS)])(
  'every ask ends without a deadline, however actors move and nodes end: seed %i',
  seed => simulateNodes(seed, askWhileNodesEnd, { nodes: 4 }),
)
