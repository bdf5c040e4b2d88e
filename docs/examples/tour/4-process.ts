import { node } from '@troupe/actors'
import { startNode, system } from './cluster.ts'
import { tally } from './tally.ts'

await startNode('b')
const primes = await system.spawn(tally, undefined, { on: node('a') })
primes.tell.add(25)
await primes.move(node('b'))
console.log(await primes.ask.read())
process.exit()

/* prints
25
*/
