// The feeder: a goroutine that makes the flights it receives depart, and reports its progress. Its result is the
// airports' figures once every flight has landed.
//
// Invariants:
// - The feeder receives a batch only after sending the previous one, so a reader that is ahead waits at the channel.
// - The airports that it spawns, and the progress channel, end with the feeder, however it ends.
// - Requested moves start after a batch, and are awaited only after all flights have landed.
// - If a thread is to crash, the feeder signals that half-way, and continues once the surviving flights have landed.
import { goroutine, type Keyed, type Receiver, type Ref, type Sender } from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import type { airport } from './airport.ts'
import type { Batch } from './batch.ts'
import type { Loss } from './faults/losses.ts'
import { type MoveCounts, Moves } from './faults/moves.ts'
import type { ProgressReport } from './output/progress.ts'
import type { AllFigures } from './reference.ts'
import type { Placement } from './faults/placement.ts'
import { Traffic } from './traffic.ts'

export interface FeederResult {
  readonly airports: AllFigures
  readonly moved: MoveCounts
  /** The codes of the airports that were on the thread that has crashed. */
  readonly crashed: readonly string[]
}

/** The request to crash a thread half-way, and the channels that coordinate the crash. */
export interface ThreadCrash {
  readonly thread: number
  /** The feeder sends on this channel when the crash is due. */
  readonly due: Sender<null>
  /** The feeder receives on this channel when the crash has happened. */
  readonly done: Receiver<null>
}

/**
 * The sharded airports, and optional channels for an action half-way. The feeder sends on `due`, and waits for `done`.
 */
export interface Sharded {
  readonly airports: Keyed<typeof airport>
  readonly turn?: { readonly due: Sender<null>; readonly done: Receiver<null> } | undefined
}

/**
 * The goroutine that feeds batches of flights to the airport actors. It spreads the airports over `placement`, with
 * their runways at the lock server `locks`, and migrates airports `wanted` times.
 */
export const feeder = goroutine(
  import.meta,
  'feeder',
  async (
    ctx,
    batches: Receiver<Batch>,
    standings: Sender<ProgressReport>,
    losses: Receiver<Loss>,
    placement: Placement,
    locks: Ref<LockServer>,
    wanted: number,
    crash: ThreadCrash | undefined,
    sharded?: Sharded,
  ): Promise<FeederResult> => {
    const traffic = new Traffic(ctx, losses, placement, locks, crash !== undefined, sharded?.airports)
    let turn = sharded?.turn
    let crashed: string[] | undefined
    const moves = new Moves(traffic.airports, placement, wanted, () => ctx.random())
    try {
      for await (const batch of batches) {
        await traffic.build(batch.newcomers)
        await traffic.room()
        const halfWay = crash !== undefined && crashed === undefined && (batch.read ?? 1) >= 0.5
        if (halfWay) await traffic.begun()
        traffic.depart(batch)
        moves.begin(batch.read)
        if (halfWay) {
          crashed = traffic.on(crash.thread)
          await crash.due.send(null)
          await crash.done.receive()
          await traffic.recovered()
        }
        if (turn !== undefined && (batch.read ?? 1) >= 0.5) {
          await turn.due.send(null)
          await turn.done.receive()
          turn = undefined
        }
        // the progress report is dropped if the previous one is still unread
        standings.trySend(standing(traffic, batch.read))
      }
      await traffic.allLanded()
      const moved = await moves.over()
      return { airports: await traffic.figures(), moved, crashed: crashed ?? [] }
    } finally {
      moves.end()
      standings.close()
      crash?.due.close()
      turn?.due.close()
    }
  },
)

/**
 * Returns the progress: the fraction of the input that was read, times the fraction of fed flights that have landed.
 */
function standing({ landed, fed }: Traffic, read: number | undefined): ProgressReport {
  return { landed, fraction: read === undefined ? undefined : (read * landed) / fed }
}
