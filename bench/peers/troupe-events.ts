// Ours: an actor that emits a durable event in each turn, and one that reads them.
//
// Its turns may run beside each other, as those of several actors would.
import { behavior, createSystem, event, type System } from '@troupe/actors'
import { jetstream, nats, reader } from '@troupe/actors/nats'
import { inFlight, scaled, type Trial, type Trials } from '../harness/measure.ts'
import { repeated } from '../harness/steady.ts'
import { natsServer } from './servers.ts'

const ordered = event<{ id: number; item: string; price: number }>('ordered', { durable: jetstream })
const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({}),
  handlers: {
    order(ctx, id: number): number {
      ordered.emit(ctx, { id, item: 'tea', price: 4 })
      return id + 1
    },
  },
  options: { order: { interleave: true } },
})
const billing = behavior(import.meta, {
  name: 'billing',
  state: () => ({ next: 0 }),
  handlers: {
    bill(ctx, { id }: { id: number }): void {
      if (id !== ctx.state.next++) throw new Error(`event ${id} came as number ${ctx.state.next - 1}`)
    },
    next: ctx => ctx.state.next,
  },
})
const bills = reader(billing, { bill: ordered })

async function open(): Promise<System> {
  const over = nats({ servers: await natsServer() })
  return await createSystem({ threads: 0, node: { name: 'bench', over, expect: 1 } })
}
const storing =
  (width: number): Trial =>
  async plan => {
    const one = await (await open()).spawn(desk)
    return await inFlight(plan, width, id => one.ask.order(id))
  }
const reading: Trial = async plan => {
  await using system = await open()
  const one = await system.spawn(desk)
  const count = scaled(plan, 50_000, 10)
  for (let id = 0; id < count; id += 1_000) {
    const some = Array.from({ length: Math.min(1_000, count - id) }, (_, i) => id + i)
    await Promise.all(some.map(id => one.ask.order(id)))
  }
  const begun = performance.now()
  const reader = await system.spawn(bills)
  while ((await reader.ask.next()) < count) await new Promise(done => setTimeout(done, 1))
  return { rate: count / ((performance.now() - begun) / 1_000) }
}

export const trials: Trials = {
  'event-alone': storing(1),
  'event-many': storing(256),
  'event-read': plan => repeated(plan, 'rate', () => reading(plan)),
}
