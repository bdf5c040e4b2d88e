// The worker pool of ../troupe.ts, with strings as jobs and objects of many keys as results.
import { availableParallelism } from 'node:os'
import { createSystem, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { CAPACITY, readLoad } from '../work.ts'
import { countWords, type Page, pageOf, scoreOf, type WordCounts } from './work.ts'

export const feed = goroutine(import.meta, 'feed', async (_ctx, count: number, pages: Sender<Page>) => {
  for (let id = 0; id < count; id++) await pages.send(pageOf(id))
  pages.close()
})
export const worker = goroutine(
  import.meta,
  'worker',
  async (_ctx, pages: Receiver<Page>, results: Sender<WordCounts>) => {
    for await (const page of pages) await results.send(countWords(page))
  },
)

const system = await createSystem()
const pages = system.channel<Page>({ capacity: CAPACITY })
const results = system.channel<WordCounts>({ capacity: CAPACITY })
const workers = Array.from({ length: availableParallelism() }, () => worker(pages, results))
system.goAll([feed(readLoad().count, pages), ...workers]).then(
  () => results.close(),
  error => results.fail(error),
)

let sum = 0
for await (const result of results) sum += scoreOf(result)
console.log(sum)
await system.close()
