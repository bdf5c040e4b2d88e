// After a stop or a cancellation, every wait outside `ctx.shield` rejects, and a refused send or receive is logged.
import { behavior, node, offload, select, TurnExpired } from '@troupe/actors'
import type { Channel, Context, GoContext, Ref, Sender } from '@troupe/actors'
import type { Simulation } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner, scripted } from './owner.ts'
import { note, notes, pause, reports, staged } from './stage.ts'

const STOP_MS = 100
const warningOf = (name: string): unknown =>
  expect.stringMatching(new RegExp(`^a send or receive of '${name}' was refused.* ctx.shield.* signal: ctx.signal`))
const ignore = (): void => {}

/** Each starts the code, and stops or cancels it after STOP_MS. */
const RUNNERS = {
  async 'a plain goroutine'(sim, code, argument) {
    const task = sim.go(scripted(code, argument))
    await sim.sleep(STOP_MS).then(() => task.stop())
  },
  async 'a member of goAll'(sim, code, argument) {
    const signal = new AbortController()
    void sim.sleep(STOP_MS).then(() => signal.abort())
    await sim.goAll([scripted(code, argument)], { signal: signal.signal }).catch(ignore)
  },
  'a job': (sim, code, argument) => stopSupervised(sim, code, 'job', argument),
  'a service': (sim, code, argument) => stopSupervised(sim, code, 'service', argument),
  async 'a producer'(sim, code, argument) {
    const values = sim.produce(() => scripted(code, argument))[Symbol.asyncIterator]()
    await sim.sleep(STOP_MS).then(() => values.return!())
  },
  async 'a cancellable handler'(sim, code, argument) {
    await (await sim.spawn(owner)).with({ deadline: STOP_MS }).ask.inHandler(code, argument).catch(ignore)
  },
} satisfies Record<string, (sim: Simulation, code: number, argument?: unknown) => Promise<void>>
type Runner = keyof typeof RUNNERS
const HANDLER = 'a cancellable handler'

async function stopSupervised(sim: Simulation, code: number, kind: 'job' | 'service', argument: unknown) {
  const task = await (await sim.spawn(owner)).ask.start(code, { kind }, argument)
  await sim.sleep(STOP_MS).then(() => task.stop())
}
async function interrupt<T>(
  sim: Simulation,
  runner: Runner,
  body: (ctx: GoContext, argument: T) => Promise<unknown>,
  argument?: T,
): Promise<void> {
  await RUNNERS[runner](sim, codeOf(body), argument)
  await sim.sleep(2_000)
}
async function valuesLeftIn(channel: Channel<number>): Promise<number[]> {
  channel.close()
  return await Array.fromAsync(channel)
}
async function channelOf(sim: Simulation, length: number): Promise<Channel<number>> {
  const channel = sim.channel<number>({ capacity: 100 })
  for (let value = 1; value <= length; value++) await channel.send(value)
  return channel
}

const compute = offload(import.meta, 'compute', () => 1)
const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({}),
  handlers: { plain: () => pause(10), cancellable: () => pause(10) },
  options: { cancellable: { cancellable: true } },
})
interface Props {
  readonly input: Channel<number>
  readonly output: Channel<number>
  readonly desk: Ref<typeof desk>
  readonly locks: Ref<LockServer>
}
const nap = call(ctx => ctx.sleep(10))

/** Each would succeed at once, or within a few ms. */
const WAITS: Record<string, (ctx: GoContext, props: Props) => Promise<unknown>> = {
  send: (_ctx, { output }) => output.send(1),
  'send with a deadline': (_ctx, { output }) => output.send(1, { deadline: 500 }),
  receive: (_ctx, { input }) => input.receive(),
  'receive with a deadline': (_ctx, { input }) => input.receive({ deadline: 500 }),
  'for await': (_ctx, { input }) => input[Symbol.asyncIterator]().next(),
  select: (_ctx, { input }) => select({ value: input.receiving() }),
  'ctx.sleep': ctx => ctx.sleep(10),
  'a plain ask': (_ctx, props) => props.desk.ask.plain(),
  'a cancellable ask': (_ctx, props) => props.desk.ask.cancellable(),
  'ctx.run': ctx => ctx.run(compute),
  'a lock': (_ctx, { locks }) => mutex(locks, 'door').using(ignore),
  'task.done': ctx => ctx.go(nap).done,
  'ctx.goAll': ctx => ctx.goAll([nap]),
  'ctx.signal': async ctx => ctx.signal.throwIfAborted(),
}
/** Each begins `cleanUp` when the stop has come. */
const MOMENTS: Record<string, (ctx: GoContext, cleanUp: () => Promise<void>) => Promise<void>> = {
  "after a wait of Troupe's": (ctx, cleanUp) => ctx.channel().receive().then(ignore, cleanUp),
  'after a foreign wait': (_ctx, cleanUp) => pause(2 * STOP_MS).then(cleanUp),
  async 'in an abort listener'({ signal }, cleanUp) {
    let cleanup: Promise<void> | undefined
    signal.addEventListener('abort', () => void (cleanup = cleanUp()))
    await pause(2 * STOP_MS)
    await cleanup
  },
}

