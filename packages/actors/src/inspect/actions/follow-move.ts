// Follows a decommission or a rebalance to its end, for the inspector and for the command.
import { setTimeout as sleep } from 'node:timers/promises'
import { InspectError, type Inspector, type MoveRow, type ReplicasMoved } from '../api.ts'
import { plural } from '../format.ts'

/** A node aborts a move when nobody has asked for its progress for this long. */
export const MOVE_LEASE_MS = 15_000
const POLL_INTERVAL_MS = 250

/** Rejects with InspectError if the move fails, or its node ends or stays silent. */
export async function followMove(
  inspector: Pick<Inspector, 'view'>,
  move: MoveRow,
  onProgress?: (move: MoveRow) => void,
): Promise<ReplicasMoved> {
  const { runsOn, from } = move
  for (let answeredAt = performance.now(); !move.ended;) {
    onProgress?.(move)
    await sleep(POLL_INTERVAL_MS)
    try {
      move = (await inspector.view('move', { runsOn, ...(from !== null && { from }) })).move
      answeredAt = performance.now()
    } catch (error) {
      if (!(error instanceof InspectError)) throw error
      if (error.code !== 'unanswered' || performance.now() > answeredAt + MOVE_LEASE_MS)
        throw new InspectError(error.code, `${error.message}. Run this again to move the remaining replicas`)
    }
  }
  if (move.error !== null) throw new InspectError('failed', move.error)
  const haveMoved = `${plural(move.moved, 'replica')} ${move.moved === 1 ? 'has' : 'have'} moved`
  const message =
    from === null
      ? `The replicas are balanced: ${haveMoved}.`
      : `Node ${from} is decommissioned: ${haveMoved}. Stop it if it runs, and delete its data folder.`
  return { message, move }
}
