// The worker pool with a quit channel: each worker selects between the next job and that channel.
import { availableParallelism } from 'node:os'
import { createSystem, goroutine, type Receiver, select, type Sender } from '@troupe/actors'
import { CAPACITY, type Job, jobOf, type Load, readLoad, type Result, work } from './work.ts'

export const feed = goroutine(import.meta, 'feed', async (_ctx, load: Load, jobs: Sender<Job>) => {
  for (let id = 0; id < load.count; id++) await jobs.send(jobOf(id, load))
  jobs.close()
})
export const worker = goroutine(
  import.meta,
  'worker',
  async (_ctx, jobs: Receiver<Job>, results: Sender<Result>, quit: Receiver<never>) => {
    while (true) {
      const got = await select({ job: jobs.receiving(), quit: quit.receiving() })
      if (got.case === 'quit' || got.done) return
      await results.send(work(got.value))
    }
  },
)

const system = await createSystem()
const jobs = system.channel<Job>({ capacity: CAPACITY })
const results = system.channel<Result>({ capacity: CAPACITY })
const quit = system.channel<never>()
const workers = Array.from({ length: availableParallelism() }, () => worker(jobs, results, quit))
system.goAll([feed(readLoad(), jobs), ...workers]).then(
  () => results.close(),
  error => results.fail(error),
)

let sum = 0
for await (const { score } of results) sum += score
console.log(sum)
await system.close()
