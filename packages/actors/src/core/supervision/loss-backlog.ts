// Runs the steps that a loss causes for each ask, watch and name in batches. Thousands at once would block the thread,
// and then fill its run queue, so that unrelated actors wait for seconds.
//
// Invariant: steps run in the order in which they were added. Without a backlog, the first batch runs at once.
import type { SupervisionThread } from './thread.ts'

const BATCH_SIZE = 250
/** The pause after a batch, and the longer one if the actors that earlier batches have woken still wait for a turn. */
const [PAUSE_MS, BUSY_PAUSE_MS] = [5, 50]

const backlogs = new WeakMap<SupervisionThread, Iterator<void>[]>()

/** Runs a lazy iterator to its end. Each of its items is one step. */
export function runInBatches(core: SupervisionThread, steps: Iterator<void>): void {
  if (backlogs.has(core)) return void backlogs.get(core)!.push(steps)
  const backlog = [steps]
  backlogs.set(core, backlog)
  const runBatch = (): void => {
    const pauseMs = core.scheduler.ready > BATCH_SIZE / 2 ? BUSY_PAUSE_MS : PAUSE_MS
    for (let count = 0; count < BATCH_SIZE && backlog.length > 0; count++) if (backlog[0]!.next().done) backlog.shift()
    if (backlog.length === 0) backlogs.delete(core)
    else core.later(pauseMs, runBatch)
  }
  runBatch()
}
