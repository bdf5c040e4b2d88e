// The behaviors of operations.ts. They have a file of their own, as each worker thread imports it.
import { behavior, goroutine, offload, type Receiver, type Sender } from '@troupe/actors'

export const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0, rows: [{ id: 0, name: 'row 0', price: 0 }] }),
  handlers: {
    take: (ctx, message: { kind: string; n: number }) => void (ctx.state.count += message.n),
    add: (ctx, n: number) => (ctx.state.count += n),
  },
})

export const once = behavior(import.meta, {
  name: 'once',
  state: () => ({}),
  handlers: {
    work(ctx): number {
      ctx.stop()
      return 1
    },
  },
})

export const parent = behavior(import.meta, {
  name: 'parent',
  state: () => ({}),
  handlers: {
    async spawnAndAsk(ctx, count: number): Promise<void> {
      await Promise.all(Array.from({ length: count }, () => ctx.spawn(once).ask.work()))
    },
  },
})

export const dictionary = behavior(import.meta, {
  name: 'dictionary',
  state: () => new Map<string, string>(),
  handlers: { put: (ctx, key: string, value: string) => ctx.state.set(key, value).size },
})

export const increment = offload(import.meta, 'increment', (n: number) => n + 1)

export const produce = goroutine(import.meta, 'produce', async (_ctx, to: Sender<number>, count: number) => {
  for (let n = 0; n < count; n++) await to.send(1)
})

export const consume = goroutine(import.meta, 'consume', async (_ctx, from: Receiver<number>) => {
  let sum = 0
  for await (const n of from) sum += n
  return sum
})