describe.for(Object.keys(RUNNERS) as Runner[])('%s that is interrupted', runner => {
  const waits = Object.keys(WAITS).filter(name => runner !== HANDLER || name !== 'ctx.sleep')
  // A goroutine's plain asks are no waits, and a handler's goroutine belongs to the actor.
  const unaffected = runner === HANDLER ? 'task.done' : 'a plain ask'
  // A goroutine that a member starts belongs to the group, and stops with that even in a shield.
  const shielded = waits.filter(name => runner !== 'a member of goAll' || name !== 'task.done')
  const warning = warningOf(runner === HANDLER ? 'owner' : 'scripted')

  describe.for(Object.entries(MOMENTS))('%s', ([moment, begin]) => {
    const isOfHandlersListener = runner === HANDLER && moment === 'in an abort listener'
    const warnings = isOfHandlersListener
      ? [warning, expect.stringContaining('an ask in an abort listener')]
      : [warning]
    test.for([false, true])('can complete later waits only inside ctx.shield (shield: %s)', isShielded =>
      staged(async sim => {
        const [input, output] = [await channelOf(sim, 8), await channelOf(sim, 0)]
        const props = { input, output, desk: await sim.spawn(desk), locks: await sim.spawn(lockServer) }
        const body = (ctx: GoContext, props: Props): Promise<void> => {
          const tryAll = async (): Promise<void> => {
            const outcomes = await Promise.allSettled(waits.map(async name => await WAITS[name]!(ctx, props)))
            note(waits.filter((_, index) => outcomes[index]!.status === 'fulfilled'))
          }
          const tryTwice = (): Promise<void> => tryAll().then(tryAll)
          return begin(ctx, isShielded ? () => ctx.shield(tryTwice) : tryTwice)
        }
        await interrupt(sim, runner, body, props)
        expect(notes).toEqual(isShielded ? [shielded, shielded] : [[unaffected], [unaffected]])
        expect(reports).toEqual(isShielded ? [] : warnings)
        const left = [await valuesLeftIn(input), await valuesLeftIn(output)]
        expect(left.map(({ length }) => length)).toEqual(isShielded ? [0, 4] : [8, 0])
      }),
    )
  })

  test('takes no further job, although it catches the errors of its jobs', () =>
    staged(async sim => {
      const jobs = await channelOf(sim, 4)
      const work = async (ctx: GoContext, jobs: Channel<number>): Promise<void> => {
        for await (const job of jobs)
          await ctx
            .channel()
            .receive()
            .catch(() => note(job))
      }
      await interrupt(sim, runner, work, jobs)
      expect([notes, await valuesLeftIn(jobs), reports]).toEqual([[1], [2, 3, 4], []])
    }))

  test.for([false, true])(
    'completes all three sends of its finally block in ctx.shield, and otherwise none, with a warning (shield: %s)',
    isShielded =>
      staged(async sim => {
        const rows = await channelOf(sim, 0)
        const work = async (ctx: GoContext, rows: Channel<number>): Promise<void> => {
          const flush = async (): Promise<void> => {
            for (const row of [1, 2, 3]) await rows.send(row)
          }
          try {
            await pause(2 * STOP_MS)
          } finally {
            await (isShielded ? ctx.shield(flush) : flush())
          }
        }
        await interrupt(sim, runner, work, rows)
        expect([await valuesLeftIn(rows), reports]).toEqual(isShielded ? [[1, 2, 3], []] : [[], [warning]])
      }),
  )
})

async function holdSlot(ctx: Context, slots: Channel<null>): Promise<void> {
  await slots.send(null)
  try {
    await ctx.channel().receive()
  } finally {
    await ctx.shield(() => slots.receive())
  }
}
const holder = behavior(import.meta, {
  name: 'holder',
  state: () => ({}),
  handlers: { plain: holdSlot, cancellable: holdSlot },
  options: { plain: { deadline: STOP_MS }, cancellable: { deadline: STOP_MS, cancellable: true } },
})
test.for(['plain', 'cancellable'] as const)(
  'a %s handler that exceeds its time limit can still release its semaphore slot in ctx.shield',
  method =>
    staged(async sim => {
      const slots = sim.channel<null>({ capacity: 1 })
      await expect((await sim.spawn(holder)).ask[method](slots)).rejects.toThrow(TurnExpired)
      await sim.sleep(1_000)
      expect(slots.trySend(null)).toBe(true)
    }),
)

