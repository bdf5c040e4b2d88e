// Turns that a host runs by itself: the same calls make the same state and effects, and what would wait is refused.
import {
  behavior,
  type Context,
  createSystem,
  type Later,
  type Ref,
  Refusal,
  type System,
  thread,
  wrapper,
} from '@troupe/actors'
import { RecordedActor, keyed, type Outcome, tellOnce } from '@troupe/actors/hosting'
import { seal } from '@troupe/actors/internal'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { mover } from './fixtures/movers.ts'
import { diary, lists } from './fixtures/routers.ts'

interface State {
  sum: number
  waiting: Later<number>[]
}
type Ctx = Context<State, 'tick' | 'over'>
const every = behavior(import.meta, {
  name: 'everything',
  state: (sum: number): State => ({ sum, waiting: [] }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.sum += by),
    chance: ctx => [ctx.now(), ctx.random(), ctx.random()],
    note: (_ctx, to: Ref<typeof diary>, n: number) => to.tell.note(n),
    wait(ctx) {
      const later = ctx.later<number>()
      ctx.state.waiting.push(later)
      return later
    },
    tick(ctx, by: number) {
      ctx.state.sum += by
      for (const later of ctx.state.waiting.splice(0)) later.resolve(ctx.state.sum)
    },
    soon: (ctx, ms: number, by: number) => ctx.after(ms, 'tick', by),
    often: (ctx, ms: number, by: number) => ctx.every(ms, 'tick', by),
    stop: (ctx, timer: { timer: number }) => ctx.cancel(timer),
    watch: (ctx, other: Ref<typeof diary>) => ctx.watch(other, 'over', 'it'),
    over: (ctx, what: string, { why }: { why: string }) => void (ctx.state.sum += `${what} ${why}`.length),
    refuse: (ctx): never => {
      ctx.state.sum = -1
      throw new Refusal('no', { sum: 1 })
    },
    spawn: ctx => void (ctx as Ctx).spawn(diary),
    ask: (_ctx, to: Ref<typeof diary>) => void to.ask.notes(),
    promise: async () => await Promise.resolve(1),
    sum: ctx => ctx.state.sum,
  },
})
const doubled = wrapper(import.meta, {
  name: 'doubled',
  state: () => ({ calls: 0 }),
  around(ctx, call, next) {
    ctx.state.calls++
    return next(call).then(value => (typeof value === 'number' ? value * 2 : value))
  },
  handlers: { calls: ctx => ctx.state.calls },
})

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 0 })))
afterAll(async () => await system.close())

const at = (time: number) => ({ time, seed: time })
function actor(kind: typeof every = every) {
  const one = new RecordedActor(system, kind, keyed(system, kind, lists, 'one').at(''))
  expect(one.begin(1, at(0)).answer).toEqual({ value: undefined })
  const call = (method: string, args: unknown[], time = 0): Outcome =>
    one.call({ method, args: one.unseal(seal(system, args)) as unknown[], asked: true }, at(time))
  return { one, call }
}

test('a turn answers, and time and chance are the host’s', () => {
  const { call } = actor()
  expect(call('add', [4]).answer).toEqual({ value: 5 })
  const chance = call('chance', [], 7).answer
  expect(chance).toEqual(actor().call('chance', [], 7).answer)
  expect(chance).toEqual({ value: [7, expect.any(Number), expect.any(Number)] })
  const { error } = call('refuse', []).answer as { error: Refusal }
  expect(error).toMatchObject({ code: 'no', data: { sum: 1 }, ran: 'yes' })
  expect(call('sum', []).answer).toEqual({ value: -1 })
  expect((call('nothing', []).answer as { error: Error }).error.message).toMatch(/has no method 'nothing'/)
})

test('what it sends, and replies later, comes back as data', async () => {
  const { one, call } = actor()
  const other = await system.spawn(diary)
  const { wanted } = call('note', [other, 3])
  expect(wanted).toMatchObject([{ do: 'tell', method: 'note', args: [3] }])
  expect(await other.ask.notes()).toEqual([])
  const { late } = call('wait', []).answer as { late: number }
  call('soon', [10, 2])
  expect(one.due).toBe(10)
  expect(one.fire(at(9))).toEqual([])
  expect(one.fire(at(10))[0]!.wanted).toEqual([{ do: 'reply', late, outcome: { value: 3 } }])
  expect(one.due).toBe(Infinity)
  expect(call('watch', [other]).wanted).toMatchObject([{ do: 'watch' }])
  expect(one.ended(other.id, { why: 'stopped' }, at(11))?.answer).toEqual({ value: undefined })
  expect(one.ended(other.id, { why: 'stopped' }, at(11))).toBeUndefined()
  expect(call('sum', []).answer).toEqual({ value: 13 })
})

test('it goes on elsewhere from a snapshot, timers and late replies included', () => {
  const { one, call } = actor()
  const { late } = call('wait', []).answer as { late: number }
  call('often', [10, 1])
  const plain = one.seal(one.snapshot())
  call('add', [100])
  const { one: other, call: again } = actor()
  other.restore(other.unseal(plain))
  expect(other.fire(at(35))[0]!.wanted).toEqual([{ do: 'reply', late, outcome: { value: 2 } }])
  expect(other.due).toBe(40)
  again('stop', [{ timer: 2 }])
  expect(other.due).toBe(Infinity)
})

test('wrappers stay synchronous', () => {
  const { call } = actor(doubled(every))
  expect(call('add', [4]).answer).toEqual({ value: 10 })
  expect(call('calls', []).answer).toEqual({ value: 1 })
})

test('what would wait, or begin something of its own, is refused', async () => {
  const { call } = actor()
  const other = await system.spawn(diary)
  for (const [method, ...args] of [['spawn'], ['ask', other], ['promise']]) {
    const { error } = call(method as string, args).answer as { error: Error }
    expect(error).toMatchObject({ code: 'not-deterministic' })
    expect(error.message).toMatch(/^one: .*each replica/)
  }
})

test('what is told again is heard once, in order, wherever the actor has moved', async () => {
  await using system = await createSystem({ threads: 2 })
  const ref = await system.spawn(mover, [], { on: thread(1) })
  const tell = (from: string, ...numbers: number[]): void => {
    for (const number of numbers) void tellOnce(ref, from, number, 'note', [`${from}${number}`])
  }
  tell('a', 1, 2, 1, 2)
  tell('b', 2)
  await ref.move(thread(2))
  tell('a', 2, 3)
  await ref.move(thread(0))
  tell('a', 1, 3, 4)
  tell('b', 1, 2, 3)
  expect(await ref.ask.told()).toEqual(['a1', 'a2', 'b2', 'a3', 'a4', 'b3'])
})
