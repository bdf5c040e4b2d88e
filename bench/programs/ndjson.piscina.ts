// Parses and sums up a stream of NDJSON, with Piscina.
import { Readable } from 'node:stream'
import { Piscina } from 'piscina'
import { cores, finish } from './program.ts'
import { add, batches, summary } from './ndjson.work.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./ndjson.work.ts'),
  name: 'rowsOf',
  minThreads: cores,
  maxThreads: cores,
})
for await (const rows of Readable.from(batches()).map(lines => pool.run(lines), { concurrency: 16 })) add(rows)
finish(summary())
await pool.destroy()
