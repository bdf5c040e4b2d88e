// Where actors can be: the threads of this node and of others, as hosts need to know it that place actors of their own;
// and who wants to hear when that changes.
//
// Invariants: a change can be seen in `all` when it is told; what is only a matter of load is no change. An actor that
// moves is told no more: it asks its new thread.
import type { NodeState } from './node-settings.ts'
import { nameOf } from './places.ts'
import { KEYED_CALLS, RELEASE } from './release.ts'
import type { PeersThread } from './thread.ts'

/** A node with its threads that take actors. */
export interface Site {
  /** `name~incarnation`; empty for a process that is no node. */
  readonly id: string
  /** As `node(name)` takes it; empty likewise. */
  readonly name: string
  readonly state: NodeState
  /** What it may fail together with; empty where nothing is said. */
  readonly zone: string
  /** Whether it is the one that asks. */
  readonly self: boolean
  readonly threads: readonly number[]
  /** Another number, once its program knows other behaviors than before. */
  readonly version: number
  /** Of its Troupe: what it can do grows with the number. 0 where that is not known yet. */
  readonly release: number
  /** Whether its main thread is blocked, as its hub last reported. Always false for the node that asks. */
  readonly blocked: boolean
}

/** An actor that wants to hear of changes. */
interface Watcher {
  readonly status: string
  notify(method: number, args: unknown[]): void
}

export class Sites {
  readonly #core: PeersThread
  /** Which of its handlers to call. */
  readonly #watching = new Map<Watcher, number>()
  #shown = ''
  /** Whether a node was there, at the last change, that does not know keys of calls; and when one was there last. */
  #hasEarlier = false
  #earlierAt = -Infinity

  constructor(core: PeersThread) {
    this.#core = core
  }

  /** This one first; without those that are gone. */
  get all(): Site[] {
    const { nodes, places } = this.#core
    const others = nodes.others.map(({ id, state, threads, behaviors, zone = '', release, computes }) => {
      const numbers = threads.map(([thread]) => thread).toSorted((a, b) => a - b)
      const name = nameOf(id)
      return {
        id,
        name,
        state,
        zone,
        self: false,
        threads: numbers,
        version: behaviors.length,
        release,
        blocked: computes === true,
      }
    })
    const { self, zone } = places
    const own = { id: self, name: nameOf(self), zone, threads: this.#own, release: RELEASE.number }
    return [{ ...own, state: 'up', self: true, version: 0, blocked: false }, ...others]
  }
  /** Thread 0 takes actors only where it is alone. */
  get #own(): number[] {
    const { platform } = this.#core
    return platform.threads === 1 ? [0] : Array.from({ length: platform.threads - 1 }, (_, line) => line + 1)
  }

  /** ms since a node was there that does not know keys of calls, as far as this thread has heard; 0 while one is. */
  get keyedFor(): number {
    this.#look()
    return this.#hasEarlier ? 0 : this.#core.platform.now() - this.#earlierAt
  }
  #look(): void {
    const hadEarlier = this.#hasEarlier
    // one whose release is not known yet has only just come
    this.#hasEarlier = this.#core.nodes.others.some(({ release }) => release > 0 && release < KEYED_CALLS)
    if (hadEarlier || this.#hasEarlier) this.#earlierAt = this.#core.platform.now()
  }

  watch(cell: Watcher, method: number): void {
    this.#watching.set(cell, method)
    if (this.#shown === '') this.#shown = JSON.stringify(this.all)
  }
  /** Something may have changed. */
  changed(): void {
    this.#look()
    if (this.#watching.size === 0) return
    const shown = JSON.stringify(this.all)
    if (shown === this.#shown) return
    this.#shown = shown
    for (const [cell, method] of this.#watching) {
      if (cell.status === 'moved' || cell.status === 'stopped') this.#watching.delete(cell)
      else cell.notify(method, [])
    }
  }
}
