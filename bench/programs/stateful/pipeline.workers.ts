// By hand: batches of lines go to two workers, with at most four under way to each.
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import { offer } from './member.ts'
import { add, batchesOf, digest, type Hit, parse, type Totals } from './pipeline.work.ts'

async function run(file: string): Promise<string> {
  const totals: Totals = new Map()
  const batches = batchesOf(file)
  async function useWorker(): Promise<void> {
    const worker = new Worker(import.meta.filename)
    const waiting: ((hits: Hit[]) => void)[] = []
    worker.on('message', hits => waiting.shift()!(hits))
    async function feed(): Promise<void> {
      for await (const lines of batches) {
        worker.postMessage(lines)
        for (const hit of await new Promise<Hit[]>(resolve => waiting.push(resolve))) add(totals, hit)
      }
    }
    await Promise.all(Array.from({ length: 4 }, feed))
    await worker.terminate()
  }
  await Promise.all([useWorker(), useWorker()])
  return digest(totals)
}

if (isMainThread) offer({ run })
else parentPort!.on('message', (lines: string[]) => parentPort!.postMessage(lines.map(parse)))
