// The interface through which the scheduler and spawning use the eager balancer (core/balance/eager.ts), which moves
// actors between batches of turns.
//
// Invariant: a thread has a balancer only if its system enables one. Without it, a batch costs one extra check.
import type { Protocol } from '../behaviors/protocol.ts'
import type { Cell } from './cell.ts'

export interface Balancer {
  /** Called instead of `cell.run()`: runs a batch of turns, moves the actor to another thread, or requeues it. */
  run(cell: Cell): void
  /** Chooses the thread for a new actor that has no parent and no explicit placement. */
  chooseThread(protocol: Protocol): number
  /** Notifies the balancer that an actor has moved to this thread. `epoch` counts the actor's moves. */
  arrived(cell: Cell, epoch: number): void
}
