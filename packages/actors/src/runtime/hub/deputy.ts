// Speaks for threads of this process that stand still, where all others wait for them.
//
// When a node is down, what was there is over only once each thread of each other node has said that it has heard of
// that: an actor may have gone there last (core/cluster/node-down.ts). A thread that computes says nothing, for as long
// as it computes, and the whole cluster would wait for it. But the hub sees each actor that comes to this process.
// Where none has ever come from that node, or had been spawned there, no thread here has anything to tell that others
// do not know, and the hub says so in its name.
//
// Invariants: it speaks for a thread only when that has left something unread for `patience` ms, and only of nodes from
// which this process has had no actor. The thread says the same once it goes on, which changes nothing.
import type { Places } from '../../core/peers/places.ts'
import type { CallName } from '../../core/thread/actor-calls.ts'
import { threadNumbers } from '../../core/values/local-numbers.ts'

export interface DeputyParts {
  readonly places: Places
  readonly lanes: {
    readonly lives: number
    gone(thread: number): boolean
    /** How far it has read, where it has yet to take something. */
    unread(thread: number): number | undefined
  }
  now(): number
  /** Whether an actor of a node has come here by a path, which the hub does not see. */
  came(id: string): boolean
  /** Makes a call to all threads of all nodes in the name of a thread here. */
  say(as: number, operation: CallName, args: unknown): void
}

export class Deputy {
  readonly #parts: DeputyParts
  readonly #patience: number
  /** Nodes of which actors have come here, or may have. */
  readonly #met = new Set<string>()
  /** By node that is down: which threads have not been seen to take in what was sent to them, and since when. */
  readonly #silent = new Map<string, { threads: Set<number>; since: number }>()

  constructor(parts: DeputyParts, patience: number) {
    this.#parts = parts
    this.#patience = patience
  }

  /** An actor is about to come here from a thread of another node; it was spawned at `home`. */
  offered(from: number, home: number): void {
    const { places } = this.#parts
    this.#met.add(places.node(from)).add(places.node(home))
  }
  /** Others are about to stand in for its threads: who does, each thread here knows and has to tell. */
  leaves(id: string): void {
    this.#met.add(id)
  }
  /** All threads here have been told that a node is down. */
  told(id: string): void {
    this.#silent.set(id, { threads: new Set(this.#living()), since: this.#parts.now() })
  }
  get isWaiting(): boolean {
    return this.#silent.size > 0
  }
  /** To be called all the time. */
  look(): void {
    const { lanes, now, say, came } = this.#parts
    for (const [id, { threads, since }] of this.#silent) {
      if (this.#met.has(id) || came(id)) threads.clear()
      const isLate = now() - since >= this.#patience
      for (const thread of threads) {
        if (!isLate && !lanes.gone(thread) && lanes.unread(thread) !== undefined) continue
        threads.delete(thread)
        if (lanes.gone(thread) || lanes.unread(thread) === undefined) continue
        const others = this.#living().filter(other => other !== thread)
        say(thread, 'downHeard', [id, threadNumbers(others), [], []])
      }
      if (threads.size === 0) this.#silent.delete(id)
    }
  }
  #living(): number[] {
    const { lanes } = this.#parts
    return Array.from({ length: lanes.lives }, (_, thread) => thread).filter(thread => !lanes.gone(thread))
  }
}
