// Shortens a list of refs for another node. A ref on the wire names its protocol and two threads, which are the same for
// most of a shard's keys.
import { ActorRef } from '../actors/ref.ts'

/** A number is the serial of a ref that equals the ref before it in all else. */
export type ShortRef = ActorRef | number

/** Returns a function that shortens the refs of one list, in order. */
export function refShortener(): (ref: ActorRef) => ShortRef {
  let last: ActorRef | undefined
  return ref => {
    const { protocol, home, birth, serial } = ref.address
    const model = last?.address
    // The address of a keyed ref is a placeholder, with the serial 0.
    const isAlike = serial > 0 && model?.protocol === protocol && model.home === home && model.birth === birth
    return isAlike ? serial : (last = ref)
  }
}

/** Returns a function that restores the refs of one list, in order. The list need not have been shortened. */
export function refExpander(): (ref: ShortRef) => ActorRef {
  let last: ActorRef
  return ref => {
    if (typeof ref !== 'number') return (last = ref)
    const { core, protocol, home, birth } = last.address
    return new ActorRef(core.address(protocol, home, birth, ref), last.owner)
  }
}
