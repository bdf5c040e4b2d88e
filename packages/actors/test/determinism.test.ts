// `assertDeterministic`: a behavior that asks anybody but its host for time or chance is found out.
import { behavior, codec } from '@troupe/actors'
import { assertDeterministic } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

class Stamp {
  readonly #at: number
  constructor(at: number) {
    this.#at = at
  }
  static {
    codec(Stamp, { name: 'stamp', pack: stamp => stamp.#at, unpack: (at: number) => new Stamp(at) })
  }
}

const notes = behavior(import.meta, {
  name: 'notes',
  state: () => ({ all: [] as unknown[], ids: new Map<string, number>() }),
  handlers: {
    add: (ctx, text: string) => ctx.state.all.push({ text, at: ctx.now(), chance: ctx.random() }),
    later: (ctx, text: string) => void ctx.after(500, 'add', text),
    dated: (ctx, text: string) => void ctx.state.all.push({ text, at: Date.now() }),
    today: ctx => void ctx.state.all.push(new Date()),
    shipped: ctx => void ctx.state.all.push({ address: 'Main Street', at: Date.now() }),
    stamped: ctx => void ctx.state.all.push(new Stamp(Date.now())),
    matched: ctx => void ctx.state.all.push(new RegExp(String(Date.now()))),
    linked: (ctx, isDated: boolean) => void ctx.state.all.push({ list: ctx.state.all, at: isDated && Date.now() }),
    awaits: async () => await Promise.resolve(),
    starts: ctx => void ctx.channel(),
    luck: () => Math.random(),
    named: ctx => void ctx.state.ids.set(crypto.randomUUID(), 1),
  },
})

test('what its host gives is alike', () => {
  expect(() =>
    assertDeterministic(notes, undefined, [
      ['add', 'a'],
      ['later', 'b'],
      ['add', 'c'],
      ['add', 'd'],
      ['linked', false],
    ]),
  ).not.toThrow()
})

test.each([
  [['dated', 'x'], /after call 2, dated, state\.all\[1\]\.at is \d+ in one run and \d+ in another.*ctx\.now/],
  [['today'], /all\[1\]\.time/],
  [['shipped'], /all\[1\]\.at is \d+/],
  [['stamped'], /all\[1\] differs between two runs/],
  [['matched'], /all\[1\] differs between two runs/],
  [['linked', true], /all\[1\]\.at is \d+/],
  [['luck'], /reply\[0\]\.value is 0\.33/],
  [['named'], /state\.ids\[0\]\[0\]/],
  [['awaits'], /must be synchronous/],
  [['starts'], /ctx\.channel/],
  [['misspelt' as 'luck'], /misspelt/],
] as const)('%j is found', (call, text) => {
  const before = [Date, Math.random]
  expect(() => assertDeterministic(notes, undefined, [['add', 'a'], call])).toThrow(text)
  expect([Date, Math.random]).toEqual(before)
})
