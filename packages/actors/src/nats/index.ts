// `@troupe/actors/nats`: NATS as the transport between nodes and between clusters, and JetStream for durable events.
import './remote.ts' // registers the proxy for refs to other clusters, which any node may send here
export { jetstream } from './event-store.ts'
export { expose, type Exposed } from './expose.ts'
export { nats, type NatsOptions } from './options.ts'
export { type CannotRead, type ReadBy, reader, type ReaderOptions } from './reader.ts'
export { unhandled, type UnhandledEvent } from './unhandled.ts'
