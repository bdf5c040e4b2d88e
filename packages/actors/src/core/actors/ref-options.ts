// Keeps the options of `ref.with` in an actor's state through a move, an upgrade or a checkpoint.
//
// Invariants:
// - A ref in a message has no options, as they are its holder's own. A persistent state refuses one that has.
// - A signal stays behind, since it belongs to its thread.
import { ownSerializer, type Serializer } from '../values/sendable.ts'
import type { ActorRef, AskLimits } from './ref.ts'
import type { ActorThread } from './thread.ts'

/** Returns the options of a ref that are plain data, or undefined if it has none. */
export function plainOptionsOf({ limits = {} }: ActorRef): AskLimits | undefined {
  const { deadline, caller, idempotencyKey } = limits
  return (deadline ?? caller ?? idempotencyKey) === undefined ? undefined : { deadline, caller, idempotencyKey }
}

const withOptions = ownSerializer<ActorRef>({
  tag: 'troupe ref with options',
  pack: ref => [ref.bound(ref.owner, {}), plainOptionsOf(ref)],
  unpack: ([ref, options]: [ActorRef, AskLimits]) => ref.bound(ref.owner, options),
})

/** Returns the property under which a class of refs has its serializer. `bare` is the one that leaves the options out. */
export function serializerProperty<T extends ActorRef>(bare: Serializer<T>): PropertyDescriptor {
  return {
    get(this: T): Serializer<T> | Serializer<ActorRef> {
      if (this.limits === undefined) return bare
      const { packing } = this.address.protocol.core as ActorThread
      const isKept = packing !== undefined && plainOptionsOf(this) !== undefined
      return isKept ? withOptions : bare
    },
  }
}
