// Runs a replay: starts the reader and the feeder, two goroutines, and connects them by channels.
//
//   file ─▶ reader ─ batches ─▶ feeder ─ messages ─▶ airports
//
// Invariants:
// - The channel provides backpressure: while the feeder waits for the airports, the reader gets only a few batches
//   ahead.
// - A stopped replay ends as at the end of the file: the reader closes its channel, and the flights already sent land.
// - An error in either goroutine rejects `done`. The other goroutine ends with the system.
// - Both run on the otherwise idle main thread. Elsewhere they would take processor time from the airports.
import { ActorStopped, type Keyed, type Receiver, type Ref, type System, thread } from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import type { airport } from './airport.ts'
import type { Batch } from './batch.ts'
import { feeder, type Sharded, type ThreadCrash } from './feeder.ts'
import type { FormatHints } from './input/flights.ts'
import { crashThread } from './faults/crash.ts'
import { firstLossOf } from './faults/losses.ts'
import type { MoveCounts } from './faults/moves.ts'
import type { Nodes } from './faults/nodes.ts'
import type { ProgressReport } from './output/progress.ts'
import { reader } from './reader.ts'
import type { AllFigures } from './reference.ts'
import { openRunways } from './runways.ts'
import { placementOf } from './faults/placement.ts'

export interface Plan {
  readonly path: string
  /** The user's choices for dates and numbers that are ambiguous in the file. */
  readonly spelling?: FormatHints
  readonly repeat: number
  /** The number of worker threads that the system has. */
  readonly threads: number
  /** The processes that run the airports; by default, only this one. */
  readonly nodes?: Nodes
  /** How many times an airport moves to another thread or node during the replay. */
  readonly moves: number
  /** Whether a thread crashes half-way. The airports then have checkpoints. */
  readonly killThread: boolean
  /**
   * The airports as a sharded group, for replays without requested moves or a crash. The file is read while the group
   * opens.
   */
  readonly airports?: Keyed<typeof airport> | Promise<Keyed<typeof airport> | undefined> | undefined
  /** The lock server for the runways' semaphores; by default, the replay spawns its own. */
  readonly locks?: Ref<LockServer>
  /** An action to run half-way. The flights continue when it resolves. */
  readonly halfWay?: (() => Promise<void>) | undefined
}

export interface Replayed {
  readonly airports: AllFigures
  /**
   * The expected figures, computed without actors; undefined if the replay was stopped before the last batch was read.
   */
  readonly reference: AllFigures | undefined
  readonly moved: MoveCounts
  /** The codes of the airports that were on the thread that was lost. */
  readonly crashed: readonly string[]
}

export interface Replay {
  /** The result. Rejects with the reader's refusal for a bad file, or the feeder's for lost flights. */
  readonly done: Promise<Replayed>
  stop(): void
}

/** How many batches the channel between the reader and the feeder holds. */
export const BUFFERED_BATCHES = 4

/** Starts a replay. `show` is called repeatedly with its progress. */
export function replay(
  system: System,
  { path, spelling = {}, repeat, threads, moves, killThread, nodes, airports, locks, halfWay: action }: Plan,
  show: (standing: ProgressReport) => void = () => {},
): Replay {
  const on = thread(0)
  const batches = system.channel<Batch>({ capacity: BUFFERED_BATCHES })
  const standings = system.channel<ProgressReport>({ capacity: 1 })
  const reading = system.go(reader(path, repeat, batches, spelling), { on })
  const losses = firstLossOf(system, killThread, lose => {
    nodes?.listen(what => what.kind === 'lost' && lose(what.loss))
  })
  const crash = killThread ? halfWay(system, threads) : undefined
  const placement = placementOf(threads, nodes?.names)
  const feeding = Promise.all([locks ?? openRunways(system), airports]).then(([locks, airports]) => {
    const sharded: Sharded | undefined = airports && { airports, turn: action && onSignal(system, action) }
    return system.go(feeder(batches, standings, losses, placement, locks, moves, crash, sharded), { on }).done
  })
  const done = Promise.all([feeding, reading.done.catch(nothingIfStopped), forwardProgress(standings, show)])
  return {
    done: done.then(([flown, reference]) => ({ ...flown, reference })),
    stop: () => void reading.stop(),
  }
}

/** Arranges to crash the thread `at` when the feeder signals half-way. */
function halfWay(system: System, at: number): ThreadCrash {
  return { thread: at, ...onSignal(system, () => crashThread(system, at)) }
}
/** Returns two channels: a signal on `due` runs the action, and `done` signals when it has finished. */
function onSignal(system: System, action: () => Promise<void>): Omit<ThreadCrash, 'thread'> {
  const due = system.channel<null>()
  const done = system.channel<null>()
  const turned = async (): Promise<void> => {
    if ((await due.receive()).done) return
    await action()
    await done.send(null)
  }
  turned().catch(() => done.close()) // the system has closed, or a loss occurred, which the feeder receives separately
  return { due: due.sender, done: done.receiver }
}

async function forwardProgress(
  standings: Receiver<ProgressReport>,
  show: (standing: ProgressReport) => void,
): Promise<void> {
  for await (const standing of standings) show(standing)
}

export function nothingIfStopped(error: unknown): undefined {
  if (!(error instanceof ActorStopped)) throw error
}
