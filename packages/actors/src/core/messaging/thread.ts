// The services that messaging needs from its thread.
//
// Core (core/thread/core.ts) implements this interface. This folder uses nothing else of it.
import type { Address, ActorLocation } from '../actors/address.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Outbound } from './outbound.ts'
import type { TurnThread } from '../turns/thread.ts'

export interface MessagingThread extends TurnThread {
  readonly core: MessagingThread
  readonly outbound: Outbound
  /** Fails the ask with this number on a thread. With `inOrder`, the failure stays behind earlier messages. */
  failTo(thread: number, number: number, error: Error, inOrder?: boolean): void
  readonly inbound: TurnThread['inbound'] & {
    /** Returns the address of the actor that a frame targets. */
    target(words: Int32Array, base: number): Address
    /** Decodes a frame that was held back, and delivers it to a local actor. */
    takeIn(held: HeldFrame, cell: LiveActor): void
  }
  readonly routes: TurnThread['routes'] & {
    /**
     * Handles a message for a moved actor that is not sent to another thread now: delivers it if the actor is local,
     * and otherwise holds it. Returns false if too many frames are held, unless `mustDeliver` is set.
     */
    deliverOrHold(known: ActorLocation, threadId: number, held: HeldFrame, mustDeliver: boolean): boolean
    /** Sends a frame to the actor's home thread, or to that thread's replacement. */
    toHome(to: Address, held: HeldFrame): boolean
  }
  readonly nodes: TurnThread['nodes'] & {
    /** Registers a remote thread before sending to it. Returns whether frames can still be sent there. */
    meet(thread: number): boolean
  }
  readonly retirements: {
    /** True if the thread responsible for `home` is retiring or unknown, so its actors' frames need a route lookup. */
    concern(home: number): boolean
  }
  readonly channels: {
    /** Tracks the channel ends that a value transfers while it is packed. Call `undo` if the value is not sent. */
    readonly entries: { begin(): void; readonly gave: boolean; undo(): void }
  }
}
