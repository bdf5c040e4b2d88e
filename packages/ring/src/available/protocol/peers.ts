// What a replica knows of the other replicas of its shard: what each has on disk, and how fresh that knowledge is.
//
// Invariants: within one incarnation of a peer, what it has seen only grows. A clock reading counts only if the peer
// says that it belongs to this incarnation of this replica.
import { covers, type Seen } from '../../mergeable/seen.ts'
import type { Message } from './messages.ts'

/** Another copy, as it has last said. */
export interface Peer {
  names: readonly string[]
  seen: Seen
  tidied: Seen | undefined
  /** By its clock, in which life of it; and when that came, by this one's. */
  at: number
  life: string | undefined
  heardAt: number
  /** By this copy's clock: it has said what it has on its disk after that. */
  answered: number
  /** By this copy's clock: all that it had on its disk then is here. */
  asOf: number
  isFull: boolean
  /** It was out of reach until now. */
  isBack: boolean
  /** What it had, and is not here, since when. */
  lack: { readonly seen: Seen; readonly since: number } | undefined
}
/** The replica that receives a `has`. */
export interface Receiver {
  readonly life: string
  readonly seen: Seen
  readonly now: number
}

/** A peer after its `has`; undefined if that was overtaken by a later one. */
export function updated(
  before: Peer | undefined,
  { names, seen, tidied, at, life, echo, of, urgent, isFull = false }: Extract<Message, { is: 'has' }>,
  here: Receiver,
): Peer | undefined {
  if (life !== undefined && before?.life === life && !covers(seen, before.seen)) return undefined
  const { asOf = -Infinity, answered = -Infinity, lack } = before ?? {}
  const peer: Peer = { names, seen, tidied, at, life, heardAt: here.now, answered, asOf, isFull, isBack: false, lack }
  const isHere = covers(here.seen, seen)
  // what it has heard of an earlier life was by another clock
  if (echo !== undefined && of === here.life) {
    peer.answered = Math.max(answered, echo)
    if (isHere) peer.asOf = Math.max(asOf, echo)
  }
  // what it has had for longer than a message takes will not come by itself; nor what it had when it came into reach
  if (isHere) peer.lack = undefined
  else if (before === undefined || before.isBack || urgent === true) peer.lack = { seen, since: -Infinity }
  else if (lack === undefined || covers(here.seen, lack.seen)) peer.lack = { seen, since: here.now }
  return peer
}
