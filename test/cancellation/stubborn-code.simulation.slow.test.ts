// Goroutines that catch their abort, leave children behind, keep failing, or clean up without a shield.
import { behavior, type Channel, type GoContext, node, offload, type Ref } from '@troupe/actors'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner, scripted } from './owner.ts'
import { note, notes, pause, reports, staged } from './stage.ts'
import { HOUR_MS, slow } from './waits.ts'

const endless = offload(import.meta, 'endless', () => new Promise<void>(() => {}))
const idle = (ctx: GoContext): Promise<void> => ctx.sleep(HOUR_MS, { signal: ctx.signal })
interface Props {
  readonly channel: Channel<number>
  readonly slow: Ref<typeof slow>
  readonly locks: Ref<LockServer>
}
const WAITS: Record<string, (ctx: GoContext, props: Props) => Promise<unknown>> = {
  receive: ({ signal }, { channel }) => channel.receive({ signal }),
  send: ({ signal }, { channel }) => channel.send(1, { signal }),
  'ctx.mailbox': ({ signal, mailbox }) => mailbox.receive({ signal }),
  'ctx.sleep': idle,
  ask: ({ signal }, props) => props.slow.with({ signal }).ask.cancellable(),
  'ctx.run': ctx => ctx.run(endless.with({ signal: ctx.signal })),
  'ctx.goAll': ctx => ctx.goAll([call(idle)], { signal: ctx.signal }),
  lock: ({ signal }, { locks }) => mutex(locks, 'door').acquire({ signal }),
}
/** A frozen thread gets here without any simulated time passing. */
const MAX_ROUNDS = 5_000

describe.for([{ kind: 'job' }, { kind: 'service' }] as const)('ctx.go with %j', options => {
  test.for(Object.keys(WAITS))('a loop that catches the abort of %s is cut after a move, and starts again', name =>
    staged(async sim => {
      const props = { channel: sim.channel(), slow: await sim.spawn(slow), locks: await sim.spawn(lockServer) }
      await mutex(props.locks, 'door').acquire()
      let rounds = 0
      const code = codeOf(async (ctx, props: Props) => {
        if (notes.push('started') > 1) return
        while (++rounds < MAX_ROUNDS) await WAITS[name]!(ctx, props).catch(() => {})
      })
      const ref = await sim.spawn(owner, [[code, options, props]])
      await ref.move(node('b')).then(() => sim.sleep(40_000))
      expect(rounds).toBeLessThan(MAX_ROUNDS)
      expect([notes.length, reports[0]]).toEqual([2, expect.stringContaining('end each loop when its ctx.signal')])
    }),
  )
  test.for([
    ['waits for its child', 10_000, ['started', 'child', 'started'], 0],
    ['has an endless child cut with a warning', HOUR_MS, ['started', 'started'], 1],
  ] as const)('a goroutine that throws the abort of a move %s', ([, childMs, expected, warnings]) =>
    staged(async sim => {
      const child = call(ctx => ctx.sleep(childMs).then(() => note('child')))
      const code = codeOf(async ctx => {
        if (notes.push('started') > 1) return
        ctx.go(child)
        await idle(ctx)
      })
      await (await sim.spawn(owner, [[code, options]])).move(node('b')).then(() => sim.sleep(35_000))
      expect([notes, reports.length]).toEqual([expected, warnings])
    }),
  )
})

test('select without channels lets timers fire while a loop catches its abort', () =>
  staged(async sim => {
    const [signal, startedAt] = [AbortSignal.abort(), sim.now()]
    for (let round = 0; round < 100; round++) await pause(HOUR_MS, signal).catch(() => {})
    expect(sim.now()).toBeGreaterThan(startedAt)
  }))

