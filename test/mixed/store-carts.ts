// Fills a data folder with replicated actors, and ends in order or by SIGKILL: node store-carts.ts FOLDER close|kill
//
// Invariant: it uses only what every release has.
import { createSystem } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { cart, visits } from './stored-carts.ts'

const HOUR_MS = 3_600_000
const [dataDir, end] = process.argv.slice(2) as [string, string]
const system = await createSystem({
  threads: 0,
  dataDir,
  node: { name: 'main', cluster: `carts-${process.pid}`, within: 60_000 },
})
const carts = await system.spawn(sharded(replicated(cart, { replicas: 1 }), { shards: 2 }))
const patient = { deadline: 60_000 }
for (const key of ['ann', "b/ob's 🛒", 'cyd'])
  await Promise.all(
    ['lamp', 'desk'].map((item, at) =>
      carts
        .at(key)
        .with(patient)
        .ask.add(item, 10n ** BigInt(20 * at)),
    ),
  )
await carts.at('ann').with(patient).ask.expireIn(HOUR_MS, 'lamp')
await carts
  .at('cyd')
  .with(patient)
  .ask.tickEvery(24 * HOUR_MS)
const total = await system.spawn(replicated(visits, { replicas: 1 }), 40)
await total.with(patient).ask.add(2)
if (end === 'kill') process.kill(process.pid, 'SIGKILL')
await system.close()
