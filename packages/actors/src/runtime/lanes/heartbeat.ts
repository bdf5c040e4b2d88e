// The status that a thread publishes in shared memory: its load for placement, and its heartbeat and current turn for
// the watchdog. The watchdog's reports about the thread are stored here too.
//
// Invariants:
// - Only the thread itself writes its status, on cache lines that no other thread writes. A beat is a plain store.
// - Only the watchdog writes reports. It increments their count last, so a reader that sees the count finds the report.
// - Status and reports last until the slot is given to another incarnation.
import { type PublishedTurn, readPublishedTurn, TURN_WORDS } from '../../core/turns/current-turn.ts'
import type { ThreadTable } from './thread-table.ts'

// Word offsets in a thread's shared status. Its load (read by all threads), its liveness counter (written constantly)
// and the watchdog's reports have separate cache lines.
const ACTORS = 0
const HEAP_USED = 1
const HEAP_LIMIT = 2
const HOOKS = 3
const UNSAVED_ACTORS_INDEX = 4
const BEAT = 32
const TURN = BEAT + 1
const LOAD = TURN + TURN_WORDS
const WORKER = LOAD + 1
const NATIVE = WORKER + 1
const REPORTS = 64
const MS = REPORTS + 1
const BLOCKED_FLAG_INDEX = MS + 1
const CULPRIT = BLOCKED_FLAG_INDEX + 1

/** `loading`: a `require` or the like is on the call stack. `importing`: an `import()` has not settled yet. */
export type LoadState = (typeof LOAD_STATES)[number]
const LOAD_STATES = ['none', 'importing', 'loading'] as const

/** The watchdog's report that a thread has been blocked for `ms`, with the turn that it was in, if known. */
export interface BlockedReport {
  readonly ms: number
  readonly turn: PublishedTurn | undefined
  readonly isLoading: boolean
}

export class ThreadHeartbeat {
  readonly #words: Int32Array<SharedArrayBuffer>
  readonly #at: number
  #beats: number

  /** Creates a view of the heartbeat of the thread in `slot`. */
  constructor(threadTable: ThreadTable, slot: number) {
    this.#words = threadTable.words
    this.#at = threadTable.heartbeatAt(slot)
    this.#beats = this.beats
  }

  // --- Written by the thread itself

  /** Signals that the thread is making progress. Only the slot's own thread may call this. */
  beat(): void {
    this.#words[this.#at + BEAT] = ++this.#beats
  }

  /** The shared words in which the thread records which actor's handler it is running, for the watchdog to read. */
  get turnWords(): Int32Array {
    return this.#words.subarray(this.#at + TURN, this.#at + TURN + TURN_WORDS)
  }

  /** The shared counter of the actors that would lose their state if this thread were terminated. */
  get unsavedActorCounter(): Int32Array {
    return this.#words.subarray(this.#at + UNSAVED_ACTORS_INDEX, this.#at + UNSAVED_ACTORS_INDEX + 1)
  }

  setLoadState(state: LoadState): void {
    Atomics.store(this.#words, this.#at + LOAD, LOAD_STATES.indexOf(state))
  }

  /** Publishes the thread's Node.js `threadId` and its operating system id. 0 means unknown. */
  setIds(worker: number, native: number): void {
    Atomics.store(this.#words, this.#at + WORKER, worker)
    Atomics.store(this.#words, this.#at + NATIVE, native)
  }

  /** Adjusts the thread's published actor count. Only that thread writes it, so no atomic operation is needed. */
  addActors(count: number): void {
    this.#words[this.#at + ACTORS]! += count
  }
  setHooks(count: number): void {
    Atomics.store(this.#words, this.#at + HOOKS, count)
  }
  /** Publishes heap use and limit, given in bytes. They are stored in KiB, so that a word can hold terabytes. */
  setHeap(used: number, limit: number): void {
    Atomics.store(this.#words, this.#at + HEAP_LIMIT, limit / 1024)
    Atomics.store(this.#words, this.#at + HEAP_USED, used / 1024)
  }

  // --- Used by other threads

  get actors(): number {
    return Atomics.load(this.#words, this.#at + ACTORS)
  }
  /** The number of the thread's actors that have an unfinished `stopping` hook. */
  get hooks(): number {
    return Atomics.load(this.#words, this.#at + HOOKS)
  }
  /** The used fraction of the thread's heap, from 0 to 1. It is 0 until the thread has published it. */
  get heap(): number {
    const limit = Atomics.load(this.#words, this.#at + HEAP_LIMIT)
    return limit === 0 ? 0 : Atomics.load(this.#words, this.#at + HEAP_USED) / limit
  }
  get beats(): number {
    return Atomics.load(this.#words, this.#at + BEAT)
  }
  /** True if a stalled thread is loading a module. Node.js evaluates an import between turns, and never within one. */
  get isLoading(): boolean {
    const state = LOAD_STATES[Atomics.load(this.#words, this.#at + LOAD)]
    return (
      state === 'loading' || (state === 'importing' && readPublishedTurn(this.#words, this.#at + TURN) === undefined)
    )
  }
  get worker(): number {
    return Atomics.load(this.#words, this.#at + WORKER)
  }
  get native(): number {
    return Atomics.load(this.#words, this.#at + NATIVE)
  }

  /** True from when the watchdog reports the thread as blocked until it sees the thread's next heartbeat. */
  get isBlocked(): boolean {
    return Atomics.load(this.#words, this.#at + BLOCKED_FLAG_INDEX) === 1
  }
  set isBlocked(isBlocked: boolean) {
    Atomics.store(this.#words, this.#at + BLOCKED_FLAG_INDEX, Number(isBlocked))
  }
  /** The number of reports that the watchdog has made about this thread. */
  get reports(): number {
    return Atomics.load(this.#words, this.#at + REPORTS)
  }
  get report(): BlockedReport {
    return {
      ms: Atomics.load(this.#words, this.#at + MS),
      turn: readPublishedTurn(this.#words, this.#at + CULPRIT),
      isLoading: this.isLoading,
    }
  }

  /** Copies which actor's handler the thread is running, for a watchdog report. Consistent only while it is blocked. */
  saveTurn(): void {
    const from = this.#at + TURN
    this.#words.copyWithin(this.#at + CULPRIT, from, from + TURN_WORDS)
  }
  /** Publishes a report that the thread has been blocked for `ms`, in the turn that `saveTurn` saved. */
  publishReport(ms: number): void {
    Atomics.store(this.#words, this.#at + MS, Math.min(Math.round(ms), 2 ** 31 - 1))
    Atomics.add(this.#words, this.#at + REPORTS, 1)
  }
}
