// Counts the runs of the workflows that this thread has spawned or hosts, by status.
//
// Invariant: a count reads an index entry for each run, so one is under way at a time, and its result is used for a
// while. A collection that cannot wait for it shows the previous one.
import type { Sends } from '../hosting/host.ts'
import { isWorkflow } from '../inspect/probe/runs.ts'
import { SharedResults } from '../inspect/questions/shared-results.ts'
import { RUN_STATUSES } from '../persistent/keys.ts'
import { storeOf } from '../persistent/store-of.ts'
import { persistentGroups } from '../persistent/thread.ts'

/** How long a count is used before the store is asked again. */
const MAX_AGE_MS = 30_000

export interface RunCount {
  readonly group: string
  readonly status: string
  readonly count: number
}

export class RunCounts {
  /** The result of the latest count that has succeeded. */
  latest: readonly RunCount[] = []
  readonly #system: Sends
  readonly #counts = new SharedResults(MAX_AGE_MS)

  constructor(system: Sends) {
    this.#system = system
  }

  /** Counts again if `latest` is too old, or lacks a workflow. Rejects if the store is down. */
  async refresh(): Promise<void> {
    const groups = persistentGroups(this.#system).filter(name => isWorkflow(this.#system, name))
    this.latest = await this.#counts.get(String(groups.length), () => this.#count(groups))
  }

  async #count(groups: readonly string[]): Promise<RunCount[]> {
    const all: RunCount[] = []
    for (const group of groups) {
      const counts = new Map((await storeOf(this.#system).counts(group)).map(({ status, count }) => [status, count]))
      // a status without runs is reported too, so that an alert on it has a series
      for (const status of RUN_STATUSES) all.push({ group, status, count: counts.get(status) ?? 0 })
    }
    return all
  }
}
