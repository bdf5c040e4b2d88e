// What messages need of their thread, on the way to wherever their actor is.
//
// The thread itself (core/thread/core.ts) implements it: this room knows no more of it.
import type { Address, Whereabouts } from '../actors/address.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Outbound } from './outbound.ts'
import type { TurnThread } from '../turns/thread.ts'

export interface MessagingThread extends TurnThread {
  readonly core: MessagingThread
  readonly outbound: Outbound
  /** `inOrder`: the failure stays behind the messages that were sent to that thread before. */
  failTo(thread: number, number: number, error: Error, inOrder?: boolean): void
  readonly inbound: TurnThread['inbound'] & {
    /** Whom a frame is for. */
    target(words: Int32Array, base: number): Address
    /** A frame that was on its way, or held, and is for an actor here. */
    takeIn(own: HeldFrame, cell: LiveActor): void
  }
  readonly routes: TurnThread['routes'] & {
    /**
     * A frame of this thread's own that does not leave it now. False when too much waits already. `kept`: it may not be
     * refused.
     */
    waits(known: Whereabouts, way: number, own: HeldFrame, kept: boolean): boolean
    /** To where the actor was spawned, or who has inherited that. */
    toHome(to: Address, own: HeldFrame): boolean
  }
  readonly nodes: TurnThread['nodes'] & {
    /** Something is for a thread of another node: whether that can still be sent. */
    meet(thread: number): boolean
  }
  readonly retirements: {
    /**
     * Whether whoever answers for an actor's home is about to end, or is not known: then it is not written to as to
     * others.
     */
    concern(home: number): boolean
  }
  readonly channels: {
    /** Channel ends that a value gives away, while it is packed: `undo` where it does not go after all. */
    readonly entries: { begin(): void; readonly gave: boolean; undo(): void }
  }
}
