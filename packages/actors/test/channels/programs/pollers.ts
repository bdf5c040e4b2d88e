// Goroutines that use `tryReceive` where it must not miss.
import { type Channel, goroutine, type Receiver, type Sender } from '@troupe/actors'

/** Keeps an end until `done` is closed. On another node, that keeps the buffer out of shared memory. */
export const keepEnd = goroutine(
  import.meta,
  'keepEnd',
  async (_, end: Channel<any>, ready: Sender<true>, done: Receiver<never>) => {
    await ready.send(true)
    await done.receive()
    return end !== undefined
  },
)

/** Takes `count` values, each with one try unless it is a `receiveEach`th. A miss gives undefined. */
export const take = goroutine(
  import.meta,
  'take',
  async (ctx, from: Receiver<number>, count: number, plan: { pauseEach?: number; receiveEach?: number }) => {
    const values: (number | undefined)[] = []
    for (let n = 1; n <= count; n++) {
      values.push((n % (plan.receiveEach ?? Infinity) === 0 ? await from.receive() : from.tryReceive())?.value)
      if (n % (plan.pauseEach ?? Infinity) === 0) await ctx.sleep(0)
    }
    return values
  },
)

export const receiveThenTry = goroutine(
  import.meta,
  'receiveThenTry',
  async (_, from: Receiver<number>, count: number) => {
    const values: (number | undefined)[] = []
    for (let n = 0; n < count; n++) values.push((await from.receive()).value)
    const pending = from.receive()
    const tried = from.tryReceive()
    return [...values, (await pending).value, tried?.value]
  },
)

/** Sends `count` values, and then takes them and tries once more. */
export const echo = goroutine(
  import.meta,
  'echo',
  async (_, channel: Channel<number>, count: number, call: 'send' | 'trySend') => {
    for (let n = 0; n < count; n++) await channel[call](n)
    return Array.from({ length: count + 1 }, () => channel.tryReceive()?.value)
  },
)

/** Passes values on among `channels` for `ms`, and returns how many. */
export const juggle = goroutine(import.meta, 'juggle', async (ctx, channels: Channel<number>[], ms: number) => {
  let passed = 0
  for (const until = ctx.now() + ms; ctx.now() < until; await ctx.sleep(0)) {
    for (const [index, channel] of channels.entries()) {
      const got = channel.tryReceive()
      if (got === undefined) continue
      await channels[(index + 1) % channels.length]!.send(got.value!)
      passed++
    }
  }
  return passed
})
