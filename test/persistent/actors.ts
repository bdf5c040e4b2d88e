// The actors of the tests in this folder. They run on other threads and in other processes, so what they do outside the
// store goes to the files of a `World`.
import { behavior, type Context, type Ref, refusal } from '@troupe/actors'
import { fencingToken, forget, remind, type Reminder, rows } from '@troupe/actors/persistent'
import { World } from './world.ts'

const Refused = refusal<unknown>('refused')
export const TICK_MS = 1_000

interface BoxState {
  count: number
  value: unknown
  /** The times of each call of `tick`. */
  ticks: number[][]
}
type Adder = Ref<{ add(): number }>

/** Writes one of everything that a turn can store. */
function writeAll(ctx: Context<BoxState>, to: Adder): number {
  const count = ++ctx.state.count
  rows(ctx, 'lines').set(count, `line ${count}`)
  to.tell.add()
  return count
}

export const box = behavior(import.meta, {
  name: 'box',
  state: (): BoxState => ({ count: 0, value: undefined, ticks: [] }),
  handlers: {
    add: ctx => ++ctx.state.count,
    pass: (ctx, to: Adder) => writeAll(ctx, to),
    /** Like `pass`, and sets a reminder, once the test has opened the gate. */
    async passLate(ctx, to: Adder, world: string): Promise<number> {
      await new World(world).arriveAt('gate')
      remind(ctx, 'tick', { every: TICK_MS })
      return writeAll(ctx, to)
    },
    /** Tells the world which count it has seen. */
    show(ctx, world: string): number {
      new World(world).record(`saw ${ctx.state.count}`)
      return ctx.state.count
    },
    put: (ctx, value: unknown) => void (ctx.state.value = value),
    putLater: (ctx, value: unknown) => void (ctx.state.value = value),
    /** Stores the value as state, as a row, in a tell, in a reminder and in the reply. */
    spread(ctx, value: unknown, to: Ref<{ put(value: unknown): void }>): unknown {
      ctx.state.value = value
      rows(ctx, 'lines').set('spread', value)
      to.tell.put(value)
      remind(ctx, 'putLater', { in: 3_600_000 }, value)
      return value
    },
    schedulePut(ctx, value: unknown, inMs: number): void {
      remind(ctx, 'putLater', { in: inMs }, value)
    },
    refuse(_, value: unknown): never {
      throw Refused(value)
    },
    putUnstorable(ctx): void {
      ctx.state.count++
      ctx.state.value = new WeakMap()
    },
    wind: (ctx, id?: string): void => remind(ctx, 'tick', { every: TICK_MS, ...(id !== undefined && { id }) }),
    tick: (ctx, { times }: Reminder) => void ctx.state.ticks.push([...times]),
    forget: ctx => forget(ctx),
    get: ctx => ctx.state,
    lines: async ctx => (await rows(ctx, 'lines').list()).map(({ value }) => value),
    token: ctx => fencingToken(ctx),
  },
  options: { get: { readonly: true }, lines: { readonly: true }, token: { readonly: true } },
})

/** Sets its schedule each time it starts. */
export const scheduler = behavior(import.meta, {
  name: 'scheduler',
  state: () => ({ ticks: [] as number[][] }),
  started: (ctx): void => remind(ctx, 'tick', { every: TICK_MS }),
  handlers: {
    tick: (ctx, { times }: Reminder) => void ctx.state.ticks.push([...times]),
    ticks: ctx => ctx.state.ticks,
  },
  options: { ticks: { readonly: true } },
})

export const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 100, received: [] as number[] }),
  handlers: {
    transfer(ctx, to: Ref<{ deposit(amount: number): void }>, amount: number, isFaulty: boolean): void {
      ctx.state.balance -= amount
      to.tell.deposit(amount)
      if (isFaulty) throw new Error('a bug behind the transfer')
    },
    deposit({ state }, amount: number): void {
      state.balance += amount
      state.received.push(amount)
    },
    get: ctx => ctx.state,
  },
  options: { get: { readonly: true } },
})
