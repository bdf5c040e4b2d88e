// What moves need of their thread, and who else has to do with an actor that goes or comes.
//
// Invariant: every thread is all this, as it is a Core (core/thread/core.ts). So `threadOf` gives the one that a cell
// knows, with more of it in sight.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { FarBehavior } from '../behaviors/by-name.ts'
import type { Source } from '../behaviors/definition.ts'
import type { Handoffs } from './moves.ts'
import type { Routes } from './routes.ts'
import type { LiveRoute } from './live-route.ts'
import type { SupervisionThread } from '../supervision/thread.ts'

export interface MovingThread extends SupervisionThread {
  readonly core: MovingThread
  readonly routes: Routes
  readonly handoffs: Handoffs
  /** An actor has left for another thread; or one has come, and nothing goes straight into its mailbox yet. */
  left(cell: Cell): void
  arrived(cell: Cell): void
  /** Looks whether the last actor has gone that it waits for to be closed. */
  checkClosed(): void
  /** All other threads of this node that have not ended. */
  others(): number[]
  /** An ask of this thread has been forwarded on another one. */
  forwarded(number: number, to: Address): void

  readonly checkpoints: SupervisionThread['checkpoints'] & {
    /** Its hook before a move has run; it has come, with its state; or it has come back from a thread that was lost. */
    leaving(cell: Cell): void
    arrived(cell: Cell): void
    returned(cell: Cell): void
  }
  readonly feeds: SupervisionThread['feeds'] & {
    /** An actor has come, with what it has said and whom it follows. */
    take(cell: Cell, data: never, isOld: boolean): void
  }
  readonly names: SupervisionThread['names'] & {
    /** The thread that keeps the table, as far as is known here. */
    readonly keeper: number
    /** An actor has come from another node, or has gone to one. */
    moved(name: string, address: Address, to: number): void
  }
  readonly stalls: SupervisionThread['stalls'] & {
    /** This thread accepts, or gives away, an actor that has to do with these threads. */
    noteGuest(...threads: number[]): void
  }
  /** Orders messages for a stalled main thread (core/cluster/order-barriers.ts). */
  readonly barriers: {
    excuse(main: number, ticket: number, targets: readonly number[], isAwaited: () => boolean, goOn: () => void): void
    flushRead(from: number, ticket: number): void
  }
  readonly leaseGate: SupervisionThread['leaseGate'] & {
    /** It begins turns only where its node counts, from now on, and wherever it moves. */
    bind(cell: Cell): void
  }
  readonly groups: SupervisionThread['groups'] & {
    /** Whether it is the actor of a key, or a router of some. */
    isKeyed(route: LiveRoute): boolean
  }
  readonly calls: SupervisionThread['calls'] & {
    move(address: Address, to: number, until: number): Promise<void>
    shift(address: Address, to: number, until: number): Promise<void>
    ready(address: Address): Promise<void>
    /** Whether a behavior can be loaded on a thread. */
    ask(thread: number, operation: 'knows', behavior: [Source | FarBehavior, protocol: number]): Promise<unknown>
  }

  readonly nodes: SupervisionThread['nodes'] & {
    isDown(thread: number): boolean
    /** Threads of other nodes that this one has had to do with, and that live as far as it knows. */
    readonly met: readonly number[]
    /** All other threads, of this node and of others, that may host actors. */
    readonly everywhere: readonly number[]
    /** All that this thread had sent to a node that is gone has come back. */
    readonly losses: { bounced(ticket: number): void }
  }
  readonly takeover: SupervisionThread['takeover'] & Inheriting
  readonly retirements: SupervisionThread['retirements'] & Retiring
}

/** What is kept for whoever stands in for a lost thread (core/failover/takeover.ts). */
interface Inheriting {
  /** Keeps a frame for a thread that is lost, if it may have an heir; false if it can go. */
  keeps(thread: number, own: HeldFrame): boolean
  /** There is news of an actor: its place may be lost by now. */
  check(route: LiveRoute): void
  /** An actor that had moved has ended: what a lost thread may have of it must not be revived. */
  endedHere(address: Address): void
  endedElsewhere(address: Address): void
  hasEndedElsewhere(address: Address): boolean
  /** Whether nobody is about to revive anybody, as far as is known here. */
  readonly isSettled: boolean
}

/** Threads that are about to end in order, and who answers for them then (core/cluster/retire.ts). */
interface Retiring {
  has(thread: number): boolean
  /** Whether messages go there only for actors that have answered from there. */
  isStrange(thread: number): boolean
  /** Whether the first message for an actor must not go there before it is known where that is. */
  avoids(thread: number): boolean
  /** Whether this thread is to answer for what was spawned on another, and must forget nothing of it. */
  inherits(thread: number): boolean
  readonly isHeir: boolean
  /** There is news of an actor: it has ended elsewhere, or moved. */
  ended(address: Address): void
  moved(address: Address, epoch: number, place: number): void
}

/** The thread of an actor, as this room needs it. */
export function threadOf(cell: Cell): MovingThread {
  return cell.core as MovingThread
}
