// Reports work that Troupe retries without a limit, once it has kept failing for a minute.
//
// Invariants:
// - A task is reported once, until it succeeds or is no longer tried.
// - Of the keys that fail at one task, only the first is followed. So a million keys cost one entry and one line.
// - It sets no timer.
import { messageOf } from '../../errors.ts'
import type { TurnThread } from '../thread.ts'
import { escapeControls } from '../../actors/keys.ts'

const REPORT_AFTER_MS = 60_000
/** Fewer failures may be those before and after a pause of the process. */
const MIN_FAILURES = 3
/** Longer than any attempt and its pause. */
const FORGET_AFTER_MS = 120_000
const MAX_TASKS = 1_000

/** Logs a warning about a task that keeps failing: the result of `retryLog`. */
export interface RetryLog {
  /** Notes a failed attempt. `task` completes "Troupe cannot …". `key` tells apart many tasks of one kind. */
  failed(task: string, error: unknown, key?: string): void
  succeeded(task: string, key?: string): void
}
interface FailingTask {
  readonly key: string | undefined
  readonly since: number
  latestAt: number
  failures: number
  isReported: boolean
}
type LoggingThread = Pick<TurnThread, 'platform' | 'emit'>

const logs = new WeakMap<LoggingThread, RetryLog>()

export function retryLogOf(core: LoggingThread): RetryLog {
  if (!logs.has(core)) logs.set(core, new ThreadRetryLog(core))
  return logs.get(core)!
}

class ThreadRetryLog implements RetryLog {
  readonly #core: LoggingThread
  /** In the order of their latest failures. */
  readonly #tasks = new Map<string, FailingTask>()

  constructor(core: LoggingThread) {
    this.#core = core
  }

  failed(task: string, error: unknown, key?: string): void {
    const now = this.#core.platform.now()
    this.#forgetBefore(now - FORGET_AFTER_MS)
    const failing = this.#tasks.get(task) ?? { key, since: now, latestAt: now, failures: 0, isReported: false }
    if (failing.key !== key) return
    failing.latestAt = now
    this.#tasks.delete(task)
    if (this.#tasks.size < MAX_TASKS) this.#tasks.set(task, failing)
    if (++failing.failures < MIN_FAILURES || failing.isReported || now - failing.since < REPORT_AFTER_MS) return
    failing.isReported = true
    const text = `Troupe cannot ${task}. It has tried for over a minute, and goes on: ${messageOf(error)}`
    this.#core.emit('log', { actor: 'retries', level: 'warn', text: escapeControls(text), data: undefined })
  }
  succeeded(task: string, key?: string): void {
    if (this.#tasks.get(task)?.key === key) this.#tasks.delete(task)
  }
  #forgetBefore(time: number): void {
    for (const [task, { latestAt }] of this.#tasks) {
      if (latestAt >= time) return
      this.#tasks.delete(task)
    }
  }
}
