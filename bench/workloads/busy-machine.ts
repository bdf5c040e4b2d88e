// A machine that has other work: for each core, a thread that computes until the trial's process ends.
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'

export async function occupyAllCores(): Promise<void> {
  const workers = Array.from({ length: availableParallelism() }, () => new Worker('for (;;);', { eval: true }))
  await Promise.all(workers.map(worker => once(worker, 'online')))
}
