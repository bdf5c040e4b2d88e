// What a system loads where its nodes speak over NATS: `open` on the hub's thread (runtime/hub/hub-worker.ts), `lookup`
// on the first one (system/remote.ts).
//
// Invariant: whatever keeps this node from speaking is said before it has begun: no server, wrong credentials, a
// missing permission.
import type { NodeIdentity } from '../core/links/errors.ts'
import type { Carrier } from '../runtime/net/transport.ts'
import type * as remote from './remote.ts'
import type { NatsSettings } from './options.ts'
import { connectTo } from './server.ts'
import { NatsTransport } from './transport.ts'

/** `waits` is told what stands in the way, for as long as no server can be reached. */
export async function open(options: unknown, self: NodeIdentity, waits: (why: string) => void): Promise<Carrier> {
  const settings = options as NatsSettings
  const nc = await connectTo(settings, self, waits)
  const isOneOf = settings.servers.length > 1 || (nc.info?.connect_urls?.length ?? 0) > 1 // servers tell of each other
  const transport = new NatsTransport(nc, self, isOneOf)
  await transport.check()
  return transport
}

/** Of an actor of another cluster. The hub, which loads no code of actors, never calls it. */
export async function lookup(...args: Parameters<typeof remote.lookup>): ReturnType<typeof remote.lookup> {
  return (await import('./remote.ts')).lookup(...args)
}
