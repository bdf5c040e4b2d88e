// Stops the turn limit of a `started` or `stopping` hook while its key waits for the store. Troupe itself reads and
// commits in these hooks, also for a behavior that has none, and an outage is no fault of the user's code.
//
// Invariant: the rest of the hook's time still counts.
import type { Cell } from '../core/turns/cell.ts'
import type { Turn } from '../core/turns/turn.ts'

/** For each hook whose limit is stopped: the time that it has left, and the number of its waits. */
const pauses = new WeakMap<Turn, { readonly leftMs: number; waits: number }>()

export async function pauseHookLimit(cell: Cell, wait: Promise<unknown>): Promise<void> {
  const ended = Promise.allSettled([wait])
  // Yield first, because the turn limit is set only when the hook has returned its promise.
  await Promise.resolve()
  const { core, turn } = cell
  if (turn?.after === undefined || (turn.slot < 0 && !pauses.has(turn))) return
  const pause = pauses.get(turn) ?? { leftMs: turn.due - core.platform.now(), waits: 0 }
  pauses.set(turn, pause)
  pause.waits++
  core.timers.clear(turn)
  await ended
  if (--pause.waits > 0) return
  pauses.delete(turn)
  // The turn limit is not set again in a close, whose own deadline bounds the hooks.
  if (!turn.ended && !core.phase.isStopping) core.timers.set(turn, core.platform.now() + pause.leftMs)
}
