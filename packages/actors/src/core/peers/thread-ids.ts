// Identifies the threads of all nodes: by number within this process, and by text between processes.
//
//   number   below FIRST_REMOTE_THREAD: a thread of this process; otherwise an index into a shared table
//   text     `name~incarnation/thread`: the same everywhere; `name~incarnation` is the node's id
//
// Invariants:
// - Within a process, texts and numbers correspond one to one. A remote number is reused only after its node has
//   ended, and nothing refers to it (core/thread/forgetting.ts).
// - Each run of a node has its own incarnation, so a message for an earlier run is never mistaken for one for this run.
import { InvalidCall, describeValue, NodeLost, SystemClosed } from '../errors.ts'
import { FIRST_REMOTE_THREAD, type LocalNode } from '../platform.ts'
import type { PeersThread } from './thread.ts'

/** The number of remote threads that a process can identify at a time. A frame has no room for larger numbers. */
export const MAX_REMOTE_THREADS = 65_536 - FIRST_REMOTE_THREAD
/** The pseudo thread id of the hub, which connects a process to other nodes. It hosts no actors. */
export const HUB = FIRST_REMOTE_THREAD - 1

/** The pseudo thread id that means "no replacement". */
export const NOBODY = -1

/** A garbage collection is forced when the pins that wait for one have grown by this share of the table. */
const UNCOLLECTED_SHARE = 1 / 64

/** The id of a remote thread keeps its meaning for as long as this object is reachable. */
export interface ThreadPin {
  readonly thread: number
}

export class ThreadIds {
  /** This node's identity; undefined if the process is not a cluster node. */
  readonly #self: LocalNode | undefined
  readonly #texts = new Map<number, string>()
  readonly #numbers = new Map<string, number>()
  /** The pins that are in recent use. Hot paths look here before they call `pin`. */
  readonly pins = new Map<number, ThreadPin>()
  /** The pins of ended nodes, which only their users keep alive. */
  readonly #weakPins = new Map<number, WeakRef<ThreadPin>>()
  /** The least number of weak pins since the last forced garbage collection. */
  #survivingPins = 0

  constructor(self: LocalNode | undefined) {
    this.#self = self
  }

  /** This node's id; empty if the process is not a cluster node. */
  get self(): string {
    return this.#self?.id ?? ''
  }

  /** This node's failure zone; empty if it has none. */
  get zone(): string {
    return this.#self?.zone ?? ''
  }

