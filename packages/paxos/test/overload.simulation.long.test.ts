// A replicated actor that is asked for more than it can do. Time is simulated, so each figure is the same on every
// machine. `pnpm chaos overload` measures the same on real threads, and with handlers that compute.
import type { TroupeError } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account, listener } from './fixtures/replicated-actors.ts'

const slow = { latency: 150, steps: Infinity } as const
const options = { durable: false, electionTimeout: 5_000 } as const
const group = replicated(account, options)
const TICK = 20

interface Came {
  /** ms that each has taken. */
  readonly answers: number[]
  readonly refusals: number[]
  readonly errors: Set<string>
}
function counting(sim: Simulation, call: () => Promise<unknown>): [Came, () => Promise<void>] {
  const came: Came = { answers: [], refusals: [], errors: new Set() }
  const counted = async (): Promise<void> => {
    const since = sim.now()
    try {
      await call()
      came.answers.push(sim.now() - since)
    } catch (error) {
      came.refusals.push(sim.now() - since)
      came.errors.add(`${(error as TroupeError).code}, ran: ${(error as TroupeError).ran}`)
    }
  }
  return [came, counted]
}
/** Calls a ms, of clients that wait for their answers. Trips differ much, so it takes many. */
async function capacityOf(sim: Simulation, call: () => Promise<unknown>): Promise<number> {
  const [clients, calls, since] = [2_000, 25, sim.now()]
  const client = async (): Promise<void> => {
    for (let n = 0; n < calls; n++) await call()
  }
  await Promise.all(Array.from({ length: clients }, client))
  return (clients * calls) / (sim.now() - since)
}
async function flood(sim: Simulation, ms: number, rate: number, call: () => unknown): Promise<void> {
  for (const end = sim.now() + ms; sim.now() < end; await sim.sleep(TICK)) for (let n = 0; n < rate * TICK; n++) call()
}
const median = (all: number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!

test.each(['deposit', 'balance'] as const)(
  'at ten times its capacity it goes on, refuses the rest at once, and is as before a second later: %s',
  async method => {
    await simulate(
      1,
      async sim => {
        const ref = await sim.spawn(group, 0)
        const call = (): Promise<number> => (method === 'deposit' ? ref.ask.deposit(1) : ref.ask.balance())
        const capacity = await capacityOf(sim, call)
        const before = await ref.ask.balance()
        const [came, counted] = counting(sim, call)
        let asked = 0
        await flood(sim, 6_000, 10 * capacity, () => (asked++, counted()))
        // simulated delays are so uneven that this differs by a half between seeds: it tells only of a collapse
        expect(came.answers.length / (6_000 * capacity)).toBeGreaterThan(0.4)
        expect(median(came.answers)).toBeLessThan(1_000)
        await sim.sleep(1_000)
        expect(came.answers.length + came.refusals.length).toBe(asked)
        expect(median(came.refusals)).toBeLessThan(TICK)
        expect(['group-refused, ran: no', 'mailbox-full, ran: no']).toEqual(expect.arrayContaining([...came.errors]))
        expect(await ref.ask.balance()).toBe(before + (method === 'deposit' ? came.answers.length : 0))
        await Promise.all(Array.from({ length: 1_000 * capacity }, call)) // a burst may wait again
      },
      slow,
    )
  },
)

test('a burst that takes seconds is answered whole, and so are clients that each wait for their answer', async () => {
  await simulate(
    1,
    async sim => {
      const ref = await sim.spawn(group, 0)
      const count = Math.round(2_000 * (await capacityOf(sim, () => ref.ask.deposit(1))))
      const [came, counted] = counting(sim, () => ref.ask.deposit(1))
      await Promise.all(Array.from({ length: count }, () => counted().then(counted)))
      expect([came.answers.length, came.answers.some(ms => ms > 1_000)]).toEqual([2 * count, true])
    },
    slow,
  )
})

test('what was let in before a flood was seen is refused too; the rest runs in order, and no tell is refused', async () => {
  await simulate(
    1,
    async sim => {
      const ref = await sim.spawn(replicated(listener, options))
      const capacity = await capacityOf(sim, () => ref.ask.hear(-1))
      const taken: number[] = []
      const calls: Promise<unknown>[] = []
      let count = 0
      await flood(sim, 6_000, 3 * capacity, () => {
        const n = count++
        if (n % 100 !== 0) return calls.push(ref.ask.hear(n).then(() => taken.push(n), () => {})) // prettier-ignore
        taken.push(n)
        return ref.tell.hear(n)
      })
      const end = sim.now()
      await Promise.all(calls)
      expect(sim.now() - end).toBeLessThan(1_000)
      expect(taken.length).toBeLessThan(count * 0.6)
      expect((await ref.ask.heard()).filter(n => n >= 0)).toEqual(taken.toSorted((a, b) => a - b))
    },
    slow,
  )
})
