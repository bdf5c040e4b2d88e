// Detects blocked threads: polls their heartbeats, reports a thread that has stalled, and later declares it lost. Runs
// on its own thread (watchdog-worker.ts), and has no side effects beyond shared memory.
//
// Invariants:
// - A thread that beats is never reported, however busy it is. It beats on each slice of work, every few ms.
// - A sleeping thread need not beat, but is probed periodically. This also finds a loop that no message started.
// - Stall time counts only while the watchdog runs on schedule and the thread could run. Time spent waiting for a
//   processor is subtracted, and no time counts while a debugger may pause the thread.
// - Loading a module is no stall, up to MAX_LOAD_MS between two heartbeats.
// - The first thread is reported only when it resumes, because it emits the reports. It is never declared lost.

import { HUB } from '../../core/peers/thread-ids.ts'
import { ThreadHeartbeat } from '../lanes/heartbeat.ts'
import type { ThreadTable } from '../lanes/thread-table.ts'
import { MAX_LOAD_MS } from '../modules/loads.ts'

export interface WatchLimits {
  /**
   * A thread that is stalled for this many ms is reported as blocked; after `endBlockedAfter`, it is declared lost.
   * Infinity means never.
   */
  readonly blockedAfter: number
  readonly endBlockedAfter: number
  /** True if the watchdog must not terminate a blocked thread while any of its actors would lose state. */
  readonly keepsThreadsWithUnsavedState?: boolean
  /** True if stall time also counts while the inspector is open. */
  readonly endWhileInspected: boolean
}

/** The longest time between two checks of the heartbeats. */
const MAX_CHECK_INTERVAL_MS = 250
const MIN_CHECK_INTERVAL_MS = 10
/**
 * The watchdog aims to check heartbeats this many times within `blockedAfter` or `endBlockedAfter`, whichever is less.
 */
const CHECKS_PER_LIMIT = 8
/**
 * One check adds at most this many intervals of stall time. A longer gap means that the watchdog itself did not run.
 */
const MAX_COUNTED_INTERVALS = 2
/** A thread that has slept this long is woken, to prove by a heartbeat that its event loop is not blocked. */
const PROBE_AFTER_MS = 1_000

/** The watchdog's record of the thread in one slot. */
class WatchedThread {
  readonly heartbeat: ThreadHeartbeat
  incarnation = -1
  beats = 0
  /**
   * The ms since the thread's last heartbeat, less time that it could not run. `totalMs` is the uncorrected time, and
   * `asleepMs` the idle time before it is probed.
   */
  stalledMs = 0
  totalMs = 0
  asleepMs = 0
  /** The ms since the last heartbeat in which the thread was loading modules. */
  loadingMs = 0
  probed = false
  reported = false
  /** The thread's total wait for a processor at the last check, in ms, to discount from a stall. NaN while it beats. */
  runQueueMs = Number.NaN
  constructor(heartbeat: ThreadHeartbeat) {
    this.heartbeat = heartbeat
  }
}

export class HeartbeatWatch {
  /** The time in ms between two checks. */
  readonly intervalMs: number
  readonly #threadTable: ThreadTable
  readonly #limits: WatchLimits
  readonly #watched: WatchedThread[]
  readonly #runQueueMs: (native: number) => number

  /** `runQueueMs` returns how long a thread, given by its native id, has been runnable without running. */
  constructor(threadTable: ThreadTable, limits: WatchLimits, runQueueMs: (native: number) => number) {
    this.#threadTable = threadTable
    this.#limits = limits
    this.#runQueueMs = runQueueMs
    this.#watched = Array.from(
      { length: threadTable.slots },
      (_, slot) => new WatchedThread(new ThreadHeartbeat(threadTable, slot)),
    )
    const first = Math.min(limits.blockedAfter, limits.endBlockedAfter)
    this.intervalMs = Math.max(MIN_CHECK_INTERVAL_MS, Math.min(MAX_CHECK_INTERVAL_MS, first / CHECKS_PER_LIMIT))
  }

  /** Checks the heartbeats of all slots. `elapsed` is the time in ms since the last check. */
  check(elapsed: number): void {
    this.#threadTable.tick()
    const isDebugging = this.#threadTable.inspected && !this.#limits.endWhileInspected
    const counted = isDebugging ? 0 : Math.min(elapsed, this.intervalMs * MAX_COUNTED_INTERVALS)
    this.#watched.forEach((watched, slot) => this.#checkSlot(watched, slot, elapsed, counted))
  }

  #checkSlot(watched: WatchedThread, slot: number, elapsed: number, counted: number): void {
    const threadTable = this.#threadTable
    const incarnation = threadTable.incarnationIn(slot)
    const state = threadTable.stateIn(slot)
    if (incarnation === HUB) return
    if (!(state === 'running' || state === 'spinning' || state === 'asleep')) return void (watched.incarnation = -1)
    const { beats } = watched.heartbeat
    if (watched.incarnation !== incarnation || watched.beats !== beats)
      return this.#recordProgress(watched, incarnation, beats)
    if (state === 'asleep' && !watched.probed) {
      // Count idle time even under a debugger: the probe that follows makes the main thread check if it is still open.
      watched.asleepMs += elapsed
      if (watched.asleepMs < PROBE_AFTER_MS) return
      watched.probed = true
      return threadTable.nudge(slot)
    }
    const runQueueMs = this.#runQueueMs(watched.heartbeat.native)
    const delay = Number.isNaN(watched.runQueueMs) ? 0 : runQueueMs - watched.runQueueMs
    watched.runQueueMs = runQueueMs
    const ranMs = Math.max(0, counted - delay)
    if (watched.heartbeat.isLoading && watched.loadingMs < MAX_LOAD_MS) watched.loadingMs += ranMs
    else watched.stalledMs += ranMs
    watched.totalMs += elapsed
    this.#applyLimits(watched, slot)
  }

  #recordProgress(watched: WatchedThread, incarnation: number, beats: number): void {
    if (watched.incarnation === incarnation && watched.reported && incarnation === 0) {
      watched.heartbeat.publishReport(watched.totalMs)
      this.#threadTable.notifyFirst()
    }
    if (watched.reported) watched.heartbeat.isBlocked = false
    watched.incarnation = incarnation
    watched.beats = beats
    watched.stalledMs = watched.totalMs = watched.asleepMs = watched.loadingMs = 0
    watched.runQueueMs = Number.NaN
    watched.probed = watched.reported = false
  }

  #applyLimits(watched: WatchedThread, slot: number): void {
    const { blockedAfter, endBlockedAfter, keepsThreadsWithUnsavedState } = this.#limits
    const { incarnation, heartbeat, stalledMs, totalMs } = watched
    if (stalledMs >= blockedAfter && !watched.reported) {
      watched.reported = heartbeat.isBlocked = true
      heartbeat.saveTurn()
      if (incarnation !== 0) heartbeat.publishReport(totalMs)
      if (incarnation !== 0) this.#threadTable.notifyFirst()
    }
    if (incarnation === 0 || stalledMs < endBlockedAfter || this.#threadTable.stateIn(slot) === 'lost') return
    if (keepsThreadsWithUnsavedState === true && Atomics.load(heartbeat.unsavedActorCounter, 0) > 0) return
    heartbeat.saveTurn()
    heartbeat.publishReport(totalMs)
    this.#threadTable.declareLost(incarnation)
  }
}
