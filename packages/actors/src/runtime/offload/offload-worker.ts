// The task of an offload thread: serves jobs from a port, one at a time, until the thread is terminated.
//
// Invariants:
// - The task never ends, so Piscina never blocks the thread, and its timers and sockets work between jobs.
// - Each job gets an outcome whatever the user's function does, unless that ends the thread.
// - The event loop turns once after each function, so its unhandled rejections surface before its outcome. They are
//   reported to the first thread and do not end this thread.
// - An uncaught exception ends the thread, unless an earlier job has left it behind.
import { AsyncLocalStorage } from 'node:async_hooks'
import { workerData } from 'node:worker_threads'
import { messageOf } from '../../core/errors.ts'
import { attachmentSerializer } from '../../core/offload/attachments.ts'
import { definedOffload } from '../../core/offload/offload.ts'
import { buffersOf, failed, type Job, type JobOutcome, packedError, perform } from '../../core/offload/job.ts'
import { type DeclaredResource, offloadedResources, Resources } from '../../core/resources.ts'
import { Codec } from '../codec/codec.ts'
import { adoptTrust } from '../modules/authorities.ts'
import { ModuleLoader } from '../modules/module-loader.ts'
import { SharedTable } from '../codec/shared-table.ts'
import {
  advance,
  CALLED,
  LOADING,
  type OffloadNotice,
  type OffloadRequest,
  type OffloadTask,
  POSTED,
  UNDELIVERED,
} from './offload-protocol.ts'
import type { DeclaredClass } from '../../core/platform.ts'
import { expectRefusals } from '../../core/values/declared-refusals.ts'

/** A function that has reported this many progress values more than its caller has received waits for the caller. */
const MAX_UNDELIVERED = 256
/** How long a job may go on after an earlier job's exception, which may have broken something that it waits for. */
const EXCEPTION_GRACE_MS = 60_000

adoptTrust()
expectRefusals((workerData as { refusals: DeclaredClass[] }).refusals)
const codec = new Codec(new SharedTable((workerData as { shapes: SharedArrayBuffer }).shapes), [attachmentSerializer])
const loader = new ModuleLoader(codec)
/** The number of the job that started the running code. */
const jobContext = new AsyncLocalStorage<number | undefined>()

/** A resource serves all jobs, so its callbacks do not belong to the job that opens it. */
class ThreadResources extends Resources {
  override get(resource: DeclaredResource): Promise<unknown> {
    return jobContext.run(undefined, () => super.get(resource))
  }
}
const closeFailures: string[] = []
const resources = new ThreadResources({
  later(ms, run) {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  },
  report: (name, text, error) =>
    closeFailures.push(`resource '${name}': ${text}${error === undefined ? '' : `: ${messageOf(error)}`}`),
})
offloadedResources.find = () => resources

export function serve(task: OffloadTask): Promise<never> {
  const server = new JobServer(task)
  task.port.on('message', (request: OffloadRequest) => void server.handle(request))
  process.on('unhandledRejection', reason => server.post({ kind: 'rejection', packed: packedError(reason, codec) }))
  process.on('uncaughtException', error => server.handleException(error))
  return new Promise(() => {})
}

class JobServer {
  readonly #task: OffloadTask
  #jobNumber = 0
  #isRunning = false

  constructor(task: OffloadTask) {
    this.#task = task
  }

  post(notice: OffloadNotice, transfer: ArrayBuffer[] = []): void {
    this.#task.port.postMessage(notice, transfer)
  }

  async handle(request: OffloadRequest): Promise<void> {
    advance(this.#task.words, POSTED, LOADING)
    const outcome = await ('args' in request ? this.#run(request) : closeResources(request.closeWithinMs))
    // The thread may be terminated right after its outcome, and what it has printed would be lost.
    for (const stream of [process.stdout, process.stderr])
      if (stream.writableLength > 0) await new Promise(done => stream.write('', done))
    this.post(outcome, buffersOf(outcome))
  }
  async #run(job: Job): Promise<JobOutcome> {
    const number = ++this.#jobNumber
    this.#isRunning = true
    try {
      const { work } = definedOffload(job) ?? (await loader.loadOffload(job))
      if (!advance(this.#task.words, LOADING, CALLED)) return { kind: 'value', value: undefined }
      return await jobContext.run(number, perform, work, job, codec, this.#reportProgress)
    } catch (error) {
      return failed(error, codec)
    } finally {
      await new Promise(setImmediate)
      this.#isRunning = false
    }
  }
  readonly #reportProgress = (listener: number, value: JobOutcome): undefined => {
    const { words } = this.#task
    while (Atomics.load(words, UNDELIVERED) === MAX_UNDELIVERED) Atomics.wait(words, UNDELIVERED, MAX_UNDELIVERED)
    Atomics.add(words, UNDELIVERED, 1)
    this.post({ kind: 'progress', listener, value }, buffersOf(value))
  }

  /** Reports an uncaught exception, or ends the thread with it if it may be the running job's. */
  handleException(error: unknown): void {
    if (process.listenerCount('uncaughtException') > 1) return // the user's module handles it
    if (this.#isRunning && (jobContext.getStore() ?? this.#jobNumber) === this.#jobNumber) throw error
    this.post({ kind: 'exception', packed: packedError(error, codec) })
    jobContext.run(undefined, () =>
      setTimeout(() => {
        throw error
      }, EXCEPTION_GRACE_MS),
    )
  }
}

async function closeResources(withinMs: number): Promise<JobOutcome> {
  await resources.close(withinMs)
  return { kind: 'value', value: closeFailures }
}
