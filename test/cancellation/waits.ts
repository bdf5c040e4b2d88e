// Code that waits in each way that Troupe knows, in a goroutine or in a handler, and notes how the wait has ended.
import { after, behavior, type GoContext, goroutine, offload, type Ref, select } from '@troupe/actors'
import { type LockServer, mutex } from '@troupe/lock'

export const HOUR_MS = 3_600_000

export interface Plan {
  readonly wait: string
  readonly slow: Ref<typeof slow>
  /** Its lock 'door' is taken. */
  readonly locks: Ref<LockServer>
}
type Waiter = Pick<GoContext, 'channel' | 'run' | 'go' | 'goAll' | 'signal'>

const endless = offload(import.meta, 'endless', () => new Promise<void>(() => {}))
const sleeper = goroutine(import.meta, 'sleeper', ctx => ctx.sleep(HOUR_MS))
export const slow = behavior(import.meta, {
  name: 'slow',
  state: () => ({}),
  handlers: {
    plain: ctx => ctx.later<void>(),
    cancellable: ctx => select({ done: after(HOUR_MS) }, { signal: ctx.signal }),
  },
  options: { cancellable: { cancellable: true, interleave: true, deadline: HOUR_MS } },
})

export const WAITS = {
  '`send`': ctx => ctx.channel<number>().send(1),
  '`receive`': ctx => ctx.channel().receive(),
  '`select`': ctx => select({ value: ctx.channel().receiving() }),
  '`ctx.sleep`': ctx => (ctx as GoContext).sleep(HOUR_MS),
  'ask, plain handler': (_ctx, plan) => plan.slow.with({ deadline: HOUR_MS }).ask.plain(),
  'ask, `cancellable` handler': (_ctx, plan) => plan.slow.with({ deadline: HOUR_MS }).ask.cancellable(),
  '`ctx.run`': ctx => ctx.run(endless),
  lock: (_ctx, plan) => mutex(plan.locks, 'door').using(() => {}, { wait: HOUR_MS }),
  '`task.done`': ctx => ctx.go(sleeper()).done,
  '`ctx.goAll`': ctx => ctx.goAll([sleeper()]),
  '`ctx.signal`': ctx => select({ done: after(HOUR_MS) }, { signal: ctx.signal }),
} satisfies Record<string, (ctx: Waiter, plan: Omit<Plan, 'wait'>) => Promise<unknown>>

/** One entry for each wait that has begun. */
export const outcomes: { text: 'continues' | 'resolves' | 'rejects' }[] = []

async function wait(ctx: Waiter, plan: Plan): Promise<void> {
  const outcome: (typeof outcomes)[number] = { text: 'continues' }
  outcomes.push(outcome)
  try {
    await WAITS[plan.wait as keyof typeof WAITS](ctx, plan)
    outcome.text = 'resolves'
  } catch {
    outcome.text = 'rejects'
  }
}

export const waiting = goroutine(import.meta, 'waiting', (ctx, plan: Plan) => wait(ctx, plan))
export const failing = goroutine(import.meta, 'failing', async ctx => {
  await ctx.sleep(500)
  throw new Error('a bug')
})
export const starter = behavior(import.meta, {
  name: 'starter',
  state: (plan: Plan) => plan,
  started: ctx => void ctx.go(waiting(ctx.state), { localName: 'wait', kind: 'job' }),
  handlers: {},
})
export const handling = behavior(import.meta, {
  name: 'handling',
  state: () => ({}),
  handlers: {
    pipe: (ctx, plan: Plan) => ctx.pipe(wait(ctx, plan), 'ended'),
    limited: (ctx, plan: Plan) => wait(ctx, plan),
    async fail(ctx, plan: Plan) {
      void wait(ctx, plan)
      await select({ done: after(500) })
      throw new Error('a bug')
    },
    ended(_ctx, _result: void) {},
  },
  options: { limited: { deadline: 500 } },
  supervision: { max: 5 }, // restarts, unless it is persistent
})
export const following = behavior(import.meta, {
  name: 'following',
  state: () => ({}),
  handlers: { wait: (ctx, plan: Plan) => wait(ctx, plan) },
  options: { wait: { cancellable: true } },
})
