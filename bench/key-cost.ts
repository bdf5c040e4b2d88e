// What a key of `sharded(replicated(…, { replicas: 1 }))` costs: `node --expose-gc bench/key-cost.ts [keys]`.
//
// It reads each key once, 100 at a time, without host threads, so that one heap has everything. Memory is measured after
// a full collection. Times are processor times, so other programs on the machine change them little.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { get: ctx => ctx.state.count },
  options: { get: { readonly: true } },
})
const AT_ONCE = 100
const [SETTLE_MS, REST_MS] = [45_000, 15_000]

function measure(): { readonly cpuMs: number; readonly heap: number; readonly rss: number } {
  const { user, system } = process.cpuUsage()
  const { heapUsed, rss } = process.memoryUsage()
  return { cpuMs: (user + system) / 1_000, heap: heapUsed, rss }
}

const keys = Number(process.argv[2] ?? 6_000)
const dataDir = mkdtempSync(join(tmpdir(), 'key-cost-'))
const system = await createSystem({ threads: 0, dataDir, node: { name: 'main', cluster: `key-cost-${process.pid}` } })
const counters = await system.spawn(sharded(replicated(counter, { replicas: 1 })))
const read = (key: number): Promise<number> => counters.at(String(key)).with({ deadline: 60_000 }).ask.get()

await read(-1)
gc!()
const start = measure()
for (let from = 0; from < keys; from += AT_ONCE)
  await Promise.all(Array.from({ length: AT_ONCE }, (_, at) => read(from + at)))
const opened = measure()
await sleep(SETTLE_MS)
gc!()
const settled = measure()
await sleep(REST_MS)
const rested = measure()
await system.close()
rmSync(dataDir, { recursive: true })

console.table({
  'ms of processor to create a key': ((opened.cpuMs - start.cpuMs) / keys).toFixed(1),
  'KiB of heap a key': ((settled.heap - start.heap) / keys / 1_024).toFixed(0),
  'KiB resident a key': ((settled.rss - start.rss) / keys / 1_024).toFixed(0),
  '% of a core for 1,000 keys at rest': ((((rested.cpuMs - settled.cpuMs) / REST_MS) * 100 * 1_000) / keys).toFixed(1),
})
