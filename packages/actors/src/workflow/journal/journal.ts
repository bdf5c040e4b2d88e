// The rows of a run: its input, a journal entry for each step or wait, and the notices that it has not yet consumed.
//
// Invariants:
// - An entry is written when the run comes to its step, and has an `order` once the step has ended. The workflow's
//   function gets outcomes in that order, in the first execution and in each replay.
// - This is a stored format: only add to it.
import { parseJson } from '../../client/parse-json.ts'
import { toRefusal } from '../../core/values/declared-refusals.ts'
import type { ReceiptAddress } from '../../core/actors/ref.ts'
import { InvalidCall, describeValue, Refusal } from '../../core/errors.ts'
import type { JsonText, Row } from '../../store/contract.ts'
import { decode as decodeValue } from '../../store/values.ts'
import type { Grant, Permit } from '../limits/limiter-protocol.ts'
import type { FailedAttempt, RunKey, StepKind, StepStatus, TimelineEntry, TimelineOptions } from '../status.ts'
import { stackOf, type Thrown } from '../thrown.ts'

export const INPUT_ROW = 'input'
/** The key of the row that keeps a workflow run's original input, once `continueAsNew` has replaced that input. */
export const ORIGINAL_RUN_INPUT_ROW = 'input/first'
export const ENTRY_PREFIX = 'step/'
const EARLIER_PREFIX = 'earlier/'
export const NOTICE_PREFIX = 'notice/'
/** Numbers in row names are padded to this many digits, so that the names sort as the numbers do. */
const ROW_NUMBER_DIGITS = 12
const MAX_SHOWN_VALUE_CHARS = 1_000

/** A Refusal as plain data. */
export interface StoredRefusal {
  readonly code: string
  readonly message: string
  readonly data?: unknown
}

export function toStored(refusal: Refusal): StoredRefusal {
  const { code, message, data } = toRefusal(refusal)
  return data === undefined ? { code, message } : { code, message, data }
}

export const fromStored = ({ code, message, data }: StoredRefusal): Refusal => new Refusal(code, data, { message })

/** Identifies a step or wait within its run: the `count`th call of this kind and name. */
export interface CallId {
  readonly kind: StepKind
  readonly name: string
  readonly count: number
}

/** A call that a step has sent to a persistent actor. A transaction is a call of `~join` at its first actor. */
export interface SentCall extends ReceiptAddress {
  /** For a transaction: the hash of its actors. */
  readonly digest?: string | undefined
  /** For a transaction: an attempt has gone on from it to another one under the same key. */
  isFollowed?: true
}

/** A step's wait for a group, with the times of the first and the last attempt that has lacked it. */
export interface GroupWait {
  readonly group: string
  readonly since: number
  readonly triedAt: number
}

/** A point in a workflow's journal: an entry's index and end time. Replayed time and random numbers depend on it. */
export type Moment = readonly [index: number, time: number]

export const journalMomentOf = ({ moment, index, endedAt }: JournalEntry): Moment => moment ?? [index, endedAt!]

export const seedOfMoment = (seed: string, [index, time]: Moment): string => `${seed} ${index} ${time}`

