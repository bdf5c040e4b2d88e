// As in Go, and as in the guide to channels: one record in each send.
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { offer, settings } from './member.ts'
import { add, digest, type Hit, linesOf, parse, type Totals } from './pipeline.work.ts'

export const reader = goroutine(import.meta, 'reader', async (_ctx, file: string, to: Sender<string>) => {
  for await (const line of linesOf(file)) await to.send(line)
  to.close()
})
export const parser = goroutine(import.meta, 'parser', async (_ctx, from: Receiver<string>, to: Sender<Hit>) => {
  for await (const line of from) await to.send(parse(line))
})

const system = await createSystem(settings.system)
offer({
  async run(file: string) {
    const lines = system.channel<string>({ capacity: 256 })
    const hits = system.channel<Hit>({ capacity: 256 })
    system.goAll([reader(file, lines), parser(lines, hits), parser(lines, hits)]).then(
      () => hits.close(),
      error => hits.fail(error),
    )
    const totals: Totals = new Map()
    for await (const hit of hits) add(totals, hit)
    await system.close()
    return digest(totals)
  },
})
