// The pipeline as one loop, without threads.
import { offer } from './member.ts'
import { add, digest, linesOf, parse, type Totals } from './pipeline.work.ts'

offer({
  async run(file: string) {
    const totals: Totals = new Map()
    for await (const line of linesOf(file)) add(totals, parse(line))
    return digest(totals)
  },
})
