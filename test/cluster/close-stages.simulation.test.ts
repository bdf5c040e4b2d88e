// A close while calls to groups are under way ends promptly, and loses no message in silence.
import { behavior, CloseIncomplete, type Ref } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { HOSTS, open } from '../fixtures/host-table.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 25) / 8)
/** Far below the 5 s that open turns get. */
const PROMPT_MS = 1_500
let sim: Simulation

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({}),
  handlers: { book: ctx => ctx.log.info('booked') },
})
const caller = behavior(import.meta, {
  name: 'caller',
  state: () => ({}),
  handlers: {
    /** Calls in a turn that is still open when the close has stopped everything else. */
    async callLate(_ctx, to: Ref<{ log(): void }>, by: 'ask' | 'tell') {
      await sim.sleep(300)
      await Promise.resolve(to[by].log()).catch(() => {})
      await sim.sleep(300)
    },
  },
})

/** Runs `prepare` and closes. Gives the ms that the close took, and what was logged or reported. */
function close(seed: number, prepare: () => Promise<unknown>, drain = true): Promise<{ ms: number; events: string[] }> {
  const run = async (made: Simulation): Promise<{ ms: number; events: string[] }> => {
    sim = made
    const events: string[] = []
    sim.on('log', ({ text }) => void (text !== 'stopping' && events.push(text)))
    sim.on('fault', ({ error }) => void events.push(`fault: ${String(error)}`))
    sim.on('deadLetter', ({ method }) => void events.push(`dead letter: ${method}`))
    await prepare()
    const began = sim.now()
    await sim.close({ drain })
    return { ms: sim.now() - began, events }
  }
  return simulate(seed, run, { threads: 2, latency: 2 })
}

test('while a replicated key is being opened', async () => {
  for (let seed = 1; seed <= 3 * SEEDS; seed++) {
    const { ms, events } = await close(seed, async () => {
      const accounts = await sim.spawn(sharded(replicated(account, { durable: false, replicas: 1 }), { shards: 1 }))
      accounts.at('ann').tell.book()
      await sim.sleep(seed * 2)
    })
    expect(ms, `seed ${seed}`).toBeLessThan(PROMPT_MS)
    expect(
      events.filter(event => event.startsWith('fault')),
      `seed ${seed}`,
    ).toEqual([])
  }
})

test.each(HOSTS)('a turn calls an actor that has stopped: %s', async host => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    for (const by of ['ask', 'tell'] as const) {
      const { ms, events } = await close(
        seed,
        async () => {
          const to = await open(sim, host, { name: 'subject', durable: false })
          ;(await sim.spawn(caller)).tell.callLate(to, by)
          await sim.sleep(20)
        },
        false,
      )
      expect(ms, `seed ${seed}, ${by}`).toBeLessThan(PROMPT_MS)
      if (by === 'tell') expect(events, `seed ${seed}`).toEqual(['dead letter: log'])
    }
  }
})

const customer = behavior(import.meta, {
  name: 'customer',
  state: (accounts: { at(key: string): Ref<typeof account> }) => ({ accounts }),
  async stopping(ctx) {
    if (ctx.key === 'stuck') await sim.sleep(1e9)
    ctx.state.accounts.at(ctx.key!).tell.book()
  },
  handlers: { use() {} },
})

test('the hooks of keys tell replicated keys that are not open yet; one that hangs is named by its key', async () => {
  const keys = ['ann', 'bob', 'eve', 'stuck']
  const events: string[] = []
  await simulate(1, async made => {
    sim = made.on('log', ({ text }) => void events.push(text))
    const accounts = await sim.spawn(sharded(replicated(account, { durable: false, replicas: 1 }), { shards: 2 }))
    const customers = await sim.spawn(sharded(customer, { init: accounts, shards: 2 }))
    await Promise.all(keys.map(key => customers.at(key).ask.use()))
    const error = (await sim.close({ deadline: 3_000 }).catch((thrown: unknown) => thrown)) as CloseIncomplete
    expect(error).toBeInstanceOf(CloseIncomplete)
    expect(error.actors).toMatchObject([{ behavior: 'customer', key: 'stuck', why: 'running' }])
  })
  expect(events).toEqual(['booked', 'booked', 'booked'])
})

const ledger = behavior(import.meta, {
  name: 'ledger',
  state: () => ({}),
  handlers: {
    async save(ctx, used: number) {
      await sim.sleep(5)
      ctx.log.info('saved', used)
    },
  },
})
const meter = behavior(import.meta, {
  name: 'meter',
  state: (to: Ref<typeof ledger>) => ({ to, used: 0 }),
  stopping: ({ state }) => state.to.tell.save(state.used),
  handlers: { use: ctx => void ctx.state.used++ },
})

test('under traffic that never ends, the close ends, and all that was answered is saved', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    let [answered, saved] = [0, 0]
    const { ms } = await close(seed, async () => {
      sim.on('log', ({ text, data }) => void (text === 'saved' && (saved += data as number)))
      const meters = await sim.spawn(sharded(meter, { init: await sim.spawn(ledger), shards: 2 }))
      const busy = await sim.spawn(replicated(account, { durable: false, replicas: 1 }))
      const repeat = async (call: () => Promise<unknown>): Promise<void> => {
        for (let left = 200; left > 0; left--) await Promise.all([call().catch(() => {}), sim.sleep(20)])
      }
      for (const key of ['ann', 'bob', 'eve'])
        void repeat(() =>
          meters
            .at(key)
            .ask.use()
            .then(() => answered++),
        )
      void repeat(() => busy.ask.book())
      await sim.sleep(200)
    })
    expect(ms, `seed ${seed}`).toBeLessThan(3_000)
    expect(answered, `seed ${seed}`).toBeGreaterThan(0)
    expect(saved, `seed ${seed}`).toBe(answered)
  }
})
