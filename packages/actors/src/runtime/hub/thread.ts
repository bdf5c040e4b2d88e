// The hub's thread as the first thread of its process sees it: starts it, hears of what happens in the cluster, ends
// it.
//
// Invariants: it keeps no process alive by itself; its failure is a fault of this package, and told as one, since a
// node that cannot speak with others must not go on as if it could.
import { Worker } from 'node:worker_threads'
import { allDefined } from '../../core/behaviors/definition.ts'
import { NodeRefused } from '../../core/errors.ts'
import { isOutdated } from '../../core/links/lineage.ts'
import type { CertificateSource, HubNews, HubOrder } from '../../core/peers/node-settings.ts'
import { Renewal } from './certificates.ts'
import type { HubTask } from './hub-worker.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'

/** ms between two looks whether modules have defined more behaviors. */
const LOOK = 500
/** ms that it has to end by itself. */
const END_WITHIN = 1_000
/** ms that a node needs to join. */
const WORTH_TRYING = 1_000

export interface HubEvents {
  news(news: HubNews): void
  failed(error: Error): void
}

export class HubThread {
  readonly #worker: Worker
  readonly #events: HubEvents
  readonly #ended: Promise<void>
  readonly #timer: NodeJS.Timeout
  readonly #renewal: Renewal | undefined
  #behaviors = 0
  #closing = false
  /** Where others can connect to, once it listens. */
  addresses: readonly string[] = []
  /** Why it is no member yet, as others say; and as far as this node knows by itself. */
  #refused: string | undefined
  #waits = 'it took too long to start'
  #up: ((end: boolean | Error) => void) | undefined

  /** `source`: where the certificates of its task are from, and renewed ones come. */
  constructor(task: HubTask, events: HubEvents, source?: CertificateSource) {
    this.#events = events
    const { tls } = task.settings
    this.#renewal = source && tls && new Renewal(source, tls, next => this.order({ kind: 'certificates', tls: next }))
    const url = new URL(`./hub-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
    const { NODE_COMPILE_CACHE } = compileCache()?.env ?? {}
    const env = { ...(NODE_COMPILE_CACHE !== undefined && { NODE_COMPILE_CACHE }) }
    const worker = started(() => new Worker(url, { workerData: task, execArgv: archiveOptions(), env, name: 'hub' }))
    worker.on('message', (news: HubNews) => this.#take(news))
    worker.on('error', error => this.#failed(error as Error))
    this.#ended = new Promise(done => worker.once('exit', () => done()))
    worker.unref()
    this.#worker = worker
    this.#timer = setInterval(() => this.tellBehaviors(), LOOK).unref()
    this.tellBehaviors()
  }

  /**
   * Resolves with true when this node is a member. Resolves with false when the others have declared it down before it
   * was one, as may happen to a process that got no time on a busy machine: it can come back, as a new one. Rejects
   * with NodeRefused when it cannot listen, and after `left`, which is what remains of `within`; both are in ms.
   */
  joined(within: number, left: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const give = (): void =>
        this.#up?.(new NodeRefused(`this node could not join the cluster within ${within} ms: ${this.#obstacle}`))
      // a timer that is to take longer fires at once
      const timeout = left < 2 ** 31 ? setTimeout(give, left) : undefined
      const until = performance.now() + left
      this.#up = end => {
        if (end === false && until - performance.now() < WORTH_TRYING) return
        clearTimeout(timeout)
        this.#up = undefined
        if (end instanceof Error) reject(end)
        else resolve(end)
      }
    })
  }

  get #obstacle(): string {
    const said = this.#refused
    return said === undefined || this.#waits.includes(said) ? this.#waits : said
  }

  #take(news: HubNews): void {
    if (news.kind === 'open') this.addresses = news.addresses
    else if (news.kind === 'refused') this.#refused = news.why
    else if (news.kind === 'waits') this.#waits = news.why || this.#waits
    else if (news.kind === 'turnedAway') this.#refused = news.message
    else if (news.kind === 'warning') process.emitWarning(news.message, news.name)
    else if (news.kind === 'failed') return this.#failed(news.error)
    else if (news.kind === 'changed' && news.self && news.to === 'up') this.#up?.(true)
    else if (news.kind === 'expelled') {
      this.#refused = news.why
      if (this.#up !== undefined && isOutdated(news.why)) return this.#up(new NodeRefused(news.why))
      if (this.#comesBack()) return
    }
    this.#events.news(news)
  }
  /** Of that the program hears nothing. */
  #comesBack(): boolean {
    const up = this.#up
    up?.(false)
    return up !== undefined && this.#up === undefined
  }
  #failed(error: Error): void {
    if (this.#up !== undefined) return this.#up(notStarted(error))
    if (!this.#closing) this.#events.failed(error)
  }

  /** The behaviors that modules of this process have defined: other nodes may spawn them here. */
  tellBehaviors(): void {
    const all = allDefined()
    if (all.length === this.#behaviors) return
    this.#behaviors = all.length
    this.order({ kind: 'behaviors', behaviors: all.map(({ name, version }) => `${name}@${version}`) })
  }
  order(order: HubOrder): void {
    this.#worker.postMessage(order)
  }

  async close(): Promise<void> {
    this.#closing = true
    clearInterval(this.#timer)
    this.#renewal?.close()
    this.#worker.ref()
    this.order({ kind: 'close' })
    const timeout = setTimeout(() => void this.#worker.terminate(), END_WITHIN)
    await this.#ended
    clearTimeout(timeout)
  }
}

/** Where the machine grants no more threads, `new Worker` throws. */
function started(start: () => Worker): Worker {
  try {
    return start()
  } catch (error) {
    throw notStarted(error as Error)
  }
}
function notStarted(cause: Error): NodeRefused {
  return new NodeRefused(`this node could not start: ${cause.message}`, { cause })
}
