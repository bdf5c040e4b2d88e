// How threads of all nodes are called: by numbers within this process, by texts between processes, in words for people.
//
//   number   below FIRST_FAR: one of this process's threads; above: position in a table of texts that its threads share
//   text     `name~incarnation/thread`: the same everywhere; `name~incarnation` is the node's id
//
// Invariants: a text has one number in a process, for ever, and no other text has it; a life of a node's process has an
// incarnation of its own, so what was sent to an earlier one can never be taken for this one's.
import { InvalidCall, inWords, NodeLost, SystemClosed } from '../errors.ts'
import { FIRST_FAR, type NodeIdentity } from '../platform.ts'
import type { PeersThread } from './thread.ts'

/** So many threads of other nodes a process can tell apart in its life: a frame has room for no more numbers. */
export const MOST_FAR = 65_536 - FIRST_FAR
/** Instead of a thread: the one through which a process speaks with others; no actors live there. */
export const HUB = FIRST_FAR - 1

/** Instead of a thread that stands in for another one. */
export const NOBODY = -1

export class Places {
  /** Undefined in a process that is no node. */
  readonly #self: NodeIdentity | undefined
  readonly #texts = new Map<number, string>()
  /** By node: the numbers of its threads, of the first so many of the table. */
  readonly #nodes = new Map<string, number[]>()
  #indexed = 0

  constructor(self: NodeIdentity | undefined) {
    this.#self = self
  }

  /** This node's id; empty where it is none. */
  get self(): string {
    return this.#self?.id ?? ''
  }

  /** What it may fail together with; empty where nothing is said. */
  get zone(): string {
    return this.#self?.zone ?? ''
  }

  /** What a thread is called everywhere. */
  text(thread: number): string {
    const known = this.#texts.get(thread)
    if (known !== undefined) return known
    const text =
      thread >= FIRST_FAR
        ? this.#self!.places.text(thread - FIRST_FAR)
        : this.#self
          ? `${this.self}/${thread}`
          : `${thread}`
    this.#texts.set(thread, text)
    return text
  }
  /**
   * The number of a text that another process has sent; it is checked. Throws InvalidCall where there is no room for
   * more.
   */
  number(text: string): number {
    const at = text.lastIndexOf('/')
    if (text.slice(0, at) === this.self) return Number(text.slice(at + 1))
    const far = this.#intern(text)
    if (far < MOST_FAR) return FIRST_FAR + far
    throw new InvalidCall(
      `this node has met ${MOST_FAR} threads of other nodes, and can tell no more apart: restart it`,
    )
  }
  #intern(text: string): number {
    try {
      return this.#self!.places.intern(text)
    } catch {
      return MOST_FAR // the table is full
    }
  }
  /** The id of the node that a thread is of. */
  node(thread: number): string {
    return thread < FIRST_FAR ? this.self : this.text(thread).slice(0, this.text(thread).lastIndexOf('/'))
  }
  /** The main thread of the node that a thread is of. */
  mainOf(thread: number): number {
    return thread < FIRST_FAR ? 0 : this.number(`${this.node(thread)}/0`)
  }
  isMain(thread: number): boolean {
    return thread < FIRST_FAR ? thread === 0 : this.text(thread).endsWith('/0')
  }
  /** The threads of another node that have numbers here. */
  of(id: string): readonly number[] {
    const { places } = this.#self!
    for (const { length } = places; this.#indexed < length; this.#indexed++) {
      const text = places.text(this.#indexed)
      const node = text.slice(0, text.lastIndexOf('/'))
      const threads = this.#nodes.get(node)
      if (threads === undefined) this.#nodes.set(node, [FIRST_FAR + this.#indexed])
      else threads.push(FIRST_FAR + this.#indexed)
    }
    return this.#nodes.get(id) ?? []
  }
  /** As users say it. */
  place(thread: number): { thread: number; node?: string } {
    if (thread < FIRST_FAR) return { thread }
    return { node: nameOf(this.node(thread)), thread: Number(this.text(thread).slice(this.node(thread).length + 1)) }
  }
  /** For an error. */
  words(thread: number): string {
    const place = this.place(thread)
    return `thread ${place.thread}${place.node === undefined ? '' : ` of node ${place.node}`}`
  }
}

/** The name in a node's id. */
export function nameOf(id: string): string {
  return id.slice(0, id.lastIndexOf('~'))
}

// ── what users mean by one ───────────────────────────────────────────────────────────────────────────────────
// What a user means by a place: a thread of this node, another node, or a thread of that.
//
// Invariant: a number that is accepted names a thread that there has been; it means who has taken its place since.
export type Place = { readonly thread: number } | { readonly node: string; readonly thread?: number | undefined }

/** Whether a node is named: which there are changes by itself. */
export function isOnNode(place: Place): boolean {
  return typeof place === 'object' && place !== null && 'node' in place
}
/**
 * The number of the thread that is there now; throws InvalidCall where there is none of it. `call` names what was
 * called.
 */
export function threadOf(core: PeersThread, place: Place, call: string): number {
  if (typeof place !== 'object' || place === null || !('thread' in place || 'node' in place)) {
    throw new InvalidCall(`${call}: ${inWords(place)} is not a place; pass thread(n) or node(name)`)
  }
  const { thread } = place
  const name = 'node' in place ? place.node : undefined
  if (name !== undefined && name !== nameOf(core.places.self)) return core.nodes.threadOf(name, thread, call)
  if (name !== undefined && thread === undefined) return core.platform.place()
  const { threads } = core.platform
  const current = Number.isInteger(thread) ? core.platform.current(thread!) : -1
  if (current >= 0) return current
  throw new InvalidCall(`${call}: there is no thread ${inWords(thread)}; this system has threads 0 to ${threads - 1}`)
}

// ── whether anybody may begin here ───────────────────────────────────────────────────────────────────────────
// Whether something may begin on this thread: not once the system closes, or its node leaves.
//
// Invariant: what lives on a node that leaves may go on as before, and begin others there, until all of them have
// moved.
/** Whether an actor may begin here, for a thread that wants it. Throws SystemClosed or NodeLost. */
export function checkOpen(core: PeersThread, call: string, by: number = core.platform.thread): void {
  if (core.closing) throw new SystemClosed(`${call}: the system is closed`)
  if (core.retired && by === core.platform.thread) throw new SystemClosed(`${call}: this node has left the cluster`)
  if (refusesFrom(core, by)) throw new NodeLost(`${call}: node ${nameOf(core.places.self)} leaves the cluster`)
}
/** Whether something that wants to come here from another node is refused. */
export function refusesFrom(core: PeersThread, thread: number): boolean {
  return core.leaving && thread >= FIRST_FAR
}
