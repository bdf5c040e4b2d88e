// Stores the signals of a run, and reports those that it will never receive.
//
// Invariant: a signal is received, or its sender gets `false` or a refusal, or its loss is reported.
import { Refusal } from '../../core/errors.ts'
import { checkLabel } from '../options.ts'
import { report } from '../reports.ts'
import type { Resident } from '../resident.ts'
import type { RunStore } from '../run-store.ts'

/** How many signals may wait in a run. A run reads them all when it wakes. */
const MAX_WAITING_SIGNALS = 10_000
const TOPIC = 'signals'

/** Returns false if the run has ended. Throws a refusal if too many signals wait, unless the tell is a stored one. */
export function addSignal(run: Resident, label: unknown, value: unknown): boolean {
  const { state, keyData } = run
  const { turn, delivery } = keyData.handling!
  const name = checkLabel('the name of a signal', label)
  const reportIfTold = (reason: string): void => {
    if (turn!.asker === undefined) report(keyData, { kind: 'warning', why: `a signal '${name}' is lost: ${reason}` })
  }
  if (state.endedAt !== undefined) {
    reportIfTold('the run has ended')
    return false
  }
  if (state.signals >= MAX_WAITING_SIGNALS) {
    const message = `${MAX_WAITING_SIGNALS} signals wait in this run already`
    // the sender of a stored tell has committed it, and can neither wait nor try again
    if (delivery === undefined) {
      reportIfTold(message)
      throw new Refusal('too-many-signals', undefined, { message })
    }
    run.warn(TOPIC, `more than ${MAX_WAITING_SIGNALS} signals have piled up in it`)
  }
  run.addNotice({ kind: 'signal', name, value, at: run.now() })
  state.signals++
  if (state.status === 'new') run.expireAfterKeep()
  return true
}

export function countReceived(store: RunStore): void {
  if (--store.state.signals === MAX_WAITING_SIGNALS / 2) store.clearWarning(TOPIC)
}

/** Reports the signals of a run that has ended, or that is deleted without a start. */
export function reportUnreceived(store: RunStore): void {
  const { signals, status } = store.state
  if (signals === 0) return
  const what = signals === 1 ? '1 signal' : `${signals} signals`
  store.warn(
    TOPIC,
    `it ${status === 'new' ? 'was never started, and is deleted' : 'has ended'} without receiving ${what}`,
  )
}
