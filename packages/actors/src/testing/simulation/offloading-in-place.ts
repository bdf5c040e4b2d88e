// Runs offloaded functions on the test's own thread, in a simulation or a probe. Arguments and results are serialized
// as in production.
//
// Invariants:
// - A function takes no virtual time. `pause` delays its call, and then its result.
// - A job that is cancelled before its call never runs. A later cancellation only discards its result.
// - The number of concurrent jobs and their order do not depend on the machine.
import { AsyncLocalStorage } from 'node:async_hooks'
import { attachmentSerializer, type ThreadPost } from '../../core/offload/attachments.ts'
import type { Job, JobOutcome } from '../../core/offload/job.ts'
import { perform } from '../../core/offload/job.ts'
import { definedOffload } from '../../core/offload/offload.ts'
import type { JobClient, Offloading, Submission } from '../../core/offload/queue.ts'
import { offloadedResources, type Resources } from '../../core/resources.ts'
import { CheckedCodec } from '../../runtime/codec/checked-codec.ts'
import { SharedTable } from '../../runtime/codec/shared-table.ts'

const runningResources = new AsyncLocalStorage<Resources>()

class PostInPlace implements ThreadPost {
  readonly #sent = new Map<number, unknown>()
  #lastTicket = 0

  send(_to: number, message: unknown): number {
    this.#sent.set(++this.#lastTicket, message)
    return this.#lastTicket
  }
  take(_from: number, ticket: number): unknown {
    const message = this.#sent.get(ticket)
    this.#sent.delete(ticket)
    return message
  }
}

export class OffloadingInPlace implements Offloading {
  width = 4
  readonly lookahead = 0
  readonly post: ThreadPost = new PostInPlace()
  readonly codec = new CheckedCodec(SharedTable.create({ entries: 256, units: 2 ** 12 }), [attachmentSerializer])
  readonly #pause: () => Promise<void>

  constructor(pause: () => Promise<void>) {
    this.#pause = pause
  }

  submit(job: Job, client: JobClient, resources: Resources): Submission {
    const abort = new AbortController()
    this.#run(job, client, resources, abort.signal).then(
      outcome => client.resolve(outcome),
      (error: unknown) => client.reject(error),
    )
    return { withdraw: () => false, cancel: error => abort.abort(error) }
  }
  async #run(job: Job, client: JobClient, resources: Resources, signal: AbortSignal): Promise<JobOutcome> {
    await this.#pause()
    signal.throwIfAborted()
    // The function is always defined here, because the caller runs in this same process.
    const { work } = definedOffload(job)!
    offloadedResources.find = () => runningResources.getStore()
    const outcome = await new Promise<JobOutcome>((resolve, reject) => {
      const abort = (): void => reject(signal.reason as Error)
      signal.addEventListener('abort', abort)
      void Promise.resolve(
        runningResources.run(resources, () => perform(work, job, this.codec, client.progress.bind(client))),
      )
        .then(resolve, reject)
        .then(() => signal.removeEventListener('abort', abort))
    })
    await this.#pause()
    signal.throwIfAborted()
    return outcome
  }
  isMemoryShort(): boolean {
    return false
  }
  async close(): Promise<void> {}
}
