// A node with a `dataDir`. Its second start finds what the first one stored, and so does a start from a backup.
//
// The folder's path has a space, and more than the 260 characters that Windows allows by default. The available groups
// have names that Windows cannot tell apart, or does not allow, as names of files.
import { join } from 'node:path'
import { behavior, createSystem } from '@troupe/actors'
import { openStore } from '@troupe/actors/hosting'
import { backup, replicated } from '@troupe/paxos'
import { available } from '@troupe/ring'
import { counter as mergingCounter, mergeable } from '@troupe/ring/mergeable'
import { counter } from './counter.js'

export const votes = behavior(import.meta, {
  name: 'votes',
  state: () => mergeable({ count: mergingCounter() }),
  handlers: { add: (ctx, by) => ctx.state.count.add(by) },
})

const GROUPS = ['votes', 'Votes', 'con', 'a*b.']
const folder = join('my data', 'x'.repeat(130), 'y'.repeat(130))

async function start(dataDir, during = async () => {}) {
  const node = { name: 'a', cluster: `outside-${process.pid}`, within: 60_000 }
  const system = await createSystem({ threads: 1, dataDir, node })
  const counts = [await (await system.spawn(replicated(counter, { replicas: 1 }))).ask.add(1)]
  for (const [index, name] of GROUPS.entries())
    counts.push(await (await system.spawn(available(votes, { name }))).ask.add(index + 1))
  console.log(counts.join(' '))
  await during(system)
  await system.close()
}

// other threads load this file up to its first createSystem
await start(folder, system => backup(system, 'backup'))
await start(folder, () => openStore(join(folder, 'replicas')).catch(error => console.log(error.code)))
await start(join('backup', 'a'))
