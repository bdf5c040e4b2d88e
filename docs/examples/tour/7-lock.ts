import { setTimeout as sleep } from 'node:timers/promises'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { startNode, system } from './cluster.ts'

await Promise.all([startNode('b'), startNode('c')])
const locks = await system.spawn(replicated(lockServer, { durable: false }))
const report = () =>
  mutex(locks, 'printer').using(async () => {
    console.log('a report begins')
    await sleep(100)
    console.log('and ends')
  })
await Promise.all([report(), report()])
process.exit()

/* prints
a report begins
and ends
a report begins
and ends
*/
