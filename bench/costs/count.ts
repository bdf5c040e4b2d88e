// `count.ts OPERATION FOLDER` prints the `Count` of one operation as JSON. main.ts starts it, once for each operation.
//
// A figure is the least of several passes, as a busy machine makes batches smaller. What an idle system does in the time of
// a pass is subtracted: otherwise heartbeats and polls would make an operation cost more on a slower machine.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { thread } from '@troupe/actors'
import { postgresUrl } from '../peers/postgres.ts'
import { type Cost, type Measure, MEASURES } from './budget.ts'
import { callMeter, runMeter } from './call-meter.ts'
import { DatabaseMeter } from './database-meter.ts'

export interface Count {
  readonly cost: Cost
  /** The calls of each function for one operation, the most frequent first. */
  readonly functions: [name: string, calls: number][]
}

const PASSES = 5
const IDLE_MS = 500
/** What heartbeats and the store's polls add to. */
const TIMER_MEASURES: readonly Measure[] = ['calls', 'roundTrips', 'statements']
const LISTED_FUNCTIONS = 60
/** The method of `Outbound` that posts each frame of a channel. */
const POSTS_FRAME = 'channel'

// With one core, threads do not spin while they wait for each other, which would count as work.
os.availableParallelism = () => 1
let syncs = 0
for (const name of ['fdatasync', 'fdatasyncSync'] as const) {
  const sync = fs[name] as (...args: unknown[]) => void
  Object.assign(fs, { [name]: (...args: unknown[]) => (syncs++, sync(...args)) })
}
syncBuiltinESMExports()
// The built packages take these functions out of `fs` as they load.
const { OPERATIONS, systemFor } = await import('./operations.ts')

const operation = OPERATIONS[process.argv[2]!]!
const { count, threads = 0, usesDatabase, usesRun, countsFrames } = operation
const system = await systemFor(operation)
const pass = await operation.prepare(system, process.argv[3]!)
const database = usesDatabase ? await DatabaseMeter.open(await postgresUrl()) : undefined
const meters = await Promise.all(
  Array.from({ length: threads + 1 }, (_, n) => system.spawn(callMeter, undefined, { on: thread(n) })),
)

let frames = 0
async function readCalls(): Promise<Map<string, number>> {
  const byFunction = new Map<string, number>()
  const reads = [...meters.map(meter => meter.ask.read()), ...(usesRun ? [system.run(runMeter)] : [])]
  for (const [meter, json] of (await Promise.all(reads)).entries()) {
    for (const [name, calls] of JSON.parse(json) as Count['functions']) {
      byFunction.set(name, (byFunction.get(name) ?? 0) + calls)
      if (countsFrames && meter > 0 && name === POSTS_FRAME) frames += calls
    }
  }
  return byFunction
}

interface Sample {
  readonly cost: Cost
  readonly elapsed: number
  readonly byFunction: Map<string, number>
}

async function sample(work: () => Promise<unknown>): Promise<Sample> {
  await database?.reset()
  await readCalls()
  syncs = frames = 0
  const start = performance.now()
  await work()
  const elapsed = performance.now() - start
  const byFunction = await readCalls()
  const calls = byFunction.values().reduce((sum, each) => sum + each)
  return { cost: { calls, frames, syncs, ...(await database?.read()) }, elapsed, byFunction }
}

await sample(pass) // fills caches
const passes: Sample[] = []
while (passes.length < PASSES - 1) passes.push(await sample(pass))
if (countsFrames && frames === 0) throw new Error(`no function '${POSTS_FRAME}' has posted a frame`)
// The lesser of two counts, as the aftermath of the last pass falls into the first.
const idle = [await sample(() => sleep(IDLE_MS)), await sample(() => sleep(IDLE_MS))]

const cost: Cost = {}
for (const measure of MEASURES) {
  const idleRates = idle.map(each => (each.cost[measure] ?? 0) / each.elapsed)
  const perMs = TIMER_MEASURES.includes(measure) ? Math.min(...idleRates) : 0
  cost[measure] = Math.min(...passes.map(each => (each.cost[measure] ?? 0) - perMs * each.elapsed)) / count
}
if (database !== undefined) {
  await system.close()
  cost.syncs = (await database.close()) / (PASSES * count)
}
const frequent = [...passes.at(-1)!.byFunction].toSorted((a, b) => b[1] - a[1]).slice(0, LISTED_FUNCTIONS)
console.log(JSON.stringify({ cost, functions: frequent.map(([name, calls]) => [name, calls / count]) } satisfies Count))
process.exit()
