// The checkpoint state of an actor: when the next checkpoint is due, and the messages that wait for it.
// core/failover/checkpoints.ts writes the checkpoints, from which another thread can revive the actor.
//
// Invariant: a Checkpoint object belongs to one incarnation on one thread.
import type { Cell } from './cell.ts'
import { Outbox } from './outbox.ts'
import { TimerNode } from '../timers.ts'

const NOTHING = new Uint8Array(0)

export class Checkpoint extends TimerNode {
  readonly cell: Cell
  /** The maximum ms between a change of the actor's state and its checkpoint. 0 means a checkpoint after each turn. */
  readonly within: number
  readonly outbox: Outbox | undefined
  /** The handle of the checkpoint in the vault (shared memory that outlives a thread); 0 before the first one. */
  record = 0
  /** True if the actor's timers or watches have changed, so the next checkpoint must serialize them again. */
  stale = true
  /**
   * The actor's timers and watches as last serialized. `calls` is true if handler calls from timers, watches or pipes
   * were queued at that time.
   */
  runtimeState: Uint8Array = NOTHING
  calls = false
  /** True if the checkpoint fell due while a turn was open, so it is written when the turn ends. */
  overdue = false

  constructor(cell: Cell, within: number) {
    super()
    this.cell = cell
    this.within = within
    this.outbox = within === 0 ? new Outbox(cell) : undefined
  }
  fire(): void {
    this.cell.core.checkpoints.dueNow(this)
  }
}
