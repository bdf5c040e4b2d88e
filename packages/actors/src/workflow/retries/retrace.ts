// Leads a retried run along the path that it took before. It matches the function's calls with the earlier ones, and
// decides when each may start.
//
// Invariants:
// - Calls that had an outcome start one at a time, in the order of those outcomes, and before all others. So the same
//   branch wins each race, and parallel branches come to their steps of one name in the same order.
// - A match depends only on the journal and on the order of the calls, so it is the same after a crash.
import type { Call, Execution } from '../execution.ts'
import { type CallId, type EarlierCall, type Journal, type JournalEntry, keyOfCall } from '../journal/journal.ts'

interface Match {
  readonly call: Call
  readonly earlier: EarlierCall | undefined
}

export class Retrace {
  readonly #execution: Execution
  /** The earlier calls that the function has not made again, by kind and name, the last first. */
  readonly #unmatched: Map<string, EarlierCall[]>
  /** The entries that stand for earlier calls, by the ids of those. */
  readonly #entries = new Map<number | undefined, JournalEntry>()
  /** The calls that wait for their turn, the next one last. */
  readonly #waiting: Match[] = []
  /** The earlier calls that `isComplete` has yet to see the end of. */
  readonly #unfinished: EarlierCall[]
  /** The `keyOfCall` of the last call with a rank that has started. */
  #current = ''

  constructor(execution: Execution, { ended, open }: Journal, earlier: readonly EarlierCall[]) {
    this.#execution = execution
    this.#unfinished = [...earlier]
    for (const entry of [...ended, ...open]) this.#entries.set(entry.redoes, entry)
    this.#unmatched = Map.groupBy(earlier.filter(({ id }) => !this.#entries.has(id)).toReversed(), nameOf)
    const ranked = new Set(earlier.filter(({ rank }) => rank !== undefined).map(({ id }) => id))
    for (const entry of open) if (ranked.has(entry.redoes!)) this.#current = keyOfCall(entry)
  }

  /** True once the journal alone says how the run goes on. */
  get isComplete(): boolean {
    const unfinished = this.#unfinished
    while (unfinished.length > 0 && this.#isPast(unfinished.at(-1)!)) unfinished.pop()
    return unfinished.length + this.#waiting.length === 0
  }

  /** Takes a call that has no entry yet. */
  add(call: Call): void {
    const candidates = this.#unmatched.get(nameOf(call)) ?? []
    const at = candidates.findLastIndex(earlier => this.#mayMean(call, earlier))
    const match = { call, earlier: at < 0 ? undefined : candidates.splice(at, 1)[0] }
    const before = this.#waiting.findIndex(other => rankOf(other) <= rankOf(match))
    this.#waiting.splice(before < 0 ? this.#waiting.length : before, 0, match)
  }

  /** Returns the call whose turn it is. Pass its new entry to `started`. */
  next(): Match | undefined {
    return this.#execution.open.has(this.#current) ? undefined : this.#waiting.pop()
  }

  started(entry: JournalEntry, { id, rank, inherited, outcome, child }: EarlierCall): void {
    Object.assign(entry, inherited, { redoes: id }, outcome && { child })
    this.#entries.set(id, entry)
    if (rank !== undefined) this.#current = keyOfCall(entry)
  }

  #mayMean({ round }: Call, { after, cleansUpFor }: EarlierCall): boolean {
    if ((after ?? cleansUpFor) === undefined) return true
    const { order = Infinity, status } = this.#entries.get(after ?? cleansUpFor) ?? {}
    return order <= round && (cleansUpFor === undefined || status !== 'done')
  }

  #isPast({ id, cleansUpFor = 0 }: EarlierCall): boolean {
    return this.#entries.get(id)?.order !== undefined || this.#entries.get(cleansUpFor)?.status === 'done'
  }
}

const nameOf = ({ kind, name }: Pick<CallId, 'kind' | 'name'>): string => `${kind} ${name}`
const rankOf = ({ earlier }: Match): number => earlier?.rank ?? Infinity
