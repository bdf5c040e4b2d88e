// Ends a turn that has exceeded its time limit. Its handler may still run, and may hold parts of the state.
//
// Invariants:
// - An actor that resumes does so with a copy of its state, as after a move to the same thread. The `ctx` that `started`
//   has given to listeners ends with the turn, so both hooks run, with 'moved'.
// - The locks of that `ctx` end with it, also those in the state: the handler may be using them.
// - An actor whose state cannot be copied restarts. Its `stopping` hook runs once in either case.
import { inMessage } from '../actors/display-names.ts'
import { ShapedState } from '../actors/state-shape.ts'
import { type TroupeError, TurnExpired } from '../errors.ts'
import { type Cell, NO_STATE } from '../turns/cell.ts'
import { restoreStateFromCopy, shapeOfState } from '../turns/state-copy.ts'
import { setStatus } from '../turns/status.ts'
import type { Turn } from '../turns/turn.ts'
import { endContext, hook, revoke } from '../turns/turns.ts'
import { whilePacking } from '../turns/work/kept-work.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import { arrive, decide } from './lifecycle.ts'
import { reportFault } from './fault-event.ts'
import { requestedAction } from './strategy.ts'

export function expire(cell: Cell, turn: Turn, error = turnExpiredError(cell, turn)): void {
  const { after, method } = turn
  cell.loaded!.mayEnd?.(cell, 'fault')
  revoke(cell, () => cell.core.failures.toTroupeError(error))
  if (after !== undefined) return after(error, undefined)
  const action = requestedAction(cell.loaded!.supervision, error)
  // Only a user's actor resumes after a turn has timed out. Troupe's internal actors restart instead.
  if (action === 'resume' && cell.status === 'running' && !managesOwnWork(cell)) {
    if (cell.extra?.transactions === undefined) return resumeWithStateCopy(cell, error, method.name)
    cell.extra.transactions.saveWorkForNextActivation() // a persistent actor loads its state again
  }
  decide(cell, error, method.name, true, action)
}
function turnExpiredError(cell: Cell, { method: { name, limit } }: Turn): TroupeError {
  const about = { actor: cell.address.id, method: name, ran: 'unknown' as const }
  const ms = limit ?? cell.core.limits.turnLimit
  return new TurnExpired(
    `${inMessage(cell.address.id, name)}: its turn took longer than ${ms} ms; let the handler do less, or give it a longer deadline`,
    about,
  )
}

function resumeWithStateCopy(cell: Cell, error: TroupeError, method: string): void {
  const { stopping } = cell.loaded!.behavior
  setStatus(cell, 'leaving')
  const resume = (thrown?: unknown): void => {
    if (thrown !== undefined) reportFault(cell, thrown, 'stopping', 'resume')
    if (!tryCopyState(cell)) return restartAfterStoppingHook(cell, error, method)
    endContext(cell)
    reportFault(cell, error, method, 'resume')
    if (cell.status === 'leaving') arrive(cell, true) // a listener may have closed the system
  }
  if (stopping === undefined) resume()
  else hook(cell, 'stopping', ctx => stopping(ctx, 'moved'), resume)
}
function tryCopyState(cell: Cell): boolean {
  const { core, loaded, state } = cell
  const { snapshot } = loaded!.behavior
  try {
    const shape = shapeOfState(cell)
    const copy = whilePacking(cell, 'checkpoint', () => {
      const plain = snapshot ? snapshot(state) : state
      return core.copyFor(shape ? new ShapedState(plain, shape) : plain, cell)
    })
    restoreStateFromCopy(cell, loaded!.protocol, copy)
    return true
  } catch {
    return false
  }
}
function restartAfterStoppingHook(cell: Cell, error: TroupeError, method: string): void {
  // Set the state aside, so that the restart does not run the `stopping` hook a second time.
  cell.ensureExtra().previousState = cell.state
  cell.state = NO_STATE
  decide(cell, error, method, true, 'restart')
}
