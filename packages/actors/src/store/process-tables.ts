// The part of a store's contract by which processes that form no cluster notice each other, and take turns at a key.
// README.md, "Other processes", has the protocol.
//
// Invariants:
// - Nothing here is durable or copied. Epochs alone keep the stored data right.
// - A renewal is visible before it reads the other rows. So of two at once, at least one sees the other.

/** A process that starts deletes the rows that have not been renewed for this long, also those of its own cluster. */
export const PROCESS_RETENTION_MS = 3_600_000
/** How long a process keeps its place at a key without asking again. It is below the default deadline of an ask. */
export const LOCK_MS = 3_000
/** The same for a pinned key. It is longer, as its loss repeats a step. */
export const PIN_MS = 10_000

export interface ProcessIdentity {
  readonly id: string
  /** The name of its cluster, or else its own id. The nodes of one cluster share out the keys by themselves. */
  readonly cluster: string
}

export interface ProcessRow extends ProcessIdentity {
  /** Names the process to others on its machine, so that they need not wait for its row to lapse. */
  readonly pid: string
  /** Grows with each renewal. A late copy of an earlier one changes nothing. */
  readonly beat: number
  /** True if the process may use keys without locks. */
  readonly isAlone: boolean
}

export type Beat = Pick<ProcessRow, 'id' | 'beat'>

export interface Renewal extends ProcessRow {
  readonly now: number
  /** The rows to delete with their locks, unless their beat has changed. A process that closes names itself. */
  readonly remove: readonly Beat[]
}

export interface OtherProcess extends Omit<ProcessRow, 'cluster'> {
  /** The time since its last renewal. */
  readonly ageMs: number
}

export interface Renewed {
  /** The beat that has inserted the row. If it changes, others have taken this process for dead. */
  readonly firstBeat: number
  /** The processes outside this one's cluster. */
  readonly others: readonly OtherProcess[]
}

export interface LockRequest {
  readonly group: string
  readonly key: string
  /**
   * `lock` takes or keeps a place in the key's queue, whose first holds the lock. `pin` also says that the holder will
   * not give way. `unlock` gives up the place, if there is one.
   */
  readonly action: 'lock' | 'pin' | 'unlock'
}

export interface LockBatch {
  readonly process: string
  readonly thread: number
  readonly now: number
  /** If true, others lose their expired places at these keys. */
  readonly evicts: boolean
  readonly requests: readonly LockRequest[]
}

export interface LockAnswer {
  readonly isHeld: boolean
  /** True if the holder, whoever that is, has pinned the key. */
  readonly isPinned: boolean
  /** True if somebody waits behind the holder. */
  readonly isWanted: boolean
  /** The key's epoch, or 0 if it is not stored. */
  readonly epoch: number
  /** For `pin`: true if a tell or reminder is ready in the key's inbox. */
  readonly hasMessages: boolean
}

export interface ProcessTables {
  /** Writes the process's row. Resolves with undefined if the store's format has no such table. */
  renew(renewal: Renewal): Promise<Renewed | undefined>
  /** Lists the rows of a cluster, or resolves with undefined like `renew`. */
  beats(cluster: string): Promise<Beat[] | undefined>
  /** Applies the requests in one transaction, and answers each. */
  lock(batch: LockBatch): Promise<LockAnswer[]>
}

/** A place in the queue of a key. */
export interface LockPlace extends Pick<LockBatch, 'process' | 'thread'> {
  readonly isPinned: boolean
}

/** Returns what a key's queue means for the sender of the batch. */
export function standingIn(
  [first, second]: readonly LockPlace[],
  sender: LockBatch,
): Pick<LockAnswer, 'isHeld' | 'isPinned' | 'isWanted'> {
  return {
    isHeld: first?.process === sender.process && first.thread === sender.thread,
    isPinned: Boolean(first?.isPinned),
    isWanted: second !== undefined,
  }
}

export const lockMs = ({ action }: LockRequest): number => (action === 'pin' ? PIN_MS : LOCK_MS)
