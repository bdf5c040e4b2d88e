// Reports the runs that fail, get stuck or need attention: by the event `runProblem`, in the log, and to inspectors.
//
// Invariants:
// - A report follows the commit of what it reports.
// - Each report is an event. A thread logs few of them for each workflow, and sums up the others.
import type { Events } from '../api/events.ts'
import { escapeControls, identify } from '../core/actors/keys.ts'
import { resourcesOf } from '../core/resources.ts'
import type { KeyData } from '../persistent/key-data.ts'
import type { StoringThread } from '../persistent/thread.ts'
import { fromThrown, toThrown } from './thrown.ts'

/** A flood is summed up after this time, and then at each interval for as long as it lasts. */
const FIRST_SUMMARY_MS = 5_000
const SUMMARY_INTERVAL_MS = 60_000
/** How many different reasons get a line of their own between two summaries. */
const MAX_LOGGED_REASONS = 5
/** How long a report stays a problem if the store does not have its run. */
export const REMEMBERED_MS = 3_600_000

type RunProblem = Events['runProblem']

export interface Report extends Pick<RunProblem, 'kind' | 'why'> {
  readonly error?: unknown
  /** The run that it is about. @default the key that reports */
  readonly key?: string
  /** True if operators find the run in the store for long enough. Otherwise the thread remembers it for them. */
  readonly isListed?: boolean
}

/** The reports of one kind about runs that the store may not have, with the last of them. */
export interface UnlistedRuns extends Pick<RunProblem, 'group' | 'key' | 'kind' | 'why'> {
  readonly count: number
  readonly at: number
}

const WORDING = {
  failed: { level: 'error', one: 'has failed', many: 'have failed' },
  stuck: { level: 'error', one: 'is stuck', many: 'are stuck' },
  warning: { level: 'warn', one: 'needs attention', many: 'need attention' },
} as const

const logsByThread = new WeakMap<object, Map<string, ReportLog>>()

/** Reports a run once the open transaction is stored. */
export function report(keyData: KeyData, { kind, why, error, isListed, key = keyData.key }: Report): void {
  const { core, cell, group } = keyData
  keyData.afterCommit(notStored => {
    if (notStored !== undefined) return
    const problem = { ...identify(cell.address), group, key, kind, why, error: core.failures.portable(error) }
    core.emit('runProblem', problem)
    const logs = logsByThread.get(core) ?? new Map<string, ReportLog>()
    const log = logs.get(`${kind} ${group}`) ?? new ReportLog(core)
    logsByThread.set(core, logs.set(`${kind} ${group}`, log))
    log.add(problem)
    if (isListed !== true) log.remember(problem)
  })
}

export function unlistedRuns(core: object): UnlistedRuns[] {
  return [...(logsByThread.get(core)?.values() ?? [])].flatMap(log => log.unlisted ?? [])
}

/** Logs the reports of one kind about one workflow. */
class ReportLog {
  readonly #core: StoringThread
  /** The reasons that have a line since the last summary, without the numbers and ids in them. */
  readonly #logged = new Set<string>()
  #omitted: { readonly count: number; readonly last: RunProblem } | undefined
  #isSumming = false
  #unlisted: UnlistedRuns | undefined

  constructor(core: StoringThread) {
    this.#core = core
    // As a resource, it gets to sum up when the system closes.
    const definition = { open: () => this, close: () => this.#sumUp() }
    resourcesOf(core)
      .get({ name: 'the log of runs', definitionOn: () => definition })
      .catch(() => {})
  }

  get unlisted(): UnlistedRuns | undefined {
    return this.#core.platform.wall() - (this.#unlisted?.at ?? 0) < REMEMBERED_MS ? this.#unlisted : undefined
  }

  remember({ group, key, kind, why }: RunProblem): void {
    this.#unlisted = { group, key, kind, why, count: (this.unlisted?.count ?? 0) + 1, at: this.#core.platform.wall() }
  }

  add(problem: RunProblem): void {
    const { group, key, kind, why, error } = problem
    if (!this.#isSumming) this.#sumUpAfter(FIRST_SUMMARY_MS)
    const reason = why.replaceAll(/[\da-f-]{8,}|\d+/g, '')
    if (this.#logged.has(reason) || this.#logged.size === MAX_LOGGED_REASONS) {
      this.#omitted = { count: (this.#omitted?.count ?? 0) + 1, last: problem }
      return
    }
    this.#logged.add(reason)
    // `why` says all about a refusal, unless that has a cause
    const shown = error instanceof Error && error.name === 'Refusal' ? error.cause : error
    this.#write(
      problem,
      `${group}/${key} ${WORDING[kind].one}: ${why}`,
      shown && fromThrown(toThrown(shown), escapeControls),
    )
  }

  #sumUpAfter(ms: number): void {
    this.#isSumming = true
    this.#core.later(ms, () => {
      this.#isSumming = false
      if (this.#omitted !== undefined) this.#sumUpAfter(SUMMARY_INTERVAL_MS)
      this.#sumUp()
    })
  }

  #sumUp(): void {
    this.#logged.clear()
    if (this.#omitted === undefined) return
    const { count, last } = this.#omitted
    const { one, many } = WORDING[last.kind]
    const runs = count === 1 ? `1 more run of ${last.group} ${one}` : `${count} more runs of ${last.group} ${many}`
    this.#omitted = undefined
    this.#write(last, `${runs}, the last one ${last.key}: ${last.why}`, undefined)
  }

  #write({ actor, key, kind }: RunProblem, text: string, data: unknown): void {
    this.#core.emit('log', { actor, key, level: WORDING[kind].level, text: escapeControls(text), data })
  }
}
