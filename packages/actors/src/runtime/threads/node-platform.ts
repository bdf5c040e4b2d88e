// The platform of a real thread: Node's event loop, clock and randomness, and the lanes to the other threads.
//
// Invariants: frames are flushed at the end of the slice, or microtask, in which they were posted; one timeout is armed
// at most, for the earliest due time; a thread that is gone is noticed once, after all that it had sent has been read.
import { AsyncLocalStorage } from 'node:async_hooks'
import { performance } from 'node:perf_hooks'
import { threadId } from 'node:worker_threads'
import type { ThreadStatus } from '../../core/balance/thread.ts'
import type { BehaviorValue, Source } from '../../core/behaviors/definition.ts'
import type { ServedThread, ThreadPlatform } from '../../core/thread/platform.ts'
import { HUB } from '../../core/peers/places.ts'
import { travelKinds } from '../../core/thread/travel-kinds.ts'
import { FIRST_FAR, type NodeIdentity, type PathAnswer, type VaultRecord } from '../../core/platform.ts'
import './bare-clock.ts'
import { Clock } from './clock.ts'
import { Codec } from '../codec/codec.ts'
import { EventLoop } from './event-loop.ts'
import { FarLanes, type PostToHub, receiveFar } from '../lanes/far-lanes.ts'
import { heapUse } from './heap.ts'
import type { Receive } from '../lanes/lane.ts'
import { Lanes } from '../lanes/lanes.ts'
import { leaseOf } from '../lanes/lease.ts'
import { ModuleLoader } from '../modules/module-loader.ts'
import { isInspected, nativeId } from './native.ts'
import type { Paths } from '../paths/paths.ts'
import { PoolOffloading } from '../offload/offloading.ts'
import type { OpenPaths } from './open-paths.ts'
import { FULL_HEAP, Placement } from './placement.ts'
import { Pulse } from '../lanes/pulse.ts'
import { SharedMemory } from '../lanes/shared-memory.ts'
import { SharedTable } from '../codec/shared-table.ts'
import type { NodeParts, SystemParts } from './system-parts.ts'
import { NOBODY } from '../lanes/thread-board.ts'
import type { WakePorts } from '../lanes/wake-ports.ts'
import { wireNames } from '../codec/wire-tables.ts'
import { emptyVault, recordsIn, VaultWriter } from '../lanes/vault.ts'
import { RELEASE_9 } from '../../core/peers/release.ts'

/** Below this a heap that was full has room again, as far as events go. */
const ROOMY_HEAP = 0.75
/** ms for which code that never waits may keep the event loop waiting. */
const LONG = 2
/** Changes in the number of actors between two looks at the heap. */
const HEAP_EVERY = 1024

/** How a thread opens its connections to threads of other nodes; undefined where its node is to have none. */
export async function pathsFor(node: Pick<NodeParts, 'reach'> | undefined): Promise<OpenPaths | undefined> {
  return node?.reach === undefined ? undefined : (await import('./open-paths.ts')).openPaths
}

export class NodePlatform implements ThreadPlatform {
  readonly thread: number
  readonly threads: number
  readonly methods: SharedTable
  readonly protocols: SharedTable
  readonly claims: Int32Array
  readonly seat: number
  readonly node: NodeIdentity | undefined
  readonly #own: NodeParts | undefined
  #paths: Paths | undefined
  readonly leased: (() => boolean) | undefined
  readonly isReplaced: (() => boolean) | undefined
  #far: FarLanes | undefined
  readonly turnWords: Int32Array | undefined
  readonly vault: VaultWriter | undefined
  readonly #vaults: readonly (SharedArrayBuffer | undefined)[]
  codec!: Codec
  readonly offloading: PoolOffloading
  readonly lanes: Lanes | undefined
  readonly past: ReadonlySet<number>
  readonly #clock: Clock
  #loader!: ModuleLoader
  readonly #shapes: SharedTable
  readonly #pulse: Pulse | undefined
  readonly #placement: Placement | undefined
  readonly #emit: ((event: string, data: unknown) => void) | undefined
  readonly #openPaths: OpenPaths | undefined
  #core!: ServedThread
  #isClosed = false
  #loop: EventLoop | undefined
  #timeout: NodeJS.Timeout | undefined
  #armed = Infinity
  #changes = 0
  #full = false
  /** The rest that is under way, and when the last one was over. */
  #resting: Promise<void> | undefined = undefined
  #turnedAt = 0
  /**
   * Runs something in the async context that was there when the system was made: a timer has that of whoever set it.
   */
  readonly #outside = AsyncLocalStorage.snapshot()
  readonly #watched = new FinalizationRegistry<() => void>(gone => gone())
  /** Called when another thread is gone, when it is known who follows it, and after any change among the threads. */
  onGone: (thread: number, inOrder: boolean) => void = () => {}
  onHeir: (lost: number, heir: number) => void = () => {}
  onChange: () => void = () => {}

