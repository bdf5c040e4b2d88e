// How long each stage of a shutdown may take: of a close, a drain, a leave, and the exit after a signal.
//
// Invariants:
// - `stageTimes` is pure, and the only code that divides a deadline. A stage calls it when it begins, so it gets the
//   time that earlier stages have not used.
// - Each stage leaves time for the later ones, and those that save data get a minimum even after the deadline.
import { RESOURCE_CLOSE_TIMEOUT_MS } from '../resources.ts'
import { STALL_TIMEOUT_MS } from '../supervision/orderly-stop.ts'
import { workLimitOf } from '../supervision/settling.ts'
import { CLOSE_GRACE_MS } from './shutdown.ts'

/** When a shutdown must be over. */
export interface Deadline {
  /** By `platform.now()`. Only a leave that has run out of time moves it, by `overtimeMs`. */
  at: number
  /** False if the program has set no deadline. The shutdown then goes on past `at` while it makes progress. */
  readonly isFirm: boolean
}

/** The times of the stages in their order, each in ms from now. */
export interface StageTimes {
  /** What all stages have at most. Infinity unless the deadline is firm. */
  readonly totalMs: number
  /** After a signal, for a process that must exit by the deadline. */
  readonly exit: {
    readonly requestsMs: number
    /** The deadline of the leave or the close, and the earlier end of the leave's moves. */
    readonly shutdownMs: number
    readonly movesMs: number
    /** When the process gives up on the leave, which first has time to report the hooks that it has cut off. */
    readonly leaveLimitMs: number
    /** When it gives up on the close, if a function `after` must still run. */
    readonly closeLimitMs: number
  }
  /** The time for handling the messages from before the shutdown. Infinity unless the deadline is firm. */
  readonly handleQueuedMessagesMs: number
  /**
   * How long a close waits for a thread that does not answer, and for a node to confirm that it has sent its messages.
   */
  readonly blockedMs: number
  readonly messagesInTransitWaitMs: number
  /** How long a drain waits for work that a cut can abort, and for promises and turns, which it cannot. */
  readonly workMs: number
  readonly promisesMs: number
  /** What goroutines get for their jobs, and again for shields. Even after the deadline, an idle one has time to return. */
  readonly jobsMs: number
  /** The time that recalled services get for reading the values that steps, jobs and hooks have sent them. */
  readonly callsMs: number
  /**
   * The time that recalled services then get for their last jobs, if that is more than `jobsMs`. The hooks have ended
   * by then.
   */
  readonly lastJobsMs: number
  /** What the steps of workflows get, and how much longer their threads get for storing the runs. */
  readonly stepsMs: number
  readonly storingRunsMs: number
  /** How long the stage of steps waits for a silent thread, which must not use up the time of other threads' hooks. */
  readonly silenceMs: number
  /** How long a leave waits while other nodes copy its data. The rest is for the hooks and the retirement. */
  readonly copiesMs: number
  /** What a leave adds to a deadline that has passed, as hooks may have data to save. */
  readonly overtimeMs: number
  /** What open turns get: before a behavior's hooks, in the last stage of a leave, and in that of a close. */
  readonly turnsMs: { readonly hooks: number; readonly leave: number; readonly close: number }
  /** How long a stage of hooks may make no progress. It shrinks as time passes, so a stalled stage takes half. */
  readonly stallMs: number
  /** What the last stage of a leave gets even without progress. */
  readonly lastStageMs: number
  /** How long a last stage may wait for hooks without progress. Undefined if only the deadline ends it. */
  readonly lastStallMs: number | undefined
  /** What each step of a leaving node's retirement gets. */
  readonly retirementStepMs: number
  readonly resourcesMs: number
  readonly storeMs: number
  /** What a close gets for handing its channels to other nodes. */
  readonly channelsMs: number
}