export interface JournalEntry extends CallId {
  /** The entry's position among the run's entries, from 1. */
  readonly index: number
  readonly startedAt: number
  /** The `order` of the outcome to which the function has reacted with this call, or 0. */
  readonly round?: number
  status: StepStatus
  /** The entry's position among the run's outcomes, from 1. Absent while it is open. */
  order?: number
  endedAt?: number
  /** The result. A cancelled entry has one if its work has succeeded nevertheless, for `undo`. */
  value?: unknown
  error?: StoredRefusal
  /** When the sleep ends, the wait runs out, or the next attempt starts. */
  until?: number | undefined
  /** The attempts that have started. */
  attempts?: number
  /** The attempts that have thrown or timed out. `failures` has the last of them. */
  failed?: number
  failures?: FailedAttempt[]
  /** What the step has thrown last. */
  thrown?: Thrown
  /** The attempts in a row that have ended with their process. */
  crashes?: number
  /** True if the running attempt was aborted in an orderly way, so it does not count as a crash. */
  wasStopped?: true | undefined
  /** For a step with an undo: its calls of persistent actors that have taken effect, as `group/key.handler`. */
  calls?: string[]
  /** The calls that the step's attempts have sent, whatever has become of them. */
  sent?: readonly SentCall[]
  /** For a refused step with an undo: true if one of its calls has changed something, or may have. */
  hasActed?: true
  /** True if an attempt has made several transactions under one idempotency key. */
  hasManyTransactions?: true
  groupWait?: GroupWait
  /** The attempts that were rejected for overload since the last one that counted: their number, and when the first began. */
  overload?: { readonly count: number; readonly since: number }
  /** The name of the step's limit, and the permit that it holds or waits for. */
  limit?: string
  permit?: Permit
  child?: RunKey
  isChildCancelled?: true
  /** True if the sleep or wait has ended because its time had come. */
  hasTimedOut?: true
  /** In a retry: the id of the earlier call that this one stands for, and the idempotency key that it takes over. */
  redoes?: number
  key?: string
  /** In a retried run: the journal position of the original call, so the workflow draws the same UUIDs as before. */
  moment?: Moment
  /** Grows each time that the step's refused calls of actors are to run again (step-keys.ts). */
  renewals?: number
  /** When the step may first have called an actor under its key, and for how long actors keep its receipts. */
  firstCall?: { readonly at: number; readonly keepMs: number }
}

/** A call from before a retry, and what becomes of it when the function makes it again. */
export interface EarlierCall extends Pick<CallId, 'kind' | 'name'> {
  /** Grows in the order in which the calls were made. */
  readonly id: number
  /** Its position among the outcomes, if the function must get it in that position. */
  readonly rank: number | undefined
  /** The id of the call whose outcome the function must have got before it can mean this one. */
  readonly after: number | undefined
  /** The id of the call that must have failed again. Otherwise a call of this name is another one. */
  readonly cleansUpFor: number | undefined
  readonly child: RunKey | undefined
  /** Set if the call is not performed again. */
  readonly outcome?: Pick<JournalEntry, 'status' | 'value' | 'error'>
  readonly inherited?: Pick<
    JournalEntry,
    'key' | 'renewals' | 'firstCall' | 'thrown' | 'calls' | 'sent' | 'hasActed' | 'hasManyTransactions' | 'moment'
  >
  readonly isUndone?: true
  /** Set if an earlier call of the run has started the same child. */
  readonly sharesChild?: true
}

/** Something that has reached a run from outside. It is stored until the run consumes it. */
export type Notice =
  | { readonly kind: 'signal'; readonly name: string; readonly value: unknown; readonly at: number }
  | { readonly kind: 'grant'; readonly permit: Grant }
  | { readonly kind: 'review'; readonly permit: Grant }
  | { readonly kind: 'child'; readonly index: number; readonly outcome: RunOutcome }

export type RunOutcome = { readonly value: unknown } | { readonly error: StoredRefusal }

/** The decoded rows of a run. */
export interface Journal {
  readonly input: unknown
  /** The entries that have ended, by `order`. */
  readonly ended: readonly JournalEntry[]
  /** The entries that are open, by `index`. */
  readonly open: readonly JournalEntry[]
  readonly notices: readonly (readonly [number: number, notice: Notice])[]
  /** Set in a run that has been retried. */
  readonly earlier?: readonly EarlierCall[] | undefined
}

const numbered = (prefix: string, number: number): string => prefix + String(number).padStart(ROW_NUMBER_DIGITS, '0')
export const entryRow = (index: number): string => numbered(ENTRY_PREFIX, index)
export const noticeRow = (number: number): string => numbered(NOTICE_PREFIX, number)
const planPrefix = (retries: number): string => `${EARLIER_PREFIX}${retries}/`
export const earlierRow = (retries: number, id: number): string => numbered(planPrefix(retries), id)

/**
 * An open entry that fits no code, and that this release skips. A release that knows no retries gets stuck at it,
 * instead of repeating work that is done.
 */
export const RETRY_GUARD_ROW: string = entryRow(0)
export const RETRY_GUARD: JsonText = JSON.stringify({
  ...{ index: 0, kind: 'start', name: 'a retry, which needs a newer release of Troupe', count: 1 },
  ...{ status: 'waiting', startedAt: 0 },
})

