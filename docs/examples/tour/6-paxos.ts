import { replicas, replicated } from '@troupe/paxos'
import { startNode, system } from './cluster.ts'
import { tally } from './tally.ts'

await Promise.all([startNode('b'), startNode('c')])
const primes = await system.spawn(replicated(tally, { durable: false }))
console.log(await primes.ask.add(25))
const { voters } = await replicas(primes).inspect()
console.log(`on ${voters.length} replicas`)
process.exit()

/* prints
25
on 3 replicas
*/
