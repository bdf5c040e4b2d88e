import { availableParallelism } from 'node:os'
import { createSystem, goroutine, type Receiver, type Ref, type Sender } from '@troupe/actors'
import { isPrime, tally } from './tally.ts'

export const split = goroutine(import.meta, 'split', async (_ctx, starts: Sender<number>) => {
  for (let start = 0; start < 1_000_000; start += 10_000) await starts.send(start)
  starts.close()
})
export const search = goroutine(
  import.meta,
  'search',
  async (_ctx, starts: Receiver<number>, primes: Ref<typeof tally>) => {
    for await (const start of starts) {
      const numbers = Array.from({ length: 10_000 }, (_, n) => start + n)
      await primes.ask.add(numbers.filter(isPrime).length)
    }
  },
)

const threads = availableParallelism()
const system = await createSystem({ threads })
const primes = await system.spawn(tally)
const starts = system.channel<number>({ capacity: 8 })
await system.goAll([split(starts), ...Array.from({ length: threads }, () => search(starts, primes))])
console.log(await primes.ask.read())
await system.close()

/* prints
78498
*/
