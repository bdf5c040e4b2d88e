// Decides whether a step that is ready may start: not beside its own straggler, and after crashes only apart from other
// suspects (core/failover/suspects.ts).
//
// Invariants:
// - A step that waits here is not `running` in the store, so a crash does not count against it.
// - An undo never starts while a function of its step runs on this thread, unless an operator resumes the run.
import { SUSPECT_CRASHES } from '../../core/failover/suspects.ts'
import { describeCall } from '../journal/journal.ts'
import type { Task } from '../journal/ledger.ts'
import type { StepOwner } from './steps.ts'
import { stragglersOf } from './stragglers.ts'

type WaitingRun = Pick<StepOwner, 'store' | 'getStuck' | 'wake'>

export class Clearance {
  readonly #run: WaitingRun
  readonly #slots = new Map<Task, { isGranted: boolean; readonly release: () => void }>()

  constructor(run: WaitingRun) {
    this.#run = run
  }

  /** True if the step's attempt may start. Otherwise the run is woken when that may have changed. */
  allows(task: Task): boolean {
    return !this.#waitsForStraggler(task) && ((task.entry.crashes ?? 0) < SUSPECT_CRASHES || this.#hasSlot(task))
  }

  /** Takes the step's slot away, if it has one. Call the result to free it. */
  take(task: Task): (() => void) | undefined {
    const slot = this.#slots.get(task)
    this.#slots.delete(task)
    return slot?.release
  }

  releaseAll(): void {
    for (const task of this.#slots.keys()) this.take(task)!()
  }

  #waitsForStraggler({ entry }: Task): boolean {
    const run = this.#run
    const straggler = stragglersOf(run.store.keyData).find(
      ({ call, isOverdue }) =>
        call.name === entry.name && call.count === entry.count && (!isOverdue || call.kind !== entry.kind),
    )
    if (straggler === undefined) return false
    if (straggler.isOverdue)
      run.getStuck(`${describeCall(entry)} waits for ${describeCall(straggler.call)}, which ignores its signal`, false)
    void straggler.awaited.then(() => run.wake())
    return true
  }

  #hasSlot(task: Task): boolean {
    if (this.#slots.has(task)) return this.#slots.get(task)!.isGranted
    const release = this.#run.store.keyData.core.suspects.admit(task.entry.crashes!, false, () => {
      slot.isGranted = true
      this.#run.wake()
    })
    const slot = { isGranted: false, release }
    this.#slots.set(task, slot)
    return false
  }
}
