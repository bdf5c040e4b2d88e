// What nodes and names need of the thread that they are known on.
//
// Invariant: all of it belongs to one core; what other threads know of the same, they are told by calls.
import type { Address } from '../actors/address.ts'
import type { GroupThread } from '../groups/thread.ts'
import type { Farewell } from './farewell.ts'
import type { Names } from './names.ts'
import type { Nodes } from './nodes.ts'
import type { Retirements } from './retire.ts'
import type { OrderBarriers } from './order-barriers.ts'
import type { Stalls } from './stalls.ts'
import type { Sites } from '../peers/sites.ts'

export interface ClusterThread extends GroupThread {
  readonly core: ClusterThread
  readonly nodes: Nodes
  readonly names: Names
  readonly retirements: Retirements
  readonly sites: Sites
  readonly stalls: Stalls
  readonly barriers: OrderBarriers
  readonly inbound: GroupThread['inbound'] & {
    receive(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void
  }
  /** By what they are about: what is to be done when the others have declared this node down. */
  readonly farewells: Map<string, Farewell>
  leaving: boolean
  retired: boolean
  /** A thread has ended. `reason`: why, where this thread knows; `inOrder`: it had given all away that it had. */
  lostThread(thread: number, reason?: unknown, inOrder?: boolean): void
  /** Another thread stands in for a lost one, or NOBODY does. */
  heir(lost: number, heir: number): void
  readonly calls: GroupThread['calls'] & {
    /** Whether an actor with a name lives; if not, others can have it. */
    named(address: Address, name: string): void
    hasEnded(address: Address): Promise<boolean>
    ask(thread: number, operation: Question, args: unknown): Promise<unknown>
    send(thread: number, operation: News, args: unknown): void
    sendInOrder(thread: number, operation: 'barrier', args: unknown): void
    /** What the hub of this process needs to answer for a stalled main thread. */
    tellHub(operation: 'claim' | 'hubNotice' | 'vouch', args: unknown): void
  }
}

/**
 * Of threads of this node that is to leave, and of others'; and of whoever keeps the names. core/thread/thread-calls.ts
 * has what they do.
 */
type Question = 'drain' | 'empty' | 'retire' | 'standIn' | 'retires' | 'nameMoved' | AtKeeper
/** What a process asks of whoever keeps the names. */
export type AtKeeper = 'claim' | 'claimed' | 'find' | 'release' | 'namePassed'
type News = 'release' | 'reportNames' | 'vouch' | 'sendBarrier' | 'downHeard' | 'goneBefore' | 'present' | 'allPresent'
