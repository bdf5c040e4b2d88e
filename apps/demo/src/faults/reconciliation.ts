// Works out from the figures which flights a lost thread has cost, and whether that loss explains every difference.
//
// A message is lost only if it was on that thread: in an airport's mailbox, or sent and not yet passed on. So a flight
// may be missing only if its origin or its destination ran on that thread.
//
// Invariants:
// - Any other missing flight, and any surplus, is unexplained.
// - A figure for which no flight is missing must equal that of the plain reduce.
import type { Figures } from '../figures.ts'
import type { AllFigures } from '../reference.ts'

export interface Reconciliation {
  /** The number of flights that never departed. `notLanded` counts those that departed but did not land. */
  readonly notDeparted: number
  readonly notLanded: number
  /** The number of airports for which no flight is missing. */
  readonly complete: number
  /** The differences that the loss does not explain, one line each. */
  readonly unexplained: readonly string[]
}

/** Compares the actors' figures with the reference. `crashed` has the codes of the airports on the lost thread. */
export function reconcile(actors: AllFigures, reference: AllFigures, crashed: ReadonlySet<string>): Reconciliation {
  const unexplained: string[] = []
  let [departed, landed, landedElsewhere, fromThere, complete] = [0, 0, 0, 0, 0]
  for (const code of new Set([...reference.keys(), ...actors.keys()])) {
    const [ours, theirs] = [actors.get(code), reference.get(code)]
    if (ours === undefined || theirs === undefined) {
      unexplained.push(`${code} is known only to ${ours === undefined ? 'the reduce' : 'the actors'}`)
      continue
    }
    const missing = { departed: theirs.departed - ours.departed, landed: theirs.landed - ours.landed }
    departed += missing.departed
    landed += missing.landed
    if (crashed.has(code)) fromThere += theirs.departed
    else landedElsewhere += missing.landed
    if (missing.departed === 0 && missing.landed === 0) complete++
    for (const fault of faultsOf(missing, ours, theirs, crashed.has(code))) unexplained.push(`${code} ${fault}`)
  }
  if (landedElsewhere > fromThere) {
    unexplained.push(`flights that did not land on other threads: ${landedElsewhere}; they had ${fromThere} from there`)
  }
  return { notDeparted: departed, notLanded: landed - departed, complete, unexplained }
}

function faultsOf(
  missing: Pick<Figures, 'departed' | 'landed'>,
  ours: Figures,
  theirs: Figures,
  crashed: boolean,
): string[] {
  const faults: string[] = []
  const differ = (figure: keyof Figures): void => {
    if (!Object.is(ours[figure], theirs[figure])) faults.push(`${figure}: ${ours[figure]}, and not ${theirs[figure]}`)
  }
  if (missing.departed < 0 || (missing.departed > 0 && !crashed)) differ('departed')
  if (missing.landed < 0) differ('landed')
  if (missing.departed === 0) differ('busiestHour')
  if (missing.landed === 0) {
    differ('delayTotal')
    differ('longestDelay')
  }
  return faults
}
