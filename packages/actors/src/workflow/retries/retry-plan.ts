// Decides from the journal of a failed run what its retry takes over, and what it does again. A pure function.
//
// Invariants:
// - Work that is done and not undone keeps its outcome. A clean-up keeps it only for the case that its failure recurs.
// - A step that may have taken effect, and was not undone, keeps its idempotency key. Any other gets a new one.
// - The plan of the retry before is part of the next, so a retry that fails early forgets nothing.
import {
  describeCall,
  type EarlierCall,
  idempotencyKeyOf,
  type Journal,
  type JournalEntry,
  keyOfCall,
  journalMomentOf,
} from '../journal/journal.ts'
import type { Failure } from '../run-state.ts'
import { firstCallOf } from '../steps/step-keys.ts'

export interface RetryPlan {
  readonly calls: readonly EarlierCall[]
  /** The entries up to the first failure. Today's code must come to them, or it might repeat them by other names. */
  readonly mustFit: readonly JournalEntry[]
  /** Set if the retry needs `force`: says that a `catch` or `finally` may have undone steps that it would skip. */
  readonly objection: string | undefined
}

export function planRetry({ ended, earlier = [] }: Journal, failure: Failure): RetryPlan {
  const history = new History(ended, failure)
  const calls = new Map(earlier.map(call => [call.id, call]))
  const offset = earlier.reduce((max, { id, rank = 0 }) => Math.max(max, id, rank), 0)
  const idOf = (entry: JournalEntry): number => entry.redoes ?? offset + entry.index
  for (const entry of history.entries) {
    const previous = calls.get(idOf(entry))
    if (previous !== undefined && hasNotStarted(entry)) continue
    const cause = history.cleanUp.get(entry)
    const isRepeated = history.repeated.has(entry)
    const isOrdered = !isRepeated || history.leadsToLoop(entry)
    const fate = fateOf(entry, history, idempotencyKeyOf(failure.id, entry))
    const moment = isRepeated ? entry.moment : journalMomentOf(entry)
    calls.set(idOf(entry), {
      id: idOf(entry),
      kind: entry.kind,
      name: entry.name,
      rank: previous?.rank ?? (isOrdered ? offset + entry.order! : undefined),
      after: history.restOfLoop.has(entry) ? idOf(history.triggerOf(entry)!) : previous?.after,
      cleansUpFor: previous === undefined ? cause && idOf(cause) : previous.cleansUpFor,
      child: entry.child,
      ...fate,
      ...(moment && { inherited: { ...fate.inherited, moment } }),
    })
  }
  const firstFailure = history.entries.findIndex(entry => history.repeated.has(entry) || wasCutOff(entry))
  const mustFit = history.entries.slice(0, firstFailure < 0 ? undefined : firstFailure)
  return { calls: markSharedChildren([...calls.values()]), mustFit, objection: findCompensation(history) }
}

/** Of several calls with the key of one child, only the first has given it its input. */
function markSharedChildren(calls: readonly EarlierCall[]): EarlierCall[] {
  const childOf = ({ child }: EarlierCall): string => JSON.stringify([child?.group, child?.key])
  const first = new Map(calls.toSorted((a, b) => b.id - a.id).map(call => [childOf(call), call]))
  return calls.map(call => (call.child && first.get(childOf(call)) !== call ? { ...call, sharesChild: true } : call))
}

/** A journal cannot tell a compensation from a notification, so repeating the earlier steps could do them twice. */
function findCompensation(history: History): string | undefined {
  // only compensations since the previous retry count, as that retry was forced or skipped no compensated step
  const reaction = history.reactions.values().find(entry => history.isInEffect(entry) && entry.redoes === undefined)
  if (reaction === undefined) return undefined
  const skipped = history.entries
    .slice(0, reaction.round)
    .filter(entry => history.isInEffect(entry) && !history.reactions.has(entry))
  if (skipped.length === 0) return undefined
  const more = skipped.length === 1 ? '' : ` and ${skipped.length - 1} before it`
  return `a retry skips ${describeCall(skipped.at(-1)!)}${more}, but ${describeCall(reaction)} ran after the failure; if that took work back, redo the work by hand. Then retry with force. For later runs, compensate with undo, or give '${reaction.name}' an empty undo`
}

function fateOf(entry: JournalEntry, history: History, key: string): Partial<EarlierCall> {
  const { status, value, error, thrown, calls, sent, hasActed, hasManyTransactions, renewals = 0 } = entry
  const isRepeated = history.repeated.has(entry)
  const firstCall = firstCallOf(entry)
  const keyed = {
    key,
    renewals,
    ...(firstCall && { firstCall }),
    ...(sent && { sent }),
    ...(hasActed && { hasActed }),
    ...(hasManyTransactions && { hasManyTransactions }),
  }
  const inherited = { ...keyed, ...(thrown && { thrown }), ...(calls && { calls }) }
  if (!isRepeated && hasFailed(entry)) return { inherited, outcome: { status, error: error! } }
  if (history.isUndone(entry)) return { isUndone: true }
  if (!isRepeated) return { inherited, outcome: { status: 'done', value } }
  // A step that refuses has had no effect, but for its calls of actors.
  const hadNoEffect = entry.kind !== 'step' || (status === 'refused' && firstCall === undefined)
  return hadNoEffect ? {} : { inherited: { ...keyed, renewals: renewals + 1 } }
}

