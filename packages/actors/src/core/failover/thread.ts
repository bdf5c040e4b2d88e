// What standing in for lost threads needs of the own one.
//
// The thread itself (core/thread/core.ts) implements it: this room knows no more of it.
import type { Checkpoints } from './checkpoints.ts'
import type { Takeover } from './takeover.ts'
import type { MovingThread } from '../moving/thread.ts'
import type { ThreadNumber } from '../values/local-numbers.ts'

export interface FailoverThread extends MovingThread {
  readonly core: FailoverThread
  readonly takeover: Takeover
  readonly checkpoints: Checkpoints
  readonly inbound: MovingThread['inbound'] & {
    /** A frame that its thread can no longer read. */
    returned(words: Int32Array, start: number): void
  }
  readonly names: MovingThread['names'] & {
    /**
     * A lost thread has an heir, which may revive those that had a name there; and it has revived what it can: `keys`
     * are still taken.
     */
    inherited(thread: number, heir: number): void
    revived(heir: number, keys: readonly string[]): void
    /** Frees the names of a thread that was lost. */
    lostThread(thread: number): void
  }
  readonly nodes: MovingThread['nodes'] & {
    /** What the release of a thread's node can do; 0 where that is not known. */
    releaseOf(thread: number): number
    /** Whether the hub has told this thread of all members. */
    readonly areKnown: boolean
    /** All threads of other nodes that may host actors. */
    readonly hosts: readonly number[]
    /** `heardOf`: threads that others have said to be gone. */
    readonly losses: {
      readonly heardOf: readonly number[]
      /** Tells the successor of a host thread which threads of departed nodes it stands in for. */
      handOver(lost: number, heir: number): void
    }
  }
  readonly stalls: MovingThread['stalls'] & {
    /** Whether it is the main thread of another node whose hub reports it as blocked. */
    isBlocked(thread: number): boolean
    /** Calls `onVouched` if `thread` is a stalled main thread that has had no actor of these nodes. */
    requestVouch(thread: number, request: { nodes: string[] }, isAwaited: () => boolean, onVouched: () => void): unknown
  }
  readonly retirements: MovingThread['retirements'] & {
    /**
     * The threads that had parted from one before this thread did, which do say where the actors are that were spawned
     * there.
     */
    partedFrom(thread: number): ReadonlySet<number> | undefined
  }
  readonly calls: MovingThread['calls'] & {
    /**
     * To an heir: all that this thread knows of where actors live has been told; which losses it knows of, and which
     * are done with.
     */
    send(thread: number, operation: 'spoken', args: [lost: ThreadNumber[], done: ThreadNumber[]]): void
    /** By an heir: it has revived what it can of those threads; these have a name. */
    send(thread: number, operation: 'revived', args: [lost: ThreadNumber[], names: string[]]): void
  }
}
