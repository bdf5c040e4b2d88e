// Tuned like the version by hand: two threads, and the same batches.
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { offer } from './member.ts'
import { add, batchesOf, digest, type Hit, parse, type Totals } from './pipeline.work.ts'

export const reader = goroutine(import.meta, 'reader', async (_ctx, file: string, to: Sender<string[]>) => {
  for await (const lines of batchesOf(file)) await to.send(lines)
  to.close()
})
export const parser = goroutine(import.meta, 'parser', async (_ctx, from: Receiver<string[]>, to: Sender<Hit[]>) => {
  for await (const lines of from) await to.send(lines.map(parse))
})

const system = await createSystem({ threads: 2 })
offer({
  async run(file: string) {
    const lines = system.channel<string[]>({ capacity: 8 })
    const hits = system.channel<Hit[]>({ capacity: 8 })
    system.goAll([reader(file, lines), parser(lines, hits), parser(lines, hits)]).then(
      () => hits.close(),
      error => hits.fail(error),
    )
    const totals: Totals = new Map()
    for await (const batch of hits) for (const hit of batch) add(totals, hit)
    await system.close()
    return digest(totals)
  },
})
