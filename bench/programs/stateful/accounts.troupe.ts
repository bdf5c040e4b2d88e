// A node that takes locks from one lock server in memory, which the first node hosts.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { workUnder } from './accounts.work.ts'
import { nodeOptions, settings } from './member.ts'

const system = await createSystem({ node: nodeOptions() })
if (settings.index === 0) await system.spawn(lockServer, undefined, { name: 'locks' })
while ((await system.lookup(lockServer, 'locks')) === undefined) await sleep(20)
const locks = (await system.lookup(lockServer, 'locks'))!
workUnder((name, work) => mutex(locks, name).using(work))
