// The pool's unfinished jobs, on the first thread: those that have a slot in the job ring, and the backlog behind them.
//
// Invariants:
// - Jobs get their slots in the order of their submission. A job that cannot be offered stays first in the backlog
//   until it can, or until the pool has a free thread to post it to.
// - Among the jobs with a slot, those that a thread has come before those that are offered.
// - A slot is released only when no thread can write to it any more.
import {
  freeBuffersOf,
  type Job,
  type JobOutcome,
  MIN_POSTED_BYTES,
  transferableBytesOf,
  transferListOf,
} from '../../core/offload/job.ts'
import { type Linked, LinkedList } from '../../core/offload/linked-list.ts'
import { closeTransfers } from '../../core/offload/platform-objects.ts'
import type { JobClient, Submission } from '../../core/offload/queue.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { DONE, JobRing, NO_SLOT, OFFERED, phaseIn, threadIn } from './job-ring.ts'
import type { ListEntry, SharedClones } from './shared-clones.ts'
import { SlotPayloads } from './slot-payloads.ts'

/** The table of functions' URLs and names. Once it is full, the jobs of further functions go through ports. */
const NAMES = { entries: 4096, units: 2 ** 18 }
/** A shorter wait for the first thread costs less than the copies that would avoid it. */
const MIN_STALL_MS = 20
/** About how much can be copied into the ring and out of it in a millisecond. */
const COPIED_BYTES_PER_MS = 2 ** 20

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
  /** The cloned objects that the job's slot refers to. */
  clones: ListEntry | undefined = undefined
  /** False once a port has taken buffers of the job. */
  isRepeatable = true
  isRemoved = false
  /** Set once the job has been cancelled, while a thread still has the slot: the job's phase at that moment. */
  cancelledIn: number | undefined = undefined
  /** Set while the function of a cancelled job may still return: rejects the client, once the function has stopped. */
  onStopped: (() => void) | undefined = undefined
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
  readonly #clones: SharedClones
  /** How many bytes of large buffers may be copied through the ring, instead of waiting to be transferred. */
  #copyAllowance = 0

  constructor(maxJobs: number, clones: SharedClones) {
    this.ring = JobRing.create(maxJobs)
    this.#payloads = new SlotPayloads(this.ring, this.names)
    this.#clones = clones
  }

  /** Offers the backlog, up to the first job that has to wait or be posted. `threads` are ready for jobs. */
  offerBacklog(threads: number): void {
    for (let pending = this.backlog.first; pending !== undefined; pending = this.backlog.first) {
      const slot = this.ring.nextSlot()
      if (slot === NO_SLOT || !this.#tryWrite(slot, pending, this.inRing.size < threads)) return
      this.#place(pending, slot)
      this.ring.offer(slot)
    }
  }
  #tryWrite(slot: number, pending: PendingJob, isThreadFree: boolean): boolean {
    const { job } = pending
    if (!(job.args instanceof Uint8Array)) return this.#payloads.writeJob(slot, job, 0)
    const bytes = transferableBytesOf(job)
    if (job.transfers !== undefined || (isThreadFree && bytes >= MIN_POSTED_BYTES)) return false
    // Copying the encoded bytes costs little beside their encoding, so only the attached buffers need an allowance.
    const isLarge = bytes - job.args.length >= MIN_POSTED_BYTES
    if (isLarge && bytes > this.#copyAllowance) return false
    // An idle thread never collects its garbage, so it must not be sent memory for the jobs of others.
    const clones =
      job.clones && (this.#clones.find(job.clones) ?? (isThreadFree ? undefined : this.#clones.share(job.clones)))
    if (job.clones !== undefined && clones === undefined) return false
    if (!this.#payloads.writeJob(slot, job, clones?.list.id ?? 0)) return false
    if (isLarge) this.#copyAllowance -= bytes
    if (clones !== undefined) (pending.clones = clones).users++
    return true
  }
  /** A free thread has waited for the first thread to post it a job. Allows copies that cost about as much time. */
  noteStall(ms: number): void {
    if (ms >= MIN_STALL_MS) this.#copyAllowance = Math.max(this.#copyAllowance, ms * COPIED_BYTES_PER_MS)
  }
  /** Assigns the first job of the backlog to a thread. No job may be offered, and the caller must post this one. */
  assignFirst(thread: number): PendingJob {
    const pending = this.backlog.first!
    pending.isRepeatable = transferListOf(pending.job).length === 0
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
  /** Removes a job unless a thread has it or has called it, and returns whether it did. */
  withdraw(pending: PendingJob): boolean {
    const { slot } = pending
    if (pending.isRemoved || (slot !== NO_SLOT && !this.ring.retract(slot) && !this.#hasExpired(pending))) return false
    this.remove(pending)
    return true
  }
  #hasExpired(pending: PendingJob): boolean {
    // The queue may submit a withdrawn job again.
    return (
      pending.isRepeatable && this.phaseOf(pending) === DONE && this.#payloads.outcomeKind(pending.slot) === 'expired'
    )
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
    if (pending.clones !== undefined) pending.clones.users--
    pending.clones = undefined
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
      if (pending.job.args instanceof Uint8Array) freeBuffersOf(pending.job)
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
    freeBuffersOf(pending.job)
    this.remove(pending)
    if (pending.cancelledIn !== undefined) closeTransfers(outcome.transfers)
    return { pending, thread, outcome: pending.cancelledIn === undefined ? outcome : undefined }
  }
}
