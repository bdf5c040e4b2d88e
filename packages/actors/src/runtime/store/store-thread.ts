// The main thread's handle on the store's thread: starts it on first need, connects the other threads, and replaces it.
//
// Invariants:
// - Each thread has a port to the running store thread before it needs one, so a blocked main thread stops no commit.
// - A store thread that ends is replaced. Writers then repeat their open batches, which the store recognizes.
import { clearInterval, clearTimeout, setInterval, setTimeout } from 'node:timers'
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import { messageOf } from '../../core/errors.ts'
import type { PasswordFunction, StoreDescription } from '../../store/description.ts'
import { reasonOf } from '../../store/errors.ts'
import type { StoreHealth } from '../../store/health.ts'
import type { ProcessIdentity } from '../../store/process-tables.ts'
import { currentTrust } from '../modules/authorities.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { networkFlags, nodeFlags } from '../modules/node-flags.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'
import { onWorkerMessage } from '../modules/worker-messages.ts'
import type { ClockOrigin } from '../lanes/clock.ts'
import type { StoreNotice, StoreOrder, StoreTask } from './store-worker.ts'

const RESTART_DELAY_MS = 100
/** How often a store that is down gets the program's PGPASSWORD and authorities, which may have been renewed. */
const REFRESH_INTERVAL_MS = 1_000
/** How long the thread has from the order to close until its exit, before it is terminated. */
const CLOSE_TIMEOUT_MS = 1_000

export interface StoreThreadEvents {
  /** Returns the health with which a new store thread begins. */
  starting(): StoreHealth
  identity(): ProcessIdentity
  changed(health: StoreHealth): void
  /** The thread has ended unexpectedly, or could not start. */
  lost(reason: string): void
}

export class StoreThread {
  readonly #description: StoreDescription
  /** A function cannot be sent to the store's thread, so that thread asks for its results. */
  readonly #password: PasswordFunction | undefined
  readonly #origin: ClockOrigin
  readonly #events: StoreThreadEvents
  /** This thread's end of the channel on which each other thread receives its ports. */
  readonly #controls = new Set<MessagePort>()
  #worker: Worker | undefined
  #restart: NodeJS.Timeout | undefined
  #refresh: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(description: StoreDescription, origin: ClockOrigin, events: StoreThreadEvents) {
    this.#description = description.kind === 'postgres' ? { ...description, password: undefined } : description
    this.#password = description.kind === 'postgres' ? description.password : undefined
    this.#origin = origin
    this.#events = events
  }

  /** Returns the `control` port for one more thread. */
  addThread(): MessagePort {
    const { port1: control, port2 } = new MessageChannel()
    this.#controls.add(control)
    control.on('message', () => this.#restart === undefined && this.#start())
    control.once('close', () => this.#controls.delete(control))
    control.unref()
    this.#connect(control)
    return port2
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#restart)
    clearInterval(this.#refresh)
    for (const control of this.#controls) control.close()
    const worker = this.#worker
    if (worker === undefined) return
    const { promise: ended, resolve } = Promise.withResolvers<unknown>()
    const timeout = setTimeout(resolve, CLOSE_TIMEOUT_MS)
    worker.once('exit', resolve).postMessage({ kind: 'close' } satisfies StoreOrder)
    await ended
    clearTimeout(timeout)
    // A sync on a hung disk cannot be interrupted, so do not wait for the termination.
    void worker.terminate()
    worker.unref()
  }

  #start(): void {
    if (this.#worker !== undefined || this.#isClosed) return
    this.#restart = undefined
    const task: StoreTask = {
      description: this.#description,
      identity: this.#events.identity(),
      origin: this.#origin,
      health: this.#events.starting(),
      hasPasswordFunction: this.#password !== undefined,
      ...(this.#description.kind === 'postgres' && currentTrust()),
    }
    let reason = 'it was terminated'
    try {
      this.#worker = startWorker(task)
    } catch (error) {
      return this.#lost(reasonOf(error))
    }
    onWorkerMessage(this.#worker, (notice: StoreNotice) => {
      if (notice.kind === 'health') this.#changed(notice.health)
      else void this.#sendPassword()
    })
    this.#worker
      .on('error', error => (reason = reasonOf(error)))
      .once('exit', () => this.#lost(reason))
      .unref()
    for (const control of this.#controls) this.#connect(control)
  }

  #changed(health: StoreHealth): void {
    clearInterval(this.#refresh)
    if (health.kind === 'postgres' && health.state === 'down' && !this.#isClosed) {
      const refresh = (): void =>
        this.#send({ kind: 'refresh', password: process.env['PGPASSWORD'] ?? '', ...currentTrust() })
      this.#refresh = setInterval(refresh, REFRESH_INTERVAL_MS).unref()
      refresh()
    }
    this.#events.changed(health)
  }

  async #sendPassword(): Promise<void> {
    try {
      const password: unknown = await this.#password!()
      // Another value may not be cloneable, and that error would quote it. The store refuses the empty string.
      this.#send({ kind: 'password', password: typeof password === 'string' ? password : '' })
    } catch (error) {
      this.#send({ kind: 'passwordFailed', reason: messageOf(error) })
    }
  }

  #send(order: StoreOrder): void {
    this.#worker?.postMessage(order)
  }

  #connect(control: MessagePort): void {
    if (this.#worker === undefined) return
    const { port1, port2 } = new MessageChannel()
    this.#worker.postMessage({ kind: 'serve', port: port1 } satisfies StoreOrder, [port1])
    control.postMessage(port2, [port2])
  }

  #lost(reason: string): void {
    this.#worker = undefined
    if (this.#isClosed) return
    this.#restart = setTimeout(() => this.#start(), RESTART_DELAY_MS).unref()
    this.#events.lost(`the store's thread has ended: ${reason}`)
  }
}

/**
 * Starts the worker without the program's preloaded modules, but with its environment, which has the PG* variables,
 * and with its options about the network and about warnings, as `node:sqlite` causes one on Node.js 22 and 24.
 */
function startWorker(task: StoreTask): Worker {
  const url = new URL(`./store-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
  const { NODE_OPTIONS: _, ...env } = compileCache()?.env ?? process.env
  const execArgv = [...archiveOptions(), ...networkFlags(), ...nodeFlags(/--no-warnings|--disable-warning[= ]\w+/g)]
  return new Worker(url, { workerData: task, execArgv, env, name: 'store' })
}
