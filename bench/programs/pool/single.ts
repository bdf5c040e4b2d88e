// The pool's jobs, without worker threads.
import { jobOf, readLoad, work } from './work.ts'

const load = readLoad()
let sum = 0
for (let id = 0; id < load.count; id++) sum += work(jobOf(id, load)).score
console.log(sum)
