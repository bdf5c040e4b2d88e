// Two actors send one message there and back, 40,000 times.
// The cost of one message when nothing else can run.
//
// Checked: the returner has seen every ball.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const TIMES = size(40_000, 400)

interface Server {
  back(): void
}
const returner = behavior(import.meta, {
  name: 'returner',
  state: () => ({ seen: 0 }),
  handlers: {
    ball(ctx, from: Ref<Server>) {
      ctx.state.seen++
      from.tell.back()
    },
    seen: ctx => ctx.state.seen,
  },
})
const server = behavior(import.meta, {
  name: 'server',
  state: (other: Ref<typeof returner>) => ({ other, left: TIMES, done: undefined as Later<void> | undefined }),
  handlers: {
    play(ctx) {
      ctx.state.other.tell.ball(ctx.self)
      return (ctx.state.done = ctx.later<void>())
    },
    back(ctx) {
      if (--ctx.state.left > 0) ctx.state.other.tell.ball(ctx.self)
      else ctx.state.done!.resolve()
    },
  },
})

export async function run(system: System): Promise<void> {
  const other = await system.spawn(returner)
  const first = await system.spawn(server, other)
  await first.with(PATIENT).ask.play()
  check('balls', await other.ask.seen(), TIMES)
  await Promise.all([first.stop(), other.stop()])
}
