import { createSystem } from '@troupe/actors'
import { isPrime, tally } from './tally.ts'

const system = await createSystem()
const primes = await system.spawn(tally)
for (let n = 0; n < 100; n++) if (isPrime(n)) primes.tell.add(1)
console.log(await primes.ask.read())
await system.close()

/* prints
25
*/
