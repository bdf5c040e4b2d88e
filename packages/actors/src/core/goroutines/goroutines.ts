// The per-thread state of all goroutines. Lower folders reach goroutines through this object, as they may not import
// this folder.
import type { Cell } from '../turns/cell.ts'
import { pipelines } from './pipelines.ts'
import { RemoteStages } from './remote-stages.ts'
import { GoroutinePlacer } from './spread.ts'
import { markChannelReadersUnfinished, type GoroutineRunOutcome } from './succession.ts'
import { GoroutineSupervisor } from './supervisor.ts'
import type { GoroutineThread } from './thread.ts'

export class Goroutines {
  readonly spread: GoroutinePlacer
  readonly remoteStages: RemoteStages
  readonly pipelines = pipelines
  readonly markChannelReadersUnfinished = markChannelReadersUnfinished
  /** The outcome of each supervised goroutine run, by its id, until its actor has received it (supervisor.ts). */
  readonly unreportedRunOutcomes = new Map<string, Promise<GoroutineRunOutcome>>()

  constructor(core: GoroutineThread) {
    this.spread = new GoroutinePlacer(core)
    this.remoteStages = new RemoteStages(core)
  }
  restoreSupervisor(cell: Cell, wire: unknown): void {
    cell.extra!.supervisor = new GoroutineSupervisor(cell, wire as never)
  }
}
