// One lane of a group commit: decides which operations form a batch, and when it leaves.
//
// Invariants:
// - A key's next operation is built only when the previous one has its outcome, so they apply in order.
// - What queues up while a batch is in flight forms the next batch. It waits for that one at most OVERTAKE_AFTER_MS.
// - An operation that is known to be large, slow or blocked takes the side track, where no ordinary one waits for it.
import { sizeOf } from './checks.ts'
import { OVERTAKE_AFTER_MS, type StoreAnswer, type StoreOperation } from './contract.ts'
import { compareKeys } from './names.ts'

export const MAX_BATCH_OPERATIONS = 512
/** The size limit of a batch, in characters. The operation that reaches it is the batch's last. */
export const MAX_BATCH_CHARS: number = 2 ** 20
/** An operation of this many characters is a batch of its own. */
export const LARGE_OPERATION_CHARS: number = MAX_BATCH_CHARS / 4
/** The limit of slow batches on one track. Beyond it, the store itself is taken to be slow, and operations wait. */
const MAX_BATCHES_IN_FLIGHT = 4
const BLOCKED_RETRY_DELAY_MS = 250

/** The outcome of an operation for which the store has returned no answer. */
export interface Failed {
  readonly kind: 'failed'
  /**
   * The cause. With `'unknown'` the operation may be stored: it was in flight at `close`, or unanswered for days. With
   * any other cause it is not stored.
   */
  readonly why: 'rejected' | 'rewound' | 'expelled' | 'closed' | 'unknown'
  readonly reason: string
}

export interface Submitted {
  /** Identifies the operation's key. */
  readonly id: string
  /** True if the operation may share a batch with other such reads of its key. */
  readonly isRead: boolean
  readonly make: () => StoreOperation | undefined
  readonly done: (outcome: StoreAnswer | Failed) => void
}

/** An operation that is built. */
export interface Entry {
  readonly submitted: Submitted
  readonly operation: StoreOperation
  readonly chars: number
  /** True while the store may have applied the operation. */
  isSent: boolean
  /** How often it has been too slow in a batch of its own. */
  slowAttempts: number
}

export interface LaneDeps {
  defer(run: () => void): void
  setTimer(ms: number, run: () => void): () => void
  /** Runs a caller's callback, and returns undefined if it throws. */
  guarded<T>(run: () => T): T | undefined
  /** Sends a batch. Resolves when each entry is settled, or handed back to the lane. */
  send(entries: readonly Entry[], isAside: boolean): Promise<void>
  onIdle(): void
}

class Track {
  /** The batches that are formed, and wait to leave. */
  readonly waiting: (readonly Entry[])[] = []
  inFlight = 0
  operationsInFlight = 0
  /** The batch in flight for which the next one waits. */
  leader: readonly Entry[] | undefined
  cancelOvertaking: (() => void) | undefined

  dropLeader(): void {
    this.cancelOvertaking?.()
    this.leader = this.cancelOvertaking = undefined
  }
}

export class Lane {
  readonly #deps: LaneDeps
  #queue: Submitted[] = []
  /** The entries that have no outcome yet, by their key's id. */
  readonly #unsettled = new Map<string, Entry[]>()
  readonly #main = new Track()
  readonly #side = new Track()
  readonly #blocked: Entry[] = []
  #cancelBlockedRetry: (() => void) | undefined
  #isScheduled = false
  /** The outcome of all operations after `close`. */
  #closed: Failed | undefined

  constructor(deps: LaneDeps) {
    this.#deps = deps
  }

  get isBusy(): boolean {
    return this.#queue.length > 0 || this.#unsettled.size > 0
  }

  /** The number of operations for which a new one would wait. */
  get backlog(): number {
    let count = this.#queue.length + this.#main.operationsInFlight
    for (const batch of this.#main.waiting) count += batch.length
    return count
  }

  submit(submitted: Submitted): void {
    this.#queue.push(submitted)
    if (this.#main.leader === undefined) this.#schedule()
    else this.#overtakeLater(this.#main)
  }

  /** Gives an entry its outcome, unless it has one. */
  settle(entry: Entry, outcome: StoreAnswer | Failed): void {
    const { id, done } = entry.submitted
    const entries = this.#unsettled.get(id)
    if (!entries?.includes(entry)) return
    if (entries.length === 1) this.#unsettled.delete(id)
    else entries.splice(entries.indexOf(entry), 1)
    this.#deps.guarded(() => done(outcome))
  }

  /** Takes back entries that are not stored, and sends them next, in up to `count` batches. */
  split(entries: readonly Entry[], count: number, isAside: boolean): void {
    for (const entry of entries) entry.isSent = false
    const size = Math.ceil(entries.length / count)
    const batches: Entry[][] = []
    for (let at = 0; at < entries.length; at += size) batches.push(entries.slice(at, at + size))
    if (isAside) this.#side.waiting.push(...batches)
    else this.#main.waiting.unshift(...batches)
  }

  /** Takes back an entry that has met a lock, and sends it again after a pause, with the others that have. */
  retryBlocked(entry: Entry): void {
    entry.isSent = false
    entry.slowAttempts = 0
    this.#blocked.push(entry)
    this.#cancelBlockedRetry ??= this.#deps.setTimer(BLOCKED_RETRY_DELAY_MS, () => {
      this.#cancelBlockedRetry = undefined
      this.#side.waiting.push(...batchesOf(this.#blocked.splice(0)))
      this.#schedule()
    })
  }

