// Parses and sums up a stream of NDJSON, without worker threads.
import { finish } from './program.ts'
import { add, batches, rowsOf, summary } from './ndjson.work.ts'

for await (const lines of batches()) add(rowsOf(lines))
finish(summary())
