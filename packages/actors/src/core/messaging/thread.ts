// The services that messaging needs from its thread.
//
// Core (core/thread/core.ts) implements this interface. This folder uses nothing else of it.
import type { Address, ActorLocation } from '../actors/address.ts'
import type { KeyedGroup } from '../actors/keyed-ref.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Outbound } from './outbound.ts'
import type { TurnThread } from '../turns/thread.ts'

export interface MessagingThread extends TurnThread {
  readonly core: MessagingThread
  readonly outbound: Outbound
  /**
   * Rejects the pending ask `number` that `thread` has made. With `inOrder`, the failure does not overtake earlier
   * messages.
   */
  failTo(thread: number, number: number, error: Error, inOrder?: boolean): void
  readonly inbound: TurnThread['inbound'] & {
    /** Returns the address of the actor that a frame targets. */
    target(words: Int32Array, base: number): Address
    /** Decodes a message that was buffered, for example while its actor moved, and delivers it to that local actor. */
    takeIn(held: HeldFrame, cell: LiveActor): void
  }
  readonly routes: TurnThread['routes'] & {
    /**
     * Handles a message for a moved actor that cannot be passed to another thread now: delivers it if the actor is on
     * this thread, and otherwise buffers it. Returns false if the buffer is full, unless `mustDeliver` is set.
     */
    deliverOrHold(known: ActorLocation, threadId: number, held: HeldFrame, mustDeliver: boolean): boolean
    /**
     * Sends an encoded message to the thread named in the actor's address, where it was spawned, or to that thread's
     * replacement.
     */
    toHome(to: Address, held: HeldFrame): boolean
  }
  readonly nodes: TurnThread['nodes'] & {
    /** Registers a remote thread before sending to it. Returns whether frames can still be sent there. */
    meet(thread: number): boolean
  }
  readonly groups: TurnThread['groups'] & { groupOf(router: Address): KeyedGroup | undefined }
  readonly retirements: {
    /**
     * True if the thread that answers for the actors spawned on thread `home` is leaving the cluster or unknown, so
     * messages to them need a location lookup.
     */
    concern(home: number): boolean
  }
  readonly channels: {
    discardReply(reply: unknown): void
    /**
     * Tracks the ends of Go-style channels that are handed over while a value is serialized. Call `undo` if the value
     * is not sent.
     */
    readonly entries: { begin(): void; readonly gave: boolean; undo(): void }
  }
}