  /** Returns the cluster-wide form of a thread id: `name~incarnation/thread`. */
  text(thread: number): string {
    const known = this.#texts.get(thread)
    if (known !== undefined) return known
    const text =
      thread >= FIRST_REMOTE_THREAD
        ? this.#self!.places.text(thread - FIRST_REMOTE_THREAD)
        : this.#self
          ? `${this.self}/${thread}`
          : `${thread}`
    this.#texts.set(thread, text)
    this.#numbers.set(text, thread)
    return text
  }
  /**
   * Converts a validated `name~incarnation/thread` to this process's number for that thread. Throws InvalidCall if the
   * table of ids is full.
   */
  number(text: string): number {
    const known = this.#numbers.get(text)
    if (known !== undefined && (known < FIRST_REMOTE_THREAD || this.#self!.places.use(known - FIRST_REMOTE_THREAD)))
      return known
    const at = text.lastIndexOf('/')
    if (text.slice(0, at) === this.self) return Number(text.slice(at + 1))
    const { places } = this.#self!
    const index = places.intern(text)
    if (index < 0)
      throw new InvalidCall(
        `this node knows ${places.capacity} threads of other nodes, and can tell no more apart: restart it`,
      )
    this.text(FIRST_REMOTE_THREAD + index) // fills both caches
    return FIRST_REMOTE_THREAD + index
  }
  /** Returns the id of a thread's node. */
  node(thread: number): string {
    return thread < FIRST_REMOTE_THREAD ? this.self : this.text(thread).slice(0, this.text(thread).lastIndexOf('/'))
  }
  /** Returns the main thread of a thread's node. */
  mainOf(thread: number): number {
    return thread < FIRST_REMOTE_THREAD ? 0 : this.number(`${this.node(thread)}/0`)
  }
  isMain(thread: number): boolean {
    return thread < FIRST_REMOTE_THREAD ? thread === 0 : this.text(thread).endsWith('/0')
  }
  /** Lists the threads of another node that have ids in this process. */
  of(id: string): readonly number[] {
    return this.#self!.places.of(id).map(index => FIRST_REMOTE_THREAD + index)
  }
  /** Converts a thread id to the form that users see: a thread number, and a node name if it is remote. */
  place(thread: number): { thread: number; node?: string } {
    if (thread < FIRST_REMOTE_THREAD) return { thread }
    return { node: nameOf(this.node(thread)), thread: Number(this.text(thread).slice(this.node(thread).length + 1)) }
  }
  /** Describes a thread for an error message. */
  describe(thread: number): string {
    const place = this.place(thread)
    return `thread ${place.thread}${place.node === undefined ? '' : ` of node ${place.node}`}`
  }

  // ── the reuse of remote ids ───────────────────────────────────────────────────────────────────────────────────

  pin(thread: number): ThreadPin {
    const pin = this.pins.get(thread) ?? this.#weakPins.get(thread)?.deref() ?? { thread }
    this.#weakPins.delete(thread)
    this.pins.set(thread, pin)
    this.#self?.places.use(thread - FIRST_REMOTE_THREAD)
    return pin
  }
  /** Leaves the pins of these threads to the garbage collector. Returns true until it has taken them all. */
  isPinned(threads: readonly number[]): boolean {
    for (const thread of threads) {
      const pin = this.pins.get(thread)
      if (pin !== undefined) this.#weakPins.set(thread, new WeakRef(pin))
      else if (this.#weakPins.get(thread)?.deref() === undefined) this.#weakPins.delete(thread)
      this.pins.delete(thread)
    }
    return threads.some(thread => this.#weakPins.has(thread))
  }
  /** True, once, if many pins wait for a full garbage collection. A quiet thread may have none for months. */
  takeCollectionDue(): boolean {
    const { size } = this.#weakPins
    const isDue = size - this.#survivingPins >= this.#self!.places.capacity * UNCOLLECTED_SHARE
    if (isDue || size < this.#survivingPins) this.#survivingPins = size
    return isDue
  }
  keep(threads: readonly number[]): void {
    for (const thread of threads) this.#self!.places.use(thread - FIRST_REMOTE_THREAD)
  }
  haveExpired(threads: readonly number[]): boolean {
    return threads.every(thread => this.#self!.places.isExpired(thread - FIRST_REMOTE_THREAD))
  }
  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) {
      this.#numbers.delete(this.#texts.get(thread) ?? '')
      this.#texts.delete(thread)
    }
  }
}

/** Returns the name part of a node id. */
export function nameOf(id: string): string {
  return id.slice(0, id.lastIndexOf('~'))
}

// ── places that users specify ────────────────────────────────────────────────────────────────────────────────
// A place is a thread of this node, another node, or a thread of another node.
//
// Invariant: an accepted thread number names a thread that has existed, and resolves to its current replacement.
export type ThreadLocation =
  | { readonly thread: number }
  | { readonly node: string; readonly thread?: number | undefined }

/** True if the place names a node. Unlike threads, nodes can come and go at any time. */
export function isOnNode(place: ThreadLocation): boolean {
  return typeof place === 'object' && place !== null && 'node' in place
}
/** Converts an internal thread id to the `n` of `thread(n)`, which a thread shares with its replacements. */
export function logicalThreadOf({ platform }: Pick<PeersThread, 'platform'>, id: number): number {
  for (let n = 0; id >= platform.threads && n < platform.threads; n++)
    if (platform.current(n) === platform.current(id)) return n
  return id
}
/** Resolves a place to its current thread id. Throws InvalidCall, which names `call`, if there is no such place. */
export function threadOf(core: PeersThread, place: ThreadLocation, call: string): number {
  if (typeof place !== 'object' || place === null || !('thread' in place || 'node' in place)) {
    throw new InvalidCall(`${call}: ${describeValue(place)} is not a place; pass thread(n) or node(name)`)
  }
  const { thread } = place
  const name = 'node' in place ? place.node : undefined
  if (name !== undefined && name !== nameOf(core.threadIds.self)) return core.nodes.threadOf(name, thread, call)
  if (name !== undefined && thread === undefined) return core.platform.chooseThread()
  const { threads } = core.platform
  const current = Number.isInteger(thread) ? core.platform.current(thread!) : -1
  if (current >= 0) return current
  throw new InvalidCall(
    `${call}: there is no thread ${describeValue(thread)}; this system has threads 0 to ${threads - 1}`,
  )
}

// ── admission of new actors ──────────────────────────────────────────────────────────────────────────────────
// No actor may start on this thread once the system is closing, or its node is leaving.
//
// Invariant: actors on a leaving node keep running, and may spawn there, until all of them have moved.
/** Throws SystemClosed or NodeLost unless thread `by` may start an actor on this thread. */
export function checkOpen(core: PeersThread, call: string, by: number = core.platform.thread): void {
  if (core.phase.isStoppingAll) throw new SystemClosed(`${call}: the system is closed`)
  if (core.phase.isRetired && by === core.platform.thread)
    throw new SystemClosed(`${call}: this node has left the cluster`)
  if (refusesFrom(core, by)) throw new NodeLost(`${call}: node ${nameOf(core.threadIds.self)} leaves the cluster`)
}
/** True if spawns and moves from `thread` are refused, because it is remote and this node is leaving. */
export function refusesFrom(core: PeersThread, thread: number): boolean {
  return core.phase.isLeaving && thread >= FIRST_REMOTE_THREAD
}
