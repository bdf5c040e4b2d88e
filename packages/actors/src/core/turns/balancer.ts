// What the scheduler and spawning know of eager balancing (core/balance/eager.ts), which moves actors between two
// batches of turns.
//
// Invariant: a thread has a balancer only if its system has asked for one. Without it, a batch costs one test more.
import type { Protocol } from '../behaviors/protocol.ts'
import type { Cell } from './cell.ts'

export interface Balancer {
  /** Takes the place of `cell.run()`. If it runs no batch, it moves the actor away or queues it again later. */
  run(cell: Cell): void
  /** The thread for a new actor that has no parent and was given no place. */
  place(protocol: Protocol): number
  /** An actor has moved to this thread. `epoch` counts its moves. */
  arrived(cell: Cell, epoch: number): void
}
