// A close skips the stages of messages if the system is idle. It must not take messages in transit for idleness.
import { behavior, goroutine, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

interface Relay {
  tell: { pass(rest: Relay[], stops: boolean): void }
}
let handled = 0
export const relay = behavior(import.meta, {
  name: 'relay',
  state: () => ({}),
  handlers: {
    pass(ctx, [next, ...rest]: Relay[], stops: boolean): void {
      handled++
      next?.tell.pass(rest, stops)
      if (stops) ctx.stop()
    },
  },
})

let jobSteps: string[] = []
const job = goroutine(import.meta, 'idleClose.job', async ctx => {
  jobSteps.push('begun')
  await ctx.sleep(100)
  jobSteps.push('ended')
})
export const scheduler = behavior(import.meta, {
  name: 'scheduler',
  state: () => ({}),
  handlers: {
    plan: (ctx, ms: number): void => void ctx.after(ms, 'start'),
    start: ctx => void ctx.go(job(), { localName: 'job', kind: 'job' }),
  },
})

const SEEDS = 25
const HOPS = 12

test.each(['stay', 'stop', 'have moved'])(
  'a close waits for a tell that is forwarded through a chain of fast actors that %s',
  async kind => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      await simulate(
        seed,
        async sim => {
          const relays = []
          for (let n = 0; n < HOPS; n++) relays.push(await sim.spawn(relay, undefined, { on: thread(1 + (n % 3)) }))
          if (kind === 'have moved') for (const [n, ref] of relays.entries()) await ref.move(thread(1 + ((n + 1) % 3)))
          handled = 0
          relays[0]!.tell.pass(relays.slice(1), kind === 'stop')
          await sim.close()
          expect(handled).toBe(HOPS)
        },
        { threads: 3 },
      )
    }
  },
)

test('an idle system closes in a few round trips', async () => {
  let totalMs = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    await simulate(
      seed,
      async sim => {
        await (await sim.spawn(relay, undefined, { on: thread(1) })).ask.pass([], false)
        const begun = sim.now()
        await sim.close()
        totalMs += sim.now() - begun
      },
      { threads: 3, latency: 1 },
    )
  }
  expect(totalMs / SEEDS).toBeLessThan(6)
})

test('a job whose timer is due while an idle system closes either runs to its end or does not begin', async () => {
  const outcomes = new Set<string>()
  for (let seed = 1; seed <= SEEDS; seed++) {
    jobSteps = []
    await simulate(
      seed,
      async sim => {
        await (await sim.spawn(scheduler, undefined, { on: thread(1) })).ask.plan(50)
        await sim.sleep(52 - seed / 2)
        await sim.close()
      },
      { threads: 3, latency: 1 },
    )
    outcomes.add(jobSteps.join())
  }
  expect([...outcomes].toSorted()).toEqual(['', 'begun,ended'])
})
