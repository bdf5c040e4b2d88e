// Searches a large table in shared memory, with Piscina.
import { Piscina } from 'piscina'
import { cores, each, finish, size } from './program.ts'
import { add, loadTable, requests, total } from './table.work.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./table.piscina-worker.ts'),
  name: 'work',
  workerData: loadTable(),
  minThreads: cores,
  maxThreads: cores,
})
await each(requests(size), 64, async addresses => add(await pool.run(addresses)))
finish(total())
await pool.destroy()
