// A shutdown starts a service again for those who call its actor, and its exit code says whether it has cut work.
import { behavior, type Channel, type Context, type GoContext, type Later, type Ref, thread } from '@troupe/actors'
import { workflow } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner } from './owner.ts'
import { note, notes } from './stage.ts'

type Write = { line: string; reply?: Later<void> }
type State = { writes: Channel<Write> }

async function writeAll(ctx: GoContext, writes: Channel<Write>): Promise<void> {
  for await (const { line, reply } of writes.values({ signal: ctx.signal })) {
    await ctx.shield(() => ctx.sleep(line === 'long' ? 7_000 : 100).then(() => note(line)))
    reply?.resolve()
  }
}
const definition = {
  state: (init: State) => init,
  started: (ctx: Context<State>) =>
    void ctx.go(call(writeAll, ctx.state.writes), { localName: 'write', kind: 'service' }),
  handlers: {
    async write(ctx: Context<State>, line: string) {
      const reply = ctx.later<void>()
      await ctx.state.writes.send({ line, reply })
      return reply
    },
    enqueue: (ctx: Context<State>, line: string) => ctx.state.writes.send({ line }),
    status: () => 'up',
    watch: (ctx: Context<State>) => ctx.later<void>(),
  },
}
const archive = behavior(import.meta, { ...definition, name: 'archive' })
const tidyArchive = behavior(import.meta, { ...definition, name: 'tidy archive', stopping: () => note('stopping') })
const meter = behavior(import.meta, {
  name: 'meter',
  state: (init: { target: Ref<typeof archive>; how: 'write' | 'enqueue' | 'status' }) => init,
  handlers: {},
  async stopping({ state: { target, how } }) {
    for (const line of ['a', 'b']) await (how === 'status' ? target.ask.status() : target.ask[how](line))
  },
})

let clock: Simulation
const slow = workflow(import.meta, { name: 'slow', run: ctx => ctx.step('wait', () => clock.sleep(3_600_000)) })

const sigterm = (sim: Simulation): Promise<number> => sim.leaveOnSignal({ deadline: 20_000 }).then(() => sim.sigterm())
const spawnArchive = (sim: Simulation, code = archive) =>
  sim.spawn(code, { writes: sim.channel<Write>({ capacity: 100 }) }, { on: thread(1) })

describe.for([0, 1])('with %i nodes', nodes => {
  const staged = (run: (sim: Simulation) => Promise<void>): Promise<void> => {
    const logged = (sim: Simulation): Promise<void> => {
      notes.length = 0
      return run((clock = sim).on('log', ({ text }) => note(text)).on('fault', ({ error }) => note(error)))
    }
    return nodes === 0 ? simulate(1, logged) : simulateNodes(1, cluster => logged(cluster.system('a')), { nodes })
  }

  describe.for(['SIGTERM', 'leave', 'close'] as const)('%s', way => {
    const end = (sim: Simulation): Promise<unknown> => (way === 'SIGTERM' ? sigterm(sim) : sim[way]())
    test.for(['write', 'enqueue'] as const)("a stopping hook can still %s to another actor's goroutine", how =>
      staged(async sim => {
        await sim.spawn(meter, { target: await spawnArchive(sim), how })
        await end(sim)
        expect(notes).toEqual(['a', 'b'])
      }),
    )
    test('a shutdown lets a service finish its writes before the stopping hook of its own actor runs', () =>
      staged(async sim => {
        await sim.spawn(meter, { target: await spawnArchive(sim, tidyArchive), how: 'enqueue' })
        await end(sim)
        expect(notes).toEqual(['a', 'b', 'stopping'])
      }))
  })

  test('a call that is still queued at SIGTERM is answered', () =>
    staged(async sim => {
      const job = codeOf((_ctx, target: Ref<typeof archive>) =>
        Promise.all(['a', 'b', 'c'].map(line => target.ask.write(line))),
      )
      await sim.spawn(owner, [[job, { kind: 'job' }, await spawnArchive(sim)]])
      await sim.sleep(50)
      expect([await sigterm(sim), notes]).toEqual([0, ['a', 'b', 'c']])
    }))
  test('a call in a shutdown that does not need the service does not restart it on its backlog', () =>
    staged(async sim => {
      const target = await spawnArchive(sim)
      await sim.spawn(meter, { target, how: 'status' })
      await target.ask.write('answered')
      await Promise.all(Array.from({ length: 50 }, () => target.ask.enqueue('queued')))
      expect(await sigterm(sim)).toBe(0)
      expect(notes.length).toBeLessThan(6)
    }))

  test('an open long poll does not make a service take further jobs in a shutdown', () =>
    staged(async sim => {
      const target = await spawnArchive(sim)
      target
        .with({ deadline: 60_000 })
        .ask.watch()
        .catch(() => {})
      for (const line of ['long', 'long']) await target.ask.enqueue(line)
      await sim.sleep(1_000)
      expect([await sigterm(sim), notes]).toEqual([0, ['long']])
    }))
  test('a recalled service gets most of the remaining time for its last job', () =>
    staged(async sim => {
      const target = await spawnArchive(sim)
      const job = codeOf((ctx, to: Ref<typeof archive>) => ctx.sleep(7_000).then(() => to.ask.enqueue('long')))
      await sim.spawn(owner, [[job, { kind: 'job' }, target]])
      expect([await sigterm(sim), notes]).toEqual([0, ['long']])
    }))

  const shielding = (ctx: GoContext): Promise<void> => ctx.shield(() => ctx.sleep(10_000)).then(() => ctx.sleep(60_000))
  test.for<[string, (sim: Simulation) => Promise<unknown>]>([
    ['a job', sim => sim.spawn(owner, [[codeOf(ctx => ctx.sleep(3_600_000)), { kind: 'job' }]], { on: thread(1) })],
    [
      "a job by stopping its group's member",
      sim => sim.spawn(owner, [[codeOf(ctx => ctx.goAll([call(shielding)])), { kind: 'job' }]]),
    ],
    [
      'a shield',
      async sim =>
        void sim.go(
          call(ctx => ctx.shield(() => ctx.sleep(3_600_000))),
          { on: thread(1) },
        ),
    ],
    ['a step', async sim => (await sim.spawn(sharded(slow, { shards: 1 }))).at('one').ask.start()],
  ])('SIGTERM exits with 1 if it cuts %s', ([, start]) =>
    staged(async sim => {
      await start(sim).then(() => sim.sleep(500))
      expect(await sigterm(sim)).toBe(1)
    }),
  )
})
