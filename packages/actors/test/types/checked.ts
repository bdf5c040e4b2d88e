// The typed forms of an actor's calls to itself and of `ctx.forward`, and helper functions that take `ctx`.
import { behavior, checked, type Context, type ContextOf, type Ended, forwarded, type Ref, takes, type Timer } from '@troupe/actors'
import { counter, type Eq, is } from './basic.ts'

// ── checked: the arguments of after, every, self, pipe and watch ────────────────────────────────────────────────
export const job = behavior(import.meta, {
  name: 'job',
  state: () => ({ total: 0, timer: undefined as Timer | undefined }),
  started(ctx) { checked(job, ctx).every(10, 'add', 1) },
  handlers: {
    add(ctx, by: number) { return (ctx.state.total += by) },
    tick(ctx) {},
    loaded(ctx, id: string, size: number) {},
    maybe(ctx, id: string, size?: number) {},
    sizes(ctx, id: string, ...sizes: number[]) {},
    ended(ctx, id: string, how: Ended) {},
    schedule(ctx) { return checked(job, ctx).after(1, 'tick') },
    right(ctx) {
      const own = checked(job, ctx)
      ctx.state.timer = own.after(1, 'add', 1)
      own.every(1, 'tick')
      own.self.tell.add(1)
      own.pipe(Promise.resolve(1), 'add')
      own.pipe(Promise.resolve(1), 'tick')
      own.pipe(Promise.resolve(1), 'loaded', 'a')
      own.pipe(Promise.resolve(1), 'maybe', 'a')
      own.pipe(Promise.resolve(1), 'sizes', 'a', 1, 2)
      own.watch(ctx.self, 'ended', 'a')
      own.watch(ctx.self, 'add', 1)
      return ctx.state.total
    },
    wrong(ctx) {
      const own = checked(job, ctx)
      // @ts-expect-error a string for a number
      own.after(1, 'add', '1')
      // @ts-expect-error an argument is missing
      own.every(1, 'add')
      // @ts-expect-error no such handler
      own.after(1, 'tock')
      // @ts-expect-error a string for a number
      own.self.tell.add('1')
      // @ts-expect-error the promise's value does not fit
      own.pipe(Promise.resolve('1'), 'loaded', 'a')
      // @ts-expect-error the promise's value does not fit an optional parameter
      own.pipe(Promise.resolve('1'), 'maybe', 'a')
      // @ts-expect-error the promise's value does not fit a rest parameter
      own.pipe(Promise.resolve('1'), 'sizes', 'a')
      // @ts-expect-error the id is missing
      own.pipe(Promise.resolve('1'), 'loaded')
      // @ts-expect-error the id is missing
      own.watch(ctx.self, 'ended')
      // @ts-expect-error an Ended is no number
      own.watch(ctx.self, 'loaded', 'a')
      // @ts-expect-error the context of another behavior
      checked(counter, ctx)
    },
  },
})
declare const aJob: Ref<typeof job>
is<Eq<ReturnType<typeof aJob.ask.right>, Promise<number>>>()

// ── forwarded: the reply has the type of the receiver's reply; that of ctx.forward stays void ───────────────────
export const front = behavior(import.meta, {
  name: 'front',
  state: (to: Ref<typeof job>) => ({ to }),
  handlers: {
    add: (ctx, by: number) => forwarded(ctx, ctx.state.to, 'add', by),
    async either(ctx, by: number) { return by === 0 ? null : forwarded(ctx, ctx.state.to, 'add', by) },
    untyped: ctx => ctx.forward(ctx.state.to, 'add', 1),
    // @ts-expect-error a string for a number
    wrong: ctx => forwarded(ctx, ctx.state.to, 'add', '1'),
  },
})
declare const aFront: Ref<typeof front>
is<Eq<ReturnType<typeof aFront.ask.add>, Promise<number>>>()
is<Eq<ReturnType<typeof aFront.ask.either>, Promise<number | null>>>()
is<Eq<ReturnType<typeof aFront.ask.untyped>, Promise<void>>>()

// ── helpers typed by their behavior: handlers and hooks may return their results; `takes` needs a return type ────
const byState = (ctx: Context<{ n: number }>): number => ctx.state.n
function byBehavior(ctx: ContextOf<typeof helped>) { return ctx.state.n }
async function prepare(ctx: ContextOf<typeof helped>) { ctx.state.n++ }
export const helped = behavior(import.meta, {
  name: 'helped',
  state: () => ({ n: 0 }),
  started: ctx => prepare(ctx),
  stopping(ctx) { return prepare(ctx) },
  handlers: { a: byState, b: ctx => byBehavior(ctx), c: takes([], (ctx): number => byBehavior(ctx)) },
})
declare const aHelped: Ref<typeof helped>
is<Eq<Awaited<ReturnType<(typeof aHelped.ask)['a' | 'b' | 'c']>>, number>>()
