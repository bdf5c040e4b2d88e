// An actor that supervises any function, so that a test can show a goroutine's code next to its expectations.
import { behavior, type GoContext, goroutine, type Start, type SupervisedOptions } from '@troupe/actors'

type Body<T> = (ctx: GoContext, argument: T) => Promise<unknown>
/** The threads of a simulation share their modules, so an index stands for a function on all of them. */
const bodies: Body<never>[] = []
export const codeOf = <T>(body: Body<T>): number => bodies.push(body) - 1

export const scripted = goroutine(import.meta, 'scripted', (ctx, code: number, argument?: unknown) =>
  bodies[code]!(ctx, argument as never),
)
export const call = <T>(body: Body<T>, argument?: T): Start<unknown> => scripted(codeOf(body), argument)

type Order = [code: number, options: Omit<SupervisedOptions, 'localName'>, argument?: unknown]
const start = (ctx: Pick<GoContext, 'go'>, ...[code, options, argument]: Order) =>
  ctx.go(scripted(code, argument), { localName: 'work', ...options })

export const owner = behavior(import.meta, {
  name: 'owner',
  state: (atStart: Order[] = []) => atStart,
  started: ctx => ctx.state.forEach(order => start(ctx, ...order)),
  handlers: {
    start: (ctx, ...order: Order) => start(ctx, ...order),
    inHandler: (ctx, code: number, argument: unknown) => bodies[code]!(ctx as never, argument as never),
  },
  options: { inHandler: { cancellable: true } },
})