/** A thread that has not answered for this long counts as blocked. Its open turns can end or be revoked before that. */
export const ANSWER_TIMEOUT_MS = CLOSE_GRACE_MS + 1_000
/** The least time for the last stage and for closing resources, so that stores can flush. */
export const MIN_LAST_STAGE_MS = 500
/** The least time for which each step of a leave waits for other nodes. */
export const MIN_STEP_MS = 1_000
/** The least time for the store, so that a batch in flight can end. */
export const MIN_STORE_MS = 250
const MIN_JOBS_MS = 100
const MAX_IN_TRANSIT_WAIT_MS = 2_000
const MAX_CALLS_MS = 2_000
const MAX_CHANNELS_MS = 2_000
const OVERTIME_MS = 3_000
const MAX_STEPS_RESERVE_MS = 2_000
const MAX_COPIES_RESERVE_MS = 10_000
const MAX_EXIT_RESERVE_MS = 3_000

export function stageTimes({ at, isFirm }: Readonly<Deadline>, now: number): StageTimes {
  const leftMs = Math.max(0, at - now)
  const totalMs = isFirm ? leftMs : Infinity
  const stepsReserveMs = Math.min(MAX_STEPS_RESERVE_MS, totalMs / 5)
  const shutdownMs = lessExitReserve(leftMs)
  const finiteMs = leftMs === Infinity ? ANSWER_TIMEOUT_MS : leftMs
  return {
    totalMs,
    exit: {
      requestsMs: leftMs / 2,
      shutdownMs,
      movesMs: lessExitReserve(shutdownMs),
      leaveLimitMs: (shutdownMs + leftMs) / 2,
      closeLimitMs: leftMs * (15 / 16),
    },
    handleQueuedMessagesMs: totalMs * 0.8,
    blockedMs: Math.min(ANSWER_TIMEOUT_MS, totalMs / 2),
    messagesInTransitWaitMs: Math.min(MAX_IN_TRANSIT_WAIT_MS, totalMs / 4),
    workMs: workLimitOf(leftMs),
    promisesMs: leftMs === Infinity ? workLimitOf(leftMs) : leftMs * 0.9,
    jobsMs: Math.max(workLimitOf(leftMs), isFirm ? MIN_JOBS_MS : CLOSE_GRACE_MS),
    callsMs: Math.min(MAX_CALLS_MS, totalMs / 4),
    lastJobsMs: isFirm ? leftMs - stepsReserveMs : 0,
    stepsMs: isFirm ? leftMs - stepsReserveMs : STALL_TIMEOUT_MS,
    storingRunsMs: stepsReserveMs / 2,
    silenceMs: Math.min(ANSWER_TIMEOUT_MS / 2, totalMs / 10),
    copiesMs: leftMs - Math.min(leftMs / 3, MAX_COPIES_RESERVE_MS),
    overtimeMs: leftMs === 0 ? OVERTIME_MS : 0,
    turnsMs: {
      hooks: Math.min(CLOSE_GRACE_MS, totalMs / 3),
      leave: Math.min(CLOSE_GRACE_MS, Math.max(MIN_STEP_MS, totalMs)),
      close: Math.min(CLOSE_GRACE_MS, Math.max(MIN_LAST_STAGE_MS, totalMs) / 3),
    },
    stallMs: Math.max(finiteMs, isFirm ? 0 : ANSWER_TIMEOUT_MS),
    lastStageMs: leftMs,
    lastStallMs: isFirm ? undefined : STALL_TIMEOUT_MS,
    retirementStepMs: Math.max(leftMs, MIN_STEP_MS),
    resourcesMs: Math.max(leftMs, isFirm ? MIN_LAST_STAGE_MS : RESOURCE_CLOSE_TIMEOUT_MS),
    storeMs: Math.max(leftMs, isFirm ? MIN_STORE_MS : STALL_TIMEOUT_MS),
    channelsMs: Math.min(MAX_CHANNELS_MS, totalMs / 2),
  }
}

const lessExitReserve = (ms: number): number => ms - Math.min(ms / 4, MAX_EXIT_RESERVE_MS)
