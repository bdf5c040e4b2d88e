// Ways for a feed to go wrong that the room of the search (search.ts) does not have.
import { behavior, type Context } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway } from '@troupe/actors/http'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'
import { room, type Room, user } from './room.ts'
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
