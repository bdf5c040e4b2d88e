// Gives a key a run: its first one, or the next one in place of a run that is over.
//
// Invariants:
// - The old journal is deleted when the next run is loaded (rewind.ts). Signals stay where they are.
// - Each journal has its own id, so idempotency keys, children and permits of the old one cannot be taken for new ones.
import type { JsonText } from '../store/contract.ts'
import type { Reservation } from './waiting/children.ts'
import { INPUT_ROW, RETRY_GUARD, RETRY_GUARD_ROW } from './journal/journal.ts'
import { runLimit } from './limits/limits.ts'
import { indexRun } from './run-index.ts'
import { newRunState, type RunState } from './run-state.ts'
import { firstPermit, type RunStore } from './run-store.ts'

/** The fields that describe the key's rows and its reminder. */
const OF_KEY = ['notices', 'signals', 'isBusy', 'dueAt'] as const
/** The fields by which a run that continues stays the same run to others. */
const OF_RUN = ['startedAt', 'progress', 'trace', 'parent', 'watchers', 'owner', 'isIndependent'] as const

/** Stores a new run, and queues it if it has a limit. Otherwise the caller lets it go on. */
export function begin(store: RunStore, input: JsonText, reserved?: Reservation): void {
  const { state, keyData, definition } = store
  const limit = reserved?.limit ?? runLimit(definition, keyData.group, () => keyData.decodeDetached(input))
  indexRun(store, input)
  const id = reserved?.id ?? store.newRunId()
  keyData.setRow(INPUT_ROW, input)
  Object.assign(state, { status: 'running', version: definition.version ?? 1, id })
  state.startedAt ??= store.now()
  if (limit === undefined) return
  state.limit = limit
  store.inputText = input
  if (reserved === undefined) store.enqueue(limit)
  else store.awaitPermit(firstPermit(limit, id))
}

/** Carries out `ctx.continueAsNew`, once all entries of the journal have ended. */
export function continueAsNew(store: RunStore, input: unknown): void {
  const { state } = store
  store.releaseRunPermit()
  beginAgain(store, input, { ...fieldsOf(state, OF_RUN), continued: (state.continued ?? 0) + 1 })
}

/** Replaces the key's run, and with it the object `store.state`. */
export function beginAgain(store: RunStore, input: unknown, fields: Partial<RunState>): void {
  const { keyData, state } = store
  keyData.state = { ...newRunState(state.version), ...fieldsOf(state, OF_KEY), ...fields, isRewinding: true }
  keyData.setRow(RETRY_GUARD_ROW, RETRY_GUARD)
  begin(store, keyData.encode(input, 'input'))
  // the old run may still be loaded, so the reminder loads the new one
  if (store.state.status === 'running') store.setAlarm(store.now(), true)
}

function fieldsOf(state: RunState, names: readonly (keyof RunState)[]): Partial<RunState> {
  return Object.fromEntries(names.filter(name => name in state).map(name => [name, state[name]]))
}