  /** Fails the operations that are built, and not in flight. */
  failUnsent(outcome: Failed): void {
    this.#cancelBlockedRetry?.()
    this.#cancelBlockedRetry = undefined
    this.#blocked.length = this.#main.waiting.length = this.#side.waiting.length = 0
    for (const entry of [...this.#unsettled.values()].flat()) if (!entry.isSent) this.settle(entry, outcome)
  }

  /** Fails all pending and future operations, and returns how many commits it has failed. */
  close(ifSent: Failed, otherwise: Failed): number {
    this.#closed = otherwise
    this.#main.dropLeader()
    this.#side.dropLeader()
    const entries = [...this.#unsettled.values()].flat()
    this.failUnsent(otherwise)
    for (const entry of entries) this.settle(entry, ifSent)
    return entries.filter(({ operation }) => operation.kind === 'commit').length + this.#failQueue(otherwise)
  }

  /** Advances the lane after the current work, so that the callers which have just been answered join the next batch. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#deps.defer(() => {
      this.#isScheduled = false
      if (this.#closed !== undefined) this.#failQueue(this.#closed)
      this.#advance(this.#main)
      this.#advance(this.#side)
      if (!this.isBusy) this.#deps.onIdle()
    })
  }

  #advance(track: Track): void {
    if (this.#closed !== undefined) return
    const isMain = track === this.#main
    if (track.leader === undefined && track.inFlight < MAX_BATCHES_IN_FLIGHT) {
      const entries = track.waiting.shift() ?? (isMain ? this.#take() : [])
      if (entries.length > 0) void this.#send(track, entries)
    }
    const hasMore = track.waiting.length > 0 || (isMain && this.#queue.length > 0)
    if (hasMore && track.leader !== undefined) this.#overtakeLater(track)
  }

  #overtakeLater(track: Track): void {
    track.cancelOvertaking ??= this.#deps.setTimer(OVERTAKE_AFTER_MS, () => {
      track.dropLeader()
      this.#schedule()
    })
  }

  async #send(track: Track, entries: readonly Entry[]): Promise<void> {
    track.leader = entries
    track.inFlight++
    track.operationsInFlight += entries.length
    for (const entry of entries) entry.isSent = true
    const sorted = entries.toSorted((a, b) => compareKeys(a.operation, b.operation))
    await this.#deps.send(sorted, track === this.#side)
    track.inFlight--
    track.operationsInFlight -= entries.length
    if (track.leader === entries) track.dropLeader()
    if (this.isBusy) this.#schedule()
    else this.#deps.onIdle()
  }

  /** Builds the next batch from the queue. */
  #take(): Entry[] {
    const queue = this.#queue
    this.#queue = [] // a new queue, because `make` may call `submit`
    const entries: Entry[] = []
    const postponed: Submitted[] = []
    /** The keys of which more reads may join. */
    const reading = new Set<string>()
    let chars = 0
    let at = 0
    for (; at < queue.length && hasRoom(entries, chars); at++) {
      const submitted = queue[at]!
      const { id, isRead } = submitted
      if (this.#unsettled.has(id) && !(isRead && reading.has(id))) {
        reading.delete(id)
        postponed.push(submitted)
        continue
      }
      const entry = this.#deps.guarded(() => this.#build(submitted))
      if (entry === undefined) continue
      if (isRead) reading.add(id)
      if (entry.chars >= LARGE_OPERATION_CHARS) this.#side.waiting.push([entry])
      else {
        entries.push(entry)
        chars += entry.chars
      }
    }
    if (postponed.length > 0 || at < queue.length) this.#queue = postponed.concat(queue.slice(at), this.#queue)
    return entries
  }

  #build(submitted: Submitted): Entry | undefined {
    const operation = submitted.make()
    if (operation === undefined) return undefined
    const entry = { submitted, operation, chars: sizeOf(operation), isSent: false, slowAttempts: 0 }
    const ofKey = this.#unsettled.get(submitted.id)
    if (ofKey === undefined) this.#unsettled.set(submitted.id, [entry])
    else ofKey.push(entry)
    return entry
  }

  /** Fails the operations that are not built yet, and returns how many of them are commits. */
  #failQueue(outcome: Failed): number {
    let commits = 0
    for (const { make, done } of this.#queue.splice(0)) {
      const operation = this.#deps.guarded(make)
      if (operation?.kind === 'commit') commits++
      if (operation !== undefined) this.#deps.guarded(() => done(outcome))
    }
    return commits
  }
}

function hasRoom(batch: readonly Entry[], chars: number): boolean {
  return batch.length < MAX_BATCH_OPERATIONS && chars < MAX_BATCH_CHARS
}

function* batchesOf(entries: readonly Entry[]): Generator<Entry[]> {
  const batch: Entry[] = []
  let chars = 0
  for (const entry of entries) {
    if (entry.chars >= LARGE_OPERATION_CHARS) {
      yield [entry]
      continue
    }
    batch.push(entry)
    chars += entry.chars
    if (hasRoom(batch, chars)) continue
    yield batch.splice(0)
    chars = 0
  }
  if (batch.length > 0) yield batch
}
