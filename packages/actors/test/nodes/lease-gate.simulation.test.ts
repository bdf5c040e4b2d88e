// Actors of keys on a node that the others declare down while it runs: they do nothing any more by then, though their
// timers are due and messages wait.
import { behavior, type Keyed, node, type Ref } from '@troupe/actors'
import { direct, keyed, type Router, registerRouter } from '@troupe/actors/hosting'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { LeaseGate } from '../../src/core/groups/lease-gate.ts'
import { breaks } from '../fixtures/breaking.ts'

/** Turns of the key's actor, by the course's time, whatever becomes of its node. */
const ticks: number[] = []
let now = (): number => 0

const clockwork = behavior(import.meta, {
  name: 'clockwork',
  state: () => 0,
  started: ctx => void ctx.every(1, 'tick'),
  handlers: {
    tick: () => void ticks.push(now()),
  },
})
const gateway = behavior(import.meta, {
  name: 'way to clockwork',
  state: (group: string) => ({ group }),
  handlers: {
    async route(ctx, key: string, method: string, ...args: unknown[]) {
      const router = (await ctx.lookup(soleRouter, ctx.state.group)) as unknown as Ref<Router>
      ctx.forward(router, 'route', key, method, ...args)
      direct(ctx, [router])
    },
    stopKey() {},
  },
})
const soleRouter = behavior(import.meta, {
  name: 'router of clockwork',
  state: () => ({ child: undefined as Ref<typeof clockwork> | undefined }),
  started(ctx) {
    registerRouter(ctx, keyed(ctx, clockwork, gateway, 'clocks'))
  },
  handlers: {
    route(ctx, key: string, method: 'tick') {
      const group: Keyed<typeof clockwork> = keyed(ctx, clockwork, gateway, 'clocks')
      ctx.state.child ??= ctx.spawn(clockwork, undefined, { as: group.at(key) })
      ctx.forward(ctx.state.child, method)
    },
    stopKey() {},
  },
})

/** How many turns there have been after the others might have declared the node down. */
const turnsAfter = (seed: number): Promise<number> =>
  simulateNodes(seed, async cluster => {
    const a = cluster.system('a')
    now = () => a.now()
    await a.spawn(soleRouter, undefined, { on: node('b'), name: 'clocks' })
    await keyed(a, clockwork, gateway, 'clocks').at('x').ask.tick()
    await a.sleep(20)
    expect(ticks.length).toBeGreaterThan(5)
    const over = a.now()
    const ended = cluster.expel('b')
    ticks.length = 0
    await ended
    return ticks.filter(at => at > over).length
  })

test('no turn begins there that others may have begun elsewhere', async () => {
  for (let seed = 1; seed <= 20; seed++) expect(await turnsAfter(seed), `seed ${seed}`).toBe(0)
  breaks(LeaseGate.prototype, 'allows', () => () => true)
  expect(await turnsAfter(1)).toBeGreaterThan(0)
})
