// The process of crashes.processes.long.test.ts. It finishes the run in which the process before it was killed, and prints
// the outcome. Then it starts run number n, and kills itself at the n-th point of that.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createSystem } from '@troupe/actors'
import type { StoreDescription } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { crashAt } from './crash-points.ts'
import { trip } from './trip.ts'

const [store, folder, n] = JSON.parse(process.argv[2]!) as [StoreDescription, string, number]
await using system = await createSystem({ threads: 1, store })
const trips = await system.spawn(sharded(trip, { shards: 1 }))

/** What a caller does, and repeats after a crash. */
async function travel(key: number): Promise<void> {
  const [run, world] = [trips.at(String(key)).with({ deadline: 30_000 }), join(folder, String(key))]
  mkdirSync(world, { recursive: true })
  await run.ask.start(world)
  await run.with({ idempotencyKey: 'forecast' }).ask.signal('weather', 'rain')
  const outcome = await run.ask.result().catch(({ code, data }: { code: string; data: unknown }) => ({ code, data }))
  crashAt(0)
  console.log(JSON.stringify({ outcome, status: (await run.ask.status()).status }))
}

await travel(n - 1)
crashAt(n)
await travel(n)