function fail(ctx: Pick<GoContext, 'now'>): never {
  note(ctx.now())
  throw new Error('the database is down')
}
const patient = behavior(import.meta, {
  name: 'patient',
  state: (failing: string) => failing,
  supervision: { backoff: { first: 1_000, longest: 20_000 } },
  started(ctx) {
    if (ctx.state === 'an actor') ctx.after(0, 'fail')
    else
      ctx.go(
        call(own => own.sleep(1).then(() => fail(own))),
        { localName: 'work', kind: 'job', restart: true },
      )
  },
  handlers: { fail: ctx => fail(ctx) },
})
test.for(['an actor', 'a goroutine'])(
  'supervision.backoff reaches its longest delay for %s that keeps failing',
  failing =>
    staged(async sim => {
      await sim.spawn(patient, failing)
      await sim.sleep(75_000)
      const times = notes as number[]
      expect(times.slice(1).map((at, n) => Math.round((at - times[n]!) / 1_000))).toEqual([1, 2, 4, 8, 16, 20, 20])
    }),
)

type Cleanup = (channel: Channel<object>) => Promise<unknown>
const flush: Cleanup = async channel => {
  for (let row = 0; row < 100; row++) await channel.send({})
}
describe.for<[string, capacity: number, usesSignal: boolean, Cleanup]>([
  ['sends 100 rows', 200, true, flush],
  ['frees a slot that holds an object', 1, false, channel => channel.receive()],
])('task.stop() during I/O, with a cleanup that %s', ([, capacity, usesSignal, cleanUp]) => {
  test.for([true, false])('completes it in a shield, and otherwise warns (shield: %s)', isShielded =>
    staged(async sim => {
      const body = async (ctx: GoContext): Promise<void> => {
        const channel = ctx.channel<object>({ capacity })
        await channel.send({})
        await pause(1_000, usesSignal ? ctx.signal : undefined).catch(() => {})
        await (isShielded ? ctx.shield(() => cleanUp(channel)) : cleanUp(channel))
        note('clean')
      }
      const task = sim.go(call(body))
      await sim.sleep(100).then(() => task.stop())
      await sim.sleep(100)
      expect([notes, reports]).toEqual(isShielded ? [['clean'], []] : [[], [expect.stringContaining('ctx.shield')]])
    }),
  )
})

test.for([
  ['lets a service ask an actor', { localName: 'work', kind: 'service' }, ['clean'], []],
  [
    'logs the failed ask of a goroutine without a name',
    {},
    [],
    [expect.stringContaining('threw while it was being stopped')],
  ],
] as const)('system.close() with a shielded cleanup %s', ([, options, expected, warnings]) =>
  staged(async (_sim, cluster) => {
    const sim = cluster.system('b')
    const save = codeOf(async () => note('clean'))
    const code = codeOf((ctx, to: Ref<typeof owner>) =>
      idle(ctx).finally((): unknown => ctx.shield(() => ctx.sleep(300).then(() => to.ask.inHandler(save, 0)))),
    )
    const start = codeOf(async (ctx, to: Ref<typeof owner>) => void ctx.go(scripted(code, to), options))
    const to = await sim.spawn(owner)
    await (await sim.spawn(owner)).ask.inHandler(start, to)
    await sim.sleep(100).then(() => sim.close())
    expect([notes, reports.filter(report => report !== 'stopped')]).toEqual([expected, warnings])
  }),
)

test('ctx.shield logs an error that Promise.all would drop after a stop', () =>
  staged(async sim => {
    const task = sim.go(call(ctx => Promise.all([idle(ctx), ctx.shield(() => ctx.sleep(500).then(() => fail(ctx)))])))
    await sim.sleep(100).then(() => task.stop())
    await sim.sleep(100)
    expect(reports).toEqual([expect.stringContaining('the database is down')])
  }))

test('system.leave() of the last node runs queued jobs until its deadline, and warns of the rest', () =>
  staged(async (sim, cluster) => {
    await cluster.leave('b')
    const [ref, code] = [await sim.spawn(owner), codeOf((ctx, n) => ctx.sleep(3_000).then(() => note(n)))]
    for (const n of [1, 2, 3, 4, 5]) await ref.ask.start(code, { kind: 'job', queue: true }, n)
    await sim.leave({ deadline: 10_000 })
    expect(notes).toEqual([1, 2, 3])
    expect(reports).toContainEqual(expect.stringContaining("queued or unfinished jobs 'scripted' end with a shutdown"))
  }))
