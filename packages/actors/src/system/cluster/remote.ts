// `system.remote('eu')` gives access to the actors that another cluster exposes. The transport implements it
// (nats/remote.ts).
//
// Invariant: the first lookup loads the implementation, so a system that uses no other cluster pays nothing for it.
import type { AnyBehavior } from '../../api/behavior.ts'
import type { AnyRef, Ref } from '../../api/ref.ts'
import { InvalidCall, describeValue } from '../../core/errors.ts'
import { isNodeName, type NodeTransport } from '../../core/peers/node-settings.ts'
import type { Sends } from '../../hosting/host.ts'

/** A handle on another cluster that uses the same NATS server, as returned by `system.remote('eu')`. */
export interface RemoteCluster {
  /**
   * Finds the actor that the other cluster exposes under the name `door`, or the one with this `key` if that names a
   * group. The ref works in all of this cluster. Rejects with an error that says what is missing: its code is
   * `unreachable` if nobody answers for the cluster, and `not-found` if it exposes no such door.
   */
  lookup<B extends AnyBehavior>(b: B, door: string, key?: string): Promise<Ref<B>>
}

interface RemoteModule {
  lookup(by: Sends, cluster: string, b: AnyBehavior, door: string, key?: string): Promise<AnyRef>
}

/** Returns the handle of another cluster. `self` is the name of the local cluster. Throws InvalidCall. */
export function remoteCluster(
  by: Sends,
  cluster: string,
  self: string | undefined,
  over: NodeTransport | undefined,
): RemoteCluster {
  if (over === undefined)
    throw new InvalidCall('remote needs a NATS server: createSystem({ node: { name, over: nats({ servers }) } })')
  if (typeof cluster !== 'string' || !isNodeName(cluster))
    throw new InvalidCall(`remote: ${describeValue(cluster)} is not the name of a cluster`)
  if (cluster === self) throw new InvalidCall(`remote: '${cluster}' is this cluster: use system.lookup`)
  const lookup = async (b: AnyBehavior, door: string, key?: string): Promise<AnyRef> => {
    const module = (await import(over.module)) as RemoteModule
    return await module.lookup(by, cluster, b, door, key)
  }
  return { lookup } as RemoteCluster
}
