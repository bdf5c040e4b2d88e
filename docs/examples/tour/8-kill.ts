import { once } from 'node:events'
import { node } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { startNode, system } from './cluster.ts'
import { tally } from './tally.ts'

system.on('nodeChanged', () => {}) // without a listener, Troupe prints a warning
const [b] = await Promise.all([startNode('b'), startNode('c')])
const everywhere = { durable: false, nodes: ['b', 'c', 'a'] } // the first leads
const locks = await system.spawn(replicated(lockServer, everywhere))
const primes = await system.spawn(replicated(tally, everywhere))
const plain = await system.spawn(tally, undefined, { on: node('b') })
await Promise.all([primes.ask.add(25), plain.ask.add(25)])

await mutex(locks, 'printer').using(async () => {
  b.kill('SIGKILL')
  await once(b, 'exit')
  console.log('plain:', await plain.ask.read().catch(() => 'lost'))
  console.log('replicated:', await primes.ask.read())
  console.log('lock:', (await mutex(locks, 'printer').tryAcquire()) ? 'free' : 'still held')
})
process.exit()

/* prints
plain: lost
replicated: 25
lock: still held
*/
