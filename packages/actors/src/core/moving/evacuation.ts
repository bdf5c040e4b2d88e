// Moves many actors off this thread, a few at a time. Used when the node is drained (core/cluster/drain.ts) and when
// another thread replaces this one (core/upgrade/evacuation.ts).
//
// Invariant: an actor that was neither moved nor `refused` may move on a retry, or has already stopped or left.
import type { Cell } from '../turns/cell.ts'
import { ActorStopped, isLoss, MoveFailed } from '../errors.ts'
import type { MovingThread } from './thread.ts'
import { isSettling, settle, SETTLE_POLL_MS } from '../supervision/settling.ts'

/** The maximum number of concurrent moves. */
const MAX_CONCURRENT_MOVES = 64
/** The time limit of one attempt to move an actor. */
const MOVE_TIMEOUT_MS = 5_000

export interface RefusedMove {
  readonly cell: Cell
  readonly to: number
  readonly error: unknown
}

/**
 * Moves the given actors to other threads. `targetOf` returns each actor's target, or undefined to skip it. `until` is
 * the deadline, on the clock that all threads share. `cutAtOf` returns the time until which an actor's work keeps it.
 * The actors in `lastResorts` may go to code that lacks some of their handlers.
 */
export async function moveAway(
  core: MovingThread,
  cells: readonly Cell[],
  targetOf: (cell: Cell) => number | undefined | Promise<number | undefined>,
  until: number,
  cutAtOf: (cell: Cell) => number,
  lastResorts?: ReadonlySet<Cell>,
): Promise<{ moved: number; refused: RefusedMove[] }> {
  const refused: RefusedMove[] = []
  let moved = 0
  let next = 0
  const free = cells.filter(cell => !isKept(cell, cutAtOf(cell)))
  const moveRemaining = async (): Promise<void> => {
    while (next < free.length) {
      const cell = free[next++]!
      // The actor may have stopped or left while earlier actors were moved.
      const target = cell.status === 'running' ? targetOf(cell) : undefined
      const to = typeof target === 'object' ? await target : target
      if (to === undefined) continue
      const terms = {
        isAutomatic: false,
        cutAt: cutAtOf(cell),
        isRetried: true,
        isLastResort: lastResorts?.has(cell) === true,
      }
      try {
        await core.handoffs.departures.request(
          cell,
          to,
          Math.min(until, core.platform.now() + MOVE_TIMEOUT_MS),
          terms,
          until,
        )
        moved++
      } catch (error) {
        if (cell.status !== 'moved' && !core.peers.hasLost(to) && !isTransient(error)) refused.push({ cell, to, error })
      }
    }
  }
  await Promise.all(Array.from({ length: Math.min(MAX_CONCURRENT_MOVES, free.length) }, moveRemaining))
  if (free.length < cells.length) await core.sleep(SETTLE_POLL_MS)
  return { moved, refused }
}

/** True if a request to move the actor would fail now. A run that is kept by its step starts no other. */
function isKept(cell: Cell, cutAt: number): boolean {
  if (cell.extra?.transactions?.steps?.delaysMove(true) === true) return true
  return isSettling(cell) && !settle(cell, cutAt)
}

/** True if a retry of the move may succeed. */
function isTransient(error: unknown): boolean {
  if (error instanceof ActorStopped || isLoss(error)) return true
  return error instanceof MoveFailed && (error.why === 'late' || error.why === 'gone' || error.why === 'pinned')
}
