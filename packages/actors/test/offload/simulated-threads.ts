// Stand-ins for all that the offload pool takes from Node.js: workers, ports, immediates, timers and the clock. The real
// pool and the real job runners then share one thread, and a seed decides who goes on. Before each atomic operation,
// other threads may run, and an offload thread may end.
import type { OffloadTask } from '../../src/runtime/offload/offload-protocol.ts'
import type { Random } from '../../src/testing/simulation/random.ts'

/** Unwinds the stack of a thread that has ended. */
const THREAD_END = new Error('the thread has ended')

/** An event loop. Each of its queues keeps its order. */
export class SimulatedThread {
  readonly immediates: (() => void)[] = []
  readonly messages: (() => void)[] = []
  /** Starts, module loads and what async functions wait for. */
  readonly events: (() => void)[] = []
  number = 0
  /** `terminating`: it still runs for a while. `blocked`: it runs nothing until it is terminated. */
  state: 'running' | 'blocked' | 'terminating' | 'ended' = 'running'
  /** True if the thread has ended, or could not start, although the pool has not terminated it. */
  hasCrashed = false
  isEndReported = false
  isOnStack = false
  onEnd: () => void = () => {}

  unwindIfEnded(): void {
    if (this.state === 'ended') throw THREAD_END
  }
}

class Port {
  peer!: Port
  owner: SimulatedThread = world.first
  readonly inbox: unknown[] = []
  onMessage: (message: any) => void = () => {}
  onClose: () => void = () => {}

  on(_event: 'message', listener: (message: unknown) => void): this {
    this.onMessage = listener
    return this
  }
  once(_event: 'close', listener: () => void): void {
    this.onClose = listener
  }
  postMessage(message: unknown, transfer: ArrayBuffer[]): void {
    const { peer } = this
    world.interrupt()
    peer.inbox.push(transfer.length > 0 ? structuredClone(message, { transfer }) : message)
    peer.owner.messages.push(() => peer.inbox.length > 0 && peer.onMessage(peer.inbox.shift()))
  }
  unref(): void {}
  close(): void {
    this.onClose()
  }
}

class Timer {
  at = 0
  readonly run: () => void
  readonly #ms: number

  constructor(run: () => void, ms: number) {
    this.run = run
    this.#ms = ms
    this.refresh()
  }
  refresh(): this {
    this.at = world.now + this.#ms
    world.timers.add(this)
    return this
  }
  unref(): this {
    return this
  }
}

interface WorldOptions {
  readonly random: Random
  /** The chances, before each atomic operation, that other threads run and that this one crashes. */
  readonly preemption: number
  readonly crash: number
  /** Starts the code of an offload thread. */
  serve(thread: SimulatedThread, task: OffloadTask): void
}

export class World {
  readonly first = new SimulatedThread()
  readonly threads: SimulatedThread[] = []
  readonly timers = new Set<Timer>()
  readonly options: WorldOptions
  /** Undefined in a microtask, which is never interrupted. */
  current: SimulatedThread | undefined = undefined
  now = 1
  crashes = true
  /** The first thread's microtasks run only after a step, so it gets one callback in each. */
  #hasFirstRun = false

  constructor(options: WorldOptions) {
    this.options = options
    enter(this)
  }

  /** Runs one callback of some thread, or `action` on the first. Returns false if all threads sleep. */
  async step(action?: () => void): Promise<boolean> {
    this.#hasFirstRun = false
    const hasRun = action === undefined ? this.#runSomeThread() : this.#runOn(this.first, action)
    for (let microtasks = 0; microtasks < 12; microtasks++) await Promise.resolve()
    return hasRun
  }
  /** Skips to the first thread's next timer, if that is due within `ms`. */
  async fireTimer(ms: number): Promise<boolean> {
    const [timer] = [...this.timers].sort((a, b) => a.at - b.at)
    if (timer === undefined || timer.at > this.now + ms) return false
    this.timers.delete(timer)
    this.now = Math.max(this.now, timer.at)
    return await this.step(timer.run)
  }

