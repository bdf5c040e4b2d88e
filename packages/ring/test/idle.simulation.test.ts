// `idle` ends the actor of a key only when it has no work in progress, and a key hears of ends after last messages.
import { behavior, type Context, goroutine, type Later, offload, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, onTestFinished, test } from 'vitest'

const [IDLE, WORK] = [100, 1_000]
let sim: Simulation
let ends: number[]

const think = goroutine(import.meta, 'think', async ctx => await ctx.sleep(WORK))
const slow = offload(import.meta, 'slow', async () => await sim.sleep(WORK))
const helper = behavior(import.meta, {
  name: 'helper',
  state: () => ({}),
  handlers: {
    work: ctx => void ctx.go(think()),
    answer: (_ctx, reply: Later<void>) => reply.resolve(),
    report(ctx, to: Ref<{ note(what: string): void }>) {
      to.tell.note('result')
      ctx.stop()
    },
  },
})

let startsTimers = false
const definition = {
  started(ctx: Ctx) {
    if (!startsTimers) return
    ctx.after(2 * 3_600_000, 'note')
    ctx.every(IDLE / 2, 'tick')
  },
  state: () => ({ notes: [] as string[], reply: undefined as Later<void> | undefined }),
  stopping: (_ctx: unknown, why: string) => void (why === 'stopped' && ends.push(sim.now())),
  options: { interleaved: { interleave: true } },
  handlers: {
    goroutine: (ctx: Ctx, on: number) => void ctx.go(think(), { on: thread(on) }),
    child: (ctx: Ctx, on: number) => ctx.spawn(helper, undefined, { on: thread(on) }).tell.work(),
    pipe: (ctx: Ctx) => ctx.pipe(sim.sleep(WORK), 'note'),
    run: (ctx: Ctx) => void ctx.run(slow),
    interleaved: () => sim.sleep(WORK),
    later(ctx: Ctx) {
      ctx.after(WORK, 'give')
      return (ctx.state.reply = ctx.later<void>())
    },
    give: (ctx: Ctx) => ctx.state.reply!.resolve(),
    never: (ctx: Ctx) => (ctx.state.reply = ctx.later<void>()),
    handOn(ctx: Ctx, on: number) {
      const reply = ctx.later<void>()
      ctx.spawn(helper, undefined, { on: thread(on) }).tell.answer(reply)
      return reply
    },
    tick: () => sim.sleep(IDLE),
    delegate(ctx: Ctx, on: number) {
      const child = ctx.spawn(helper, undefined, { on: thread(on) })
      ctx.watch(child, 'note', 'ended')
      child.tell.report(ctx.self as never)
    },
    note: (ctx: Ctx, what?: unknown) => void ctx.state.notes.push(String(what)),
    notes: (ctx: Ctx) => ctx.state.notes,
  },
} as const
type Ctx = Context<{ notes: string[]; reply: Later<void> | undefined }>
const agent = behavior(import.meta, { name: 'agent', ...definition })
const keptAgent = behavior(import.meta, { name: 'kept agent', checkpoint: 'turn', ...definition })

/** ms from the call until the key's actor has ended. */
function lifetime(kind: typeof agent, seed: number, call: (ref: Ref<typeof agent>) => unknown): Promise<number> {
  const run = async (made: Simulation): Promise<number> => {
    ;[sim, ends] = [made, []]
    const ref = (await sim.spawn(sharded(kind, { idle: IDLE, shards: 1 }))).at('key')
    await ref.ask.notes()
    const began = sim.now()
    await call(ref)
    await sim.sleep(3 * WORK)
    expect(ends).toHaveLength(1)
    return ends[0]! - began
  }
  return simulate(seed, run, { threads: 2, latency: 2 })
}

describe.each([
  ['without a checkpoint', agent],
  ['with a checkpoint', keptAgent],
])('%s', (_, kind) => {
  test.each(['goroutine', 'child', 'pipe', 'run', 'interleaved', 'later'] as const)(
    'it ends a whole idle time after its work: %s',
    async work => {
      for (const on of [1, 2]) {
        const ms = await lifetime(kind, on, ref => ref.ask[work](on))
        expect(ms).toBeGreaterThan(WORK + IDLE - 5)
        expect(ms).toBeLessThan(WORK + 3 * IDLE)
      }
    },
  )

  test('a reply is owed only while somebody waits for it', async () => {
    const expired = await lifetime(kind, 1, ref =>
      ref
        .with({ deadline: WORK })
        .ask.never()
        .catch(() => {}),
    )
    expect(Math.floor(expired / WORK)).toBe(1)
    for (const on of [1, 2]) {
      expect(await lifetime(kind, on, ref => ref.with({ deadline: Infinity }).ask.handOn(on))).toBeLessThan(WORK)
    }
  })

  test("timers set in the started hook do not prevent a key's idle stop, even if they keep it busy", async () => {
    startsTimers = true
    onTestFinished(() => void (startsTimers = false))
    expect(await lifetime(kind, 1, ref => ref.ask.notes())).toBeLessThan(WORK)
  })
})

test('the actor of a key hears of an end after the last message, which goes by way of its shard', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const run = async (made: Simulation): Promise<string[]> => {
      ;[sim, ends] = [made, []]
      const ref = (await sim.spawn(sharded(agent, { shards: 1 }))).at('key')
      await ref.ask.delegate(seed % 3)
      await sim.sleep(WORK)
      return ref.ask.notes()
    }
    expect(await simulate(seed, run, { threads: 2 }), `seed ${seed}`).toEqual(['result', 'ended'])
  }
})
