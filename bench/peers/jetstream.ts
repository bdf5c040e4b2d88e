// The client of JetStream alone: it publishes JSON, and reads by an ordered consumer.
//
// Invariant: a message counts once the server has confirmed it, or once it has come as the next one.
import { jetstream, type JetStreamClient, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { inFlight, scaled, type Trial, type Trials } from '../harness/measure.ts'
import { repeated } from '../harness/steady.ts'
import { natsServer } from './servers.ts'

const SUBJECT = 'ordered'

async function open(): Promise<JetStreamClient> {
  const nc = await connect({ servers: await natsServer() })
  await (await jetstreamManager(nc)).streams.add({ name: SUBJECT, subjects: [SUBJECT] })
  return jetstream(nc)
}
const storing =
  (width: number): Trial =>
  async plan => {
    const client = await open()
    return await inFlight(plan, width, async id => {
      await client.publish(SUBJECT, JSON.stringify({ id, item: 'tea', price: 4 }))
      return id + 1
    })
  }
const reading: Trial = async plan => {
  const client = await open()
  const count = scaled(plan, 50_000, 10)
  for (let id = 0; id < count; id += 1_000) {
    const some = Array.from({ length: Math.min(1_000, count - id) }, (_, i) => id + i)
    await Promise.all(some.map(id => client.publish(SUBJECT, JSON.stringify({ id, item: 'tea', price: 4 }))))
  }
  const begun = performance.now()
  const messages = await (await client.consumers.get(SUBJECT)).consume({ max_messages: 1_000 })
  let next = 0
  for await (const message of messages) {
    const { id } = message.json<{ id: number }>()
    if (id !== next++) throw new Error(`event ${id} came as number ${next - 1}`)
    if (next === count) break
  }
  return { rate: count / ((performance.now() - begun) / 1_000) }
}

export const trials: Trials = {
  'event-alone': storing(1),
  'event-many': storing(256),
  'event-read': plan => repeated(plan, 'rate', () => reading(plan)),
}
