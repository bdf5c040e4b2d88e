// An actor's identity and location: the part of a ref that does not depend on its holder. It fits into three words of a
// frame. Thread ids below FIRST_REMOTE_THREAD belong to this process, and higher ones to other nodes.
//
// Invariants:
// - (birth, home, serial) is unique in a system, and does not change when the actor moves.
// - `cell` is set while this thread hosts the actor and may deliver local messages straight to its mailbox.
// - A moved actor that this thread knows has one canonical address, which holds its `route` (core/moving/routes.ts).
// - `protocol` is the newest one that this thread has seen for the actor. An upgrade changes it.
import type { ActorId } from '../errors.ts'
import type { LiveActor } from './live-actor.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import type { ActorThread } from './thread.ts'
import type { ThreadPin } from '../peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'

/** This thread's knowledge of where a moved actor runs (core/moving/live-route.ts). */
export interface ActorLocation {
  /** `self` is this thread's id, `threadId` the actor's last known thread, and `resident` whether they are equal. */
  readonly self: number
  readonly threadId: number
  readonly resident: boolean
  /**
   * The actor's runtime object, while it runs on this thread or is about to. `receivingCell` is the same, but set only
   * while the actor accepts messages.
   */
  readonly cell: LiveActor | undefined
  readonly receivingCell: LiveActor | undefined
  /**
   * Returns the thread to which the next message for this moved actor must go, or a negative number if the message must
   * wait so that it cannot overtake earlier ones.
   */
  send(): number
  /**
   * How often the actor has moved, as far as this thread knows. `stamp` is what that count was when this thread chose
   * where to send the actor's messages.
   */
  readonly epoch: number
  readonly stamp: number
  /** The bytes of the messages that this thread holds back until their route to the actor is free. */
  readonly heldBytes: number
}

export class Address {
  protocol: Protocol
  /**
   * The thread on which the actor was spawned. `birth` is the thread that requested the spawn, and `serial` counts the
   * spawns from `birth` onto `home`, starting at 1.
   */
  readonly home: number
  readonly birth: number
  readonly serial: number
  cell: LiveActor | undefined = undefined
  route: ActorLocation | undefined = undefined
  /** Keeps `home` and `birth` from being given to other threads, if they are remote. */
  readonly pins: ThreadPin | readonly ThreadPin[] | undefined = undefined

  constructor(protocol: Protocol, home: number, birth: number, serial: number) {
    this.protocol = protocol
    this.home = home
    this.birth = birth
    this.serial = serial
    if (home < FIRST_REMOTE_THREAD && birth < FIRST_REMOTE_THREAD) return
    const { threadIds } = protocol.core
    const high = Math.max(home, birth)
    const low = Math.min(home, birth)
    const pin = threadIds.pins.get(high) ?? threadIds.pin(high)
    this.pins = low < FIRST_REMOTE_THREAD || low === high ? pin : [pin, threadIds.pins.get(low) ?? threadIds.pin(low)]
  }

  /** Adopts `protocol` if it is newer than the known one, because the actor may have been upgraded. */
  learn(protocol: Protocol): void {
    if (protocol.isNewerThan(this.protocol)) this.protocol = protocol
  }

  /** The per-thread runtime to which this address object belongs. The actor itself may run on another thread. */
  get core(): ActorThread {
    return this.protocol.core as ActorThread
  }
  get id(): ActorId {
    const { threadIds } = this.protocol.core
    return `${this.protocol.name}#${threadIds.text(this.home)}.${threadIds.text(this.birth)}.${this.serial}` as ActorId
  }

  equals(other: Address): boolean {
    return other.serial === this.serial && other.birth === this.birth && other.home === this.home
  }

  /**
   * True if the actor was spawned on this thread, or on a lost thread that this one replaces. Only that thread can
   * conclude that the actor has stopped.
   */
  get local(): boolean {
    const { platform, peers } = this.core
    return this.home === platform.thread || peers.answersFor(this.home)
  }
  /** The running actor, if this thread hosts it. */
  get present(): LiveActor | undefined {
    if (this.cell !== undefined) return this.cell
    const { route } = this
    return route !== undefined && route.resident ? route.cell : undefined
  }
}
