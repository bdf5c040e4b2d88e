// The feeder: a goroutine that lets the flights it receives depart, and tells how far it is. Its result is the
// airports' figures once every flight has landed.
//
// Invariants:
// - It receives no batch before the one before it has departed, so a reader that is ahead waits at the channel.
// - The airports are its children: they end with it, however it ends. So does the channel of standings.
// - Moves that are wanted begin behind a batch, and nothing waits for them before all flights have landed.
// - Half-way it lets others crash a thread, if that is wanted, and goes on when what can land has landed.
import { goroutine, type Keyed, type Receiver, type Ref, type Sender } from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import type { airport } from './airport.ts'
import type { Batch } from './batch.ts'
import type { Loss } from './faults/losses.ts'
import { type Moved, Moves } from './faults/moves.ts'
import type { Standing } from './output/progress.ts'
import type { AllFigures } from './reference.ts'
import type { Placement } from './faults/placement.ts'
import { Traffic } from './traffic.ts'

export interface Flown {
  readonly airports: AllFigures
  readonly moved: Moved
  /** The codes of the airports that were on the thread that has crashed. */
  readonly crashed: readonly string[]
}

/** That a thread is to be lost half-way. */
export interface ThreadCrash {
  readonly thread: number
  /** Takes the word that it is time. */
  readonly due: Sender<null>
  /** Gives the word that it is done. */
  readonly done: Receiver<null>
}

/** Airports by key, and a turn half-way, if something is to happen then: flights are fed again once it has begun. */
export interface Sharded {
  readonly airports: Keyed<typeof airport>
  readonly turn?: { readonly due: Sender<null>; readonly done: Receiver<null> } | undefined
}

/**
 * Spreads the airports over these places, with their runways at that lock server, and makes so many moves among them.
 */
export const feeder = goroutine(
  import.meta,
  'feeder',
  async (
    ctx,
    batches: Receiver<Batch>,
    standings: Sender<Standing>,
    losses: Receiver<Loss>,
    placement: Placement,
    locks: Ref<LockServer>,
    wanted: number,
    crash: ThreadCrash | undefined,
    sharded?: Sharded,
  ): Promise<Flown> => {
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
        standings.trySend(standing(traffic, batch.read)) // one that nobody has looked at yet will do as well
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

/** Fed is not yet landed: of the part that has been read, what has landed is done. */
function standing({ landed, fed }: Traffic, read: number | undefined): Standing {
  return { landed, fraction: read === undefined ? undefined : (read * landed) / fed }
}
