// What an undo knows about the calls that its step has made to persistent actors, and which ends lead to an undo.
import { behavior, refusal } from '@troupe/actors'
import { persistent, type Step, type StepOptions, type UndoStep } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { act, deployed, done } from './scripted.ts'
import { aborted, inWorld, type World } from './simulated.ts'

const Empty = refusal('empty')
let wait: (ms: number) => Promise<void>
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 100 }),
  handlers: {
    async take(ctx, amount: number, ms: number) {
      await wait(ms)
      if (amount > ctx.state.balance) throw Empty()
      return (ctx.state.balance -= amount)
    },
    hold: ctx => ctx.later(),
    lock: () => wait(1_000).then(() => 'locked'),
  },
  options: { lock: { idempotent: true } },
})
const ann = (step: Step) => step.group(account).at('ann').with(step)

async function openAccounts(world: World) {
  wait = world.sleep
  return (await world.sim.spawn(sharded(persistent(account), { shards: 1 }))).at('ann')
}
/** Starts a run of one step, whose undo records its result and whether the handler has taken effect. */
async function start(
  world: World,
  work: (step: Step) => unknown,
  options: StepOptions<unknown> = {},
  handler: 'take' | 'hold' | 'lock' = 'take',
): Promise<void> {
  const undo = async (result: unknown, step: UndoStep): Promise<unknown> =>
    done.push(`${String(result)} ${await step.tookEffect(ann(step), handler)}`)
  deployed.job = ctx => ctx.step('call', work, { attempts: 1, undo, ...options }).then(() => ctx.receive('go'))
  await openAccounts(world)
  await world.run().ask.start()
  await world.sleep(200)
}
async function cancel({ run, sleep }: World): Promise<string[]> {
  await run().ask.cancel()
  await sleep(3_000)
  expect((await run().ask.status()).status).toBe('cancelled')
  return done
}

// it comes first, as each warning is printed only once
test('a step and an undo pass as the options of a ref without a warning', () =>
  inWorld(async world => {
    const warn = vi.spyOn(console, 'warn')
    onTestFinished(() => warn.mockRestore())
    await start(world, step => ann(step).ask.take(30, 0))
    expect([await cancel(world), warn.mock.calls]).toEqual([['70 true'], []])
  }))

test.each<[string, (step: Step) => unknown, string[]]>([
  ['gets the reply', step => ann(step).ask.take(30, 1_000), ['70 true']],
  ['is left out if the actor refuses', step => ann(step).ask.take(300, 1_000), []],
  [
    'runs if an earlier call was accepted',
    step =>
      ann(step)
        .ask.take(30, 0)
        .then(() => step.group(account).at('bob').with(step).ask.take(300, 1_000)),
    ['undefined true'],
  ],
  [
    'knows of a call before the abort',
    step =>
      ann(step)
        .ask.take(30, 0)
        .then(() => aborted(step.signal)),
    ['undefined true'],
  ],
  [
    'knows of a refusal before the abort',
    step =>
      ann(step)
        .ask.take(300, 0)
        .catch(() => aborted(step.signal)),
    ['undefined false'],
  ],
  [
    'knows that a later call has not run',
    step => wait(1_000).then(() => ann(step).ask.take(30, 0)),
    ['undefined false'],
  ],
])('the undo of a cancelled step %s', (_, work, expected) =>
  inWorld(async world => {
    await start(world, work)
    expect(await cancel(world)).toEqual(expected)
  }),
)

test('a cancel does not wait for a deferred reply, whose call has taken effect', () =>
  inWorld(async world => {
    await start(world, step => ann(step).with({ idempotencyKey: 'other' }).ask.hold(), {}, 'hold')
    expect(await cancel(world)).toEqual(['undefined true'])
  }))

test.each([
  [0, 'locked true'],
  [1_000, 'undefined false'],
])('an idempotent handler runs only if it was called before the cancel (after %i ms)', (ms, expected) =>
  inWorld(async world => {
    await start(world, step => wait(ms).then(() => ann(step).ask.lock()), {}, 'lock')
    expect(await cancel(world)).toEqual([expected])
  }),
)

test.each([undefined, 1_000])(
  'a step with the deadline %s gets the reply of a slow actor, and reports the wait',
  deadline =>
    inWorld(async world => {
      await start(world, step => ann(step).ask.take(30, 14_000), { deadline })
      await world.sleep(12_000)
      expect((await world.run().ask.status()).why).toBe("step 'call' waits to hear whether account/ann.take has run")
      await world.sleep(8 * 86_400_000)
      expect((await world.run().ask.status()).why).toBeUndefined()
      expect(await cancel(world)).toEqual(['70 true'])
    }),
)

test.each<[string, (step: Step) => unknown, string]>([
  [
    'is repeated for its reply',
    step =>
      ann(step)
        .ask.take(30, 0)
        .then(left => wait(1_000).then(() => left)),
    '70 true',
  ],
  [
    'is known by its receipt',
    step =>
      step.attempt > 1
        ? aborted(step.signal)
        : ann(step)
            .ask.take(30, 0)
            .then(() => wait(9_000)),
    'undefined true',
  ],
])('a cancelled step that a crash has cut off %s', (_, work, expected) =>
  inWorld(async world => {
    await start(world, work)
    await world.crash()
    await openAccounts(world)
    expect(await cancel(world)).toEqual([expected])
  }),
)

test('a step is undone if its repeat learns that its call has run, and gets no reply', () =>
  inWorld(async world => {
    await start(world, step => ann(step).ask.hold(), {}, 'hold')
    await world.crash()
    await openAccounts(world)
    const failure: unknown = await world
      .run()
      .ask.result()
      .catch((error: unknown) => error)
    expect(done).toEqual(['undefined true'])
    expect(failure).toMatchObject({ code: 'step-failed', data: { code: 'in-doubt' } })
  }))

test('a call that cannot have run fails its attempt without a question to the actor', () =>
  inWorld(async world => {
    const call = (step: Step): unknown => ann(step).ask.take(Symbol('not sendable') as never, 0)
    await start(world, call)
    await world.sleep(10_000)
    expect([(await world.run().ask.status()).status, done]).toEqual(['failed', ['undefined false']])
  }))

test('tookEffect refuses what is no persistent actor', () =>
  inWorld(async world => {
    const undo = (_: unknown, step: UndoStep): unknown =>
      step.tookEffect({ ask: { take: 1 } }, 'take').catch(({ code }: { code: string }) => done.push(code))
    await start(world, () => {}, { undo })
    expect(await cancel(world)).toEqual(['invalid-call'])
  }))

test.each([
  ['failed', Empty(), ['pay', 'undo pay']],
  ['stuck', new Error('bug'), ['pay']],
])('a run is %s if a Promise.any ends with a refusal and %s', (status, error, expected) =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = ctx => act(ctx, 'pay').then(() => Promise.any([Promise.reject(Empty()), Promise.reject(error)]))
    await run().ask.start()
    await sleep(500)
    expect([(await run().ask.status()).status, done]).toEqual([status, expected])
  }),
)

test('a receive whose time is over gives undefined', () =>
  inWorld(async ({ run }) => {
    deployed.job = async ctx => (await ctx.receive('go', { within: -5 })) ?? 'late'
    expect(await run().ask.run()).toBe('late')
  }))
