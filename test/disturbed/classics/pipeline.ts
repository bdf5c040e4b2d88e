// Go's pipeline, and its prime sieve. An actor starts the stages, and hands out the last channel.
import { behavior, goroutine, type Receiver, type Sender, type System } from '@troupe/actors'

const generate = goroutine(import.meta, 'generate', async (ctx, from: number, to: number, out: Sender<number>) => {
  for (let n = from; n <= to; n++) {
    await out.send(n)
    await ctx.sleep(2)
  }
  out.close()
})
const square = goroutine(import.meta, 'square', async (_ctx, numbers: Receiver<number>, out: Sender<number>) => {
  for await (const n of numbers) await out.send(n * n)
  out.close()
})
const filter = goroutine(
  import.meta,
  'filter',
  async (_ctx, prime: number, numbers: Receiver<number>, out: Sender<number>) => {
    for await (const n of numbers) if (n % prime !== 0) await out.send(n)
    out.close()
  },
)

const stages = behavior(import.meta, {
  name: 'stages',
  state: () => null,
  handlers: {
    range(ctx, from: number, to: number) {
      const out = ctx.channel<number>()
      ctx.go(generate(from, to, out))
      return out.receiver
    },
    squares(ctx, numbers: Receiver<number>) {
      const out = ctx.channel<number>({ capacity: 2 })
      ctx.go(square(numbers, out))
      return out.receiver
    },
    without(ctx, prime: number, numbers: Receiver<number>) {
      const out = ctx.channel<number>()
      ctx.go(filter(prime, numbers, out))
      return out.receiver
    },
  },
})

export async function pipeline(system: System): Promise<number[]> {
  const [first, second] = [await system.spawn(stages), await system.spawn(stages)]
  const squares = await second.ask.squares(await first.ask.range(1, 8))
  return await Array.fromAsync(await first.ask.squares(squares))
}

export async function sieve(system: System): Promise<number[]> {
  const factory = await system.spawn(stages)
  const primes: number[] = []
  for (let numbers = await factory.ask.range(2, 15); ;) {
    const { value: prime, done } = await numbers.receive()
    if (done) return primes
    primes.push(prime)
    numbers = await factory.ask.without(prime, numbers)
  }
}
