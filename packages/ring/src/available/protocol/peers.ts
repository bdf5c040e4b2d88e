// A replica's knowledge of the other replicas of its shard: which changes each has on disk, and how fresh that report
// is.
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
  /**
   * The latest reading of the local clock that the peer has echoed. It proves that the peer's status is newer than that
   * time.
   */
  answered: number
  /**
   * The latest time, by the local clock, as of which this replica has everything on the peer's disk. It bounds
   * staleness.
   */
  asOf: number
  isFull: boolean
  /**
   * True if changes missing from the peer's next status must be requested without the usual delay, because the peer has
   * just become reachable again or a call is waiting.
   */
  isBack: boolean
  /**
   * Set while the peer has changes that this replica lacks: the peer's version vector, and since when. If the lack
   * persists, this replica requests a catch-up.
   */
  lack: { readonly seen: VersionVector; readonly since: number } | undefined
}
/**
 * The incarnation, version vector and clock of the local replica when it receives a peer's status (a `has` message).
 */
export interface Receiver {
  readonly life: string
  readonly seen: VersionVector
  readonly now: number
}

/**
 * Returns a peer's record updated from its status (a `has` message), or undefined if a newer status has arrived before.
 */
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
  // the peer echoes a timestamp of ours, which counts only if this incarnation sent it: the clock restarts with each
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
