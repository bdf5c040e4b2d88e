// What makes a pool fast must not show: asks that skip an idle router, reports that stand for several turns, and waits
// for room that are left out.
//
// SEEDS in the environment sets the number of seeds.
import { behavior, broadcast, node, pool, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { clerk } from './fixtures/pools.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 5)
const LIMITS = { timeout: 20_000 + SEEDS * 2_000 }
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

interface RouterCell {
  readonly turns: number
  readonly state: { readonly members: readonly { readonly backlog: number }[] }
}
/** The router of a pool, which must run on the test's thread. */
function routerOf(ref: unknown): RouterCell {
  const { address } = ref as { address: { core: { routes: { of(address: unknown): { present: RouterCell } } } } }
  return address.core.routes.of(address).present
}

export const scribe = behavior(import.meta, {
  name: 'scribe',
  state: () => [] as number[],
  handlers: {
    note: (ctx, number: number) => void ctx.state.push(number),
    notes: ctx => ctx.state,
    self: (ctx): unknown => ctx.self,
  },
})
export const careful = behavior(import.meta, {
  name: 'careful',
  checkpoint: 'turn',
  state: () => ({}),
  handlers: {
    async tellAndAsk(_ctx, to: Ref<typeof scribe>, number: number) {
      await Promise.resolve()
      to.tell.note(number) // waits in the outbox
      return await to.ask.notes()
    },
  },
})

describe.each(['leastBusy', 'roundRobin'] as const)('%s', strategy => {
  test('an ask from the thread of an idle router takes no turn of it', () =>
    simulate(1, async sim => {
      const ref = await sim.spawn(pool(scribe, { strategy }))
      await ref.ask.notes()
      await sim.sleep(100)
      const { turns } = routerOf(ref)
      const asks = range(10).map(number => ref.ask.note(number))
      expect(routerOf(ref)).toMatchObject({ turns, queued: false })
      await Promise.all(asks)
    }))

  test('asks, tells and broadcasts reach each member in order, while members and the router move', LIMITS, async () => {
    for (let seed = 0; seed < SEEDS; seed++) {
      await simulate(seed, async sim => {
        const ref = await sim.spawn(pool(scribe, { size: 2, strategy }))
        const movable = [ref, ...((await broadcast(ref, 'self')) as Ref<typeof scribe>[])]
        const below = (limit: number): number => Math.floor(sim.random() * limit)
        const pending: Promise<unknown>[] = []
        for (const number of range(150)) {
          if (below(3) === 0) ref.tell.note(number)
          else pending.push(ref.ask.note(number))
          const isBehindEarlier = (notes: number[][]): void => {
            expect(notes.flat()).toEqual(expect.arrayContaining(range(number + 1)))
            for (const one of notes) expect(one).toEqual(one.toSorted((a, b) => a - b))
          }
          if (below(8) === 0 || number === 149) pending.push(broadcast(ref, 'notes').then(isBehindEarlier))
          if (below(8) === 0) pending.push(movable[below(3)]!.move(thread(below(3))))
          if (below(2) === 0) await sim.sleep(below(10))
        }
        await Promise.all(pending)
      })
    }
  })

  test('an ask stays behind a tell that waited for a checkpoint', () =>
    simulate(1, async sim => {
      const ref = await sim.spawn(pool(scribe, { size: 1, strategy }))
      const caller = await sim.spawn(careful, undefined, { on: thread(0) })
      for (const number of range(5)) expect(await caller.ask.tellAndAsk(ref, number)).toEqual(range(number + 1))
    }))

  test.each([0, 100, 200, 255])('at most 256 asks gather at a member that stalls after %i', answered =>
    simulate(
      1,
      async sim => {
        const office = await sim.spawn(pool(clerk, { size: 1, strategy }), 'post')
        for (const _ of range(answered)) await office.ask.who()
        const gate = sim.channel<void>()
        const asks = [office.ask.wait(gate)]
        for (const _ of range(450)) {
          asks.push(office.ask.who())
          await sim.sleep(1)
        }
        await gate.send()
        expect(new Set(await Promise.all(asks)).size).toBe(1)
      },
      // `roundRobin` knows no backlog, so its 256 come on top of a mailbox that was half full at the last wait.
      { mailbox: { capacity: strategy === 'leastBusy' ? 256 : 512 }, latency: 0.1 },
    ),
  )
})

test('turns in a row share a report, and the router still counts them all', LIMITS, async () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    await simulate(seed, async sim => {
      const ref = await sim.spawn(pool(scribe, { size: 1 }))
      const { turns } = routerOf(ref)
      for (const number of range(200)) ref.tell.note(number)
      await sim.sleep(500) // less than the time until the router polls
      expect(routerOf(ref).state.members).toMatchObject([{ backlog: 0 }])
      expect(routerOf(ref).turns - turns).toBeLessThan(2 * 200)
    })
  }
})

test('turns in a row share a report to a router on another node, too', () =>
  simulateNodes(
    1,
    async cluster => {
      const here = cluster.system('a')
      const ref = await here.spawn(pool(scribe, { size: 1 }), undefined, { on: node('b') })
      await ref.move(node('a'))
      await ref.move(thread(0))
      await ref.ask.notes()
      await here.sleep(3_000)
      const router = routerOf(ref)
      const { turns } = router
      for (const number of range(200)) ref.tell.note(number)
      await here.sleep(500)
      expect(router.state.members).toMatchObject([{ backlog: 0 }])
      expect(router.turns - turns).toBeLessThan(2 * 200)
    },
    { nodes: 2 },
  ))
