// The interface that supervision requires of its thread, including the services involved when an actor starts or stops.
//
// Invariant: every thread is a Core (core/thread/core.ts) and implements this interface, so the cast in `threadOf` is
// safe.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { ChannelThread } from '../channels/thread.ts'
import type { TroupeError } from '../errors.ts'
import type { Ended } from '../turns/self-calls.ts'
import type { Replacements } from '../peers/replacements.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import type { Cut } from './cuts.ts'
import type { TreeDrainCondition } from './orderly-stop.ts'

export interface SupervisionThread extends ChannelThread {
  readonly core: SupervisionThread
  /** Removes a stopped actor from the thread. */
  removed(cell: Cell): void
  readonly closeStages: ChannelThread['closeStages'] & ShutdownHooksForSupervision
  /** Set while a drain or an upgrade collects the work that is cut on this thread. */
  cuts: Cut[] | undefined
  readonly replacements: Replacements
  /** The name registry (core/cluster/names.ts). */
  readonly names: {
    /** Registers a name for an actor. Rejects with NameTaken. */
    claim(name: string, address: Address): Promise<void>
    /** Frees a name. In a cluster, returns a promise that resolves once other nodes see the name as free. */
    release(name: string, address: Address): Promise<void> | undefined
  }
  readonly goroutines: ChannelThread['goroutines'] & {
    readonly remoteStages: { awaitsService(goroutine: Cell, isDue: boolean): boolean }
    /** Gives an actor the supervised goroutines of its snapshot or checkpoint. */
    restoreSupervisor(cell: Cell, wire: unknown): void
  }
  readonly spawning: {
    /** Notifies a parent that its child could not start. */
    reportFailedStart(parent: Address, error: unknown): void
  }
  readonly leaseGate: {
    /** True if the actor may start a turn now. Otherwise the actor is scheduled again once its node holds a lease. */
    allows(cell: Cell): boolean
  }
  readonly checkpoints: ChannelThread['checkpoints'] & {
    /**
     * `begin` is called before a new incarnation's state is created. `started` is called after its `started` hook, and
     * returns an error if the first checkpoint cannot be taken.
     */
    begin(cell: Cell): void
    started(cell: Cell): TroupeError | undefined
    /** Notifies checkpointing that supervision resumes an actor, with its current state, after a fault. */
    resumed(cell: Cell, fault: unknown): void
    lifeEnded(cell: Cell): void
    /** Called when an actor begins to stop, so that it is not revived from its checkpoint if this thread is lost. */
    gone(cell: Cell): void
  }
  readonly handoffs: {
    readonly departures: DeparturesForSupervision
    readonly senders: {
      /** Resolves once all frames that this thread has sent to `thread` have been delivered. */
      flushed(thread: number): Promise<void>
      /** Calls `then` once the outgoing messages that a just moved actor had to hold back have been sent. */
      afterHeld(cell: Cell, then: () => void): void
    }
  }
  readonly feeds: ChannelThread['feeds'] & {
    /** Ends the actor's subscriptions to other actors' events, because it is stopping or restarting. */
    stopHearing(cell: Cell): void
  }
  readonly nodes: ChannelThread['nodes'] & {
    /** True if any node has been lost or has left. */
    readonly someGone: boolean
    /** The threads of other nodes that this thread has been in contact with. */
    readonly met: readonly number[]
    readonly hosting: readonly NodeInfo[]
    infoOf(thread: number): NodeInfo | undefined
  }
  readonly stalls: ChannelThread['stalls'] & { isBlocked(thread: number): boolean }
  readonly takeover: ChannelThread['takeover'] & {
    /** True if the lost thread never read the ask with this number, so its handler cannot have run. */
    isUnread(number: number): boolean
  }
  readonly calls: ChannelThread['calls'] & SupervisionCalls
}

/** The hooks by which starting and stopping actors take part in a system's shutdown (core/closing/close-stages.ts). */
interface ShutdownHooksForSupervision {
  hasCutWork: boolean
  readonly accepted: { hasReturned: boolean }
  readonly dropped: { onStopping(cell: Cell): void }
  track(cell: Cell): void
  untrack(cell: Cell): void
  refusesStart(cell: Cell): boolean
  limitsHookOf(cell: Cell): boolean
  skipsHook(cell: Cell): boolean
  hookFailed(cell: Cell, error: unknown): void
  ends(kind: 'job' | 'service' | undefined): boolean
}

/** The operations on actors that are moving away from this thread (core/moving/departures.ts). */
interface DeparturesForSupervision {
  /** Starts the actor's next requested move, if there is one and it can start now. */
  tryStartMove(cell: Cell): void
  /** Starts the actor's move, now that its turns have ended. Returns false if its work keeps it. */
  depart(cell: Cell): boolean
  /**
   * If the actor has been offered to another thread and the move is undecided, returns true and runs `later` once it is
   * decided. Otherwise returns false.
   */
  defers(cell: Cell, later: () => void): boolean
  ended(cell: Cell): void
  /** The actors that have been offered to another thread and are not yet confirmed as live there. */
  readonly leaving: readonly Cell[]
}

/** The supervision calls between actors and threads, which work wherever the actors are. */
interface SupervisionCalls {
  watch(address: Address, watcher: Address): void
  unwatch(address: Address, watcher: Address): void
  /** Notifies a watcher that a watched actor has ended. */
  ended(watcher: Address, how: Ended, sender?: Cell): void
  childGone(parent: Address, child: Cell): void
  childFault(parent: Address, error: TroupeError, child: Cell): void
  /** Resolves to true if an actor on another thread has work in progress, or if that thread cannot determine it. */
  hasWork(address: Address): Promise<boolean>
  /** Returns those of the ask numbers that still wait for a reply on the asking thread. Used by idle checks. */
  openAsks(thread: number, numbers: readonly number[]): Promise<readonly number[]>
  /** Waits for the messages of an actor and its descendants (orderly-stop.ts), unless its node is too old for that. */
  awaitActorTree(address: Address, wait: TreeDrainCondition): Promise<number>
  canAwaitActorTree(address: Address): boolean
  /**
   * Rechecks a parent and child on different threads after a loss. `parented` makes the parent forget a child that has
   * ended. `orphaned` stops a child whose parent has ended.
   */
  parented(child: Address, parent: Address): void
  orphaned(parent: Address, child: Cell): void
  /**
   * Resends this thread's unanswered idempotent requests to actors, which may have been lost with a dead thread.
   */
  retryPending(): void
}

/** Returns an actor's thread, typed as a SupervisionThread. */
export function threadOf(cell: Cell): SupervisionThread {
  return cell.core as SupervisionThread
}
