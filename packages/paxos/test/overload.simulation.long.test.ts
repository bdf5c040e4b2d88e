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
const RECOVERY_MS = 5_000

const hasExpired = (error: unknown): boolean => ['expired', 'no-quorum'].includes((error as TroupeError).code)

interface Came {
  /** ms that each has taken. */
  readonly answers: number[]
  /** How many calls have surely not run, and how many have run out of time. */
  refused: number
  expired: number
  readonly otherErrors: Set<string>
}
function counting(sim: Simulation, call: () => Promise<unknown>): [Came, () => Promise<void>] {
  const came: Came = { answers: [], refused: 0, expired: 0, otherErrors: new Set() }
  const counted = async (): Promise<void> => {
    const since = sim.now()
    try {
      await call()
      came.answers.push(sim.now() - since)
    } catch (error) {
      const { code, ran } = error as TroupeError
      if (ran === 'no' && (code === 'group-refused' || code === 'mailbox-full')) came.refused++
      else if (hasExpired(error)) came.expired++
      else came.otherErrors.add(`${code}, ran: ${ran}`)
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

test.each(['deposit', 'balance'] as const)(
  'at ten times its capacity it answers 40 percent of that, and is as before 5 s later: %s',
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
        const early = came.answers.length // These may have come before the queue was as long as their deadline.
        await flood(sim, 4_000, 10 * capacity, () => (asked++, counted()))
        // simulated delays are so uneven that this differs by a half between seeds: it tells only of a collapse
        expect(early / (6_000 * capacity)).toBeGreaterThan(0.4)
        expect((came.answers.length - early) / (4_000 * capacity)).toBeGreaterThan(0.4)
        await sim.sleep(RECOVERY_MS + TICK)
        expect([came.answers.length + came.refused + came.expired, came.otherErrors]).toEqual([asked, new Set()])
        const deposits = (await ref.ask.balance()) - before
        expect(deposits).toBeGreaterThanOrEqual(method === 'deposit' ? came.answers.length : 0)
        expect(deposits).toBeLessThanOrEqual(method === 'deposit' ? came.answers.length + came.expired : 0)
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

test('in a flood no refused call runs, the rest runs in order, and no tell is refused', async () => {
  await simulate(
    1,
    async sim => {
      const ref = await sim.spawn(replicated(listener, options))
      const capacity = await capacityOf(sim, () => ref.ask.hear(-1))
      const taken: number[] = []
      const expired = new Set<number>()
      const calls: Promise<unknown>[] = []
      let count = 0
      await flood(sim, 10_000, 3 * capacity, () => {
        const n = count++
        if (n % 100 !== 0) return calls.push(ref.ask.hear(n).then(() => taken.push(n), error => hasExpired(error) && expired.add(n))) // prettier-ignore
        taken.push(n)
        return ref.tell.hear(n)
      })
      const end = sim.now()
      await Promise.all(calls)
      expect(sim.now() - end).toBeLessThan(RECOVERY_MS + TICK)
      expect(taken.length + expired.size).toBeLessThan(count * 0.8)
      const heard = await ref.ask.heard()
      expect(heard.filter(n => n >= 0 && !expired.has(n))).toEqual(taken.toSorted((a, b) => a - b))
    },
    slow,
  )
})
