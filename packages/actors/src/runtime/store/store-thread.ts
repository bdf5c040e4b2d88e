// The main thread's handle on the store's thread: starts it on first need, connects the other threads, and replaces it.
//
// Invariants:
// - Each thread has a port to the running store thread before it needs one, so a blocked main thread stops no commit.
// - A store thread that ends is replaced. Writers then repeat their open batches, which the store recognizes.
import { clearTimeout, setTimeout } from 'node:timers'
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { StoreDescription } from '../../store/description.ts'
import { reasonOf } from '../../store/errors.ts'
import type { StoreHealth } from '../../store/health.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'
import type { StoreOrder, StoreTask } from './store-worker.ts'

const RESTART_DELAY_MS = 100
/** How long the thread has from the order to close until its exit, before it is terminated. */
const CLOSE_TIMEOUT_MS = 1_000

export interface StoreThreadEvents {
  /** Returns the health with which a new store thread begins. */
  starting(): StoreHealth
  changed(health: StoreHealth): void
  /** The thread has ended unexpectedly, or could not start. */
  lost(reason: string): void
}

export class StoreThread {
  readonly #description: StoreDescription
  readonly #events: StoreThreadEvents
  /** This thread's end of the channel on which each other thread receives its ports. */
  readonly #controls = new Set<MessagePort>()
  #worker: Worker | undefined
  #restart: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(description: StoreDescription, events: StoreThreadEvents) {
    this.#description = description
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
    for (const control of this.#controls) control.close()
    const worker = this.#worker
    if (worker === undefined) return
    const { promise: ended, resolve } = Promise.withResolvers<unknown>()
    const timeout = setTimeout(resolve, CLOSE_TIMEOUT_MS)
    worker.once('exit', resolve).postMessage('close' satisfies StoreOrder)
    await ended
    clearTimeout(timeout)
    // A sync on a hung disk cannot be interrupted, so do not wait for the termination.
    void worker.terminate()
    worker.unref()
  }

  #start(): void {
    if (this.#worker !== undefined || this.#isClosed) return
    this.#restart = undefined
    const task: StoreTask = { description: this.#description, health: this.#events.starting() }
    let reason = 'it was terminated'
    try {
      this.#worker = startWorker(task)
    } catch (error) {
      return this.#lost(reasonOf(error))
    }
    this.#worker
      .on('message', (health: StoreHealth) => this.#events.changed(health))
      .on('error', error => (reason = reasonOf(error)))
      .once('exit', () => this.#lost(reason))
      .unref()
    for (const control of this.#controls) this.#connect(control)
  }

  #connect(control: MessagePort): void {
    if (this.#worker === undefined) return
    const { port1, port2 } = new MessageChannel()
    this.#worker.postMessage(port1 satisfies StoreOrder, [port1])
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
 * Starts the worker without the program's preloaded modules, but with its environment, from which `pg` takes defaults,
 * and with its options about warnings, as `node:sqlite` causes one on Node.js 22 and 24.
 */
function startWorker(task: StoreTask): Worker {
  const url = new URL(`./store-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
  const { NODE_OPTIONS = '', ...env } = compileCache()?.env ?? process.env
  const options = [NODE_OPTIONS, ...process.execArgv].join(' ')
  const warnings = options.match(/--no-warnings|--disable-warning[= ]\w+/g) ?? []
  const execArgv = [...archiveOptions(), ...warnings.map(option => option.replace(' ', '='))]
  return new Worker(url, { workerData: task, execArgv, env, name: 'store' })
}
