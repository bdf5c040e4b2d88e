// A step takes effect once even if its attempts name other actors, and what a refused step has done is undone or reported.
import { behavior, Refusal } from '@troupe/actors'
import {
  findKeys,
  persistent,
  type Step,
  type StepOptions,
  transaction,
  type UndoStep,
} from '@troupe/actors/persistent'
import { crashTest, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { deployed, job, reset } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

let wait: (ms: number) => Promise<void>
const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  index: ({ count }) => ({ count }),
  handlers: {
    add(ctx, by: number) {
      if (ctx.key === 'closed') throw new Refusal('closed')
      ctx.state.count += by
      return ctx.key
    },
    addSlowly: (ctx, by: number) => wait(2_000).then(() => (ctx.state.count += by)),
    get: ctx => ctx.state.count,
  },
})
const spawnCounters = (sim: Simulation) => sim.spawn(sharded(persistent(counter), { shards: 1 }))
const at = (step: Step, key: string) => step.group(counter).at(key).with(step)
/** Adds to each key in one transaction, and returns the last key. */
const addAll = (step: Step, keys: string[], by = 1): Promise<string | undefined> =>
  transaction(
    step,
    keys.map(key => step.group(counter).at(key)),
    async (...held) => (await Promise.all(held.map(({ ask }) => ask.add(by)))).at(-1),
  )

async function undo(_: unknown, step: UndoStep): Promise<void> {
  for (const handler of ['add', 'addSlowly'] as const)
    for (const key of await step.calledKeys(step.group(counter), handler)) await at(step, key).ask.add(-1)
}

type Work = (step: Step) => unknown
const BREAKS = ['throw', 'deadline', 'crash', 'retry'] as const

/** Runs a step whose first attempt does `first` and then breaks off. Returns how the run ends, and the counts. */
async function twoAttempts(
  world: World,
  how: (typeof BREAKS)[number],
  first: Work,
  next: Work,
  options: StepOptions<unknown> = {},
) {
  let attempts = 0
  const work = async (step: Step): Promise<unknown> => {
    if (attempts++ > 0) return await next(step)
    await first(step)
    if (how === 'deadline' || how === 'crash') await world.sleep(9_000)
    throw new Error('broken')
  }
  deployed.job = ctx => ctx.step('book', work, { attempts: how === 'retry' ? 1 : 2, deadline: 8_000, ...options })
  wait = world.sleep
  await spawnCounters(world.sim)
  await world.run().ask.start()
  await world.sleep(500)
  if (how === 'crash') await world.crash()
  const counters = await spawnCounters(world.sim)
  if (how === 'retry') await world.run().ask.retry()
  const { status } = await world.reach(info => info.status === 'stuck' || info.endedAt !== undefined)
  const result = await (status === 'stuck' ? Promise.resolve(status) : world.run().ask.result()).catch(
    ({ code }: Refusal) => code,
  )
  await world.sleep(3_000)
  const counts = await Promise.all(['a', 'b', 'c', 'd'].map(key => counters.at(key).ask.get()))
  return { result, counts: counts.join(''), why: (await world.run().ask.status()).why }
}
const says = (text: string): unknown => expect.stringContaining(text)

const readsFirst: Work = async step => ((await addAll(step, ['a'], 0)) === 'a' ? await addAll(step, ['b']) : 'misread')
const fallsBack: Work = step =>
  addAll(step, ['closed']).then(
    () => 'by card',
    ({ code }: Refusal) => addAll(step, ['b']).then(() => `in cash, as ${code}`),
  )

describe.each(BREAKS)('after a %s', how => {
  test.each<[string, Work, Work, object]>([
    [
      'the same transaction is no problem',
      step => addAll(step, ['a', 'b']),
      step => addAll(step, ['a', 'b']),
      { result: 'b', counts: '1100' },
    ],
    [
      'a transaction with another first actor gets the first result',
      step => addAll(step, ['d', 'a']),
      step => addAll(step, ['d', 'b']),
      { result: 'a', counts: '1001', why: says('has not run') },
    ],
    [
      'so does one with the same first actor',
      step => addAll(step, ['a', 'b']),
      step => addAll(step, ['a', 'c']),
      { result: 'b', counts: '1100', why: says('has not run') },
    ],
    [
      'a result that names the wrong actor fails the step',
      step => addAll(step, ['a']),
      step => addAll(step, ['b']).then(() => ({ seat: 'b' })),
      { result: 'step-failed', counts: '1000', why: says("its result names 'b'") },
    ],
    [
      'a transaction that has changed nothing makes way',
      step => addAll(step, ['a', 'b'], 0),
      step => addAll(step, ['a', 'c']),
      { result: 'c', counts: '1010' },
    ],
    [
      'one that was refused makes no loop of the next',
      step => addAll(step, ['closed']).catch(() => addAll(step, ['a'])),
      step => addAll(step, ['b']),
      { result: 'a', counts: '1000', why: says('has not run') },
    ],
    ['a read before a transaction gets its own result', readsFirst, readsFirst, { result: 'b', counts: '0100' }],
    ['a refusal before a fallback is repeated', fallsBack, fallsBack, { result: 'in cash, as closed', counts: '0100' }],
    [
      'a loop goes on with its other items',
      step => addAll(step, ['a']),
      step => addAll(step, ['b']).then(() => addAll(step, ['c'])),
      { result: 'c', counts: '1110', why: says('in a loop') },
    ],
    [
      'an ask to another actor is reported',
      step => at(step, 'a').ask.add(1),
      step => at(step, 'b').ask.add(1),
      { result: 'b', counts: '1100', why: says('has called counter/a.add, and the next counter/b instead') },
    ],
    [
      'unless the first has changed nothing',
      step => at(step, 'a').ask.add(0),
      step => at(step, 'b').ask.add(1),
      { result: 'b', counts: '0100' },
    ],
  ])('%s', (_, first, next, expected) =>
    inWorld(async world => expect(await twoAttempts(world, how, first, next)).toEqual(expected)),
  )
})

