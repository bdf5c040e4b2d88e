// Carries runs from a thread that hosts actors to the queue on thread 0, and their outcomes back.
//
// A frame costs more than a small run, so the runs or outcomes of one microtask share one.
//
// Invariants:
// - All calls between the two threads keep their order. So a cancel follows its run, and an outcome its progress.
// - Each run that is sent gets one outcome or failure, also after a cancel, unless one of the two threads ends.
import { Aborted, type TroupeError } from '../errors.ts'
import { ArgumentBudget } from './argument-budget.ts'
import { ByNumber } from './by-number.ts'
import { isPrimitive, type Job, jobOf, type JobOutcome, notTransferable, transferListOf } from './job.ts'
import type { Patience } from './patience.ts'
import { closeTransfers } from './platform-objects.ts'
import type { JobClient, QueuedRun, RunQueue } from './queue.ts'
import type { Run } from './run.ts'
import type { Framed, OffloadThread, RunBatch, OutcomeBatch } from './thread.ts'

/** A full batch leaves at once, so that the other thread works on it while this one fills the next. */
const MAX_BATCH_ENTRIES = 32
/** A larger value gets a frame of its own. */
const MAX_BATCHED_BYTES = 4096
/** A larger value goes through a port, which copies it less often. */
const MAX_FRAMED_BYTES = 64 * 1024

/** Collects values, and sends them as one list at the end of the microtask. */
class Batch {
  #values: unknown[] = []
  #entries = 0
  #isQueued = false
  readonly #send: (values: unknown[]) => void

