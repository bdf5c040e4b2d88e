// The worker pool on the npm package `multithreading`, whose channels are in shared memory.
//
// The channels carry only numbers here. Version 0.3.52 delivers wrong records and strings while both ends are busy.
import { availableParallelism } from 'node:os'
import { CAPACITY, readLoad } from './work.ts'

interface Sender<T> {
  send(value: T): Promise<void>
  clone(): Sender<T>
}
interface Receiver<T> extends AsyncIterable<T> {
  clone(): Receiver<T>
}
interface Multithreading {
  channel: <T>(capacity: number) => [Sender<T>, Receiver<T>]
  move: <Args extends unknown[]>(...args: Args) => Args
  spawn: <Args extends unknown[]>(args: Args, run: (...args: Args) => Promise<void>) => unknown
}
// The package is installed on demand, outside the workspace, so the trial passes its URL.
const { channel, move, spawn } = (await import(process.argv[3]!)) as Multithreading

const load = readLoad()
const [toJobs, jobs] = channel<number>(CAPACITY)
const [toResults, results] = channel<number>(CAPACITY)
for (let n = 0; n < availableParallelism(); n++)
  spawn(move(jobs.clone(), toResults.clone(), load), async (from, to, ownLoad) => {
    const { jobOf, work } = await import('./work.ts')
    for await (const id of from) await to.send(work(jobOf(id, ownLoad)).score)
  })

async function feed(): Promise<void> {
  for (let id = 0; id < load.count; id++) await toJobs.send(id)
}
let [sum, count] = [0, 0]
async function collect(): Promise<void> {
  for await (const score of results) {
    sum += score
    if (++count === load.count) return
  }
}
await Promise.all([feed(), collect()])
process.stdout.write(`${sum}\n`, () => process.exit(0))
