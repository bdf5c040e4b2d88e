// What a replica knows of the other replicas of its shard: what each has on disk, and how fresh that knowledge is.
//
// Invariants:
// - Within one incarnation of a peer, its version vector only grows.
// - An echoed clock reading counts only if it comes from the current incarnation of this replica.
import { covers, type VersionVector } from '../../mergeable/version-vector.ts'
import type { Message } from './messages.ts'

/** The last reported status of another replica. */
export interface PeerReplica {
  names: readonly string[]
  seen: VersionVector
  tidied: VersionVector | undefined
  /**
   * When the peer sent its status, by its own clock, and in which incarnation. `heardAt` is the arrival, by the local
   * clock.
   */
  at: number
  life: string | undefined
  heardAt: number
  /** A time by the local clock after which the peer is known to have reported its status. */
  answered: number
  /** A time by the local clock: this replica has everything that the peer had on disk then. */
  asOf: number
  isFull: boolean
  /**
   * True if the peer was unreachable until now, or a call is waiting, so missing changes are requested without delay.
   */
  isBack: boolean
  /** A version vector of the peer that this replica does not cover yet, and when that was first noticed. */
  lack: { readonly seen: VersionVector; readonly since: number } | undefined
}
/** The replica that receives a `has`. */
export interface Receiver {
  readonly life: string
  readonly seen: VersionVector
  readonly now: number
}

/** Returns a peer's record after its `has` message, or undefined if a later `has` has overtaken this one. */
export function updatePeer(
  before: PeerReplica | undefined,
  { names, seen, tidied, at, life, echo, of, urgent, isFull = false }: Extract<Message, { is: 'has' }>,
  here: Receiver,
): PeerReplica | undefined {
  if (life !== undefined && before?.life === life && !covers(seen, before.seen)) return undefined
  const { asOf = -Infinity, answered = -Infinity, lack } = before ?? {}
  const peer: PeerReplica = {
    names,
    seen,
    tidied,
    at,
    life,
    heardAt: here.now,
    answered,
    asOf,
    isFull,
    isBack: false,
    lack,
  }
  const isHere = covers(here.seen, seen)
  // an echo from an earlier incarnation of this replica refers to another clock
  if (echo !== undefined && of === here.life) {
    peer.answered = Math.max(answered, echo)
    if (isHere) peer.asOf = Math.max(asOf, echo)
  }
  // Changes must be requested if they stay missing for longer than a message takes, or if the peer had them when it
  // became reachable.
  if (isHere) peer.lack = undefined
  else if (before === undefined || before.isBack || urgent === true) peer.lack = { seen, since: -Infinity }
  else if (lack === undefined || covers(here.seen, lack.seen)) peer.lack = { seen, since: here.now }
  return peer
}
