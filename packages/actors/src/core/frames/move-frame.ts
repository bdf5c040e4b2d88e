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

/** Source to target: offers the packed actor, with the epoch that it will have after the move. */
export const OFFER = 1
/** Target to source: the actor is restored and ready. REFUSED reports a failure, with the reason as its value. */
export const READY = 2
export const REFUSED = 3
/** Source to target: the actor now runs on the target. The value lists the threads that track its location. */
export const COMMIT = 4
/** Source to target: the move is cancelled, and the actor stays on the source. */
export const CANCEL = 5
/** To any thread that tracks the actor: announces its new location. */
export const MOVED = 6
/** A ticket value in MOVED: the actor was revived on that thread, which overrides what its home thread knows. */
export const REVIVED = 1
/** The actor's home thread to its current thread: acknowledges the new location. */
export const KNOWN = 7
/** Follows the same route as messages. When it reaches the actor, its sender receives FENCED. */
export const FENCE = 8
export const FENCED = 9
/** To any thread that tracks the actor: the actor has ended. */
export const ENDED = 10
/** Asks a thread to answer FLUSHED once it has processed all earlier frames from the sender. */
export const FLUSH = 11
export const FLUSHED = 12
/** To an actor's new thread: all messages that the actor sent from its old thread have been delivered. */
export const SETTLED = 13
/** To an actor's old thread: asks it to send a fence to a target on behalf of the actor's new thread. */
export const MARK = 14

/**
 * Asks for an actor's location with a higher epoch. It may be forwarded, and is answered by MOVED, ENDED or not at all.
 */
export const WHERE = 15

/**
 * Target to source on another node: the commit has arrived. The actor runs on the target once the source answers
 * CONFIRMED, or the source's node is down.
 */
export const ARRIVED = 16
/** Source to target: acknowledges ARRIVED. The source has discarded its copy of the actor. */
export const CONFIRMED = 17

/** To an asking thread: the ask with this number has been forwarded to this actor. */
export const FORWARDED = 18

/** Sent to a thread of a lost node. It returns to its sender after all earlier frames for that thread. */
export const BOUNCE = 19

/**
 * The purpose of a fence. `way`: a message stream changes its route. `end`: the stream is about to be discarded.
 * `mark`: reports that all earlier messages have been delivered.
 */
export type FenceKind = 'way' | 'end' | 'mark'
/**
 * The answer to a fence: its kind, or `gone` if the actor's home knows that it has ended, so its routes can be dropped.
 */
export type FenceAnswer = FenceKind | 'gone'
/** The fence kinds, indexed by their numbers in frames. */
export const FENCE_KINDS: readonly FenceAnswer[] = ['way', 'end', 'mark', 'gone']

/**
 * The payload of an OFFER (core/moving/snapshot.ts). `rest` is everything but the state, and `sealed` is its encoding
 * if it holds more than primitives. `state` is valid only until the next value is packed.
 */
export interface PackedActor {
  readonly rest: readonly unknown[]
  readonly sealed: Uint8Array | undefined
  readonly state: Packed
}
/** Builds a fence frame in its own memory, because the scratch buffer may hold the frame that triggered the fence. */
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
