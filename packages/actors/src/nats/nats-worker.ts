// The module that a system loads when its nodes use NATS. The hub's thread calls `open` (runtime/hub/hub-worker.ts),
// and the main thread calls `lookup` (system/cluster/remote.ts).
//
// Invariant: a missing server, wrong credentials or a missing permission are reported before the node starts.
import type { NodeIdentity } from '../runtime/links/errors.ts'
import type { Carrier } from '../runtime/net/transport.ts'
import type * as remote from './remote.ts'
import type { NatsSettings } from './options.ts'
import { connectTo } from './server.ts'
import { NatsTransport } from './transport.ts'

/** Opens the transport. While no server can be reached, `onWait` receives the reason. */
export async function open(options: unknown, self: NodeIdentity, onWait: (why: string) => void): Promise<Carrier> {
  const settings = options as NatsSettings
  const nc = await connectTo(settings, self, onWait)
  // the server may advertise other servers of its cluster, to which the client can also fail over
  const hasOtherServers = settings.servers.length > 1 || (nc.info?.connect_urls?.length ?? 0) > 1
  const transport = new NatsTransport(nc, self, hasOtherServers)
  await transport.check()
  return transport
}

/**
 * Looks up an actor of another cluster. The import is lazy, because the node's networking thread loads this module too,
 * and must not load the code of actors.
 */
export async function lookup(...args: Parameters<typeof remote.lookup>): ReturnType<typeof remote.lookup> {
  return (await import('./remote.ts')).lookup(...args)
}
