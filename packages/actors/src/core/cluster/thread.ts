// The part of a thread's core that the cluster code (nodes, names, leaving) depends on.
//
// Invariant: all this state belongs to one thread. Other threads learn of it only through calls.
import type { Address } from '../actors/address.ts'
import type { ClosingThread } from '../closing/thread.ts'
import type { FailoverThread } from '../failover/thread.ts'
import type { LastHandoff } from './last-handoff.ts'
import type { Left } from '../closing/unmoved-actors.ts'
import type { NodeShutdownStages } from './leave.ts'
import type { ThreadWithNameRegistry } from '../names/thread.ts'
import type { ClusterNames } from './names.ts'
import type { Nodes } from './nodes.ts'
import type { Retirements } from './retire.ts'
import type { OrderBarriers } from './order-barriers.ts'
import type { Stalls } from './stalls.ts'
import type { Sites } from '../peers/sites.ts'

type ClusterThreadBase = FailoverThread & ClosingThread & ThreadWithNameRegistry

/** The runtime of a thread in a cluster node, including the services that core/thread/cluster-part.ts adds. */
export type ClusterThread = JoinableThread & ClusterServices & { readonly core: ClusterThread }

/** The services that only the threads of a node have. core/thread/standalone.ts has those of any other thread. */
export interface ClusterServices {
  readonly nodes: Nodes
  readonly names: ClusterNames
  readonly retirements: Retirements
  readonly stalls: Stalls
  readonly barriers: OrderBarriers
  readonly nodeStages: NodeShutdownStages
}

/** What the cluster's services need from the rest of the core. Every thread has it. */
export interface JoinableThread extends ClusterThreadBase {
  readonly core: JoinableThread
  readonly groups: ClusterThreadBase['groups'] & { endSettled(force: boolean): void }
  readonly sites: Sites
  /** The cache of `systemOf`. */
  readonly systemAddresses: Map<number, Address>
  readonly inbound: ClusterThreadBase['inbound'] & {
    receive(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void
  }
  /** By topic: the tasks to run after the cluster has declared this node down. */
  readonly lastHandoffs: Map<string, LastHandoff>
  /**
   * Handles the end of another thread. `reason`: the cause, if known. `inOrder`: it ended gracefully, with no actors
   * left.
   */
  lostThread(thread: number, reason?: unknown, inOrder?: boolean): void
  /** Records the replacement of a lost thread; NOBODY if it has none. */
  setReplacement(lost: number, replacement: number): void
  readonly calls: ClusterThreadBase['calls'] & {
    /** Resolves with undefined if the actor's node cannot answer. */
    lostTree(address: Address, why: string): Promise<Left[] | undefined>
    ask(thread: number, operation: ClusterRequest, args: unknown): Promise<unknown>
    send(thread: number, operation: ClusterNotice, args: unknown): void
    sendInOrder(thread: number, operation: 'barrier', args: unknown): void
    /**
     * Gives the hub (this node's networking thread) the data with which it answers other nodes while the main thread is
     * stalled.
     */
    tellHub(operation: 'claim' | 'hubNotice' | 'vouch', args: unknown): void
  }
}

/**
 * The requests between threads that a node's graceful leave and the name registry use. Their names are fixed by the
 * wire; core/thread/calls/ has the handlers.
 */
type ClusterRequest =
  | 'drain'
  | 'leftBehind'
  | 'bypass'
  | 'leaveChannels'
  | 'empty'
  | 'retire'
  | 'standIn'
  | 'retires'
  | 'nameMoved'
  | 'earlierLeases'
  | 'listCallers'
  | 'dismissCallers'
  | RegistryOperation
/** The calls that a process sends to the name registry. */
export type RegistryOperation = 'claim' | 'claimed' | 'find' | 'release' | 'namePassed'
type ClusterNotice =
  | 'release'
  | 'reportNames'
  | 'nameArriving'
  | 'vouch'
  | 'sendBarrier'
  | 'downHeard'
  | 'goneBefore'
  | 'lostBefore'
  | 'forgotNodes'
  | 'present'
  | 'allPresent'
