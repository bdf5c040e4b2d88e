// After SIGTERM, a handler that hangs keeps nothing from being saved or moved within a deadline that fits `docker stop`.
import { after, behavior, node, type Ref, select } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

let saved = 0
export const clerk = behavior(import.meta, {
  name: 'clerk',
  state: () => ({ count: 0 }),
  stopping: (_ctx, why) => void (why === 'stopped' && saved++),
  handlers: {
    add: ctx => ++ctx.state.count,
    hang: () => select({ late: after(600_000) }),
    hangSoon: ctx => void ctx.after(0, 'hang'),
  },
})

const HANGS: Record<string, (ref: Ref<typeof clerk>) => unknown> = {
  'a tell': ref => ref.tell.hang(),
  'an ask': ref => ref.ask.hang().catch(() => {}),
  'a timer': ref => ref.tell.hangSoon(),
  'a tell before others': ref => [ref.tell.hang(), ref.tell.add()],
}

describe.each(Object.keys(HANGS))('when the handler of %s hangs', how => {
  async function terminate(sim: Simulation, ref: Ref<typeof clerk>): Promise<void> {
    for (const event of ['log', 'deadLetter', 'fault'] as const) sim.on(event, () => {})
    await sim.leaveOnSignal({ deadline: 8_000 })
    await ref.ask.add()
    HANGS[how]!(ref)
    await sim.sleep(100)
    const begun = sim.now()
    await sim.sigterm()
    expect(sim.now() - begun).toBeLessThan(9_000)
  }
  async function savedBy(sim: Simulation): Promise<number> {
    saved = 0
    await sim.spawn(clerk)
    await terminate(sim, await sim.spawn(clerk))
    return saved
  }
  test('a process runs all stopping hooks, and exits within 9 s of SIGTERM', () =>
    simulate(1, async sim => expect(await savedBy(sim)).toBe(2)))
  test('the last node runs all stopping hooks, and exits within 9 s of SIGTERM', () =>
    simulateNodes(1, async cluster => expect(await savedBy(cluster.system('a'))).toBe(2), { nodes: 1, threads: 1 }))
  test('a node moves the actor with its state, and exits within 9 s of SIGTERM', () =>
    simulateNodes(
      1,
      async cluster => {
        const ref = await cluster.system('a').spawn(clerk, undefined, { name: 'chief', on: node('b') })
        cluster.system('a').on('log', () => {})
        await terminate(cluster.system('b'), (await cluster.system('b').lookup(clerk, 'chief'))!)
        expect(await ref.ask.add()).toBeGreaterThan(1)
      },
      { nodes: 2, threads: 1 },
    ))
})
