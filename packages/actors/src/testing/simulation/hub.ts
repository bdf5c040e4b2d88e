// The hub of a simulated node: the real hub between simulated lanes and links, stepped like a thread.
//
// Invariants:
// - The hub reads all frames of a thread before it notices that the thread is gone.
// - Lanes never refuse the hub's frames. They overstate their backlog (`BACKLOG_FACTOR`), so that small tests also
//   trigger backpressure.
// - The hub does nothing after its process has been killed.
import { Hub, type HubLanes } from '../../runtime/hub/hub.ts'
import { RemoteLanes } from '../../runtime/lanes/remote-lanes.ts'
import { RemoteFlags } from '../../runtime/paths/remote-flags.ts'
import { PathMemory } from '../../runtime/paths/memory.ts'
import { wireNames } from '../../runtime/codec/wire-tables.ts'
import { CheckedCodec } from '../../runtime/codec/checked-codec.ts'
import { SharedTable } from '../../runtime/codec/shared-table.ts'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import { systemSerializers } from '../../core/thread/serializers.ts'
import type { Stepper } from './scheduler.ts'
import type { SimLane } from './lane.ts'
import { SimNotices } from './notices.ts'
import type { SimThread } from './thread.ts'
import type { World } from './world.ts'

/** The most frames (encoded messages) that the simulated hub (a node's networking thread) reads in one step. */
const MAX_FRAMES_PER_STEP = 8
const BACKLOG_FACTOR = 1_024
const MIN_STEP_MS = 0.001
/**
 * The interval at which the hub (a node's networking thread) polls for threads whose queues have room again, or are
 * stalled.
 */
const POLL_INTERVAL_MS = 5
/** A thread that reads no frame for this long counts as blocked, unless the latency explains it. */
const MIN_STALL_TIMEOUT_MS = 20

// The codes that identify each kind of simulation step in the trace hash.
const STEP_READ = 7
const STEP_NOTICE = 8

export class SimHub implements HubLanes, Stepper {
  readonly world: World
  readonly hub: Hub
  onGone: HubLanes['onGone']
  onReplacement: HubLanes['onReplacement']
  /** Called when a replacement thread has started. */
  onThread: () => void = () => {}
  /** Called when the node's main thread becomes blocked or unblocked. */
  onChange: () => void = () => {}
  killed = false
  readonly marks: RemoteFlags
  /** The lanes (one-way message queues) from this node's threads to its networking thread, by thread number. */
  readonly #lanes: SimLane[] = []
  readonly #notices = new SimNotices(thread => this.#lanes[thread]!.size === 0)
  readonly #stops: SharedArrayBuffer
  readonly #replaced = new SharedArrayBuffer(4)
  #busyUntil = 0
  #nextPollAt = Infinity

