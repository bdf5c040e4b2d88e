// A misspelt or mistyped option is named, in an error or in a warning, and correct options cause neither.
import { balancePolicy, behavior, createSystem, pool } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { connect } from '@troupe/actors/dashboard'
import { anyone, door, gateway } from '@troupe/actors/http'
import { observe } from '@troupe/actors/metrics'
import { persistent, postgres, postgresSchema } from '@troupe/actors/persistent'
import { judge, register } from '@troupe/actors/testing'
import { fenced } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { copies, ring, sharded } from '@troupe/ring'
import { afterAll, expect, test, vi } from 'vitest'
import { shop } from './shop.ts'

const system = await createSystem({ threads: 0 })
afterAll(() => system.close())
const ref = await system.spawn(shop)
const api = gateway(system, { shop: door(ref, { calls: ['find'], allow: anyone }) })
const withRules = (rules: never): unknown =>
  behavior(import.meta, { name: 'rules', state: () => 0, handlers: { get: () => 0 }, options: { get: rules } })

/** Returns the warnings and the error of a call. */
async function complaintsOf(call: () => unknown): Promise<string> {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  using emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const error = await Promise.try(call).then(() => '', String)
  return [...warn.mock.calls, ...emit.mock.calls, error].join('\n').trim()
}

/** The last option of each row is the wrong one. */
test.each<[options: object, call: (options: never) => unknown]>([
  [{ idempotencykey: 'a' }, options => ref.with(options)],
  [{ deadline: '100' }, options => ref.with(options)],
  [{ idempotency_key: 'a' }, options => void client<typeof api>('http://localhost').shop.with(options)],
  [{ header: () => ({}) }, options => void client('http://localhost', options)],
  [{ drain: 'false' }, async options => (await system.spawn(shop)).stop(options)],
  [{ timeout: 5 }, async options => (await createSystem({ threads: 0 })).leave(options)],
  [{ name: 'a', listen: 'tcp://127.0.0.1:1', insecure: 'false' }, node => createSystem({ threads: 0, node })],
  [{ maxOldSpace: 1 }, async resourceLimits => (await createSystem({ threads: 0, resourceLimits })).close()],
  [{ origins: ['https://*.example'] }, options => gateway(system, {}, options)],
  [{ origins: ['*'] }, options => gateway(system, {}, options)],
  [{ allow: anyone, calls: ['find'], unchecked: 'false' }, options => door(ref, options)],
  [{ readonly: 'false' }, withRules],
  [{ maxMoves: 1 }, balancePolicy],
  [{ lock: {} }, options => observe(system, options)],
  [{ shema: 'a' }, postgresSchema],
  [{ shema: 'a' }, options => postgres('postgres://', options)],
  [{ maxSteps: 1 }, options => judge([], register(), options)],
  [{ opened: [] }, options => fenced(shop, options)],
  [{ within: 1, group: 'a' }, options => copies(system, shop, options)],
  [{ idel: 1 }, options => sharded(shop, options)],
  [{ durable: 'false' }, options => replicated(shop, options)],
  [{ idle: 1 }, options => Reflect.apply(persistent, undefined, [shop, options])],
  [{ url: 'http://localhost', tokn: 'a' }, connect],
  [{ bounds: 2 }, options => ring(['a']).assign(['k'], options)],
  [{ sise: 1 }, options => pool(shop, options)],
])('%j', async (options, call) => {
  expect(await complaintsOf(() => call(options as never))).toContain(Object.keys(options).at(-1))
})

test('correct and undefined options pass', async () => {
  expect(await complaintsOf(() => ref.with({ deadline: 1, signal: undefined }))).toBe('')
  const dashboard = { url: 'http://localhost', token: 'a', port: 80, close() {} }
  const correct = (): unknown => [connect(dashboard), [shop].map(persistent), ring(['a']).assign(['k'], { bound: 2 })]
  expect(await complaintsOf(correct)).toBe('')
})
