// How a node is emptied, so that its process can end: its actors go to the other nodes, in turn.
//
// Invariants: an actor goes only to a node that is up and has its behavior, of the same version where there is one; it
// stays only when all of them have refused it. What cannot move stays alive here, and is named with the reason. What
// belongs to this node stays, too, and is not left behind. What begins here meanwhile goes, too: it is over when
// nothing is left but what cannot move, or when the time is.
import { source, type Source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { type ActorId, MoveFailed, words } from '../errors.ts'
import { isGateway } from '../groups/groups.ts'
import { moveAway } from '../moving/evacuation.ts'
import { nameOf } from '../peers/places.ts'
import { before } from './deadline.ts'
import type { ClusterThread } from './thread.ts'

/** ms between two looks at what is left. */
const PAUSE = 5
/** ms after which a thread has heard of a node that its program knows. */
const HEARD = 100
/** How long after the deadline a committed move may still be confirmed. */
const COMMIT_GRACE_MS = 1_000

/** An actor that could not leave. */
export interface Left {
  readonly actor: ActorId
  readonly why: string
}

/** `busy`: something was there, or passed, beside what stays. */
export type Emptied = [moved: number, left: Left[], busy: boolean]

export class Drain {
  readonly #core: ClusterThread
  /** By the common clock. */
  readonly #begun: number
  readonly #until: number
  /** Why those stay that will never move. */
  readonly #staying = new Map<Cell, string>()
  /** Why the code of a node does not take an actor, by the node. */
  readonly #refusals = new Map<Cell, Map<string, string>>()
  #moved = 0
  readonly #seen = new Set<Cell>()
  /** Whether an actor was on its way to or from here. */
  #passing = false
  #turn = 0

  /** `last`: nothing may begin on this thread from now on. */
  constructor(core: ClusterThread, until: number, last: boolean) {
    this.#core = core
    core.leaving = true
    core.retired = last
    this.#until = until
    this.#begun = core.platform.now()
  }

  /** All that should go, and those of them that cannot. */
  get #guests(): Cell[] {
    return [...this.#core.directory].filter(cell => !isGateway(cell) && cell.extra?.resident !== true)
  }

  /** Resolves when all have gone that can. */
  async run(): Promise<Emptied> {
    const { handoffs, platform } = this.#core
    for (;;) {
      const here = this.#guests.filter(cell => !this.#staying.has(cell))
      const moving = handoffs.departures.leaving.length + handoffs.arrivals.size
      if (platform.now() > this.#until) break
      for (const cell of here) this.#seen.add(cell)
      if (moving > 0) this.#passing = true
      // what was piped here is told from here, wherever its actor is by now
      if (here.length === 0 && moving === 0 && this.#core.piping === 0) {
        // what it has sent to others of this node, spawns among it, is there when this ends
        await Promise.all(this.#core.others().map(thread => handoffs.senders.flushed(thread)))
        if (this.#guests.every(cell => this.#staying.has(cell))) break
      }
      // A move that is committed has no deadline, and its target may be blocked.
      await before(this.#core, this.#until + COMMIT_GRACE_MS, this.#moveAll(here))
      await this.#core.sleep(PAUSE)
    }
    return [
      this.#moved,
      this.#guests.map(cell => this.#left(cell)),
      this.#passing || this.#seen.size > this.#staying.size,
    ]
  }
  #left(cell: Cell): Left {
    return {
      actor: cell.address.id,
      why: this.#staying.get(cell) ?? 'its handler or its move did not end in time, or no other node was up',
    }
  }

  async #moveAll(cells: readonly Cell[]): Promise<void> {
    const { moved, refused } = await moveAway(this.#core, cells, cell => this.#target(cell), this.#until)
    this.#moved += moved
    for (const { cell, to, error } of refused) {
      const isItsCode = error instanceof MoveFailed && (error.why === 'behavior' || error.why === 'upgrade')
      if (cell.status !== 'running') continue
      if (!isItsCode) this.#staying.set(cell, words(error))
      else this.#refusals.set(cell, new Map(this.#refusals.get(cell)).set(this.#core.places.node(to), words(error)))
    }
  }
  /** The next node's turn, of those that can have it. */
  #target(cell: Cell): number | undefined {
    const { nodes, platform } = this.#core
    if (cell.extra?.run !== undefined) {
      this.#staying.set(cell, 'a goroutine stays on its thread')
      return undefined
    }
    const up = nodes.others.filter(({ state }) => state === 'up')
    if (up.length === 0) {
      // one that is suspect, or joins, may be up in time
      const hopeless = nodes.others.every(({ state }) => state === 'leaving') && platform.now() > this.#begun + HEARD
      if (hopeless) this.#staying.set(cell, 'no other node is up')
      return undefined
    }
    const { behavior, protocol } = cell.loaded!
    const name = `${baseName(behavior[source])}@`
    const refusals = this.#refusals.get(cell)
    const capable = up.filter(one => !refusals?.has(one.id) && one.behaviors.some(known => known.startsWith(name)))
    if (capable.length === 0) {
      const why = [...(refusals?.values() ?? [])].join('; ') || `no other node has the behavior '${protocol.name}'`
      this.#staying.set(cell, why)
      return undefined
    }
    const responsive = capable.filter(({ computes, threads }) => computes !== true || threads[0]?.[0] !== 0)
    const able = responsive.length > 0 ? responsive : capable
    const same = able.filter(({ behaviors }) => behaviors.includes(`${name}${behavior.version}`))
    const best = same.length > 0 ? same : able
    return nodes.threadOf(nameOf(best[this.#turn++ % best.length]!.id), undefined, 'drain')
  }
}

function baseName(from: Source): string {
  return 'inner' in from ? baseName(from.inner) : from.name
}
