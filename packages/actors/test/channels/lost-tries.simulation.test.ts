// The loss of a thread must not cost the values that the surviving threads have sent with `trySend`.
import { goroutine, type Receiver, type Sender, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const produce = goroutine(import.meta, 'lostTries.produce', async (ctx, out: Sender<number>, id: number) => {
  let sent = 0
  try {
    for (; ; await ctx.sleep(1)) if (out.trySend(id)) sent++
  } catch {
    return sent
  }
})
const consume = goroutine(import.meta, 'lostTries.consume', async (_ctx, from: Receiver<number>, polls: boolean) => {
  const first = polls ? from.tryReceive()?.value : undefined // A poll brings the home to this thread.
  return [first, ...(await Array.fromAsync(from))].filter(id => id === 1).length
})

test.each([
  ['an idle', 'before the close'],
  ['a sending', 'before the close'],
  ['a sending', 'during the close'],
  ['a sending', 'before the home moves'],
])('a close keeps the accepted values if %s thread is lost %s', async (kind, when) => {
  for (let seed = 1; seed <= Number(process.env['SEEDS'] ?? 16); seed++)
    await simulate(
      seed,
      async sim => {
        sim.on('deadLetter', () => {})
        sim.on('threadLost', () => {})
        const channel = sim.channel<number>({ capacity: 1024 })
        const producer = sim.go(produce(channel, 1), { on: thread(1) })
        if (kind === 'a sending') sim.go(produce(channel, 2), { on: thread(2) })
        await sim.sleep(40)
        if (when === 'during the close') channel.close()
        sim.loseThread(2)
        const moves = when === 'before the home moves'
        const consumer = sim.go(consume(channel, moves), { on: thread(moves ? 3 : 0) })
        await sim.sleep(seed % (moves ? 24 : 4))
        if (!channel.closed) channel.close()
        expect(await consumer.done).toBe(await producer.done)
      },
      { threads: 3, latency: 5 },
    )
})
