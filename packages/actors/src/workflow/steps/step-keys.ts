// Decides what accompanies a step's idempotency key to an actor, as the step may be repeated weeks later.
//
// Invariants:
// - Receipts outlast the workflow's `keep` and `keepFailed`. A later repeat is refused, and never runs twice.
// - A refusal is replayed, unless the attempt has failed by one, or the run is retried.
import type { AskLimits } from '../../core/actors/ref.ts'
import { RECEIPT_RETENTION_MS } from '../../store/contract.ts'
import { DEFAULT_KEEP_MS } from '../definition.ts'
import type { JournalEntry } from '../journal/journal.ts'
import type { RunStore } from '../run-store.ts'
import { isRefusal } from './step-calls.ts'

/** Receipts expire even if their runs are kept for ever. */
const MAX_KEEP_MS = 365 * 86_400_000

type FirstCall = NonNullable<JournalEntry['firstCall']>

/** Returns the `~keyTerms` of the attempt that starts now. */
export function keyTermsOf(store: RunStore, entry: JournalEntry): NonNullable<AskLimits['~keyTerms']> {
  const earlier = entry.attempts! > 1 ? firstCallOf(entry) : entry.firstCall
  const { renewals = 0 } = entry
  return () => {
    const { keepMs } = (entry.firstCall ??= earlier ?? createFirstCallRecord(store, store.now()))
    return { age: earlier && Math.max(1, store.now() - earlier.at), keepMs, renewals }
  }
}

/** An attempt that was cut off has not stored whether it has made calls. */
export function noteCutOff(store: RunStore, entry: JournalEntry): void {
  entry.firstCall = firstCallOf(entry) ?? createFirstCallRecord(store, entry.startedAt)
}

/** Lets refused calls run again if the attempt has failed by a refusal, as all further ones would fail by it too. */
export function renewIfRefused(entry: JournalEntry, thrown: unknown): void {
  if (isRefusal(thrown) || isRefusal((thrown as Error | undefined)?.cause)) entry.renewals = (entry.renewals ?? 0) + 1
}

/** For a step that has had an attempt. An entry without a `round` is from a release that notes no calls. */
export function firstCallOf({ firstCall, round, startedAt }: JournalEntry): FirstCall | undefined {
  return firstCall ?? (round === undefined ? { at: startedAt, keepMs: RECEIPT_RETENTION_MS } : undefined)
}

function createFirstCallRecord(
  { definition: { keep = DEFAULT_KEEP_MS, keepFailed = keep } }: RunStore,
  at: number,
): FirstCall {
  return { at, keepMs: RECEIPT_RETENTION_MS + Math.ceil(Math.min(Math.max(keep, keepFailed), MAX_KEEP_MS)) }
}
