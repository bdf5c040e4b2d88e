// The main thread's handle on the hub's worker: starts it, receives its notifications, and stops it.
//
// Invariants:
// - The hub does not keep the process alive.
// - A failure of the hub is reported as a fault of this package, since a node without its hub must not continue.
import { Worker } from 'node:worker_threads'
import { allDefined } from '../../core/behaviors/definition.ts'
import { NodeRefused } from '../../core/errors.ts'
import { isOutdated } from '../links/lineage.ts'
import type { CertificateSource, HubNotification, HubCommand } from '../../core/peers/node-settings.ts'
import { Renewal } from './certificates.ts'
import type { HubTask } from './hub-worker.ts'
import { currentTrust } from '../modules/authorities.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { networkFlags } from '../modules/node-flags.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'
import { onWorkerMessage } from '../modules/worker-messages.ts'

/** How often the main thread checks whether modules have defined more behaviors. */
const BEHAVIOR_POLL_MS = 500
/** How long the hub (the networking thread) has from the `close` command to its exit, before it is terminated. */
const CLOSE_TIMEOUT_MS = 1_000
/** A node that was declared down while joining retries only if this much of its join timeout remains. */
const MIN_JOIN_TIME_MS = 1_000
/** How long a member waits for the admission of the other nodes that `expect` has counted. */
const ADMISSION_WAIT_MS = 2_000

export interface HubEvents {
  news(news: HubNotification): void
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
  /** The addresses at which other nodes can connect to this node, once it listens. */
  addresses: readonly string[] = []
  /** Why another node last refused this node's join. `#waits`: what the join waits for. Both explain a join timeout. */
  #refused: string | undefined
  #waits: string | undefined
  #settleJoin: ((end: boolean | Error) => void) | undefined
  readonly #expect: number
  /** The states of the other nodes by id, while the join is pending. */
  readonly #others = new Map<string, string>()
  /** Set once this node is a member. It ends the wait for the other nodes' admission. */
  #admissionTimer: NodeJS.Timeout | undefined

  /** `source`: where the task's certificates came from. It is polled for renewed ones. */
  constructor(task: HubTask, events: HubEvents, source?: CertificateSource) {
    this.#events = events
    this.#expect = task.settings.expect
    const { tls } = task.settings
    this.#renewal = source && tls && new Renewal(source, tls, next => this.order({ kind: 'certificates', tls: next }))
    const url = new URL(`./hub-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
    const { NODE_COMPILE_CACHE } = compileCache()?.env ?? {}
    const env = { ...(NODE_COMPILE_CACHE !== undefined && { NODE_COMPILE_CACHE }) }
    const workerData = { ...task, ...currentTrust() }
    const execArgv = [...archiveOptions(), ...networkFlags()]
    const transferList = task.store ? [task.store.control] : []
    const worker = started(() => new Worker(url, { workerData, transferList, execArgv, env, name: 'hub' }))
    onWorkerMessage(worker, (news: HubNotification) => this.#onNotification(news))
    worker.on('error', error => this.#failed(error as Error))
    this.#ended = new Promise(done => worker.once('exit', () => done()))
    worker.unref()
    this.#worker = worker
    this.#timer = setInterval(() => this.tellBehaviors(), BEHAVIOR_POLL_MS).unref()
    this.tellBehaviors()
  }

  /**
   * Resolves with true when this node is a member. Resolves with false if it was declared down before that, as may
   * happen on a busy machine; it can then retry as a new incarnation. Rejects with NodeRefused if it cannot listen, or
   * after `left` ms, which is what remains of the total timeout `within`.
   */
  joined(within: number, left: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void =>
        this.#settleJoin?.(
          this.#admissionTimer !== undefined ||
            new NodeRefused(`this node could not join the cluster within ${within} ms: ${this.#obstacle}`),
        )
      // A longer timeout would overflow, and fire at once.
      const timeout = left < 2 ** 31 ? setTimeout(giveUp, left) : undefined
      const until = performance.now() + left
      this.#settleJoin = end => {
        clearTimeout(this.#admissionTimer)
        this.#admissionTimer = undefined
        if (end === false && until - performance.now() < MIN_JOIN_TIME_MS) return
        clearTimeout(timeout)
        this.#settleJoin = undefined
        if (end instanceof Error) reject(end)
        else resolve(end)
      }
    })
  }

  get #obstacle(): string {
    const [refusal, waits] = [this.#refused, this.#waits]
    if (refusal === undefined || waits?.includes(refusal) === true) return waits ?? 'it took too long to start'
    // The refusal may be old, or about another node, so it must not hide what the join waits for now.
    return waits === undefined ? refusal : `${refusal}; ${waits}`
  }

  #onNotification(news: HubNotification): void {
    if (news.kind === 'open') this.addresses = news.addresses
    else if (news.kind === 'refused') this.#refused = news.why
    else if (news.kind === 'waits') this.#waits = news.why || this.#waits
    else if (news.kind === 'turnedAway') this.#refused = news.message
    else if (news.kind === 'warning') process.emitWarning(news.message, news.name)
    else if (news.kind === 'failed') return this.#failed(news.error)
    else if (news.kind === 'changed' && this.#settleJoin !== undefined) this.#followAdmissions(news)
    else if (news.kind === 'expelled') {
      this.#refused = news.why
      if (this.#settleJoin !== undefined && isOutdated(news.why)) return this.#settleJoin(new NodeRefused(news.why))
      if (this.#retryJoin()) return
    }
    this.#events.news(news)
  }
  /**
   * Completes the join once this node is a member. A founder is that before its supporters are, so it waits for them:
   * a program with `expect: 3` counts on three nodes.
   */
  #followAdmissions({ id, self, to }: Extract<HubNotification, { kind: 'changed' }>): void {
    if (!self) this.#others.set(id, to)
    else if (to === 'up') this.#admissionTimer ??= setTimeout(() => this.#settleJoin?.(true), ADMISSION_WAIT_MS)
    if (this.#admissionTimer === undefined) return
    const states = [...this.#others.values()]
    const upCount = 1 + states.filter(state => state === 'up').length
    if (upCount >= this.#expect || !states.includes('joining')) this.#settleJoin?.(true)
  }
  /** Restarts a pending join after an expulsion. Returns true if it did, so that the application is not notified. */
  #retryJoin(): boolean {
    const up = this.#settleJoin
    up?.(false)
    return up !== undefined && this.#settleJoin === undefined
  }
  #failed(error: Error): void {
    if (this.#settleJoin !== undefined) return this.#settleJoin(notStarted(error))
    if (!this.#closing) this.#events.failed(error)
  }

  /** Publishes the behaviors that this process has defined, so that other nodes can spawn them here. */
  tellBehaviors(): void {
    const all = allDefined()
    if (all.length === this.#behaviors) return
    this.#behaviors = all.length
    this.order({ kind: 'behaviors', behaviors: all.map(({ name, version }) => `${name}@${version}`) })
  }
  order(order: HubCommand): void {
    this.#worker.postMessage(order)
  }

  async close(): Promise<void> {
    this.#closing = true
    clearInterval(this.#timer)
    this.#renewal?.close()
    this.#worker.ref()
    this.order({ kind: 'close' })
    const timeout = setTimeout(() => void this.#worker.terminate(), CLOSE_TIMEOUT_MS)
    await this.#ended
    clearTimeout(timeout)
  }
}

/** Starts the worker. `new Worker` throws if the operating system refuses another thread. */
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
