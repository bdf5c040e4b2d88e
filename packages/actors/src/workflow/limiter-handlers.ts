// Runs the state machine of a limit (limiter.ts) on a key of a workflow's group.
//
// Invariant: a request, the grants that it causes and the rows of the queue are one transaction. So a crash neither
// loses nor doubles a permit.
import {
  applyRequest,
  isObsolete,
  type LimiterEffects,
  type LimiterRequest,
  newLimiter,
  nextDue,
  onDue,
  rowsWanted,
  type Waiter,
} from './limiter.ts'
import { ALARM, CHECK_PERMIT, GRANTED, LIMIT_DUE, type RunStore } from './run-store.ts'

const QUEUE_PREFIX = 'queue/'
/** Numbers in row names are padded to this many digits, so that the names sort as the numbers do. */
const ROW_NUMBER_DIGITS = 16

const queueRow = (number: number): string => QUEUE_PREFIX + String(number).padStart(ROW_NUMBER_DIGITS, '0')

export function handleLimitRequest(store: RunStore, request: LimiterRequest): void {
  const { state } = store
  // a limiter that has been deleted had no permits out
  if (state.limiter === undefined && request.kind !== 'acquire') return
  applyRequest((state.limiter ??= newLimiter(store.now())), request, store.now(), effectsOf(store))
  setAlarm(store)
}

export async function handleLimitDue(store: RunStore): Promise<void> {
  const { activation, state } = store
  const { limiter } = state
  if (limiter === undefined) return
  if (isObsolete(limiter, store.now())) return activation.forget()
  const limit = rowsWanted(limiter)
  // `after` skips the deleted rows, which a database may still have to scan
  const after = limiter.firstRow === 0 ? undefined : queueRow(limiter.firstRow - 1)
  const rows = limit === 0 ? [] : await activation.readRows({ prefix: QUEUE_PREFIX, after, limit })
  const waiters = rows.map(([, text]) => activation.decode(text) as Waiter)
  onDue(limiter, waiters, store.now(), effectsOf(store))
  delete state.dueAt
  setAlarm(store)
}

/** Never postpones the reminder, because one that comes too early costs less than a write for each request. */
function setAlarm(store: RunStore): void {
  const { state, activation } = store
  const due = Math.ceil(nextDue(state.limiter!, store.now()))
  if (due >= (state.dueAt ?? Infinity)) return
  state.dueAt = due
  activation.setReminder(ALARM, { method: LIMIT_DUE, due })
}

function effectsOf(store: RunStore): LimiterEffects {
  const { activation } = store
  const limiter = { group: activation.group, key: activation.key }
  return {
    grant: waiter => store.tell(waiter, GRANTED, { limiter, ticket: waiter.ticket }),
    check: holder => store.tell(holder, CHECK_PERMIT, { limiter, ticket: holder.ticket }),
    setRow: (number, waiter) => activation.setRow(queueRow(number), waiter && activation.encode(waiter)),
  }
}
