import { createSystem, thread } from '@troupe/actors'
import { isPrime, tally } from './tally.ts'

const system = await createSystem({ threads: 2 })
const primes = await system.spawn(tally, undefined, { on: thread(1) })
for (let n = 0; n < 50; n++) if (isPrime(n)) primes.tell.add(1)
const moved = primes.move(thread(2))
for (let n = 50; n < 100; n++) if (isPrime(n)) primes.tell.add(1) // sent during the move
await moved
console.log(await primes.ask.read())
await system.close()

/* prints
25
*/
