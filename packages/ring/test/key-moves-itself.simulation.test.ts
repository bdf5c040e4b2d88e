// A key that moves itself is moved as any actor is, and not as one that follows its shard.
import { behavior, thread } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

let work: Promise<void>
export const wanderer = behavior(import.meta, {
  name: 'wanderer',
  state: () => ({ isDone: false }),
  handlers: {
    go(ctx): void {
      ctx.pipe(work, 'done')
      ctx.moveTo(thread(0))
    },
    done: (ctx): void => void (ctx.state.isDone = true),
    read: ctx => [environmentOf(ctx).thread, ctx.state.isDone],
  },
})

test.each([1_000, 60_000])(
  "a sharded key with %i ms of pending ctx.pipe work can move, reports no failure, and gets the pipe's result",
  ms =>
    simulate(1, async sim => {
      const failures: unknown[] = []
      sim.on('moveFailed', failure => failures.push(failure))
      const key = (await sim.spawn(sharded(wanderer))).at('first')
      expect(await key.ask.read()).not.toEqual([0, false])
      work = sim.sleep(ms)
      await key.ask.go()
      await sim.sleep(ms + 5_000)
      expect([failures, await key.ask.read()]).toEqual([[], [0, true]])
    }),
)
