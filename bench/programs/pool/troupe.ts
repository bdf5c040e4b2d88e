// Go's worker pool, as the guide to channels writes it: one goroutine feeds a worker for each core.
import { availableParallelism } from 'node:os'
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { CAPACITY, type Job, jobOf, type Load, readLoad, type Result, work } from './work.ts'

export const feed = goroutine(import.meta, 'feed', async (_ctx, load: Load, jobs: Sender<Job>) => {
  for (let id = 0; id < load.count; id++) await jobs.send(jobOf(id, load))
  jobs.close()
})
export const worker = goroutine(import.meta, 'worker', async (_ctx, jobs: Receiver<Job>, results: Sender<Result>) => {
  for await (const job of jobs) await results.send(work(job))
})

const system = await createSystem()
const jobs = system.channel<Job>({ capacity: CAPACITY })
const results = system.channel<Result>({ capacity: CAPACITY })
const workers = Array.from({ length: availableParallelism() }, () => worker(jobs, results))
system.goAll([feed(readLoad(), jobs), ...workers]).then(
  () => results.close(),
  error => results.fail(error),
)

let sum = 0
for await (const { score } of results) sum += score
console.log(sum)
await system.close()
