// The loop that empties a thread for a drain, a leave or an upgrade. It keeps the set of remaining actors, and works in
// rounds. Each round sorts them by the action that work-rules.ts gives them.
//
// Invariants:
// - The directory is read once. From then on it reports who comes and goes.
// - A round begins at a deadline, when half of the actors have changed, or after a pause. The pause grows with their
//   number, so waiting takes the same share of the thread's time at any size.
// - No wait depends on a notification alone. Hosts, steps and channels do not report that they are done.
import { withTimeout } from '../timeout.ts'
import type { Cell } from '../turns/cell.ts'
import { askGoroutineToEnd } from './cuts.ts'
import type { SupervisionThread } from './thread.ts'
import { type Action, actionOf, type Operation } from './work-rules.ts'

/** The pause between two rounds doubles up to this time, while no actor comes or goes. */
const MAX_BACKOFF_MS = 16
const ACTORS_PER_MS_OF_PAUSE = 500

export type Round = Readonly<Record<Exclude<Action, 'stay'>, Cell[]>>

interface Plan {
  /** Completes the sentence "the goroutine should end, as …". */
  readonly why: string
  /** The times at which `advance` decides differently, by `platform.now()`. */
  readonly deadlines: readonly number[]
  /** True if the request to end must now reach all goroutines below this one. */
  reachesAll?(goroutine: Cell): boolean
  /** Moves or stops the actors of a round. Returns true if the operation is over. */
  advance(round: Round): boolean | Promise<boolean>
}

export async function emptyThread(core: SupervisionThread, operation: Operation, plan: Plan): Promise<void> {
  const remaining = new Set<Cell>()
  for (const cell of core.directory) if (actionOf(cell, operation) !== 'stay') remaining.add(cell)
  let changes = 0
  let wake: (() => void) | undefined
  const unobserve = core.directory.observe((cell, isHere) => {
    if (isHere) remaining.add(cell)
    else remaining.delete(cell)
    if (++changes >= remaining.size) wake?.()
  })
  try {
    for (let backoffMs = 0; ; changes = 0) {
      const startedAt = core.platform.now()
      const round: Round = { wait: [], move: [], 'hand over': [], 'ask to end': [], stop: [] }
      for (const cell of remaining) {
        const action = actionOf(cell, operation)
        if (action === 'stay') remaining.delete(cell)
        else round[action].push(cell)
      }
      for (const cell of round['ask to end']) askGoroutineToEnd(cell, plan.why, plan.reachesAll?.(cell))
      if (await plan.advance(round)) return
      backoffMs = changes > 0 ? 0 : Math.min(MAX_BACKOFF_MS, 2 * backoffMs + 1)
      const dueMs = Math.min(...plan.deadlines.filter(at => at >= startedAt)) - core.platform.now()
      const pauseMs = Math.min(dueMs, backoffMs + Math.floor(remaining.size / ACTORS_PER_MS_OF_PAUSE))
      await withTimeout(core, Math.max(1, pauseMs), new Promise<void>(resolve => (wake = resolve)))
    }
  } finally {
    unobserve()
  }
}
