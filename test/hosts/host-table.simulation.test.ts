// Each part of `ctx` under each host, while the actor runs and through an idle end. docs/start/choosing-a-host.md must say what happens.
import { ActorStopped, behavior, type Ref, resource, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { beginPart, describeError, documented, HOSTS, open, type Part, PARTS } from '../fixtures/host-table.ts'

const IDLE_MS = 500
/** Long enough for any message to arrive, and for an idle actor to end. */
const PAUSE_MS = 4 * IDLE_MS

/** What becomes of the part, and whether the actor ended while it waited. */
async function observe(sim: Simulation, host: string, part: Part, idle: number): Promise<string> {
  let ends = 0
  sim.on('log', ({ text }) => void (text === 'stopping' && ends++))
  const ref = await open(sim, host, { name: 'subject', durable: false, idle })
  await ref.ask.finish()
  const begun = await beginPart(sim, ref, part, PAUSE_MS + IDLE_MS / 5)
  await sim.sleep(PAUSE_MS)
  const hasEnded = ends > 0
  await begun.release()
  await sim.sleep(IDLE_MS / 2)
  if (begun.error !== undefined) return describeError(part, begun.error)
  if (part === 'stop') {
    const finished = await ref.ask.finished().catch((error: unknown) => (error instanceof ActorStopped ? -1 : NaN))
    return hasEnded ? { '-1': 'ends it', 0: 'resets it', 1: 'restarts it' }[finished]! : 'ignored'
  }
  // Under `idle` the count may have begun again at 0.
  const hasFinished = (await begun.hasFinished()) || (host === 'sharded' && hasEnded && (await ref.ask.finished()) > 0)
  if (!hasFinished) return hasEnded ? 'ends' : 'lost'
  if (idle === Infinity || hasEnded) return 'works'
  // A replicated key runs no `stopping` hook, so `hasEnded` cannot show that it has stayed awake.
  return host === 'sharded replicated' ? 'goes on' : 'stays awake'
}

async function column(host: string, parts: readonly Part[], idle: number): Promise<Record<string, string>> {
  const observed: Record<string, string> = {}
  for (const [seed, part] of parts.entries()) {
    const run = (sim: Simulation): Promise<string> =>
      observe(
        sim.on('fault', () => {}),
        host,
        part,
        idle,
      )
    observed[part] = await simulate(seed, run, { threads: 1, latency: 2 })
  }
  return observed
}

test.each(HOSTS)('while it runs: %s', async host => {
  expect(await column(host, PARTS, Infinity)).toEqual(documented('While it runs')[host])
})

test.each(HOSTS.filter(host => host.startsWith('sharded')))('with idle: %s', async host => {
  const parts = PARTS.filter(part => part !== 'stop')
  expect(await column(host, parts, IDLE_MS)).toEqual(documented('With `idle`')[host])
})

const RESULTS = 5
const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({}),
  handlers: {
    work(ctx, boss: Ref<{ finish(): void }>) {
      for (let n = 0; n < RESULTS; n++) boss.tell.finish()
      ctx.stop()
    },
  },
})

test.each(HOSTS)('a watch calls its handler after the last messages: %s', async host => {
  for (let seed = 1; seed <= 4; seed++) {
    const run = async (sim: Simulation): Promise<string[]> => {
      const logged: string[] = []
      sim.on('log', ({ text }) => void logged.push(text))
      for (const noise of ['fault', 'deadLetter'] as const) sim.on(noise, () => void logged.push(noise))
      const ref = await open(sim, host, { name: 'subject', durable: false })
      const one = await sim.spawn(worker, undefined, { on: thread(seed % 3) })
      await ref.ask.watchAndLog(one)
      await sim.sleep(IDLE_MS)
      one.tell.work(ref)
      await sim.sleep(PAUSE_MS)
      return [...logged]
    }
    expect(await simulate(seed, run, { threads: 2 }), `seed ${seed}`).toEqual([`${RESULTS} finished`])
  }
})

const saver = behavior(import.meta, {
  name: 'saver',
  state: (to: Ref<{ finish(): void; log(): void }>) => ({ to }),
  async stopping({ state: { to } }) {
    await to.ask.finish()
    to.tell.finish()
    to.tell.log()
  },
  handlers: {},
})

test.each(HOSTS)('in a close, the hooks of other actors can still call it: %s', async host => {
  const logged: string[] = []
  const run = async (sim: Simulation): Promise<number> => {
    sim.on('log', ({ text }) => void (text !== 'stopping' && logged.push(text)))
    await sim.spawn(saver, await open(sim, host, { name: 'subject', durable: false }))
    const began = sim.now()
    await sim.close()
    return sim.now() - began
  }
  expect(await simulate(1, run, { threads: 2, latency: 2 })).toBeLessThan(2_000)
  expect(logged).toEqual(['2 finished'])
})

test('a replicated actor cannot use a resource', async () => {
  const db = resource('db', { open: () => 'opened' })
  const user = behavior(import.meta, { name: 'user', state: () => 0, handlers: { use: ctx => void db.of(ctx) } })
  await simulate(1, async sim => {
    const ref = await sim.spawn(replicated(user, { durable: false, replicas: 1 }))
    await expect(ref.ask.use()).rejects.toMatchObject({ code: 'not-deterministic' })
  })
})