  interrupt(): void {
    const { current, options } = this
    if (current === undefined) return
    current.unwindIfEnded() // the thread's code may have caught the first attempt
    while (options.random.unit() < options.preemption && this.#runSomeThread());
    if (current === this.first) return
    if (current.state === 'terminating' && options.random.below(8) === 0) this.end(current)
    else if (this.crashes && options.random.unit() < options.crash) this.end(current)
    current.unwindIfEnded()
  }
  end(thread: SimulatedThread): void {
    if (thread.state === 'ended') return
    thread.hasCrashed = thread.state !== 'terminating'
    thread.state = 'ended'
    this.first.events.push(thread.onEnd)
  }

  #runSomeThread(): boolean {
    const choices: (() => unknown)[] = []
    for (const thread of [this.first, ...this.threads]) {
      if (thread.isOnStack || thread.state === 'ended' || thread.state === 'blocked') continue
      if (thread === this.first && this.#hasFirstRun) continue
      if (thread.state === 'terminating') choices.push(() => this.end(thread))
      for (const queue of [thread.immediates, thread.messages, thread.events])
        if (queue.length > 0) choices.push(() => this.#runOn(thread, queue.shift()!))
    }
    choices[this.options.random.below(choices.length)]?.()
    return choices.length > 0
  }
  #runOn(thread: SimulatedThread, callback: () => void): true {
    const outer = this.current
    this.#hasFirstRun ||= thread === this.first
    this.current = thread
    thread.isOnStack = true
    try {
      callback()
    } catch (error) {
      if (error !== THREAD_END) throw error
    } finally {
      thread.isOnStack = false
      this.current = outer
    }
    return true
  }
}

let world: World
const enter = (next: World): void => void (world = next)
/** A callback stays with the thread that has first queued it. Only the first thread does that in a microtask. */
const owners = new WeakMap<object, SimulatedThread>()

export const timers = {
  setImmediate(callback: () => void): void {
    if (!owners.has(callback)) owners.set(callback, world.current ?? world.first)
    owners.get(callback)!.immediates.push(callback)
  },
  setTimeout: (run: () => void, ms: number): Timer => new Timer(run, ms),
  clearTimeout: (timer: Timer): boolean => world.timers.delete(timer),
}
export const performance = { now: (): number => (world.now += world.options.random.delay(0.5) + 0.02) }

export const workerThreads = {
  MessageChannel: class {
    readonly port1 = new Port()
    readonly port2 = new Port()
    constructor() {
      this.port1.peer = this.port2
      this.port2.peer = this.port1
    }
  },
  receiveMessageOnPort: ({ inbox }: Port) => (inbox.length > 0 ? { message: inbox.shift() } : undefined),
}

export class TaskWorker {
  readonly #thread = new SimulatedThread()
  readonly #exit = Promise.withResolvers<void>()

  async run(task: OffloadTask): Promise<never> {
    const thread = this.#thread
    const port = task.port as unknown as Port
    thread.number = task.number
    thread.onEnd = this.#exit.resolve
    // Messages wait in a port until its thread listens.
    port.owner = new SimulatedThread()
    thread.events.push(() => {
      thread.messages.push(...port.owner.messages)
      port.owner = thread
      world.options.serve(thread, task)
    })
    world.threads.push(thread)
    await this.#exit.promise
    thread.isEndReported = true
    throw Object.assign(new Error('exited'), { thread })
  }
  end(): Promise<void> {
    const thread = this.#thread
    if (thread.state === 'blocked')
      for (const queue of [thread.immediates, thread.messages, thread.events]) queue.length = 0
    if (thread.state !== 'ended') thread.state = 'terminating'
    return this.#exit.promise
  }
}

/** `Atomics`, with an interruption before each operation. If `isBroken`, a compare-and-swap has one in its middle. */
export function interruptedAtomics(real: Atomics, isBroken: boolean): object {
  const interrupted =
    (operation: (...args: any[]) => unknown) =>
    (...args: unknown[]) => {
      world.interrupt()
      return operation(...args)
    }
  const brokenSwap = (words: Int32Array, at: number, from: number, to: number): number => {
    const found = words[at]!
    world.interrupt()
    if (found === from) words[at] = to
    return found
  }
  return {
    load: interrupted(real.load),
    add: interrupted(real.add),
    sub: interrupted(real.sub),
    notify: () => 0,
    store: interrupted(real.store),
    exchange: interrupted(real.exchange),
    compareExchange: interrupted(isBroken ? brokenSwap : real.compareExchange),
  }
}
