// A home needs a round trip to choose a select on another node. Waiters that need none must not starve it.
import { type Channel, goroutine, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const use = (channel: Channel<number>, sends: boolean, options?: { deadline: number }): Promise<unknown> =>
  sends ? channel.send(0, options) : channel.receive(options)

export const once = goroutine(import.meta, 'remoteSelects.once', async (_ctx, to: Channel<number>, sends: boolean) => {
  await use(to, sends, { deadline: 2_000 })
  return 'served'
})
export const loop = goroutine(
  import.meta,
  'remoteSelects.loop',
  async (ctx, channel: Channel<number>, sends: boolean, pauseMs: number) => {
    for (;;) {
      await use(channel, sends)
      if (pauseMs > 0) await ctx.sleep(pauseMs)
    }
  },
)

test.each([0, 2].flatMap(capacity => [true, false].map(sends => ({ capacity, sends }))))(
  'a wait with a deadline on another node is served beside a local rival: %j',
  async ({ capacity, sends }) => {
    await simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const channel = a.channel<number>({ capacity })
        a.go(loop(channel, sends, 0))
        a.go(loop(channel, !sends, 70))
        expect(await a.go(once(channel, sends), { on: node('b') }).done).toBe('served')
      },
      { nodes: 2, threads: 0 },
    )
  },
)