/** True for the rows that a run deletes when it starts over: its entries, and all plans but that of this retry. */
export function isOutdatedRow(name: string, retries: number): boolean {
  if (name.startsWith(EARLIER_PREFIX)) return !name.startsWith(planPrefix(retries))
  return name.startsWith(ENTRY_PREFIX) && name !== RETRY_GUARD_ROW
}

/** Decodes all rows of a run, which are in the order of their names. Throws if a value cannot be decoded. */
export function readJournal(rows: Iterable<Row>, decode: (text: JsonText) => unknown, retries = 0): Journal {
  const earlier: EarlierCall[] = []
  let input: unknown
  const ended: JournalEntry[] = []
  const open: JournalEntry[] = []
  const notices: [number, Notice][] = []
  for (const [name, text] of rows) {
    if (name === INPUT_ROW) input = decode(text)
    else if (name.startsWith(NOTICE_PREFIX)) {
      notices.push([Number(name.slice(NOTICE_PREFIX.length)), decode(text) as Notice])
    } else if (name.startsWith(planPrefix(retries))) earlier.push(decode(text) as EarlierCall)
    else if (name.startsWith(ENTRY_PREFIX) && name !== RETRY_GUARD_ROW) {
      const entry = decode(text) as JournalEntry
      if (entry.order === undefined) open.push(entry)
      else ended.push(entry)
    }
  }
  return {
    input,
    ended: ended.toSorted((a, b) => a.order! - b.order!),
    open,
    notices,
    earlier: retries > 0 ? earlier : undefined,
  }
}

/** Joins the parts of a call's id into the key of a Map. */
export const keyOfCall = ({ kind, name, count }: CallId): string => `${kind} ${count} ${name}`

/** Returns a text that is the same in each attempt of a call, and fits into an HTTP header. */
export function idempotencyKeyOf(runId: string, { kind, name, count, key }: JournalEntry): string {
  return key ?? `${runId}/${kind === 'step' ? '' : `${kind}:`}${encodeURIComponent(name)}/${count}`
}

/** Describes a call for people: `step 'charge'`, or `sleep #2` for the second sleep. */
export function describeCall({ kind, name, count }: CallId): string {
  return `${kind}${name === '' ? '' : ` '${name}'`}${count === 1 ? '' : ` #${count}`}`
}

/** Returns the range of rows that a page of the timeline consists of. Throws InvalidCall. */
export function timelineQuery({ after = 0, limit = Infinity }: TimelineOptions = {}): {
  prefix: string
  after: string
  limit: number
} {
  if (!(Number.isInteger(after) && after >= 0 && after < 10 ** ROW_NUMBER_DIGITS))
    throw new InvalidCall(`timeline: after is ${describeValue(after)}; it must be the index of an entry`)
  if (!(limit === Infinity || (Number.isInteger(limit) && limit >= 1)))
    throw new InvalidCall(`timeline: limit is ${describeValue(limit)}; it must be an integer, 1 or more`)
  return { prefix: ENTRY_PREFIX, after: entryRow(after), limit }
}

/** Turns the text of an entry's row into what the timeline shows. It needs no codec of the values in it. */
export function timelineEntryOf(text: JsonText, withValue = false): TimelineEntry {
  const entry = parseJson(text) as JournalEntry
  const {
    index,
    kind,
    name,
    status,
    startedAt,
    endedAt,
    until,
    attempts = 0,
    failures = [],
    error,
    child,
    limit,
  } = entry
  const shown = withValue && 'value' in entry ? JSON.stringify(entry.value) : undefined
  return {
    index,
    kind,
    name,
    status,
    startedAt,
    attempts,
    failures,
    ...(endedAt !== undefined && { endedAt }),
    ...(until !== undefined && { until }),
    ...(error !== undefined && { error: { code: textOf(error.code), message: textOf(error.message) } }),
    ...(child !== undefined && { child }),
    ...(limit !== undefined && { limit }),
    ...(withValue && entry.thrown !== undefined && { stack: stackOf(entry.thrown) }),
    ...(shown !== undefined && { value: shown.slice(0, MAX_SHOWN_VALUE_CHARS).toWellFormed() }),
  }
}

/** Reads a string of a parsed row. One with a NUL or half a surrogate pair is stored as `{ $text }`. */
const textOf = (parsed: unknown): string =>
  typeof parsed === 'string' ? parsed : (decodeValue(JSON.stringify(parsed)) as string)
