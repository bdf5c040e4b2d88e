// The worker pool with the main program as its feeder.
import { availableParallelism } from 'node:os'
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { CAPACITY, type Job, jobOf, readLoad, type Result, work } from './work.ts'

export const worker = goroutine(import.meta, 'worker', async (_ctx, jobs: Receiver<Job>, results: Sender<Result>) => {
  for await (const job of jobs) await results.send(work(job))
})

const system = await createSystem()
const jobs = system.channel<Job>({ capacity: CAPACITY })
const results = system.channel<Result>({ capacity: CAPACITY })
const workers = Array.from({ length: availableParallelism() }, () => worker(jobs, results))
system.goAll(workers).then(
  () => results.close(),
  error => results.fail(error),
)

async function feed(): Promise<void> {
  const load = readLoad()
  for (let id = 0; id < load.count; id++) await jobs.send(jobOf(id, load))
  jobs.close()
}
let sum = 0
async function collect(): Promise<void> {
  for await (const { score } of results) sum += score
}
await Promise.all([feed(), collect()])
console.log(sum)
await system.close()
