// Decides which actors would lose state with their thread. By default, the watchdog ends no thread that has any.
//
// Invariant: an actor counts from the moment that it may have such state until it leaves the thread.
import type { Cell } from '../turns/cell.ts'

/**
 * After a start or a move, records whether the actor would lose state if its thread were terminated. `isUnsaved` means
 * that there was no room for its checkpoint.
 */
export function updateStateLossRisk(cell: Cell, isUnsaved = false): void {
  const { isInternal, protocol, behavior } = cell.loaded!
  // Troupe's internal actors hold no user data, except those that hand data over to others: no checkpoint has that.
  const isSafe = isInternal
    ? cell.extra?.handover === undefined
    : protocol.isPersistent || behavior.checkpoint === 'turn'
  if (cell.wouldLoseStateIfThreadEnds || (isSafe && !isUnsaved)) return
  cell.wouldLoseStateIfThreadEnds = true
  cell.core.directory.atRisk[0]!++
}
