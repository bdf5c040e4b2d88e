// The loop that empties a thread knows the same actors as the directory, and many actors do not make it busier.
import { expect, test } from 'vitest'
import { emptyThread } from '../src/core/supervision/emptying.ts'
import { receiver } from '../src/hosting/host.ts'
import { behavior, thread } from '../src/index.ts'
import { simulate, simulateNodes } from '../src/testing/index.ts'

const idle = behavior(import.meta, { name: 'idle', state: () => ({}), handlers: {} })
const PLAN = { why: 'a test says so', deadlines: [] }
const MANY = 20_000

test.for([1, 2, 3])('each round of emptyThread has the actors of a full scan, seed %i', seed =>
  simulate(seed, async sim => {
    const { core } = receiver(sim)
    const lives = Array.from({ length: 30 }, async (_, at) => {
      await sim.sleep(7 * at)
      const ref = await sim.spawn(idle, undefined, { on: thread(at % 2) })
      for (const to of [0, 1, 0]) await ref.move(thread(to)).then(() => sim.sleep(at))
      if (at % 3 > 0) await ref.stop()
    })
    let isOver = false
    void Promise.all(lives).then(() => (isOver = true))
    const emptied = emptyThread(core, 'drain', {
      ...PLAN,
      advance({ move }) {
        expect(new Set(move).symmetricDifference(new Set(core.directory)).size).toBe(0)
        return isOver
      },
    })
    await Promise.all([emptied, sim.sleep(2_000)])
    expect(core.directory.size).toBe(10)
  }),
)

test('emptyThread pauses longer for many actors, and still wakes at its deadline', () =>
  simulate(
    1,
    async sim => {
      const { core } = receiver(sim)
      await Promise.all(Array.from({ length: MANY }, () => sim.spawn(idle)))
      const until = core.platform.now() + 1_000
      let rounds = 0
      const emptied = emptyThread(core, 'drain', {
        ...PLAN,
        deadlines: [until],
        advance: () => (rounds++, core.platform.now() >= until),
      })
      await Promise.race([emptied, sim.sleep(2_000)])
      expect(rounds).toBeLessThan(25)
      expect(core.platform.now() - until).toBeLessThan(5)
    },
    { threads: 0, steps: Infinity },
  ))

test('leave() ends the moves of many actors at its deadline, and logs the loss in one line', () =>
  simulateNodes(
    1,
    async cluster => {
      const [b, lines] = [cluster.system('b'), [] as [text: string, isInTime: boolean][]]
      await Promise.all(Array.from({ length: MANY }, () => b.spawn(idle, undefined, { on: thread(0) })))
      const until = b.now() + 1_000
      b.on('log', ({ text }) => lines.push([text, b.now() < until + 200]))
      const { moved, lost } = await b.leave({ deadline: 1_000 })
      expect([moved + lost!, lines]).toEqual([MANY, [[expect.stringMatching(`^${lost} actors`), true]]])
    },
    { nodes: 2, threads: 0, latency: 20, steps: Infinity },
  ))
