// Decides which actors would lose state with their thread. By default, the watchdog ends no thread that has any.
//
// Invariant: an actor counts from the moment that it may have such state until it leaves the thread.
import type { Cell } from '../turns/cell.ts'

/** Called when an actor has started, and when it has arrived with a state. `isUnsaved`: the vault has no room for it. */
export function noteState(cell: Cell, isUnsaved = false): void {
  const { isInternal, protocol, behavior } = cell.loaded!
  // Among Troupe's own actors, only a host with a handover has data of users that no checkpoint holds.
  const isSafe = isInternal
    ? cell.extra?.handover === undefined
    : protocol.isPersistent || behavior.checkpoint === 'turn'
  if (cell.isAtRisk || (isSafe && !isUnsaved)) return
  cell.isAtRisk = true
  cell.core.directory.atRisk[0]!++
}
