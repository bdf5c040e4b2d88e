import { sharded } from '@troupe/ring'
import { startNode, system } from './cluster.ts'
import { isPrime, tally } from './tally.ts'

const byLastDigit = await system.spawn(sharded(tally))
const count = async (from: number, to: number) => {
  for (let n = from; n < to; n++) if (isPrime(n)) await byLastDigit.at(`${n % 10}`).ask.add(1)
}

await count(0, 500)
await startNode('b') // takes over a share of the keys
await count(500, 1_000)
for (const digit of ['1', '3', '7', '9']) console.log(`${await byLastDigit.at(digit).ask.read()} end in ${digit}`)
process.exit()

/* prints
40 end in 1
42 end in 3
46 end in 7
38 end in 9
*/
