// Reads a workflow's run from the store: its state, its input, and its journal as a time line.
//
// Invariant: the run is not woken, so a stuck one, or one whose code is gone, shows like any other.
import { receiver, type Sends } from '../../hosting/host.ts'
import { PersistentThread } from '../../persistent/thread.ts'
import type { StoreClient } from '../../store/client.ts'
import {
  INPUT_ROW,
  type JournalEntry,
  type Notice,
  NOTICE_PREFIX,
  timelineQuery,
} from '../../workflow/journal/journal.ts'
import { type RunState, whyOf } from '../../workflow/run-state.ts'
import { START_CHILD } from '../../workflow/run-store.ts'
import type { RunStatus, StepStatus } from '../../workflow/status.ts'
import { stackOf } from '../../workflow/thrown.ts'
import { decodeStoredJson, shownText, valueText, withoutLogins } from '../value-text.ts'
import type { KeyTarget, RunDetail, StepRow } from '../views.ts'
import { MAX_LISTED_VALUE_CHARS, storedText } from './store.ts'

/** The dashboard shows at most this many of a workflow run's latest steps and waits. */
const MAX_SHOWN_RUN_ENTRIES = 1_000

/** The statuses of runs, those that need an operator first. A group of workflows also has limiters, with another. */
export const RUN_STATUSES: readonly string[] = [
  'stuck',
  'failed',
  'running',
  'queued',
  'new',
  'cancelled',
  'done',
] satisfies RunStatus[]

const MAX_LISTED_SIGNALS = 100
const MAX_STACK_CHARS = 10_000

const STEP_STATUSES: Readonly<Record<StepStatus, StepRow['status']>> = {
  ...{ running: 'running', retrying: 'running', queued: 'waiting', waiting: 'waiting', done: 'done' },
  ...{ refused: 'failed', failed: 'failed', cancelled: 'failed', abandoned: 'failed' },
}

/** What a run's stored state says, without its rows. */
export type RunSummary = Pick<RunDetail, 'version' | 'status' | 'startedAt' | 'endedAt' | 'reason' | 'result'>

/** True if the thread knows the group, and its keys are runs. */
export function isWorkflow(by: Sends, group: string): boolean {
  return PersistentThread.of(receiver(by).core).refs.groups.get(group)?.protocol.methods.has(START_CHILD) === true
}

/** Returns null if the key is no run. */
export async function runSummary(store: StoreClient, { group, key }: KeyTarget): Promise<RunSummary | null> {
  return summaryOf(await store.peek({ group, key }))
}

export function summaryOf(stored: Awaited<ReturnType<StoreClient['peek']>>, maxChars = 0): RunSummary | null {
  if (stored?.status == null || !RUN_STATUSES.includes(stored.status)) return null
  const state = decodeStoredJson(stored.state) as RunState
  const { startedAt = null, endedAt = null, outcome } = state
  const reason = whyOf(state) ?? (outcome !== undefined && 'error' in outcome ? outcome.error.message : null)
  return {
    ...{ version: stored.version, status: stored.status, startedAt, endedAt },
    reason: reason && withoutLogins(reason),
    result: outcome === undefined || 'error' in outcome ? null : valueText(outcome.value, maxChars),
  }
}

export async function runDetail(
  store: StoreClient,
  { group, key }: KeyTarget,
  maxChars: number,
): Promise<RunDetail | null> {
  const stored = await store.peek({ group, key })
  const summary = summaryOf(stored, maxChars)
  if (summary === null) return null
  const [inputs, entries, notices] = await Promise.all([
    store.rows({ group, key, prefix: INPUT_ROW, limit: 1 }),
    store.rows({ group, key, prefix: timelineQuery().prefix, reverse: true, limit: MAX_SHOWN_RUN_ENTRIES }),
    store.rows({ group, key, prefix: NOTICE_PREFIX, limit: MAX_LISTED_SIGNALS }),
  ])
  const journal = entries.items
    .map(([, text]) => decodeStoredJson(text) as JournalEntry)
    .filter(({ index }) => index > 0)
    .toReversed()
  const maxListedChars = Math.min(maxChars, MAX_LISTED_VALUE_CHARS)
  const signals = notices.items.flatMap(([, text]) => signalRow(decodeStoredJson(text) as Notice, maxListedChars) ?? [])
  const { retries = 0, failedIndex } = decodeStoredJson(stored!.state) as RunState
  const failing = journal.filter(({ status, thrown }) => thrown !== undefined && status !== 'done')
  const { thrown } = failing.find(({ index }) => index === failedIndex) ?? failing.at(-1) ?? {}
  return {
    ...{ group, key, ...summary, retries },
    stack: thrown === undefined ? null : shownText(stackOf(thrown), MAX_STACK_CHARS),
    input: storedText(inputs.items[0]?.[1] ?? 'null', maxChars),
    steps: [...journal.map(entry => stepRow(entry, maxListedChars)), ...signals],
    stepCount: (journal.at(-1)?.index ?? 0) + signals.length,
  }
}

/** Shows a signal that the run has not received, such as one with a misspelt name. */
function signalRow(notice: Notice, maxChars: number): StepRow | undefined {
  if (notice.kind !== 'signal') return undefined
  const { name, at: startedAt, value } = notice
  const result = value === undefined ? null : valueText(value, maxChars)
  return { name, kind: 'signal', status: 'waiting', startedAt, endedAt: null, attempts: 0, error: null, result }
}

function stepRow(entry: JournalEntry, maxChars: number): StepRow {
  const { name, kind, status, startedAt, endedAt = null, attempts = 0, failures, error, value } = entry
  const why =
    error?.message ?? failures?.at(-1)?.error ?? (status === 'cancelled' || status === 'abandoned' ? status : null)
  return {
    ...{ name, kind, status: STEP_STATUSES[status], startedAt, endedAt, attempts },
    error: why && withoutLogins(why),
    result: value === undefined ? null : valueText(value, maxChars),
  }
}
