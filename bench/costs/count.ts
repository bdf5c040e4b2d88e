// `count.ts OPERATION FOLDER` prints the `Count` of one operation as JSON. main.ts starts it, once for each operation.
//
// Invariant: a figure is the least of several passes, as a busy machine only adds timers and smaller batches to it.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { thread } from '@troupe/actors'
import { postgresUrl } from '../peers/postgres.ts'
import { type Cost, MEASURES } from './budget.ts'
import { callMeter, runMeter } from './call-meter.ts'
import { DatabaseMeter } from './database-meter.ts'

export interface Count {
  readonly cost: Cost
  /** The calls of each function for one operation, the most frequent first. */
  readonly functions: [name: string, calls: number][]
}

const PASSES = 5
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

const passes: Cost[] = []
let byFunction = new Map<string, number>()
for (let n = 0; n < PASSES; n++) {
  await database?.reset()
  await readCalls()
  syncs = frames = 0
  await pass()
  byFunction = await readCalls()
  const calls = byFunction.values().reduce((sum, each) => sum + each)
  if (countsFrames && frames === 0) throw new Error(`no function '${POSTS_FRAME}' has posted a frame`)
  if (n > 0) passes.push({ calls, frames, syncs, ...(await database?.read()) }) // the first pass fills caches
}

const cost: Cost = {}
for (const measure of MEASURES) cost[measure] = Math.min(...passes.map(each => each[measure] ?? 0)) / count
if (database !== undefined) {
  await system.close()
  cost.syncs = (await database.close()) / (PASSES * count)
}
const frequent = [...byFunction].toSorted((a, b) => b[1] - a[1]).slice(0, LISTED_FUNCTIONS)
console.log(JSON.stringify({ cost, functions: frequent.map(([name, calls]) => [name, calls / count]) } satisfies Count))
process.exit()
