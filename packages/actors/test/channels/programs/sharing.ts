// Goroutines and actors that compete for their threads.
import { threadId } from 'node:worker_threads'
import { behavior, goroutine, type Receiver, type Sender } from '@troupe/actors'

/** Stands for a computation, and needs no free core. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

let longJobsInARow = 0
/** Does jobs of the given lengths. Returns for each long one how many its thread had done without a turn of the event loop. */
export const worker = goroutine(import.meta, 'worker', async (ctx, lengths: number[]) => {
  const jobs = ctx.channel<number>({ capacity: lengths.length })
  for (const ms of lengths) jobs.trySend(ms)
  jobs.close()
  const runs: number[] = []
  for await (const ms of jobs) {
    if (ms === 0) continue
    block(ms)
    runs.push(++longJobsInARow)
    setImmediate(() => (longJobsInARow = 0))
  }
  return runs
})

export const produce = goroutine(import.meta, 'produce', async (_ctx, to: Sender<number>, count: number) => {
  for (let n = 0; n < count; n++) await to.send(n)
  to.close()
})
export const consume = goroutine(import.meta, 'consume', async (_ctx, from: Receiver<number>, up?: Sender<void>) => {
  await up?.send()
  return await Array.fromAsync(from)
})
export const discard = goroutine(import.meta, 'discard', async (_ctx, from: Receiver<number>) => {
  for await (const _ of from);
})
export const where = goroutine(import.meta, 'where', async () => threadId)

/** After `spin`, it always has another message. */
export const spinner = behavior(import.meta, {
  name: 'spinner',
  state: () => ({ turns: 0 }),
  handlers: {
    spin(ctx): void {
      block(0.2)
      ctx.state.turns++
      ;(ctx.self.tell as { spin(): void }).spin()
    },
    turns: ctx => ctx.state.turns,
    thread: () => threadId,
  },
})
