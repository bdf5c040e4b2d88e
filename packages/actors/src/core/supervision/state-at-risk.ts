// Decides which actors would lose state with their thread. By default, the watchdog ends no thread that has any.
//
// Invariant: an actor counts from the moment that it may have such state until it leaves the thread.
import type { Cell } from '../turns/cell.ts'

/**
 * Records whether an actor would lose state with its thread, after a start or a move. `isUnsaved`: no room for a
 * checkpoint.
 */
export function updateStateLossRisk(cell: Cell, isUnsaved = false): void {
  const { isInternal, protocol, behavior } = cell.loaded!
  // An internal actor has no user data to lose, unless it is a host that hands data over, which no checkpoint holds.
  const isSafe = isInternal
    ? cell.extra?.handover === undefined
    : protocol.isPersistent || behavior.checkpoint === 'turn'
  if (cell.hasStateAtRisk || (isSafe && !isUnsaved)) return
  cell.hasStateAtRisk = true
  cell.core.directory.atRisk[0]!++
}
