// Identifies the threads of all nodes: by number within this process, and by text between processes.
//
//   number   below FIRST_REMOTE_THREAD: a thread of this process; otherwise an index into a shared table
//   text     `name~incarnation/thread`: the same everywhere; `name~incarnation` is the node's id
//
// Invariants:
// - Within a process, texts and numbers correspond one to one, for ever.
// - Each run of a node has its own incarnation, so a message for an earlier run is never mistaken for one for this run.
import { InvalidCall, describeValue, NodeLost, SystemClosed } from '../errors.ts'
import { FIRST_REMOTE_THREAD, type LocalNode } from '../platform.ts'
import type { PeersThread } from './thread.ts'

/** The number of remote threads that a process can identify in its lifetime. A frame has no room for larger numbers. */
export const MAX_REMOTE_THREADS = 65_536 - FIRST_REMOTE_THREAD
/** The pseudo thread id of the hub, which connects a process to other nodes. It hosts no actors. */
export const HUB = FIRST_REMOTE_THREAD - 1

/** The pseudo thread id that means "no replacement". */
export const NOBODY = -1

export class ThreadIds {
  /** This node's identity; undefined if the process is not a cluster node. */
  readonly #self: LocalNode | undefined
  readonly #texts = new Map<number, string>()
  /**
   * By node id: this process's numbers for the node's threads. It caches the first `#indexed` entries of the shared
   * table of remote thread ids.
   */
  readonly #nodes = new Map<string, number[]>()
  #indexed = 0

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
    return text
  }
  /**
   * Converts a validated `name~incarnation/thread` to this process's number for that thread. Throws InvalidCall if the
   * table of ids is full.
   */
  number(text: string): number {
    const at = text.lastIndexOf('/')
    if (text.slice(0, at) === this.self) return Number(text.slice(at + 1))
    const index = this.#intern(text)
    if (index < MAX_REMOTE_THREADS) return FIRST_REMOTE_THREAD + index
    throw new InvalidCall(
      `this node has met ${MAX_REMOTE_THREADS} threads of other nodes, and can tell no more apart: restart it`,
    )
  }
  #intern(text: string): number {
    try {
      return this.#self!.places.intern(text)
    } catch {
      return MAX_REMOTE_THREADS // the table is full
    }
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
    const { places } = this.#self!
    for (const { length } = places; this.#indexed < length; this.#indexed++) {
      const text = places.text(this.#indexed)
      const node = text.slice(0, text.lastIndexOf('/'))
      const threads = this.#nodes.get(node)
      if (threads === undefined) this.#nodes.set(node, [FIRST_REMOTE_THREAD + this.#indexed])
      else threads.push(FIRST_REMOTE_THREAD + this.#indexed)
    }
    return this.#nodes.get(id) ?? []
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
