// The interface through which the scheduler and spawning use the eager balancer (core/balance/eager.ts), which moves
// actors between batches of turns.
//
// Invariant: a thread has a balancer only if its system enables one. Without it, a batch costs one extra check.
import type { Protocol } from '../../behaviors/protocol.ts'
import type { Cell } from '../cell.ts'

export interface Balancer {
  /** Called instead of `cell.run()`: runs a batch of turns, moves the actor to another thread, or requeues it. */
  run(cell: Cell): void
  /** Chooses the thread for a new actor that has no parent and no explicit placement. */
  chooseThread(protocol: Protocol): number
  /** Does the same for a goroutine with these arguments. */
  chooseGoroutineThread(protocol: Protocol, args: readonly unknown[]): number
  /** Called before each send, receive or select, with the owner of the channel's end. */
  usesChannel(owner: Cell | undefined): void
  goroutineEnded(cell: Cell): void
  /** Notifies the balancer that an actor has moved to this thread. `epoch` counts the actor's moves. */
  arrived(cell: Cell, epoch: number): void
}
