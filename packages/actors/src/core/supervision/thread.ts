// What supervision needs of its thread: above all who else has to do with how an actor starts and ends.
//
// Invariant: every thread is all this, as it is a Core (core/thread/core.ts). So `threadOf` gives the one that a cell
// knows, with more of it in sight.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { ChannelThread } from '../channels/thread.ts'
import type { CloseRequest, CloseStages } from './close-stages.ts'
import type { CutOff, TroupeError } from '../errors.ts'
import type { Ended } from '../turns/own-calls.ts'
import type { Replacements } from '../peers/replacements.ts'

export interface SupervisionThread extends ChannelThread {
  readonly core: SupervisionThread
  /** An actor has stopped. */
  removed(cell: Cell): void
  readonly closeStages: CloseStages
  /** On the first thread: the actors that `leave` has cut off, which the close after it reports. */
  cutOffByLeave: readonly CutOff[]
  /** Refuses new actors from now on. Resolves when the last actor has stopped. */
  lastStopped(): Promise<void>
  sleep(ms: number): Promise<void>
  readonly offloads: {
    /** Whether the actor's code waits for a run. */
    has(cell: Cell): boolean
  }
  readonly replacements: Replacements
  /** Actors by name (core/cluster/names.ts). */
  readonly names: {
    /** Rejects with NameTaken. */
    claim(name: string, address: Address): Promise<void>
    /** In a cluster it takes a while until others find it free: resolves then. */
    release(name: string, address: Address): Promise<void> | undefined
  }
  readonly spawning: {
    /** A child could not start. */
    tellParent(parent: Address, error: unknown): void
  }
  readonly leaseGate: {
    /** Whether it may begin a turn now; if not, it gets its time again when it may. */
    allows(cell: Cell): boolean
  }
  readonly checkpoints: ChannelThread['checkpoints'] & {
    /**
     * A life begins, with its state still to be made; and it has started: gives why its checkpoint cannot be made, if
     * so.
     */
    begin(cell: Cell): void
    started(cell: Cell): TroupeError | undefined
    /** It goes on after a fault. */
    resumed(cell: Cell, fault: unknown): void
    lifeEnded(cell: Cell): void
    /** It begins to stop: it must not be revived. */
    gone(cell: Cell): void
  }
  readonly handoffs: {
    readonly departures: Departing
    readonly senders: {
      /** Resolves when that thread has taken in all that this one has sent it. */
      flushed(thread: number): Promise<void>
      /** Runs `then` once all that an actor holds back after a move has been sent. */
      afterHeld(cell: Cell, then: () => void): void
    }
  }
  readonly feeds: ChannelThread['feeds'] & {
    /** A life is over, and with it what the actor has begun to follow. */
    stopHearing(cell: Cell): void
  }
  readonly nodes: ChannelThread['nodes'] & {
    /** Whether any node has been lost, or has left. */
    readonly someGone: boolean
  }
  readonly takeover: ChannelThread['takeover'] & {
    /** Whether the handler of an ask cannot have run, as the lost thread had not read it. */
    isUnread(number: number): boolean
  }
  readonly calls: ChannelThread['calls'] & ActorNews
}

/** Actors that leave this thread (core/moving/departures.ts). */
interface Departing {
  /** Begins the actor's next move, if it wants one and can. */
  consider(cell: Cell): void
  /** Its turns have ended: it goes. */
  depart(cell: Cell): void
  /** Whether calls for the actor must wait now; if so, `later` runs where it is then. */
  defers(cell: Cell, later: () => void): boolean
  ended(cell: Cell): void
  /** Those that are packed, and not heard of as live elsewhere. */
  readonly leaving: readonly Cell[]
}

/** What actors hear of each other, wherever they are. */
interface ActorNews {
  watch(address: Address, watcher: Address): void
  unwatch(address: Address, watcher: Address): void
  /** To a watcher. */
  ended(watcher: Address, how: Ended, sender?: Cell): void
  childGone(parent: Address, child: Cell): void
  childFault(parent: Address, error: TroupeError, child: Cell): void
  /** Whether an actor on another thread has work in progress. True if that thread cannot tell. */
  hasWork(address: Address): Promise<boolean>
  /** Which of these asks of a thread still wait for their replies. */
  openAsks(thread: number, numbers: readonly number[]): Promise<readonly number[]>
  /** A stage of the close, on another thread of this node. */
  close(thread: number, request: CloseRequest): Promise<unknown>
  /** Whether a child, or a parent, lives: who has none any more ends, or forgets it. */
  parented(child: Address, parent: Address): void
  orphaned(parent: Address, child: Cell): void
  /** A thread was lost: what went by way of it is asked again. */
  callAgain(): void
}

/** The thread of an actor, as this room needs it. */
export function threadOf(cell: Cell): SupervisionThread {
  return cell.core as SupervisionThread
}
