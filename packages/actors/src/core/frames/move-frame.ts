// The protocol for moving an actor between threads, in frames of kind HANDOFF (frame.ts): nine words, then an optional
// value. core/moving/README.md explains the messages.
//
// Invariant: words 6 and 7 match the ROUTED section of other frames, so a fence is held and forwarded like a message.

// The layout:
//   words 2, 3  the actor; 0 if the frame is about a whole thread
//   word 4      protocol (16) | operation (16)
//   word 5      ticket: identifies the offer, fence or query. The thread that started the exchange assigns it
//   word 6      the actor's epoch
//   word 7      a thread: the actor's location, or in a FENCE the fence's owner
//   word 8      the kind of fence; in an OFFER, the size in bytes of the state, which comes first in the payload

import { FIRST_SENDER, HANDOFF, headWord, methodWord, addressWord, ROUTED, serialHigh } from './frame.ts'
import type { ActorNumbers, Packed } from '../platform.ts'

export const HANDOFF_WORDS = 9

/** Starts a move: the source thread sends the target the serialized actor, and its move count after this move. */
export const OFFER = 1
/** A key in a batch that has only its state is offered with three primitives: its key, its header and its turns. */
export const BARE_KEY_ITEMS = 3
/** The target's answer to OFFER: the actor is restored and ready. REFUSED reports a failure, with its reason. */
export const READY = 2
export const REFUSED = 3
/** Source to target: commits the move, so the actor runs there. The value lists the threads that track the actor. */
export const COMMIT = 4
/** Source to target: the move is cancelled, and the actor stays on the source. */
export const CANCEL = 5
/** Announces a moved actor's new thread to each thread that tracks its location. */
export const MOVED = 6
/**
 * A marker in a MOVED announcement: the actor was recreated after its thread died. This location overrides the one
 * known to the actor's original thread, which is otherwise authoritative.
 */
export const REVIVED = 1
/**
 * From a moved actor's original thread, which always tracks its location, to its current thread: acknowledges the new
 * location.
 */
export const KNOWN = 7
/**
 * A marker that a thread sends behind its messages to an actor. The answer, FENCED, proves that they have all arrived.
 */
export const FENCE = 8
export const FENCED = 9
/** Announces to each thread that tracks a moved actor's location that the actor has ended. */
export const ENDED = 10
/** Asks a thread to answer FLUSHED once it has processed all earlier frames from the sender. */
export const FLUSH = 11
export const FLUSHED = 12
/** To an actor's new thread: all messages that the actor sent from its old thread have been delivered. */
export const SETTLED = 13
/**
 * Asks a moved actor's old thread to send a marker (FENCE) behind that actor's earlier messages to one receiver. The
 * answer confirms that they have arrived, so newer messages cannot overtake them.
 */
export const MARK = 14

/**
 * Asks for a newer location of an actor than the sender knows. The query may be forwarded, and is answered by MOVED,
 * ENDED or not at all.
 */
export const WHERE = 15

/**
 * In a move between nodes, target to source: the commit has arrived. The actor runs on the target once the source
 * answers CONFIRMED, or the source's node is down.
 */
export const ARRIVED = 16
/** Source to target: acknowledges ARRIVED. The source has discarded its copy of the actor. */
export const CONFIRMED = 17

/** To an asking thread: the ask with this number has been forwarded to this actor. */
export const FORWARDED = 18

/**
 * A marker sent to a thread of a lost node. Its return shows that all earlier frames for that thread have come back.
 */
export const BOUNCE = 19

/**
 * The purpose of a fence, an ordering marker behind a thread's messages to an actor. `way`: the messages switch to a
 * new route. `end`: the route is about to be discarded. `mark`: it only confirms that earlier messages were delivered.
 */
export type FenceKind = 'way' | 'end' | 'mark'
/**
 * The answer to an ordering marker (fence) sent to an actor: the marker's kind, or `gone` if the actor is known to have
 * ended, so that the sender can forget its location.
 */
export type FenceAnswer = FenceKind | 'gone'
/** The kinds of ordering marker (fence) and of its answer, indexed by their numbers in frames. */
export const FENCE_KINDS: readonly FenceAnswer[] = ['way', 'end', 'mark', 'gone']

/**
 * A serialized actor, as sent to the target of a move (core/moving/snapshot.ts). `rest` is everything but the state,
 * and `sealed` is its encoding if it holds more than primitives.
 */
export interface PackedActor {
  readonly rest: readonly unknown[]
  readonly sealed: Uint8Array | undefined
  readonly state: Packed
}
/**
 * Builds a fence frame: a marker whose answer proves that thread `whose`'s earlier messages reached the actor. It gets
 * its own memory, because the scratch buffer may hold the frame that triggered it.
 */
export function fenceFrame(of: ActorNumbers, kind: FenceKind, whose: number, ticket: number): Uint8Array {
  const words = new Int32Array(HANDOFF_WORDS)
  words[0] = HANDOFF_WORDS * 4
  words[1] = headWord(0, HANDOFF, serialHigh(of.serial), ROUTED, 0, 0)
  words[2] = addressWord(of)
  words[3] = of.serial
  words[4] = methodWord(of.protocol.number, FENCE)
  words[5] = ticket
  words[FIRST_SENDER] = whose
  words[8] = FENCE_KINDS.indexOf(kind)
  return new Uint8Array(words.buffer)
}

/** The most moves of one actor. An epoch cannot wrap, and undone moves and revivals need some more. */
export const MAX_MOVES = 2 ** 31 - 2 ** 16

/** Tickets run from 1 to this, and then start again. That of a barrier is doubled, and must still fit into a word. */
export const MAX_TICKET = 2 ** 30 - 1
export function ticketAfter(ticket: number): number {
  return (ticket % MAX_TICKET) + 1
}
/** Flushes may go to other threads for weeks, so only a ticket that is less than this ahead of another counts as later. */
const MAX_TICKET_LEAD = 2 ** 24
/** True if `ticket` is `other`, or was drawn after it. */
export function hasReached(ticket: number, other: number): boolean {
  return (ticket - other + MAX_TICKET) % MAX_TICKET < MAX_TICKET_LEAD
}
