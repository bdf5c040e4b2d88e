// The interface that moves require of their thread, including the services to notify when an actor leaves or arrives.
//
// Invariant: every thread is a Core (core/thread/core.ts) and implements this interface, so the cast in `threadOf` is
// safe.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { RemoteBehavior } from '../behaviors/by-name.ts'
import type { Source } from '../behaviors/definition.ts'
import type { BatchHeader } from './key-batches.ts'
import type { Handoffs } from './moves.ts'
import type { Routes } from './routes.ts'
import type { LiveRoute } from './live-route.ts'
import type { SupervisionThread } from '../supervision/thread.ts'
import type { MovedKeys } from './carried-keys.ts'

export interface MovingThread extends SupervisionThread {
  readonly core: MovingThread
  readonly routes: Routes
  readonly handoffs: Handoffs
  readonly stateChecks: SupervisionThread['stateChecks'] & {
    /** Warns if a state that other code may have written lacks a field of this code's `state()`. */
    compareFields(cell: Cell): void
  }
  /**
   * `left`: an actor has moved to another thread. `arrived`: an actor has moved here, but frames do not yet go directly
   * into its mailbox.
   */
  left(cell: Cell, to: number): void
  arrived(cell: Cell): void
  /** Completes the closing of this thread if its last actor has stopped or left. */
  checkClosed(): void
  /** Returns all other live threads of this node. */
  others(): number[]
  /** Records that another thread has forwarded this thread's pending ask, with id `number`, to the actor `to`. */
  forwarded(number: number, to: Address, sentTo: number | undefined): void

  readonly checkpoints: SupervisionThread['checkpoints'] & {
    /**
     * `leaving`: the actor's hook before a move has run. `arrived`: the actor has arrived with its state. `returned`: a
     * committed move was undone because the target was lost.
     */
    leaving(cell: Cell): void
    arrived(cell: Cell, unconfirmedBy?: number): void
    returned(cell: Cell): void
    /** On the target: the copy is ready. */
    offered(cell: Cell, from: number): void
    /** `given`: the source commits a move to another node. `confirmed`: the target may start such an actor. */
    given(cell: Cell, to: number): void
    confirmed(cell: Cell): void
    /** Returns a test for the actors that a lost thread of this node was offered, and has not saved. */
    unsavedCopiesOf(thread: number): (address: Address) => boolean
  }
  readonly feeds: SupervisionThread['feeds'] & {
    /**
     * Restores an arriving actor's feed (the events that it publishes, and their subscribers) and its subscriptions to
     * other actors' feeds.
     */
    take(cell: Cell, data: never, isOld: boolean): void
  }
  readonly names: SupervisionThread['names'] & {
    /** The thread that holds the name registry, as far as this thread knows. */
    readonly registryThread: number
    arriving(name: string, address: Address): void
    /** Updates the registry after a named actor has moved from or to another node. */
    moved(name: string, address: Address, to: number): void
  }
  readonly stalls: SupervisionThread['stalls'] & {
    /**
     * On a main thread: tells the hub (the node's networking thread) that an actor related to these threads' nodes
     * moves in or out. If such a node fails, the hub then cannot answer in this thread's place.
     */
    noteGuest(...threads: number[]): void
  }
  /**
   * Keeps message order for a stalled main thread, so that moves need not wait for it (core/cluster/order-barriers.ts).
   */
  readonly barriers: {
    excuse(main: number, ticket: number, targets: readonly number[], isAwaited: () => boolean, goOn: () => void): void
    flushRead(from: number, ticket: number): void
  }
  readonly leaseGate: SupervisionThread['leaseGate'] & {
    /** Lets the actor start turns only while its node holds a lease, here and after any move. */
    bind(cell: Cell): void
  }
  readonly groups: SupervisionThread['groups'] & {
    /** True if the route leads to a keyed actor (a virtual actor, addressed by key) or to a router of such actors. */
    isKeyed(route: LiveRoute): boolean
    /** Records that the actor has ended or was last seen on a lost node. If it is a router, keyed messages wait. */
    noteGone(route: LiveRoute): void
  }
  readonly calls: SupervisionThread['calls'] & {
    move(address: Address, to: number, until: number): Promise<void>
    shift(address: Address, to: number, until: number): Promise<void>
    ready(address: Address): Promise<void>
    send(thread: number, operation: 'movedKeys', report: MovedKeys): void
    send(thread: number, operation: 'keyBatch', header: BatchHeader): void
    /** Asks a thread to load a behavior. Rejects if the thread cannot load it. */
    ask(thread: number, operation: 'knows', behavior: [Source | RemoteBehavior, protocol: number]): Promise<unknown>
  }

  readonly nodes: SupervisionThread['nodes'] & {
    isDown(thread: number): boolean
    /** The protocol release of a remote thread's node; 0 if it is not known. */
    /** The threads of other nodes that this thread has had contact with and believes to be alive. */
    readonly met: readonly number[]
    /** All other threads in the cluster that may host actors. */
    readonly everywhere: readonly number[]
    /**
     * `bounced` handles the networking thread's notice that it has returned every frame that this thread sent to a lost
     * node.
     */
    readonly losses: { bounced(ticket: number): void; reportedTo(home: number): readonly number[] }
  }
  readonly takeover: SupervisionThread['takeover'] & TakeoverForMoves
  readonly retirements: SupervisionThread['retirements'] & RetirementsForMoves
}

/** The part of failover that moves use: state for the replacement of a lost thread (core/failover/takeover.ts). */
interface TakeoverForMoves {
  /**
   * Buffers a frame for a lost thread that may get a replacement. Returns false if the caller should send the frame.
   */
  keeps(thread: number, frame: HeldFrame): boolean
  /**
   * After a route's location has changed, checks whether the actor's new thread is lost, and if so handles that loss.
   */
  check(route: LiveRoute): void
  /** Records that a moved actor has stopped, so that it is not revived from a lost thread's checkpoint. */
  endedHere(address: Address): void
  endedElsewhere(address: Address): void
  hasEndedElsewhere(address: Address): boolean
  /** True if this thread knows of no lost thread whose actors may still be revived by its replacement. */
  readonly isSettled: boolean
}

/** Tracks the threads that are shutting down gracefully, and their replacements (core/cluster/retire.ts). */
interface RetirementsForMoves {
  has(thread: number): boolean
  /**
   * True if the thread's node was already leaving the cluster when this thread learned of it. Messages then go there
   * only for actors that are confirmed to be there.
   */
  isStrange(thread: number): boolean
  /**
   * True if the thread is retiring or its node is leaving, so an actor must be located before a message is sent there.
   */
  avoids(thread: number): boolean
  /**
   * True if this thread will replace `thread` when that shuts down, and so must track the locations of the actors
   * spawned there.
   */
  inherits(thread: number): boolean
  readonly isReplacement: boolean
  /**
   * `ended` and `moved` pass on reports that an actor has stopped or moved, between a retiring thread and its
   * replacement.
   */
  ended(address: Address): void
  moved(address: Address, epoch: number, threadId: number): void
}

/** Returns an actor's thread, typed as a MovingThread. */
export function threadOf(cell: Cell): MovingThread {
  return cell.core as MovingThread
}
