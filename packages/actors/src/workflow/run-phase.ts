// The phases of a run in memory, and the transitions between them.
//
//   reading ─▶ replaying ─▶ driving ⇄ paused
//                            ▲   ⇅
//              awaitingAttempts ◀─ ending ─▶ left
//
// Invariant: a run can leave in any phase, as it may lose its key at any moment. It never comes back.

export type RunPhase =
  /** The journal is being read. */
  | 'reading'
  /** The function gets the outcomes of the journal. */
  | 'replaying'
  /** The function gets new outcomes, and its calls are taken up. */
  | 'driving'
  /** All that is known is committed. Attempts may be under way. */
  | 'paused'
  /** The run finishes, gets stuck or queues again (endings.ts). */
  | 'ending'
  /** The run gets stuck once its attempts have ended. */
  | 'awaitingAttempts'
  | 'left'

const NEXT_PHASES: Readonly<Record<RunPhase, readonly RunPhase[]>> = {
  // a run that is terminated, or known to be stuck, calls no code
  reading: ['replaying', 'driving', 'left'],
  replaying: ['driving', 'left'],
  driving: ['paused', 'ending', 'left'],
  paused: ['driving', 'left'],
  ending: ['driving', 'awaitingAttempts', 'left'],
  awaitingAttempts: ['driving', 'left'],
  left: [],
}

/** Returns `to`. Throws if a run cannot go there from `from`. */
export function transition(from: RunPhase, to: RunPhase): RunPhase {
  if (!NEXT_PHASES[from].includes(to)) throw new Error(`a run cannot go from ${from} to ${to}`)
  return to
}

/** True if the run does nothing until it is woken. In any other phase it finds a change by itself, or has left. */
export const awaitsWake = (phase: RunPhase): boolean => phase === 'paused' || phase === 'awaitingAttempts'

/** True while the run knows no more than the store. */
export const isLoading = (phase: RunPhase): boolean => phase === 'reading' || phase === 'replaying'
