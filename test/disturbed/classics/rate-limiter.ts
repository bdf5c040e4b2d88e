// Go's bursty rate limiter: a ticker drops tokens into a buffered channel, and each request takes one.
import { behavior, type Channel, goroutine, type Receiver, type Sender, type System } from '@troupe/actors'

const BURST = 3
const TICK_MS = 20

const limiter = behavior(import.meta, {
  name: 'limiter',
  state: () => ({ tokens: null as Channel<number> | null, issued: 0 }),
  async started(ctx, why) {
    if (why !== 'spawned') return
    const tokens = (ctx.state.tokens = ctx.channel<number>({ capacity: BURST }))
    while (ctx.state.issued < BURST) await tokens.send(++ctx.state.issued)
    ctx.every(TICK_MS, 'tick')
  },
  handlers: {
    tokens: ctx => ctx.state.tokens!.receiver,
    tick({ state }) {
      if (state.tokens!.trySend(state.issued + 1)) state.issued++
    },
  },
})

const requests = goroutine(import.meta, 'requests', async (_ctx, tokens: Receiver<number>, served: Sender<number>) => {
  for (let request = 0; request < 4; request++) await served.send((await tokens.receive()).value!)
})
const clock = goroutine(import.meta, 'clock', async ctx => ctx.now())

export async function rateLimiter(system: System): Promise<{ tokens: number[]; isWithinRate: boolean }> {
  const start = await system.go(clock()).done
  const bucket = await system.spawn(limiter)
  const served = system.channel<number>({ capacity: 8 })
  const source = await bucket.ask.tokens()
  await Promise.all([1, 2].map(() => system.go(requests(source, served)).done))
  const elapsed = (await system.go(clock()).done) - start
  served.close()
  await bucket.stop()
  const tokens = (await Array.fromAsync(served)).toSorted((a, b) => a - b)
  return { tokens, isWithinRate: tokens.length <= BURST + (elapsed + 1) / TICK_MS }
}
