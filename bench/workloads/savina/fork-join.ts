// The program makes 40,000 actors, one after the other. Each gets one message, computes a little, reports and ends.
// The cost of a spawn from outside of the actors.
//
// Checked: every actor has reported.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const ACTORS = size(40_000, 100)

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ received: 0, good: 0, done: undefined as Later<number> | undefined }),
  handlers: {
    report({ state }, square: number) {
      if (square > 0) state.good++
      if (++state.received === ACTORS) state.done?.resolve(state.good)
    },
    all: ctx => (ctx.state.received === ACTORS ? ctx.state.good : (ctx.state.done = ctx.later<number>())),
  },
})
const once = behavior(import.meta, {
  name: 'once',
  state: () => ({}),
  handlers: {
    work(ctx, angle: number, to: Ref<typeof tally>) {
      to.tell.report(Math.sin(angle) ** 2)
      ctx.stop()
    },
  },
})

export function run(system: System): Promise<void> {
  return forkAndJoin(system, false)
}

/** `wait`: whether each spawn waits for the start of its actor. */
export async function forkAndJoin(system: System, wait: boolean): Promise<void> {
  const sum = await system.spawn(tally)
  for (let i = 0; i < ACTORS; i++) (await system.spawn(once, undefined, { wait })).tell.work(37.2, sum)
  check('reports', await sum.with(PATIENT).ask.all(), ACTORS)
  await sum.stop()
}
