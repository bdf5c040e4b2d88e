// A close skips the stages of messages if the system is idle. It must not take messages in transit for idleness.
import { behavior, thread } from '@troupe/actors'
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

const SEEDS = 25
const HOPS = 12

test.each(['stay', 'stop', 'have moved'])('a close follows a tell through quick actors that %s', async kind => {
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
})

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