/** The calls of a failed run, and how each relates to its failure. */
class History {
  /** In the order of their outcomes, without undos. */
  readonly entries: readonly JournalEntry[]
  /** The calls that lack a result, and whose failure the function has not got over. */
  readonly repeated: ReadonlySet<JournalEntry>
  /** The calls that the function has made between a failure and rethrowing it, each with the call that has failed. */
  readonly cleanUp = new Map<JournalEntry, JournalEntry>()
  /** The calls of a loop that has gone on to its next items after a failure. */
  readonly restOfLoop = new Set<JournalEntry>()
  /** The calls that the function may have made only because of a failure, whether or not it has rethrown that. */
  readonly reactions = new Set<JournalEntry>()
  readonly #undos: ReadonlySet<string>
  readonly #byName: ReadonlyMap<string, JournalEntry[]>
  readonly #loopTriggers: ReadonlySet<JournalEntry | undefined>

  constructor(ended: readonly JournalEntry[], failure: Failure) {
    this.entries = ended.filter(({ kind }) => kind !== 'undo')
    this.#byName = Map.groupBy(this.entries, ({ name }) => name)
    this.#undos = new Set(ended.filter(({ kind, status }) => kind === 'undo' && status === 'done').map(keyOfCall))
    const known = this.entries.findLast(({ index, error }) =>
      failure.index === undefined ? error?.message === failure.message : index === failure.index,
    )
    const culprit = known ?? this.#likelyCulprit()
    const isFatal = this.#fatalFailures(culprit, known === undefined)
    this.repeated = new Set(this.entries.filter(entry => (wasCutOff(entry) ? !('value' in entry) : isFatal(entry))))
    for (const [cause, followers] of this.#followers()) {
      const isLoop = hasFailed(cause) && followers.some(({ name }) => name === cause.name)
      if (isLoop) for (const entry of followers) this.restOfLoop.add(entry)
      else if (known !== undefined) for (const entry of followers) this.cleanUp.set(entry, cause)
      for (const entry of isLoop ? this.#reactionsInLoop(cause, followers) : followers) this.reactions.add(entry)
    }
    this.#loopTriggers = new Set(Array.from(this.restOfLoop, entry => this.triggerOf(entry)))
  }

  /** Returns the entry to whose outcome the function has reacted with this call. */
  triggerOf({ round = 0 }: JournalEntry): JournalEntry | undefined {
    return this.entries[round - 1]
  }

  leadsToLoop(entry: JournalEntry): boolean {
    return this.#loopTriggers.has(entry)
  }

  isUndone({ kind, name, count }: JournalEntry): boolean {
    return this.#undos.has(keyOfCall({ kind: 'undo', name: kind === 'step' ? name : `${kind} ${name}`, count }))
  }

  isInEffect(entry: JournalEntry): boolean {
    const { kind, status } = entry
    return status === 'done' && kind !== 'sleep' && kind !== 'receive' && !this.isUndone(entry)
  }

  /** Returns the calls between a failure and the loop's next item, which starts with a name that the run has used. */
  #reactionsInLoop(cause: JournalEntry, followers: readonly JournalEntry[]): JournalEntry[] {
    const nextItem = followers.findIndex(({ name }) => this.#byName.get(name)![0]!.order! <= cause.order!)
    return followers.slice(0, nextItem)
  }

  /** For a refusal of the function's own: the failure or timeout just before it, or before one last call. */
  #likelyCulprit(): JournalEntry | undefined {
    const last = this.entries.findLast(entry => !wasCutOff(entry))
    if (last === undefined || hasFailed(last) || last.hasTimedOut) return last
    const trigger = this.triggerOf(last)
    return trigger && (hasFailed(trigger) || (trigger.kind === 'receive' && trigger.hasTimedOut)) ? trigger : undefined
  }

  /** A failure that the function has handled, as by a fallback, must stay one. Without a culprit, none counts as handled. */
  #fatalFailures(culprit: JournalEntry | undefined, isGuess: boolean): (entry: JournalEntry) => boolean {
    if (culprit === undefined) return hasFailed
    const triggers = new Set(this.entries.map(entry => this.triggerOf(entry)))
    const isBeside = (entry: JournalEntry): boolean => entry.order! > (culprit.round ?? 0) && !triggers.has(entry)
    const isOfSameLoop = (entry: JournalEntry): boolean =>
      entry.name === culprit.name && (isGuess || entry.round! >= culprit.order!)
    return entry => entry === culprit || (hasFailed(entry) && (isBeside(entry) || isOfSameLoop(entry)))
  }

  /** Groups the calls that follow from a fatal failure or a cancel by the first such cause. */
  #followers(): Map<JournalEntry, JournalEntry[]> {
    const causes = new Map<JournalEntry, JournalEntry>()
    for (const entry of this.entries) {
      const trigger = this.triggerOf(entry)
      if (trigger === undefined) continue
      const cause = causes.get(trigger) ?? (this.repeated.has(trigger) || wasCutOff(trigger) ? trigger : undefined)
      if (cause !== undefined) causes.set(entry, cause)
    }
    return Map.groupBy(causes.keys(), entry => causes.get(entry)!)
  }
}

const hasFailed = ({ status }: JournalEntry): boolean => status === 'failed' || status === 'refused'
const wasCutOff = ({ status }: JournalEntry): boolean => status === 'cancelled' || status === 'abandoned'
const hasNotStarted = (entry: JournalEntry): boolean =>
  wasCutOff(entry) && (entry.attempts ?? entry.child) === undefined
