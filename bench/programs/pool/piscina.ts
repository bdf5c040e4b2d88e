// The pool's jobs on Piscina, with a thread for each core.
import { availableParallelism } from 'node:os'
import { Piscina } from 'piscina'
import { CAPACITY, type Job, jobOf, readLoad, type Result } from './work.ts'

const [load, threads] = [readLoad(), availableParallelism()]
const pool = new Piscina<Job, Result>({
  filename: import.meta.resolve('./work.ts'),
  name: 'work',
  minThreads: threads,
  maxThreads: threads,
})
let [sum, next] = [0, 0]
async function call(): Promise<void> {
  while (next < load.count) {
    const { score } = await pool.run(jobOf(next++, load))
    sum += score
  }
}
await Promise.all(Array.from({ length: CAPACITY }, call))
console.log(sum)
await pool.destroy()
