// Moleculer's shard strategy over NATS. State does not move when nodes come or go.
import { setTimeout as sleep } from 'node:timers/promises'
import { NODES, requirePeer, settings } from './member.ts'
import { apply, newTwin, type Reading, type Receipt, takeReadings, type Twin } from './twins.work.ts'

interface Broker {
  readonly registry: { getActionEndpoints(action: string): { count(): number } }
  createService(schema: object): void
  start(): Promise<void>
  call(action: string, params: object): Promise<Receipt>
}
const { ServiceBroker } = requirePeer('moleculer') as { ServiceBroker: new (options: object) => Broker }

const registry = { preferLocal: false, strategy: 'Shard', strategyOptions: { shardKey: 'device' } }
const broker = new ServiceBroker({
  nodeID: NODES[settings.index]!,
  logLevel: 'error',
  requestTimeout: 5000,
  transporter: { type: 'NATS', options: { url: `nats://127.0.0.1:${settings.port}` } },
  registry,
})
const twins = new Map<string, Twin>()
broker.createService({
  name: 'twin',
  actions: {
    report({ params: { device, reading } }: { params: { device: string; reading: Reading } }) {
      let twin = twins.get(device)
      if (!twin) twins.set(device, (twin = newTwin()))
      return apply(twin, reading)
    },
  },
})
await broker.start()
while (broker.registry.getActionEndpoints('twin.report').count() < NODES.length) await sleep(20)
takeReadings((device, reading) => broker.call('twin.report', { device, reading }))
