// A replay: the reader and the feeder, each a goroutine, and the channels that join them.
//
//   file ─▶ reader ─ batches ─▶ feeder ─ messages ─▶ airports      standings go out of the feeder, losses come into it
//                       └ where somebody watches, through `paced`
// Invariants:
// - Backpressure is the channel's: while the feeder waits for the airports the reader reads on, but only a few batches.
// - Stopped, it ends as it does at the end of the file: the reader closes its channel, and what it has sent lands.
// - What one of the two throws rejects `done`; the other one ends with the system.
// - Both stand on the first thread, where nothing else computes; elsewhere they would take their time from the
//   airports.
import { ActorStopped, type Keyed, type Receiver, type Ref, type System, thread } from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import type { airport } from './airport.ts'
import type { Batch } from './batch.ts'
import { feeder, type Sharded, type ThreadCrash } from './feeder.ts'
import type { Spelling } from './input/flights.ts'
import { crashThread } from './faults/crash.ts'
import { firstLossOf } from './faults/losses.ts'
import type { Moved } from './faults/moves.ts'
import type { Nodes } from './faults/nodes.ts'
import { type Pace, paced } from './serve/pace.ts'
import type { Standing } from './output/progress.ts'
import { reader } from './reader.ts'
import type { AllFigures } from './reference.ts'
import { openRunways } from './runways.ts'
import { placementOf } from './faults/placement.ts'

export interface Plan {
  readonly path: string
  /** How the file is to be read where it could be read in two ways. */
  readonly spelling?: Spelling
  readonly repeat: number
  /** As many as the system has beside the first. */
  readonly threads: number
  /** The processes that have the airports; left out, this one has them. */
  readonly nodes?: Nodes
  /** How many times an airport moves to another thread, or node, meanwhile. */
  readonly moves: number
  /** Whether a thread is lost half-way; the airports are kept ones then. */
  readonly killThread: boolean
  /**
   * The airports, where they are those of keys, and neither move by order nor lose a thread. The file is read while
   * their group opens.
   */
  readonly airports?: Keyed<typeof airport> | Promise<Keyed<typeof airport> | undefined> | undefined
  /** Where the runways' semaphores are; left out, a server of this replay's own. */
  readonly locks?: Ref<LockServer>
  /** Where somebody watches; left out, flights depart as fast as they can. */
  readonly pace?: Pace
  /** What is to happen half-way; the flights go on when it resolves. */
  readonly halfWay?: (() => Promise<void>) | undefined
}

export interface Replayed {
  readonly airports: AllFigures
  /** What the plain reduce has come to; undefined when the replay was stopped before the last batch was read. */
  readonly reference: AllFigures | undefined
  readonly moved: Moved
  /** The codes of the airports that were on the thread that was lost. */
  readonly crashed: readonly string[]
}

export interface Replay {
  /** Rejects with the refusal of the reader, whose file is no good, or of the feeder, whose flights are lost. */
  readonly done: Promise<Replayed>
  stop(): void
}

/** Batches between the reader and the feeder. */
const AHEAD = 4

/** `show` is told how far it is, again and again. */
export function replay(
  system: System,
  { path, spelling = {}, repeat, threads, moves, killThread, nodes, airports, locks, pace, halfWay: happens }: Plan,
  show: (standing: Standing) => void = () => {},
): Replay {
  const on = thread(0)
  const batches = system.channel<Batch>({ capacity: AHEAD })
  const fed = pace === undefined ? batches : system.channel<Batch>()
  if (pace !== undefined) paced(batches.receiver, fed.sender, pace).catch(() => {}) // the system has closed: nobody watches any more
  const standings = system.channel<Standing>({ capacity: 1 })
  const reading = system.go(reader(path, repeat, batches, spelling), { on })
  const losses = firstLossOf(system, killThread, lose => {
    nodes?.listen(what => what.kind === 'lost' && lose(what.loss))
  })
  const crash = killThread ? halfWay(system, threads) : undefined
  const placement = placementOf(threads, nodes?.names)
  const feeding = Promise.all([locks ?? openRunways(system), airports]).then(([locks, airports]) => {
    const sharded: Sharded | undefined = airports && { airports, turn: happens && turning(system, happens) }
    return system.go(feeder(fed, standings, losses, placement, locks, moves, crash, sharded), { on }).done
  })
  const done = Promise.all([feeding, reading.done.catch(nothingIfStopped), shown(standings, show)])
  return {
    done: done.then(([flown, reference]) => ({ ...flown, reference })),
    stop: () => void reading.stop(),
  }
}

/** Ends a thread when the feeder says that it is time. */
function halfWay(system: System, at: number): ThreadCrash {
  return { thread: at, ...turning(system, () => crashThread(system, at)) }
}
/** Does something when the feeder says that it is time, and says when it is done. */
function turning(system: System, happens: () => Promise<void>): Omit<ThreadCrash, 'thread'> {
  const due = system.channel<null>()
  const done = system.channel<null>()
  const turned = async (): Promise<void> => {
    if ((await due.receive()).done) return
    await happens()
    await done.send(null)
  }
  turned().catch(() => done.close()) // the system has closed meanwhile, or what ails it is a loss, of which the feeder hears
  return { due: due.sender, done: done.receiver }
}

async function shown(standings: Receiver<Standing>, show: (standing: Standing) => void): Promise<void> {
  for await (const standing of standings) show(standing)
}

function nothingIfStopped(error: unknown): undefined {
  if (!(error instanceof ActorStopped)) throw error
}
