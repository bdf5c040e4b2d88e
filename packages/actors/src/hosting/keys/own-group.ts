// Finds the group to which the calling actor's key belongs, so that the actor can address the group's other keys.
//
// Invariant: the result follows from names alone, without a message or a lookup. So all replicas of a key get the same.
import type { AnyBehavior, Behavior } from '../../api/behavior.ts'
import { KeyedRefs } from '../../core/actors/keyed-ref.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import type { Protocol, ProtocolData } from '../../core/behaviors/protocol.ts'
import { namesWithin } from '../../core/groups/spawned-groups.ts'
import { receiver, type Sends } from '../host.ts'
import type { Keyed } from '../hosted.ts'
import { Recording } from '../recording/recording.ts'
import type { HostingThread } from '../thread.ts'

/** Describes a group in which each key has a host of its own, as in `sharded(replicated(…))`. */
export interface OuterGroup {
  /** The behavior of the outer group's proxies. */
  readonly gateway: Behavior<[group: string], unknown, unknown>
  /** The name of the keys' host, as given to `hostedAs`. */
  readonly host: string
}

/**
 * Returns the handle of the group in which the calling actor has a key, or undefined if it has no key. A
 * `RecordedActor` knows only its own host, named `GROUP/KEY`, so `outer` must describe the group around that. With
 * `behavior`, the result is also undefined unless the group runs that behavior.
 */
export function ownGroup(ctx: Sends, outer?: OuterGroup, behavior?: AnyBehavior): Keyed<AnyBehavior> | undefined {
  const handle = ownHandle(ctx, outer)
  return handle && (!behavior || namesWithin(handle.protocol).includes(behavior.name)) ? (handle as never) : undefined
}

function ownHandle(ctx: Sends, outer: OuterGroup | undefined): KeyedRefs | undefined {
  const { core, cell } = receiver(ctx)
  const { as: self, recorded } = cell?.extra ?? {}
  if (self === undefined) return undefined
  if (!(recorded instanceof Recording)) return new KeyedRefs(self.group, self.protocol, cell)
  const suffix = `/${recorded.key}`
  if (outer === undefined || !self.group.name.endsWith(suffix)) return undefined
  const proxies = core.behaviors.protocolOf(outer.gateway as unknown as BehaviorValue)
  const group = core.groups.get(proxies, self.group.name.slice(0, -suffix.length))
  return new KeyedRefs(group, hostedProtocol(core, outer.host, self.protocol), cell)
}

/** Returns the protocol of `host(inner)`, which differs from that of `inner` only in its name. */
function hostedProtocol({ platform, behaviors }: HostingThread, host: string, inner: Protocol): Protocol {
  const data = JSON.parse(platform.protocols.text(inner.number)) as ProtocolData
  return behaviors.protocol(platform.protocols.intern(JSON.stringify({ ...data, name: `${host}(${data.name})` })))
}
