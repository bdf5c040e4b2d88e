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

/** Blocks until `parties` threads have called this with the same `gate`. */
function meet(gate: Int32Array, parties: number): void {
  Atomics.add(gate, 0, 1)
  while (Atomics.load(gate, 0) < parties) Atomics.wait(gate, 1, 0, 1)
}

/** Makes a channel whose home is on this goroutine's thread. */
export const makeChannel = goroutine(import.meta, 'makeChannel', async (ctx, capacity: number) =>
  ctx.channel<number>({ capacity }),
)

/** Takes `count` values without a pause, while another goroutine with the same `gate` does so too. */
export const takeTogether = goroutine(
  import.meta,
  'takeTogether',
  async (ctx, from: Receiver<number>, count: number, gate: Int32Array) => {
    await ctx.sleep(20)
    meet(gate, 2)
    return Array.from({ length: count }, () => from.tryReceive()?.value)
  },
)

/** Takes one value, lets the home see that, and takes the rest without a pause. Returns their sizes. */
export const takeSizes = goroutine(import.meta, 'takeSizes', async (ctx, from: Receiver<string>, count: number) => {
  const first = from.tryReceive()?.value
  await ctx.sleep(0)
  return [first, ...Array.from({ length: count - 1 }, () => from.tryReceive()?.value)].map(value => value?.length)
})