test.each([new Refusal('closed'), new Error('down')])('a retry keeps to the fallback after %s', error =>
  inWorld(async world => {
    let attempts = 0
    const work: Work = async step => {
      const isFirst = attempts++ === 0
      const paidBy = await transaction(step, [step.group(counter).at('a')], ({ ask }) =>
        isFirst ? Promise.reject(error) : ask.add(1),
      ).catch(() => addAll(step, ['b']))
      if (isFirst) throw new Refusal('later')
      return paidBy
    }
    expect(await twoAttempts(world, 'retry', work, work)).toEqual({ result: 'b', counts: '0100' })
  }),
)

test('an ask to another actor is also reported if a third attempt only repeats it', () =>
  inWorld(async world => {
    const next: Work = step =>
      at(step, 'b')
        .ask.add(1)
        .then(() => expect(step.attempt).toBe(3))
    const end = await twoAttempts(world, 'throw', step => at(step, 'a').ask.add(1), next, { attempts: 3 })
    expect(end).toMatchObject({ counts: '1100', why: says('may have taken effect twice') })
  }))

test('a step that finds its actors by a query pays once, wherever the process crashes', async () => {
  reset()
  deployed.job = ctx =>
    ctx.step('book', async step => {
      const { items } = await findKeys(step.group(counter), { where: { count: 5 }, limit: 1 })
      return await addAll(step, ['wallet', items[0]!.key])
    })
  const report = await crashTest(sharded(job, { shards: 1 }), {
    input: undefined,
    async setup(sim) {
      const counters = await spawnCounters(sim.on('log', () => {}))
      for (const key of ['a', 'b']) if ((await counters.at(key).ask.get()) === 0) await counters.at(key).ask.add(5)
      await sim.sleep(1_000)
      return counters
    },
    observe: counters => Promise.all(['a', 'b', 'wallet'].map(key => counters.at(key).ask.get())),
  })
  expect(report).toMatchObject({ effects: [6, 5, 1] })
})

const nothing: Work = () => {}
const refused: Work = step => at(step, 'closed').ask.add(1)

describe.each<[string, Work, Work]>([
  [
    'an ask',
    nothing,
    step =>
      at(step, 'a')
        .ask.add(1)
        .then(() => refused(step)),
  ],
  ['a transaction', nothing, step => addAll(step, ['a']).then(() => Promise.reject(new Refusal('closed')))],
  ['an ask that is under way', nothing, step => Promise.all([at(step, 'a').ask.addSlowly(1), refused(step)])],
  ['a tell', nothing, step => (at(step, 'a').tell.addSlowly(1), refused(step))],
  ['an ask before a crash', step => at(step, 'a').with({ idempotencyKey: 'own' }).ask.add(1), refused],
  ['a transaction before a crash', step => addAll(step, ['a']), refused],
])('a step that is refused after %s', (_, first, next) => {
  test.each([
    [true, '0000', 'refused: closed'],
    [false, '1000', 'refused: closed'],
    [undefined, '1000', "step 'book' was refused after it had called counter/a.add"],
  ])('with undoRefused: %s', (undoRefused, counts, why) =>
    inWorld(async world => {
      const end = await twoAttempts(world, 'crash', first, next, { undo, undoRefused })
      expect(end).toEqual({ result: undoRefused === undefined ? 'stuck' : 'closed', counts, why: says(why) })
    }),
  )
})

test('a step that only reads before it is refused is no problem', () =>
  inWorld(async world => {
    const next: Work = step =>
      at(step, 'a')
        .ask.get()
        .then(() => refused(step))
    expect((await twoAttempts(world, 'throw', nothing, next, { undo })).result).toBe('closed')
  }))

test('a workflow run stuck at a step that refused after an effect undoes it once the step sets undoRefused', () =>
  inWorld(async world => {
    const work: Work = step =>
      at(step, 'a')
        .ask.add(1)
        .then(() => refused(step))
    await twoAttempts(world, 'throw', nothing, work, { undo })
    deployed.job = ctx => ctx.step('book', work, { undo, undoRefused: true })
    await world.run().ask.resume()
    await expect(world.run().ask.result()).rejects.toThrow('closed')
    expect(await (await spawnCounters(world.sim)).at('a').ask.get()).toBe(0)
    expect((await world.run().ask.status()).why).not.toContain('undoRefused')
  }))
