// A shield, a service, a queue of jobs and producers, on an actor that moves between threads.
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, goroutine, thread } from '@troupe/actors'

export const serve = goroutine(import.meta, 'serve', async (ctx, out) => {
  try {
    await ctx.shield(() => out.send('up'))
    await sleep(60_000, null, { signal: ctx.signal })
  } finally {
    await ctx.shield(async () => {
      await sleep(5)
      await ctx.sleep(5, { signal: ctx.signal })
      await out.send('down')
    })
  }
})
export const job = goroutine(import.meta, 'job', async (ctx, n, out) => {
  if (n === 1) await sleep(60_000, null, { signal: ctx.signal }).catch(() => {})
  await out.send([n, ctx.signal.aborted].join(' '))
})
export const count = goroutine(import.meta, 'count', async (_ctx, last, out) => {
  for (let n = 1; n <= last; n++) await out.send(n)
})
export const office = behavior(import.meta, {
  name: 'office',
  state: () => ({}),
  handlers: {
    serve: (ctx, out) => ctx.go(serve(out), { localName: 'serve', kind: 'service' }),
    queue: (ctx, n, out) => void ctx.go(job(n, out), { localName: 'jobs', kind: 'job', queue: true }),
    count: (ctx, last) => ctx.produce(count, last),
  },
})

async function print(channel, length) {
  const values = []
  while (values.length < length) values.push((await channel.receive()).value)
  console.log(values.join(', '))
}

const system = await createSystem({ threads: 2 })
const ref = await system.spawn(office, undefined, { on: thread(1) })
const [states, jobs] = [system.channel(), system.channel()]
for (const n of [1, 2, 3]) await ref.ask.queue(n, jobs)
const service = await ref.ask.serve(states)
await print(states, 1)
await ref.move(thread(2))
await print(states, 2)
await print(jobs, 3)
await Promise.all([service.stop(), print(states, 1)])

console.log((await Array.fromAsync(await ref.ask.count(3))).join(', '))
const endless = await ref.ask.count(Infinity)
await ref.stop()
await Array.fromAsync(endless).catch(error => console.log(error.name))
await system.close()
