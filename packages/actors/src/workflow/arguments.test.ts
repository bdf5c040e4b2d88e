// A mistake in a workflow's definition, or in a call of its ctx, is refused at once and by name.
import { expect, test } from 'vitest'
import type { WorkflowContext } from './context.ts'
import { Execution, type RunFacts } from './execution.ts'
import { type Journal, timelineQuery } from './journal/journal.ts'
import { timelineSchema } from './schemas.ts'
import { workflow } from './workflow.ts'

type Ctx = WorkflowContext<Record<string, unknown>>
const run = async (): Promise<void> => {}
const child = workflow(import.meta, { name: 'checked child', input: timelineSchema, run })

function newContext(): Promise<Ctx> {
  const facts = { deterministicGlobals: { replayUntilMicrotasksDrain() {} } } as RunFacts
  const journal = { ended: [], open: [] } as unknown as Journal
  return new Promise(resolve => new Execution(facts).start(async ctx => resolve(ctx), journal))
}

test.each<[object, string]>([
  [{ name: '' }, 'a string that is not empty'],
  [{ input: {} }, 'Standard Schema'],
  [{ limit: { concurrency: 1, name: '' } }, 'limit.name'],
  [{ limit: { concurrency: 1, group: 7 } }, 'limit.group'],
  [{ limit: { rate: { count: 0, per: 1 } } }, 'limit.rate.count'],
  [{ limit: { rate: { count: 1, per: 0 } } }, 'limit.rate.per'],
])('a workflow with %j', (mistake, message) => {
  expect(() => workflow(import.meta, { name: 'mistaken', run, ...mistake })).toThrow(message)
})

test.each<[object, string]>([
  [{ undo: 'refund' }, 'undo'],
  [{ attempts: 0 }, 'attempts'],
  [{ backoff: { first: -1 } }, 'backoff: first'],
  [{ deadline: 0 }, 'deadline'],
  [{ limit: {} }, 'limit needs'],
])('a step with %j', async (options, message) => {
  const ctx = await newContext()
  expect(() => ctx.step('pay', run, options)).toThrow(`step 'pay': ${message}`)
})

test.each<[string, (ctx: Ctx) => unknown]>([
  ['the list of names is empty', ctx => ctx.receive([])],
  ['timeout', ctx => ctx.receive('go', { timeout: 1 } as never)],
  ['is not a workflow', ctx => ctx.child(run as unknown as typeof child, 1)],
  ['ctx.child: key', ctx => ctx.child(child, 1, { key: '' })],
  ['ctx.start: group', ctx => ctx.start(child, 1, { group: '' })],
  ['ctx.child: undo', ctx => ctx.child(child, 1, { undo: 1 as never })],
])('a call of ctx: %s', async (message, call) => {
  const ctx = await newContext()
  expect(() => call(ctx)).toThrow(message)
})

test('the options of a timeline, from a ref and from a door', () => {
  expect(() => timelineQuery({ after: -1 })).toThrow('after is -1')
  expect(() => timelineQuery({ limit: 0 })).toThrow('limit is 0')
  const check = (value: unknown): unknown => timelineSchema['~standard'].validate(value)
  for (const value of [undefined, { after: 2, limit: 5_000 }]) expect(check(value)).toEqual({ value })
  for (const value of [7, { values: true }, { after: 0.5 }, { limit: 0 }]) expect(check(value)).toHaveProperty('issues')
})
