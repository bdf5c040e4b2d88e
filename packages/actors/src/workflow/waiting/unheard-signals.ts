// Finds the signals that have gone to the loser of a race that races.ts cannot see, because an async function stands
// between the race and one of its entrants.
//
// A receive is suspect if the function had moved on before its signal came, and does nothing upon it. That also fits a
// branch of `Promise.all`. So a run that ends is replayed without the signal, which shows whether it has needed it.
import type { Call } from '../execution.ts'
import { describeCall, type Journal, type JournalEntry, keyOfCall, type RunOutcome } from '../journal/journal.ts'
import { countUses, isAwaited, isTracked } from './races.ts'
import type { TryOut } from '../journal/replay.ts'
import { loadJournal } from '../journal/rewind.ts'
import type { RunStore } from '../run-store.ts'

/** How many outcomes the replays of one run may take together. Beyond that, further suspects are not checked. */
const MAX_REPLAYED_OUTCOMES = 20_000
const ADVICE =
  "If it had lost a race, that signal is lost; race the promises of ctx and no async functions, or use 'within'"

export class UnheardSignals {
  readonly suspects: Call[] = []
  readonly #onSignalLost: (why: string) => void
  /** The receives since which the function has made no call and got no outcome but signals. */
  readonly #current = new Set<Call>()
  /** The open receives from which the function has moved on. */
  readonly #passed = new Set<Call>()
  /** For each name, the last suspect after which the function had made calls in later rounds. */
  readonly #lastByName = new Map<string, Call>()
  /** True if the latest outcome is the signal of the last suspect. */
  #isLatestSuspect = false
  #lastCallRound = 0
  /** True once a `Promise.race` has ended whose losing branches cannot be tracked, and may still consume a signal. */
  #hasUntrackedPromiseRaceLosers = false

  constructor(onLost: (why: string) => void) {
    this.#onSignalLost = onLost
  }

  onPromiseRaceOrAny(entrants: Iterable<unknown>, result: Promise<unknown>): void {
    if (Array.isArray(entrants) && entrants.every(isTracked)) return
    const onDecided = (): void => void (this.#hasUntrackedPromiseRaceLosers = true)
    result.then(onDecided, onDecided)
  }

  onOutcome(call: Call, entry: JournalEntry): void {
    const isSignal = call.kind === 'receive' && 'value' in entry
    if (!isSignal) this.#moveOn()
    this.#current.delete(call)
    this.#isLatestSuspect = this.#passed.delete(call) && isSignal && isAwaited(call.promise!.promise)
    if (!this.#isLatestSuspect) return
    this.suspects.push(call)
    if (call.round < this.#lastCallRound) this.#lastByName.set(call.name, call)
  }

  onCall(call: Call): void {
    this.#lastCallRound = call.round
    this.onReaction()
    this.#moveOn()
    if (call.kind !== 'receive') return
    // the calls that are made together with a receive may be its rivals, and prove nothing
    void Promise.resolve().then(() => this.#current.add(call))
    this.#reportSignalLostToEarlierReceive(call.name)
  }

  /** Notes that the function has made a call, or has ended, upon the latest outcome. */
  onReaction(): void {
    if (this.#isLatestSuspect) this.#lastByName.delete(this.suspects.pop()!.name)
    this.#isLatestSuspect = false
  }

  #moveOn(): void {
    for (const call of this.#current) {
      this.#current.delete(call)
      this.#passed.add(call)
    }
  }

  /** A new receive may wait for ever for the signal that a suspect has taken, so this cannot wait for the run's end. */
  #reportSignalLostToEarlierReceive(name: string): void {
    const suspect = this.#lastByName.get(name)
    this.#lastByName.delete(name)
    // a function that keeps a promise, and uses it twice, has not forgotten it
    if (suspect !== undefined && this.#hasUntrackedPromiseRaceLosers && countUses(suspect.promise!.promise) === 1)
      this.#onSignalLost(
        `${describeCall(suspect)} has taken a signal after the run had moved on. ${ADVICE}. Send the signal again if it is needed, and resume the run`,
      )
  }
}

/** Returns a warning for the first suspect without whose signal the run has the same outcome. All must be stored. */
export async function findUnheard(
  store: RunStore,
  suspects: readonly Call[],
  outcome: RunOutcome,
  tryOut: TryOut,
): Promise<string | undefined> {
  const { keyData } = store
  const endsAlike = async (journal: Journal): Promise<boolean> => {
    const trial = await tryOut(journal)
    return trial.mismatch === undefined && keyData.encode(trial.outcome) === keyData.encode(outcome)
  }
  let outcomes = 0
  for (const suspect of suspects) {
    // a new copy each time, because the function may change the values that it gets
    const journal = await loadJournal(store, tryOut)
    // a trial whose result cannot be stored has not ended alike
    if (await endsAlike(withoutSignal(journal, suspect)).catch(() => false))
      return `${describeCall(suspect)} has taken a signal that has made no difference to the run. ${ADVICE}`
    if ((outcomes += journal.ended.length) > MAX_REPLAYED_OUTCOMES) break
  }
  return undefined
}

/** Returns the journal of an ended run as if the receive had waited until the function's end. */
function withoutSignal(journal: Journal, receive: Call): Journal {
  const entry = journal.ended.find(each => keyOfCall(each) === receive.id)!
  const calls = journal.ended.filter(each => each !== entry && each.kind !== 'undo')
  const undos = journal.ended.filter(({ kind }) => kind === 'undo')
  return { ...journal, ended: [...calls, { ...entry, status: 'abandoned' }, ...undos] }
}
