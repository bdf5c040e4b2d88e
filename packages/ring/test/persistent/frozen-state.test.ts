// Only a writing turn can change the state of a persistent actor.
import { asPlain, behavior, codec, type Context } from '@troupe/actors'
import { persistent, remind, transaction } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

class Money {
  cents = 0
}
codec(Money, {
  name: 'cents',
  pack: ({ cents }) => cents,
  unpack: (cents: number) => Object.assign(new Money(), { cents }),
})
class Stack extends Array<number> {}
codec(Stack, { name: 'stack', pack: stack => [...stack], unpack: (items: number[]) => Stack.from(items) })
const first = () => ({
  n: 0,
  list: [{ n: 0 }],
  map: new Map([[1, { n: 0 }]]),
  set: new Set([1]),
  at: new Date(0),
  bytes: new Uint8Array(1),
  money: new Money(),
})
type State = ReturnType<typeof first>
type Ctx = Context<State, 'write'>
let code: (ctx: Ctx) => unknown
const definition = {
  state: first,
  handlers: {
    read: async (ctx: Ctx) => void (await code(ctx)),
    write: async (ctx: Ctx) => void (await code(ctx)),
    all: (ctx: Ctx) => ctx.state,
  },
  options: { read: { readonly: true }, all: { readonly: true } },
} as const
const plain = behavior(import.meta, { name: 'plain', ...definition })
const withSnapshot = behavior(import.meta, {
  name: 'with snapshot',
  ...definition,
  snapshot: state => state,
  restore: (state: State) => state,
})
const CHANGES: Record<string, (state: State) => unknown> = {
  field: state => state.n++,
  array: state => state.list.pop(),
  item: state => state.list[0]!.n++,
  map: state => state.map.set(2, { n: 0 }),
  'value of a map': state => state.map.get(1)!.n++,
  set: state => state.set.add(2),
  date: state => state.at.setFullYear(2000),
  bytes: state => state.bytes[0]!++,
  money: state => state.money.cents++,
}

describe.for([plain, withSnapshot])('a $name state', kind => {
  test('fails each readonly call that changes it, also after many others and in a transaction', () =>
    simulate(1, async sim => {
      const ref = (await sim.on('fault', () => {}).spawn(sharded(persistent(kind)))).at('a')
      code = () => {}
      for (let n = 0; n < 100; n++) await ref.ask.read()
      for (const change of Object.values(CHANGES)) {
        code = ctx => change(ctx.state)
        await expect(ref.ask.read()).rejects.toThrow("the readonly handler 'read'")
        await expect(transaction(sim, [ref], held => held.ask.read())).rejects.toThrow("the readonly handler 'read'")
      }
      code = ctx => (ctx.state = { ...first(), n: 1 })
      await expect(ref.ask.read()).rejects.toThrow("the readonly handler 'read'")
      expect(await ref.ask.all()).toEqual(first())
    }))

  test.for([
    ['ctx.state', 'no turn'],
    ['ctx.state', 'another turn'],
    ['a variable', 'no turn'],
    ...(kind === plain ? [['a variable', 'another turn']] : []),
  ])(
    'does not store a change that a finished turn makes through %s while %s is running, and reports the change',
    ([path, open]) =>
      simulate(1, async sim => {
        let reports = 0
        const report = (): void => void reports++
        const group = await sim
          .on('fault', () => {})
          .on('log', report)
          .spawn(sharded(persistent(kind)))
        for (const [name, change] of Object.entries(CHANGES)) {
          const ref = group.at(name)
          reports = 0
          code = ctx => {
            const { state } = ctx
            sim
              .sleep(500)
              .then(() => change(path === 'a variable' ? state : ctx.state))
              .catch(report)
          }
          await ref.ask.write()
          if (open === 'no turn') await sim.sleep(1_000)
          code = () => sim.sleep(1_000)
          await ref.ask.write().catch(report)
          expect([name, await ref.ask.all()]).toEqual([name, first()])
          // Bytes, Dates and instances are not frozen, and these belong to a copy that nothing reads any more.
          if (!['bytes', 'date', 'money'].includes(name) || open === 'no turn')
            expect([name, reports]).toEqual([name, 1])
        }
      }),
  )
})

test('a turn can change any part of a frozen persistent state of plain data, without affecting copies from earlier turns', () =>
  simulate(1, async sim => {
    const ref = (await sim.on('fault', () => {}).spawn(sharded(persistent(plain)))).at('a')
    const { bytes: _, money: __, ...changes } = CHANGES
    const parts = (): State => {
      const { bytes: _bytes, money: _money, ...rest } = first()
      return Object.assign(JSON.parse('{"__proto__":{"n":1}}') as State, rest)
    }
    const [constant, expected] = [parts(), parts()]
    code = ctx => (ctx.state = constant)
    await ref.ask.write()
    for (const change of Object.values(changes).toReversed()) {
      code = ctx => change(ctx.state)
      await ref.ask.write()
      change(expected)
    }
    expect([await ref.ask.all(), constant]).toEqual([expected, parts()])
    code = ctx => ctx.state.at.setTime(1)
    await expect(ref.ask.read()).rejects.toThrow("the readonly handler 'read'")
  }))

test('a writing handler gets class instances and built-in types in the state as fresh copies, as if just loaded', () =>
  simulate(1, async sim => {
    const ref = (await sim.spawn(sharded(persistent(plain)))).at('a')
    const values = (): object[] => [
      Stack.of(1, 2),
      Object.assign(new Money(), { cents: [3] }),
      Buffer.from('abc').subarray(1),
      new Float64Array([0.5]),
      /a/g,
      new RangeError('far'),
    ]
    class Point {
      x = 1
    }
    for (const [stored, expected] of [
      [values(), values()],
      [asPlain([new Point()]), [{ x: 1 }]],
    ] as const) {
      let seen: object[] = []
      code = ctx => Object.assign(ctx.state, { values: stored })
      await ref.ask.write()
      code = ctx => (seen = Reflect.get(ctx.state, 'values') as object[])
      await ref.ask.write()
      expect(seen).toStrictEqual(expected)
      expect(seen.filter((value, at) => value === stored[at])).toEqual([])
    }
  }))

test('code of an ended turn cannot assign the state or set a reminder during the turn of another call', () =>
  simulate(1, async sim => {
    const ref = (await sim.spawn(sharded(persistent(plain)))).at('a')
    const errors: string[] = []
    code = ctx => {
      for (const change of [() => (ctx.state = first()), () => remind(ctx, 'write', { in: 5_000 })])
        sim
          .sleep(500)
          .then(change)
          .catch((error: Error) => errors.push(error.name))
    }
    await ref.ask.write()
    code = () => sim.sleep(1_000)
    await ref.ask.write()
    expect(errors.toSorted()).toEqual(['InvalidCall', 'TurnEnded'])
  }))
