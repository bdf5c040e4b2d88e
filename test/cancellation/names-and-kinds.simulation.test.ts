// A `localName` needs a `kind`, and a goroutine of `started` needs a `localName`. The first call says so, on every host.
import { behavior, type Context, node, pool, type TroupeError, wrapper } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { call, codeOf, scripted } from './owner.ts'
import { note, notes, pause, reports, staged } from './stage.ts'

type Starter = Pick<Context, 'go' | 'goAll' | 'produce'>
const work = call(async () => {})
const CALLS: Record<string, (ctx: Starter) => unknown> = {
  'no name': ctx => ctx.go(work),
  'no name, with arguments': ctx =>
    ctx.go(
      scripted,
      codeOf(async () => {}),
    ),
  'no name, with options': ctx => ctx.go(work, { on: node('a') }),
  'no kind': ctx => ctx.go(work, { localName: 'work' } as never),
  'no name, but its option': ctx => ctx.go(work, { localName: undefined } as never),
  job: ctx => ctx.go(work, { localName: 'work', kind: 'job' }),
  produce: ctx => ctx.produce(() => work),
  goAll: ctx => ctx.goAll([work]),
}
const [NEEDS_NAME, NEEDS_KIND] = [
  expect.stringMatching(/^InvalidCall: .*write ctx.go\(work\(\), \{ localName: 'work', kind: 'service' \}\)/),
  expect.stringMatching(/^InvalidCall: .*kind.*'service' for endless work.*'job' for work that completes once/),
]
const IN_STARTED = {
  'no name': NEEDS_NAME,
  'no name, but its option': NEEDS_NAME,
  'no name, with arguments': NEEDS_NAME,
  'no name, with options': NEEDS_NAME,
}
const ELSEWHERE = { 'no kind': NEEDS_KIND }
const OF_HOOK = { ...IN_STARTED, ...ELSEWHERE }

/** Makes each call, and notes the errors by the calls' names. */
function tryAll(ctx: Starter): void {
  const errors: Record<string, string> = {}
  for (const [name, start] of Object.entries(CALLS)) {
    try {
      start(ctx)
    } catch (error) {
      errors[name] = `${(error as TroupeError).name}: ${(error as TroupeError).message}`
    }
  }
  note(errors)
}

const trier = behavior(import.meta, {
  name: 'trier',
  state: () => mergeable({}),
  async started(ctx) {
    tryAll(ctx)
    await pause(10)
    tryAll(ctx)
  },
  handlers: { tryAll: ctx => tryAll(ctx) },
})
const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })

const HOSTS: Record<string, (sim: Simulation) => Promise<{ ask: { tryAll(): Promise<void> } }>> = {
  plain: sim => sim.spawn(trier),
  wrapper: sim => sim.spawn(passing(trier)),
  sharded: async sim => (await sim.spawn(sharded(trier, { shards: 1 }))).at('key'),
  singleton: sim => sim.spawn(singleton(trier)),
  persistent: async sim => (await sim.spawn(sharded(persistent(trier), { shards: 1 }))).at('key'),
  available: sim => sim.spawn(available(trier, { durable: false, copies: 1 })),
  pool: sim => sim.spawn(pool(trier, { size: 1 })),
}
test.for(Object.entries(HOSTS))(
  'ctx.go requires the option kind with a localName, and requires a localName in the started hook: %s',
  ([, spawn]) =>
    staged(async sim => {
      await (await spawn(sim)).ask.tryAll()
      await sim.sleep(100)
      expect([notes, reports]).toEqual([[OF_HOOK, OF_HOOK, ELSEWHERE], []])
    }),
)

test('ctx.go needs a localName when started runs again after a move', () =>
  staged(async sim => {
    const ref = await sim.spawn(trier)
    await ref.move(node('b')).then(() => ref.ask.tryAll())
    expect(notes).toEqual([OF_HOOK, OF_HOOK, OF_HOOK, OF_HOOK, ELSEWHERE])
  }))

const namesake = behavior(import.meta, {
  name: 'namesake',
  state: () => ({}),
  started: ctx =>
    void ctx.go(
      call(async own => tryAll(own)),
      { localName: 'parent', kind: 'job' },
    ),
  handlers: { started: ctx => tryAll(ctx) },
})
test("a goroutine that the started hook has started, and a handler that is named 'started', may call ctx.go without a localName", () =>
  staged(async sim => {
    await (await sim.spawn(namesake)).ask.started()
    await sim.sleep(100)
    expect([notes, reports]).toEqual([[ELSEWHERE, ELSEWHERE], []])
  }))

const endless = call(ctx => ctx.sleep(1e9))
const deferring = behavior(import.meta, {
  name: 'deferring',
  state: () => ({}),
  started: (ctx: Context) => void pause(10).then(() => ctx.go(endless)),
  handlers: {},
})
test('the log warns if a move duplicates a goroutine that a callback of the started hook starts', () =>
  staged(async sim => {
    const ref = await sim.spawn(deferring)
    await sim.sleep(100).then(() => ref.move(node('b')))
    await sim.sleep(11_000)
    expect(reports).toEqual([expect.stringContaining("the goroutine 'scripted' of 'deferring' runs twice")])
  }))