  /** `openPaths`: what `pathsFor` gives, where threads of this node may have connections of their own. */
  constructor(
    parts: SystemParts,
    thread: number,
    emit?: (event: string, data: unknown) => void,
    openPaths?: OpenPaths,
  ) {
    this.thread = thread
    this.threads = parts.threads
    this.methods = new SharedTable(parts.methods)
    this.protocols = new SharedTable(parts.protocols)
    this.#shapes = new SharedTable(parts.shapes)
    this.lanes = parts.memory && new Lanes(new SharedMemory(parts.memory), thread)
    this.seat = this.lanes?.slot ?? 0
    if (this.lanes !== undefined) {
      const { board } = this.lanes.memory
      this.#pulse = new Pulse(board, this.seat)
      this.#pulse.introduce(threadId, nativeId())
      this.#placement = new Placement(board, parts.threads - 1)
    }
    this.past = new Set(this.lanes?.memory.board.allGone())
    this.turnWords = this.#pulse?.turnWords
    this.node = parts.node && { ...parts.node, places: new SharedTable(parts.node.places) }
    this.#own = parts.node
    this.leased = parts.node && leaseOf(parts.node.lease, () => this.awake())
    const replaced = parts.node && new Int32Array(parts.node.replaced)
    this.isReplaced = replaced && (() => Atomics.load(replaced, 0) === 1)
    this.claims = new Int32Array(parts.claims)
    this.#vaults = parts.vaults
    const vault = parts.vaults[this.seat]
    this.vault = vault && new VaultWriter(vault, thread)
    this.#clock = new Clock(parts.origin)
    this.#emit = emit
    this.#openPaths = openPaths
    const stray = (error: Error): void => this.emit('unhandledRejection', { actor: undefined, thread, error })
    this.offloading = new PoolOffloading(this.#shapes, stray)
  }

  /** Begins to serve the core. `ports`: by which this thread wakes others. */
  start(core: ServedThread, ports?: WakePorts): void {
    this.#core = core
    const names = this.node && wireNames(core.places, this.protocols, () => this.now())
    this.codec = new Codec(this.#shapes, travelKinds, core, names)
    if (this.#own !== undefined) {
      const { lanes } = this
      const post: PostToHub = (bytes, length, system, kept) => lanes!.post(HUB, bytes, length, system, kept)
      this.#far = new FarLanes(post, this.codec, this.#own.stops)
      this.#paths = this.#openPaths?.(this, this.#own, core)
      this.#far.paths = this.#paths
      this.#far.readsTraceTail = thread => core.nodes.releaseOf(thread) >= RELEASE_9
    }
    this.#loader = new ModuleLoader(this.codec)
    const { lanes } = this
    const receive: Receive = (bytes, words, start, length, from) => {
      if (from !== HUB) core.inbound.receive(bytes, words, start, length, from)
      else if (this.#paths === undefined) receiveFar(core, bytes, words, start, length)
      else this.#paths.hear(bytes, words, start, length)
    }
    if (lanes !== undefined) {
      lanes.onGone = (thread, how) => this.#gone(thread, how === 'ended')
      lanes.onHeir = (lost, heir) => {
        this.#paths?.mark()
        this.onHeir(lost, heir)
      }
      lanes.onChange = () => this.onChange()
    }
    this.#loop = new EventLoop({
      lanes,
      ports,
      clock: this.#clock,
      run: until => {
        if (this.#far?.stalled === true) this.#far.flush()
        const paths = this.#paths
        if (paths === undefined) return core.scheduler.run(until)
        const unread = paths.poll()
        const unrun = core.scheduler.run(until)
        paths.flush()
        return unread || unrun
      },
      ranAt: () => core.scheduler.now,
      receive,
      // a host thread's work comes in bursts; the first thread waits only where it has asked
      expecting: () => this.thread !== 0 || core.asks.size > 0 || core.channels.waiting > 0,
      turned: () => core.scheduler.settled(),
      pulse: this.#pulse,
      seldom: lanes && (() => this.#seldom()),
    })
  }

  path(from: number): Promise<PathAnswer | undefined> {
    return this.#paths?.listen(from) ?? Promise.resolve(undefined)
  }
  paths(): Iterable<readonly [thread: number, scheme: string]> {
    return this.#paths?.inUse() ?? []
  }

  /** All that this thread has to say to other nodes goes by the hub from now on, which is about to leave. */
  part(): void {
    this.#paths?.close(true)
    this.lanes?.flush()
  }
  /** Leaves nothing open. */
  close(): void {
    this.#paths?.close(false)
    this.#isClosed = true
    clearTimeout(this.#timeout)
    this.#loop?.close()
  }
  now(): number {
    return this.#clock.now()
  }
  awake(): number {
    return this.#clock.awake()
  }
  wall(): number {
    return Date.now()
  }
  random(): number {
    return Math.random()
  }
  wake(): void {
    this.#loop?.wake()
  }

  wakeAt(at: number): void {
    if (at >= this.#armed) return
    clearTimeout(this.#timeout)
    this.#armed = at
    this.#timeout = setTimeout(
      () => {
        this.#armed = Infinity
        this.#outside(() => this.#core.timers.advance())
      },
      Math.min(2 ** 31 - 1, Math.max(1, Math.ceil(at - this.now()))),
    )
    // calls that come after the end may set timers, but nothing of a closed system keeps its process alive
    if (this.#isClosed) this.#timeout.unref()
  }

  post(to: number, frame: Uint8Array, length: number, system: boolean, alone = false, kept = false): boolean {
    const lanes = this.lanes!
    const loop = this.#loop!
    if (to >= HUB) {
      if (to !== HUB && !this.#core.nodes.meet(to)) return false
      loop.wake()
      return this.#far!.post(to, frame, length, system, kept)
    }
    if (alone && !loop.slicing) {
      const sent = lanes.send(to, frame, length, system)
      if (lanes.stalledTo(to)) loop.wake()
      return sent
    }
    const posted = lanes.post(to, frame, length, system, kept)
    loop.wake() // flushes at the end of the slice
    return posted
  }

  load(source: Source): Promise<BehaviorValue> {
    return this.#loader.load(source)
  }

  module(url: string): Promise<BehaviorValue[]> {
    return this.#loader.module(url)
  }
  stalled(): boolean {
    return this.lanes?.stalled === true || this.#far?.stalled === true || this.#paths?.stalled === true
  }

  place(): number {
    return this.#placement?.next() ?? 0
  }
  taken(thread: number): void {
    this.#placement?.taken(thread)
  }
  threadStatus(thread: number): ThreadStatus {
    return this.#placement?.status(thread) ?? 'unavailable'
  }
  flush(): void {
    this.lanes?.flush()
  }
  get lives(): number {
    return this.lanes?.memory.board.lives ?? 1
  }
  current(thread: number): number {
    if (!(thread >= 0 && thread < this.lives)) return NOBODY
    return this.lanes?.memory.board.current(thread) ?? thread
  }
  awaited(thread: number): boolean {
    const board = this.lanes?.memory.board
    return board !== undefined && thread < board.lives && board.gone(thread) && board.heir(thread) !== NOBODY
  }
  hosts(change: number): void {
    if (this.#pulse === undefined) return
    this.#pulse.addActors(change)
    if (++this.#changes % HEAP_EVERY === 0) this.#measureHeap()
  }

  publishHooks(count: number): void {
    this.#pulse?.setHooks(count)
  }

  #seldom(): void {
    this.#measureHeap()
    if (this.thread === 0) this.lanes!.memory.board.inspected = isInspected()
  }
  #measureHeap(): void {
    const { used, limit } = heapUse()
    this.#pulse!.setHeap(used, limit)
    const heap = used / limit
    if (heap > FULL_HEAP && !this.#full && this.thread !== 0) this.emit('threadFull', { thread: this.thread, heap })
    this.#full = heap > (this.#full ? ROOMY_HEAP : FULL_HEAP)
  }

  busy(): number {
    return performance.eventLoopUtilization().active - (this.#loop?.spun ?? 0)
  }
  heap(): number {
    const { used, limit } = heapUse()
    return used / limit
  }

  /**
   * All that rest go on together: each turn of the event loop lets them run for LONG ms in all, however many they are.
   */
  rest(): Promise<void> {
    return (this.#resting ??= new Promise(done => {
      setImmediate(() => {
        this.#resting = undefined
        this.#turnedAt = this.now()
        done()
      })
    }))
  }
  overdue(): boolean {
    return this.lanes?.hasWork() === true || this.now() - this.#turnedAt >= LONG
  }
  watch(object: object, gone: () => void): void {
    this.#watched.register(object, gone)
  }

  vaultOf(thread: number): Iterable<VaultRecord> {
    const vault = this.#vaultOf(thread)
    return vault === undefined ? [] : recordsIn(vault, thread)
  }
  #vaultOf(thread: number): SharedArrayBuffer | undefined {
    // what was on another node has gone with its process
    return thread < FIRST_FAR ? this.lanes && this.#vaults[this.lanes.memory.board.slotOf(thread)] : undefined
  }
  emptyVault(thread: number): void {
    const vault = this.#vaultOf(thread)
    if (vault !== undefined) emptyVault(vault, thread)
  }

  emit(event: string, data: unknown): void {
    if (this.#emit !== undefined) this.#emit(event, data)
    else this.#core.calls.send(0, 'emit', [event, data])
  }

  room(): void {
    this.#far?.flush()
    this.#loop?.wake()
  }
  forsake(thread: number): void {
    this.#paths?.forsake(thread, this.#core.nodes.isDown(thread), (bytes, words, how) =>
      this.#core.takeover.returned(bytes, words, 0, thread, how),
    )
    this.#far?.forsake(thread, (bytes, words) => this.#core.takeover.returned(bytes, words, 0, thread, 'unsent'))
  }
  bounce(thread: number, ticket: number): void {
    this.#far?.bounce(thread, ticket)
  }
  sentTo(thread: number): number {
    return this.#far?.sentTo(thread) ?? 0
  }

  #gone(thread: number, inOrder: boolean): void {
    this.#paths?.mark()
    const report: Receive = (bytes, words, start) => this.#core.takeover.returned(bytes, words, start, thread)
    this.lanes!.forsake(thread, report)
    if (this.thread === 0) this.lanes!.salvage(thread, report)
    this.onGone(thread, inOrder)
  }
}