test('a job that reads ctx.signal.aborted during a move still runs only once', () =>
  staged(async sim => {
    const code = codeOf(ctx => ctx.sleep(1_000).then(() => note(ctx.signal.aborted)))
    const ref = await sim.spawn(owner, [[code, { kind: 'job' }]])
    await ref.move(node('b')).then(() => sim.sleep(5_000))
    expect([notes, reports]).toEqual([[true], []])
  }))

describe('the warning that a channel operation was refused after a stop or cancellation', () => {
  type Form = (channel: Channel<number>, ctx: GoContext) => Promise<unknown>
  const REPORTED: Record<string, Form> = {
    send: channel => channel.send(1),
    receive: channel => channel.receive(),
    'send with a deadline': channel => channel.send(1, { deadline: 500 }),
    'receive with a deadline': channel => channel.receive({ deadline: 500 }),
    'select that sends': channel => select({ sent: channel.sending(1) }),
    'select that receives': channel => select({ value: channel.receiving() }),
  }
  const EXEMPT: Record<string, Form> = {
    'send with a signal': (channel, { signal }) => channel.send(1, { signal }),
    'receive with a signal': (channel, { signal }) => channel.receive({ signal }),
    'select with a signal': (channel, { signal }) => select({ value: channel.receiving() }, { signal }),
    'for await': channel => Array.fromAsync(channel),
    'for await with a signal': (channel, { signal }) => Array.fromAsync(channel.values({ signal })),
    'for await with prefetch': channel => Array.fromAsync(channel.values({ prefetch: 4 })),
  }
  /** Uses the form twice after `ms`, and notes each rejection. */
  const twiceAfter =
    (ms: number, form: Form) =>
    async (ctx: GoContext, channel: Channel<number>): Promise<void> => {
      await pause(ms)
      for (const round of [1, 2]) await form(channel, ctx).catch(() => note(round))
    }

  describe.for([
    ['after a stop', 'a plain goroutine', 2 * STOP_MS, 'scripted'],
    ['after the 5 s of a stop', 'a plain goroutine', 6_000, 'scripted'],
    ['after a cancellation', HANDLER, 2 * STOP_MS, 'owner'],
  ] as const)('%s', ([, runner, ms, name]) => {
    test.for(Object.entries(REPORTED))('is logged once for two runs with %s', ([, form]) =>
      staged(async sim => {
        for (const _ of [1, 2]) await interrupt(sim, runner, twiceAfter(ms, form), await channelOf(sim, 1))
        expect([notes, reports]).toEqual([[1, 2, 1, 2], [warningOf(name)]])
      }),
    )
    test('is not logged for a loop, or for a wait with a signal', () =>
      staged(async sim => {
        for (const [name, form] of Object.entries(EXEMPT)) {
          await interrupt(sim, runner, twiceAfter(ms, form), await channelOf(sim, 1))
          expect([notes.splice(0), reports], name).toEqual([[1, 2], []])
        }
      }))
  })

  test('is not logged for a wait that began before the stop', () =>
    staged(async sim => {
      const forms = Object.values(REPORTED)
      const waitAll = (ctx: GoContext) => Promise.all(forms.map(form => form(ctx.channel(), ctx).catch(note)))
      for (const runner of ['a plain goroutine', HANDLER] as const) await interrupt(sim, runner, waitAll)
      expect([notes.length, reports]).toEqual([2 * forms.length, []])
    }))
  test("is not logged for a producer's output", () =>
    staged(async sim => {
      const code = codeOf(async (_ctx, out: Sender<number>) => {
        await out.send(0).then(() => pause(STOP_MS))
        const sends = [out.send(1), out.send(2, { deadline: 500 }), select({ sent: out.sending(3) })]
        for (const { status } of await Promise.allSettled(sends)) note(status)
      })
      for await (const _ of sim.produce(out => scripted(code, out))) break
      await sim.sleep(1_000)
      expect([notes, reports]).toEqual([['rejected', 'rejected', 'rejected'], []])
    }))
  test('is not logged while the system closes', () =>
    staged(async (_sim, cluster) => {
      const sim = cluster.system('b')
      for (const form of Object.values(REPORTED)) sim.go(call(twiceAfter(1_000, form), await channelOf(sim, 1)))
      await sim.sleep(STOP_MS).then(() => sim.close())
      expect([notes.length, reports]).toEqual([2 * Object.keys(REPORTED).length, []])
    }))
})
