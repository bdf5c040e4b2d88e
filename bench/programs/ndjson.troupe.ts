// Parses and sums up a stream of NDJSON, with Troupe.
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { cores, finish } from './program.ts'
import { add, batches, type Row, rowsOf, summary } from './ndjson.work.ts'

export const read = goroutine(import.meta, 'read', async (_ctx, to: Sender<string[]>) => {
  for await (const lines of batches()) await to.send(lines)
  to.close()
})
export const parse = goroutine(import.meta, 'parse', async (_ctx, from: Receiver<string[]>, to: Sender<Row[]>) => {
  for await (const lines of from) await to.send(rowsOf(lines))
})

const system = await createSystem({ threads: cores })
const [lines, rows] = [system.channel<string[]>({ capacity: 16 }), system.channel<Row[]>({ capacity: 16 })]
system.goAll([read(lines), ...Array.from({ length: cores }, () => parse(lines, rows))]).then(
  () => rows.close(),
  error => rows.fail(error),
)
for await (const some of rows) add(some)
finish(summary())
await system.close()
