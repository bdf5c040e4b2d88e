// The pool's unfinished jobs, on the first thread: those that have a slot in the job ring, and the backlog behind them.
//
// Invariants:
// - Jobs get their slots in the order of their submission. A job that needs a port stays first in the backlog until the
//   pool has a free thread for it.
// - Among the jobs with a slot, those that a thread has come before those that are offered.
// - A slot is released only when no thread can write to it any more.
import { buffersOf, type Job, type JobOutcome } from '../../core/offload/job.ts'
import { type Linked, LinkedList } from '../../core/offload/linked-list.ts'
import type { JobClient, Submission } from '../../core/offload/queue.ts'
import type { FrameCodec } from '../../core/platform.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { DONE, JobRing, NO_SLOT, OFFERED, phaseIn, threadIn } from './job-ring.ts'
import { SlotPayloads } from './slot-payloads.ts'

/** The table of functions' URLs and names. Once it is full, the jobs of further functions go through ports. */
const NAMES = { entries: 4096, units: 2 ** 18 }

interface JobCanceller {
  withdraw(pending: PendingJob, isDue: boolean): boolean
  cancel(pending: PendingJob, error: Error): void
}

export class PendingJob implements Submission, Linked<PendingJob> {
  previous: PendingJob | undefined = undefined
  next: PendingJob | undefined = undefined
  readonly job: Job
  readonly client: JobClient
  /** NO_SLOT in the backlog. */
  slot = NO_SLOT
  needsPort = false
  /** False once a port has taken buffers of the job. */
  isRepeatable = true
  isRemoved = false
  /** Set once the client has been rejected, while a thread still has the slot: the job's phase at that moment. */
  cancelledIn: number | undefined = undefined
  readonly #pool: JobCanceller

  constructor(job: Job, client: JobClient, pool: JobCanceller) {
    this.job = job
    this.client = client
    this.#pool = pool
  }
  withdraw(isDue: boolean): boolean {
    return this.#pool.withdraw(this, isDue)
  }
  cancel(error: Error): void {
    this.#pool.cancel(this, error)
  }
}

export interface FinishedJob {
  readonly pending: PendingJob
  readonly thread: number
  /** Undefined if the job was cancelled. */
  readonly outcome: JobOutcome | undefined
}

export class PendingJobs {
  readonly ring: JobRing
  readonly names: SharedTable = SharedTable.create(NAMES)
  readonly backlog: LinkedList<PendingJob> = new LinkedList()
  readonly inRing: LinkedList<PendingJob> = new LinkedList()
  readonly #payloads: SlotPayloads

  constructor(maxJobs: number, codec: FrameCodec) {
    this.ring = JobRing.create(maxJobs)
    this.#payloads = new SlotPayloads(this.ring, this.names, codec)
  }

  /** Offers the backlog, up to the first job that does not fit into the ring. */
  offerBacklog(): void {
    for (let pending = this.backlog.first; pending?.needsPort === false; pending = this.backlog.first) {
      const slot = this.ring.nextSlot()
      if (slot === NO_SLOT) return
      pending.needsPort = !this.#payloads.writeJob(slot, pending.job)
      if (pending.needsPort) return
      this.#place(pending, slot)
      this.ring.offer(slot)
    }
  }
  /** Assigns the first job of the backlog to a thread. No job may be offered, and the caller must post this one. */
  assignFirst(thread: number): PendingJob {
    const pending = this.backlog.first!
    pending.isRepeatable = buffersOf(pending.job).length === 0
    this.#place(pending, this.ring.nextSlot())
    this.ring.post(pending.slot, thread)
    return pending
  }
  #place(pending: PendingJob, slot: number): void {
    this.backlog.remove(pending)
    this.inRing.push(pending)
    pending.slot = slot
  }

  /** Moves all offers back into the backlog. Until the next offer, no thread gets another job. */
  recallOffers(): void {
    for (let last = this.inRing.last; last !== undefined && this.ring.retract(last.slot); last = this.inRing.last)
      this.requeue(last)
  }
  /** Moves a job that no thread has any more to the front of the backlog. */
  requeue(pending: PendingJob): void {
    this.#vacate(pending)
    this.backlog.unshift(pending)
  }
  /** Removes a job unless a thread has it, and returns whether it did. */
  withdraw(pending: PendingJob): boolean {
    if (pending.isRemoved || (pending.slot !== NO_SLOT && !this.ring.retract(pending.slot))) return false
    this.remove(pending)
    return true
  }
  remove(pending: PendingJob): void {
    pending.isRemoved = true
    if (pending.slot === NO_SLOT) this.backlog.remove(pending)
    else this.#vacate(pending)
  }
  #vacate(pending: PendingJob): void {
    this.inRing.remove(pending)
    this.ring.release(pending.slot)
    pending.slot = NO_SLOT
  }

  /** Returns the jobs that a thread has, or has finished since they were last collected. */
  jobsOf(thread: number): PendingJob[] {
    const jobs: PendingJob[] = []
    for (let pending = this.inRing.first; pending !== undefined; pending = pending.next) {
      const state = this.ring.state(pending.slot)
      if (phaseIn(state) === OFFERED) break
      if (threadIn(state) === thread) jobs.push(pending)
    }
    return jobs
  }
  phaseOf({ slot }: PendingJob): number {
    return phaseIn(this.ring.state(slot))
  }

  readonly hasOutcome = (): boolean => {
    for (let pending = this.inRing.first; pending !== undefined; pending = pending.next) {
      const phase = this.phaseOf(pending)
      if (phase === DONE || phase === OFFERED) return phase === DONE
    }
    return false
  }
  /** Removes the jobs that are DONE, and returns them. */
  takeFinished(): FinishedJob[] {
    const finished: FinishedJob[] = []
    for (let pending = this.inRing.first, next; pending !== undefined; pending = next) {
      next = pending.next
      const state = this.ring.state(pending.slot)
      if (phaseIn(state) === OFFERED) break
      if (phaseIn(state) !== DONE) continue
      const outcome = pending.cancelledIn === undefined ? this.#payloads.readOutcome(pending.slot) : undefined
      finished.push({ pending, thread: threadIn(state), outcome })
      this.remove(pending)
    }
    return finished
  }
  /** Removes the job whose outcome has come through a port, and returns it. */
  takePosted(slot: number, outcome: JobOutcome): FinishedJob {
    let pending = this.inRing.first!
    while (pending.slot !== slot) pending = pending.next!
    const thread = threadIn(this.ring.state(slot))
    this.remove(pending)
    return { pending, thread, outcome: pending.cancelledIn === undefined ? outcome : undefined }
  }
}