  constructor(world: World) {
    this.world = world
    this.marks = new RemoteFlags(new SharedArrayBuffer(world.places.capacity))
    this.#stops = new SharedArrayBuffer(world.places.capacity * 4)
    const { places: texts, protocols, methods, node, shapes } = world
    const places = new ThreadIds({ id: node!.id, places: texts })
    const now = (): number => world.threads[0]!.now()
    const names = wireNames(places, protocols, now)
    const codec = new CheckedCodec(new SharedTable(shapes.memory), systemSerializers, undefined, names)
    this.hub = new Hub({
      lanes: this,
      places,
      tables: { places: texts, protocols, methods },
      codec,
      stops: this.#stops,
      isFull: thread => {
        const isFull = world.threads[0]!.budget.mustPauseRemoteSendsTo(thread)
        if (isFull && this.#nextPollAt === Infinity) this.#nextPollAt = world.now + POLL_INTERVAL_MS
        return isFull
      },
      replaced: this.#replaced,
      paths: thread => {
        const { pathMemory } = world.threads[thread]!
        return pathMemory && new PathMemory(pathMemory)
      },
      marks: this.marks,
      now,
      // A healthy thread can take one latency to receive a frame, and pause for another.
      blockedAfterMs: Math.max(MIN_STALL_TIMEOUT_MS, 2 * world.latency),
    })
    world.hub = this
    for (const thread of world.threads) this.connect(thread)
  }

  /** Connects a thread to this hub (its node's networking thread), with a message queue in each direction. */
  connect(thread: SimThread): void {
    const lane = (this.#lanes[thread.thread] = this.world.lane(thread.budget))
    const post = (bytes: Uint8Array, length: number, system: boolean, kept: boolean): boolean =>
      lane.post(bytes, length, system, this.#arrivalTime(), kept)
    thread.join(
      this.world.lane(),
      new RemoteLanes(post, thread.codec, this.#stops, this.world.transit, thread.budget),
      {
        post: (bytes, length, system) => void post(bytes, length, system, true),
        publish() {
          lane.publish()
          return true
        },
      },
    )
  }
  /** True if another node holds the name registry. */
  get isReplaced(): boolean {
    return new Int32Array(this.#replaced)[0] === 1
  }
  #arrivalTime(): number {
    return this.world.now + this.world.random.delay(this.world.latency)
  }

  // ── as lanes ──────────────────────────────────────────────────────────────────────────────────────────────────

  get lives(): number {
    return this.world.threads.length
  }
  gone(thread: number): boolean {
    return this.world.threads[thread]!.gone
  }
  post(to: number, bytes: Uint8Array, length: number, system: boolean): boolean {
    if (this.gone(to)) return false
    return this.world.threads[to]!.fromHub!.post(bytes, length, system, this.#arrivalTime(), true)
  }
  barrier(to: number): void {
    this.world.threads[to]!.fromHub!.barrier()
  }
  backlog(to: number): { messages: number; bytes: number } {
    const { size } = this.world.threads[to]!.fromHub!
    const bytes = size * BACKLOG_FACTOR
    if (size > 0 && this.#nextPollAt === Infinity) this.#nextPollAt = this.world.now + POLL_INTERVAL_MS
    return { messages: size, bytes: bytes * MAX_FRAMES_PER_STEP }
  }
  unread(to: number): number | undefined {
    const { size, taken } = this.world.threads[to]!.fromHub!
    return size > 0 ? taken : undefined
  }
  reclaim(thread: number, report: Parameters<HubLanes['reclaim']>[1]): number {
    for (const { bytes, words } of this.world.threads[thread]!.fromHub!.takeAll()) {
      report(bytes, words, 0, bytes.length, thread)
    }
    return 0
  }

  // ── as a stepper ──────────────────────────────────────────────────────────────────────────────────────────────

  get next(): number {
    if (this.killed) return Infinity
    let next = Math.min(this.#notices.next, this.#nextPollAt)
    for (const lane of this.#lanes) next = Math.min(next, lane.next)
    return Math.max(next, this.#busyUntil)
  }
  step(): void {
    const { random, now } = this.world
    const due = this.#due(now)
    due[random.below(due.length)]!()
    this.#settle()
    this.#busyUntil = now + MIN_STEP_MS
  }
  /** Notifies this hub (a node's networking thread) that another node is down or has left. */
  end(id: string, why: string, hasLeft: boolean): void {
    this.hub.end(id, why, hasLeft)
    this.#settle()
  }
  #settle(): void {
    this.hub.flush()
    if (this.hub.isWaiting && this.#nextPollAt === Infinity) this.#nextPollAt = this.world.now + POLL_INTERVAL_MS
  }
  #due(now: number): (() => void)[] {
    const due: (() => void)[] = []
    this.#lanes.forEach((lane, from) => {
      if (lane.next <= now) due.push(() => this.#read(lane, from))
    })
    for (const thread of this.#notices.gone(now)) due.push(() => this.#notice(thread))
    for (const { lost, replacement } of this.#notices.replacements(now))
      due.push(() => this.#noticeReplacement(lost, replacement))
    if (this.#nextPollAt <= now) due.push(() => this.#poll())
    return due
  }
  #poll(): void {
    this.#nextPollAt = Infinity
    const { isMainBlocked } = this.hub
    this.hub.poll()
    if (this.hub.isMainBlocked !== isMainBlocked) this.onChange()
  }
  #read(lane: SimLane, from: number): void {
    const { trace, random, now } = this.world
    for (let left = 1 + random.below(MAX_FRAMES_PER_STEP); left > 0; left--) {
      const frame = lane.take(now)
      if (frame === undefined) return
      trace.step(STEP_READ, from, now)
      this.hub.receive(frame.bytes, frame.words, 0, frame.bytes.length, from)
    }
  }

  // ── threads that are gone ─────────────────────────────────────────────────────────────────────────────────────

  /**
   * Handles the end of a thread. If it crashed, a random number of the last messages that it sent are dropped, as if
   * they had not been flushed.
   */
  ended({ thread }: SimThread, how: 'ended' | 'lost'): void {
    const { random } = this.world
    const lane = this.#lanes[thread]!
    if (how === 'lost') lane.cut(random.below(lane.size + 1) + random.below(2) * lane.size)
    this.#notices.goneAt(thread, this.#arrivalTime())
  }
  follow(lost: number, replacement: number): void {
    this.#notices.replacedAt(lost, replacement, this.#arrivalTime())
  }
  #notice(thread: number): void {
    const { trace, now, threads } = this.world
    trace.step(STEP_NOTICE, thread, now)
    this.#notices.noticed(thread)
    this.onGone?.(thread, threads[thread]!.state === 'ended' ? 'ended' : 'lost')
  }
  #noticeReplacement(lost: number, replacement: number): void {
    this.world.trace.step(STEP_NOTICE, lost, this.world.now)
    this.#notices.replacementNoticed(lost)
    this.onReplacement?.(lost, replacement)
    this.onThread()
  }
}
