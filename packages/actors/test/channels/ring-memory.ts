// Runs threads on one arena in any order of their single accesses to it, and checks them by JavaScript's memory model.
//
// A function cannot be suspended, so a thread starts again for each of its turns. Its earlier accesses are then answered
// from a log, and it is interrupted by a throw. Vector clocks track "happens before": only an atomic access that reads
// what another has written orders two threads, however the schedule has happened to run.
import { Arena } from '../../src/core/channels/ring/arena.ts'

type View = Int32Array | Uint8Array | BigInt64Array
type Clock = number[]
export type Method = 'load' | 'store' | 'compareExchange' | 'or'
const METHODS: readonly Method[] = ['load', 'store', 'compareExchange', 'or']
const SLABS = 1024
const INTERRUPT = Symbol('interrupt')

interface Access {
  readonly thread: number
  readonly time: number
}
/** A plain read. It is only a fault that it races with a write if the thread goes on to use what it has read. */
interface Read extends Access {
  isRacy: boolean
  isUsed: boolean
}

export interface MemoryOptions {
  /** Called after each atomic access that has changed a word. */
  onChange(thread: number, byte: number, value: number | bigint): void
  /** Breaks the model, to show that the checks can fail: such an access does not synchronize. */
  isRelaxed?: ((method: Method, byte: number) => boolean) | undefined
}

export class ModelThread {
  readonly id: number
  readonly clock: Clock
  readonly log: unknown[] = []
  reads: Read[] = []
  /** The position in the log, while the thread runs. */
  next = 0
  isDone = false
  constructor(id: number, threads: number) {
    this.id = id
    this.clock = Array.from({ length: threads }, (_, other) => Number(other === id))
  }
  /** False while the thread repeats what it has done in an earlier turn. */
  get isLive(): boolean {
    return this.next === this.log.length
  }
}

export class ModelMemory {
  readonly buffer = new ArrayBuffer(256 * 1024)
  readonly threads: ModelThread[]
  readonly #options: MemoryOptions
  readonly #released = new Map<number, Clock>()
  readonly #atomicSizes = new Map<number, number>()
  readonly #writes = new Map<number, Access>()
  readonly #reads = new Map<number, Read[]>()
  readonly #targets = new WeakMap<object, View>()
  #stepsLeft = 0

  constructor(threads: number, options: MemoryOptions) {
    this.threads = Array.from({ length: threads }, (_, id) => new ModelThread(id, threads))
    this.#options = options
  }
  /** An arena whose accesses are not watched, for what happens before the threads start and after they have ended. */
  plainArena(thread: number): Arena {
    return new Arena(this.buffer, { thread, threadIdCount: this.threads.length + 1, isVacated: () => false })
  }