  constructor(send: (values: unknown[]) => void) {
    this.#send = send
  }
  /** An entry that `isLarge` is sent alone and at once, and this throws if that fails. */
  add(number: number, value: unknown, isLarge: boolean): void {
    if (isLarge) this.flush()
    this.#values.push(number, value)
    if (++this.#entries === MAX_BATCH_ENTRIES || isLarge) return this.flush()
    if (this.#isQueued) return
    this.#isQueued = true
    void Promise.resolve().then(this.#onMicrotask)
  }
  readonly #onMicrotask = (): void => {
    this.#isQueued = false
    this.flush()
  }
  flush(): void {
    if (this.#entries === 0) return
    const values = this.#values
    this.#values = []
    this.#entries = 0
    this.#send(values)
  }
}

/** On a thread that hosts actors: its runs that thread 0 has not answered. */
export class SentRuns {
  readonly #core: OffloadThread
  readonly #open = new ByNumber<{ readonly number: number; readonly run: Run; readonly bytes: number }>()
  readonly #budget: ArgumentBudget
  /** The function of all runs in the batch. */
  #url = ''
  #name = ''
  readonly #batch = new Batch(runs => this.#core.calls.send(0, 'run', [this.#url, this.#name, runs]))

  constructor(core: OffloadThread) {
    this.#core = core
    this.#budget = new ArgumentBudget(core.limits.paced.bytes, core.platform.offloading)
  }

  /** Throws MailboxFull if memory is short. */
  send(run: Run, job: Job): void {
    const { url, name, args, bytes } = job
    this.#budget.add(job)
    this.#open.add({ number: run.number, run, bytes })
    if (url !== this.#url || name !== this.#name) this.#batch.flush()
    this.#url = url
    this.#name = name
    const isList = !(args instanceof Uint8Array) && job.expiresAt === Infinity && bytes <= MAX_FRAMED_BYTES
    try {
      const sent = isList ? args : toFrame(this.#core, 0, { ...job, url: '', name: '' })
      this.#batch.add(run.number, sent, bytes > MAX_BATCHED_BYTES)
    } catch (error) {
      this.#take(run.number)
      throw job.transfers === undefined ? error : notTransferable(`${name}: an argument`, error, 'no')
    }
  }
  cancel({ number }: Run, hasExpired: boolean): void {
    this.#batch.flush()
    if (this.#open.get(number) !== undefined) this.#core.calls.send(0, 'cancelRun', [number, hasExpired])
  }
  setPatience({ number }: Run, patience: Patience): void {
    this.#batch.flush()
    if (this.#open.get(number) !== undefined) this.#core.calls.send(0, 'runPatience', [number, patience])
  }

  progress(number: number, listener: number, value: Framed<JobOutcome>): Promise<void> | undefined {
    const received = fromFrame(this.#core, 0, value)
    const run = this.#open.get(number)?.run
    // A cancellation can be answered while progress still waits in the port of the function's thread.
    if (run === undefined) closeTransfers(received.transfers)
    return run?.progress(listener, received)
  }
  settle(batch: OutcomeBatch): void {
    for (let at = 0; at < batch.length; at += 2) {
      const [run, value] = [this.#take(batch[at] as number), batch[at + 1]]
      const sent = (isPrimitive(value) ? { kind: 'value', value } : value) as Framed<JobOutcome> | Failure
      if ('error' in sent) run?.reject(sent.error)
      else {
        const outcome = fromFrame(this.#core, 0, sent)
        run?.resolve(outcome)
      }
    }
  }
  #take(number: number): Run | undefined {
    const sent = this.#open.get(number)
    if (sent === undefined) return undefined
    this.#open.delete(number)
    this.#budget.remove(sent.bytes)
    return sent.run
  }
}

interface Failure {
  readonly error: TroupeError
}

/** On thread 0: the open runs of one other thread. */
export class ReceivedRuns {
  readonly #core: OffloadThread
  readonly #from: number
  readonly #queue: RunQueue
  readonly #open = new ByNumber<{ readonly number: number; readonly run: QueuedRun }>()
  readonly #batch = new Batch(outcomes => {
    if (!this.#core.peers.hasLost(this.#from)) this.#core.calls.send(this.#from, 'runOutcomes', outcomes)
  })

  constructor(core: OffloadThread, from: number, queue: RunQueue) {
    this.#core = core
    this.#from = from
    this.#queue = queue
  }

  /** Queues the runs of a batch, or fails them with `refusal`. */
  receive(url: string, name: string, batch: RunBatch, refusal: TroupeError | undefined): void {
    const core = this.#core
    const work = { url, name }
    for (let at = 0; at < batch.length; at += 2) {
      const [number, sent] = [batch[at] as number, batch[at + 1] as Framed<Job> | unknown[]]
      let job: Job | undefined
      try {
        job = Array.isArray(sent) ? jobOf(work, sent, core.platform.offloading.codec) : this.#jobFrom(sent, url, name)
        if (refusal !== undefined) throw refusal
        this.#open.add({ number, run: this.#queue.add(job, new RemoteClient(this, number, job)) })
      } catch (error) {
        closeTransfers(job?.transfers, error)
        this.reject(number, error)
      }
    }
  }
  #jobFrom(sent: Framed<Job>, url: string, name: string): Job {
    const job = fromFrame(this.#core, this.#from, sent)
    // Each thread numbers its cloned objects from 1.
    return { ...job, url, name, clones: job.clones && { ...job.clones, key: `${this.#from}:${job.clones.key}` } }
  }
  setPatience(number: number, patience: Patience): void {
    const run = this.#open.get(number)?.run
    if (run !== undefined) this.#queue.setPatience(run, patience)
  }
  cancel(number: number, hasExpired: boolean): void {
    this.#open.get(number)?.run.cancel(cancelledError(), hasExpired)
  }
  cancelAll(): void {
    for (const { run } of this.#open) run.cancel(cancelledError())
  }

  progress(number: number, listener: number, value: JobOutcome): Promise<unknown> {
    const [core, to] = [this.#core, this.#from]
    // A lost caller needs no progress.
    return core.calls.ask(to, 'runProgress', [number, listener, toFrame(core, to, value)]).catch(() => {})
  }
  resolve(number: number, outcome: JobOutcome): void {
    this.#open.delete(number)
    try {
      const size = sizeOf(outcome)
      const isBare = outcome.kind === 'value' && size <= MAX_FRAMED_BYTES
      this.#batch.add(
        number,
        isBare ? outcome.value : toFrame(this.#core, this.#from, outcome),
        size > MAX_BATCHED_BYTES,
      )
    } catch (error) {
      closeTransfers(outcome.transfers, error)
      this.reject(number, error)
    }
  }
  reject(number: number, error: unknown): void {
    this.#open.delete(number)
    const failure: Failure = { error: this.#core.failures.toTroupeError(error) }
    this.#batch.add(number, failure, false)
  }
}

class RemoteClient implements JobClient {
  readonly #runs: ReceivedRuns
  readonly #number: number
  readonly #job: Job

  constructor(runs: ReceivedRuns, number: number, job: Job) {
    this.#runs = runs
    this.#number = number
    this.#job = job
  }
  progress(listener: number, value: JobOutcome): Promise<unknown> {
    return this.#runs.progress(this.#number, listener, value)
  }
  resolve(outcome: JobOutcome): void {
    this.#runs.resolve(this.#number, outcome)
  }
  reject(error: unknown): void {
    closeTransfers(this.#job.transfers, error)
    this.#runs.reject(this.#number, error)
  }
}

function sizeOf(message: Job | JobOutcome): number {
  if ('args' in message) return message.bytes
  if ('packed' in message) return message.packed.length
  return typeof message.value === 'string' ? message.value.length : 0
}

/** Sends a message ahead through a port if it is large or has attachments, and returns what the frame holds. */
function toFrame<T extends Job | JobOutcome>({ platform }: OffloadThread, to: number, message: T): Framed<T> {
  const hasAttachments = (message.buffers ?? message.clones ?? message.transfers) !== undefined
  if (!hasAttachments && sizeOf(message) <= MAX_FRAMED_BYTES) return message
  return { ticket: platform.offloading.post.send(to, message, transferListOf(message)) }
}
function fromFrame<T extends Job | JobOutcome>({ platform }: OffloadThread, from: number, sent: Framed<T>): T {
  return 'ticket' in sent ? (platform.offloading.post.take(from, sent.ticket) as T) : sent
}

export const cancelledError = (): TroupeError =>
  new Aborted('run: the caller no longer waits for it', { ran: 'unknown' })