  /** Lets a thread make `steps` further accesses. `program` must depend on nothing but what it reads from the arena. */
  run(thread: ModelThread, steps: number, program: (arena: Arena) => void): void {
    const arena = this.plainArena(thread.id)
    for (const name of ['words', 'bytes', 'longWords'] as const)
      Object.assign(arena, { [name]: this.#watch(thread, arena[name]) })
    const atomics = Atomics as unknown as Record<Method, (...args: unknown[]) => unknown>
    const originals = METHODS.map(method => atomics[method])
    for (const [index, method] of METHODS.entries())
      atomics[method] = (view, at, ...rest) =>
        this.#step(thread, () => this.#atomic(thread, method, originals[index]!, view as View, at as number, rest))
    thread.next = 0
    this.#stepsLeft = steps
    try {
      program(arena)
      thread.isDone = true
    } catch (error) {
      if (error !== INTERRUPT) throw error
    } finally {
      for (const [index, method] of METHODS.entries()) atomics[method] = originals[index]!
    }
  }
  /** Declares that the thread relies on the plain reads since its last atomic load. */
  useReads(thread: ModelThread): void {
    for (const read of thread.reads) {
      if (read.isRacy) throw new Error(`thread ${thread.id} uses a read that races with a write`)
      read.isUsed = true
    }
  }

  #step(thread: ModelThread, access: () => unknown): unknown {
    if (!thread.isLive) return thread.log[thread.next++]
    // oxlint-disable-next-line typescript/only-throw-error -- an Error would collect a stack for each turn
    if (this.#stepsLeft-- === 0) throw INTERRUPT
    const result = access()
    thread.next = thread.log.push(result)
    return result
  }
  #watch(thread: ModelThread, view: View): View {
    const proxy = new Proxy(view, {
      get: (_, key) => {
        if (key === 'length') return view.length
        if (key === 'fill') return (...args: [never, number, number]) => this.#step(thread, () => view.fill(...args))
        return this.#step(thread, () => this.#read(thread, view, Number(key)))
      },
      set: (_, key, value) => (this.#step(thread, () => this.#write(thread, view, Number(key), value as never)), true),
    })
    this.#targets.set(proxy, view)
    return proxy
  }
  #atomic(
    thread: ModelThread,
    method: Method,
    original: (...args: unknown[]) => unknown,
    proxy: View,
    at: number,
    rest: unknown[],
  ): unknown {
    const view = this.#targets.get(proxy)!
    const first = at * view.BYTES_PER_ELEMENT
    for (const byte of bytesOf(view, at)) {
      if ((this.#atomicSizes.get(byte) ?? view.BYTES_PER_ELEMENT) !== view.BYTES_PER_ELEMENT)
        throw new Error(`byte ${byte} is accessed atomically with two sizes`)
      this.#atomicSizes.set(byte, view.BYTES_PER_ELEMENT)
    }
    const before = view[at]
    const result = original(view, at, ...rest)
    const { clock } = thread
    if (method === 'load') thread.reads = []
    if (method !== 'store' && this.#options.isRelaxed?.(method, first) !== true)
      for (const [other, time] of (this.#released.get(first) ?? []).entries())
        clock[other] = Math.max(clock[other]!, time)
    if (method === 'store' || view[at] !== before) this.#released.set(first, [...clock])
    if (view[at] !== before) this.#options.onChange(thread.id, first, view[at]!)
    // A slab that goes back to the arena may be used in any way afterwards.
    const slabBytes = this.buffer.byteLength / SLABS
    if (method === 'store' && at < SLABS)
      for (let byte = at * slabBytes; byte < (at + 1) * slabBytes; byte++) this.#atomicSizes.delete(byte)
    clock[thread.id]!++
    return result
  }
  #read(thread: ModelThread, view: View, at: number): unknown {
    for (const byte of bytesOf(view, at)) {
      if (this.#atomicSizes.has(byte)) throw new Error(`byte ${byte} is read plainly, and accessed atomically`)
      const write = this.#writes.get(byte)
      const isRacy = write !== undefined && !isBefore(write, thread)
      const read = { thread: thread.id, time: thread.clock[thread.id]!, isRacy, isUsed: false }
      thread.reads.push(read)
      this.#reads.set(byte, [...(this.#reads.get(byte) ?? []), read])
    }
    return view[at]
  }
  #write(thread: ModelThread, view: View, at: number, value: never): void {
    for (const byte of bytesOf(view, at)) {
      const write = this.#writes.get(byte)
      if (write !== undefined && !isBefore(write, thread)) throw new Error(`two writes of byte ${byte} race`)
      for (const read of this.#reads.get(byte) ?? []) {
        read.isRacy ||= !isBefore(read, thread)
        if (read.isRacy && read.isUsed) throw new Error(`a write of byte ${byte} races with a read that was used`)
      }
      this.#reads.delete(byte)
      this.#writes.set(byte, { thread: thread.id, time: thread.clock[thread.id]! })
    }
    view[at] = value
  }
}

const isBefore = ({ thread, time }: Access, { clock }: ModelThread): boolean => time <= clock[thread]!
const bytesOf = ({ BYTES_PER_ELEMENT: size }: View, at: number): number[] =>
  Array.from({ length: size }, (_, index) => at * size + index)
