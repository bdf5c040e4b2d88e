// A node that is down, as those that go on tell each other. What went by way of a thread that had not heard of it may be
// lost there, and others may know better where an actor has gone that was there last. So each thread says to all others
// when it has heard, or, while it computes, its hub does (runtime/hub/deputy.ts). What it has passed on has been read by
// then; what it passes on later comes back. An actor that was spawned on the lost node, and has moved on, is an orphan,
// as nobody can ask its origin any more: each thread says first which orphans it has, and all others keep that in mind.
//
// Invariants: what was on a lost node is over here only when all have said so, also those out of reach, as the actor may
// have gone there last. What may have been lost by way of another thread is sent again once that one has said so. Nodes
// that are lost together are over together, as one may have known the orphans of another.
import { FIRST_FAR } from '../platform.ts'
import { MOVED } from '../frames/move-frame.ts'
import { whereabouts } from '../failover/revival.ts'
import { HUB, NOBODY } from '../peers/places.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

export class NodeLosses {
  readonly #core: ClusterThread
  /** By node that is down: who has not said yet that it has heard of it. */
  readonly #waiting = new Map<string, Set<number>>()
  /** By node: who has said that it has heard of it, maybe before this thread. */
  readonly #said = new Map<string, Set<number>>()
  /** By thread of a node that has left: who stands in for it, as others say. */
  readonly #standIns = new Map<number, number>()
  /** Words that are to come back: behind what was sent to which node. */
  readonly #back = new Map<number, string>()
  #bounces = 0

  constructor(core: ClusterThread) {
    this.#core = core
  }

  /**
   * A node is down; its threads are lost. `met`: one of them to which this thread may have sent something that is still
   * on its way.
   */
  down(id: string, met: number | undefined): void {
    const { nodes, places, routes, platform } = this.#core
    const others = nodes.everywhere
    const said = this.#said.get(id)
    // also those that this thread may not have been told of yet
    const all = new Set([...others, ...nodes.retired, ...(said ?? [])])
    this.#tellOfOrphans(id, all)
    routes.watch() // some may have ended there
    for (const thread of all) this.#say(thread, id)
    const waiting = others.filter(thread => said?.has(thread) !== true)
    this.#waiting.set(id, new Set(waiting))
    if (met !== undefined && platform.bounce !== undefined) {
      this.#waiting.get(id)!.add(HUB)
      platform.bounce(met, ++this.#bounces)
      this.#back.set(this.#bounces, id)
    }
    for (const thread of places.of(id)) this.#hearsNoMore(thread)
    this.#check()
  }
  /** All that this thread had sent to a node that is gone has come back. */
  bounced(ticket: number): void {
    const id = this.#back.get(ticket)
    this.#back.delete(ticket)
    if (id !== undefined && this.#waiting.get(id)?.delete(HUB) === true) this.#check()
  }
  /** Whether all is over that was there. */
  isOver(id: string): boolean {
    return !this.#waiting.has(id)
  }

  /** A thread has heard that a node is down; so will others of its node. */
  heard(id: string, others: readonly number[], from: number): void {
    const { nodes, places } = this.#core
    if (id === places.self) return // which will hear that soon
    // it was gone before this thread was told of it, and never will be told; others of this process may know of more
    // nodes already
    if (from >= FIRST_FAR && !nodes.all.some(node => node.id === id)) this.#neverKnown(id)
    const said = this.#said.get(id) ?? new Set()
    for (const thread of others) this.#expect(id, thread)
    const isNew = !said.has(from)
    const waited = this.#waiting.get(id)?.delete(from) === true
    this.#said.set(id, said.add(from))
    if (waited) this.#check()
    if (!nodes.hasDown(id)) return
    this.#again(id)
    // one that has come since waits for an answer
    if (waited || !isNew) return
    this.#tellOfOrphans(id, [from])
    this.#say(from, id)
  }
  /**
   * With who else of this node has yet to say so: of a node that has just come others may know only the first thread.
   */
  #say(to: number, id: string): void {
    const { calls, nodes } = this.#core
    calls.send(to, 'downHeard', [id, threadNumbers(this.#core.others()), ...nodes.followed.map(threadNumbers)])
  }
  /** Who stands in for threads that have ended in order, as another thread knows. */
  standIns(threads: readonly number[], standIns: readonly number[]): void {
    for (const [at, thread] of threads.entries()) this.#standIns.set(thread, standIns[at]!)
  }
  /** A thread that this one may not know of: it is waited for, too, and told like all others, so that it answers. */
  #expect(id: string, thread: number): void {
    const { nodes } = this.#core
    if (thread < FIRST_FAR || !nodes.meet(thread) || this.#core.peers.hasLost(thread)) return
    const waiting = this.#waiting.get(id)
    if (waiting === undefined || waiting.has(thread) || this.#said.get(id)?.has(thread) === true) return
    waiting.add(thread)
    this.#tellOfOrphans(id, [thread])
    this.#say(thread, id)
  }
  /**
   * A thread has ended, by itself or with its node: then that is the next that all have to say that they have heard.
   */
  lost(thread: number): void {
    if (!this.#core.nodes.isDown(thread) && this.#hearsNoMore(thread)) this.#check()
  }
  #hearsNoMore(thread: number): boolean {
    let waited = false
    for (const waiting of this.#waiting.values()) if (waiting.delete(thread)) waited = true
    return waited
  }

  /** Tells a thread of another node what was gone before. */
  introduce(thread: number): void {
    const { calls, nodes } = this.#core
    if (nodes.gone.length > 0) calls.send(thread, 'goneBefore', [nodes.gone, ...nodes.followed.map(threadNumbers)])
  }
  /** Of those nodes this one has never been told; for some of their threads others stand in. */
  goneBefore(ids: readonly string[], threads: readonly number[], standIns: readonly number[]): void {
    const { nodes, places } = this.#core
    this.standIns(threads, standIns)
    const known = new Set([places.self, ...nodes.all.map(({ id }) => id)])
    for (const id of ids) if (!known.has(id)) this.#neverKnown(id)
  }
  #neverKnown(id: string): void {
    const { nodes, takeover, places, platform } = this.#core
    if (nodes.hasDown(id)) return
    const threads = [...places.of(id)]
    const met = threads.find(thread => nodes.hasMet(thread))
    // what was sent there comes back before the hub says that it is down
    if (met !== undefined) return platform.bounce?.(met, 0)
    for (const thread of threads) {
      const standIn = this.#standIns.get(thread)
      if (standIn === undefined) continue
      nodes.threadRetired(thread, standIn)
      takeover.revived([thread])
    }
    nodes.down(id, 'it was gone before this node came')
  }

  /** Of those that live here all are told again, as where they were before may have been there. */
  #tellOfOrphans(id: string, others: Iterable<number>): void {
    const { nodes, places, platform, outbound, peers } = this.#core
    for (const [address, epoch, place] of whereabouts(this.#core)) {
      const origin = peers.standIn(address.home)
      // also while its origin's end is not over: it may have come only now, as its source is down
      const isOrphanHere = place === platform.thread && (peers.isForsaken(origin) || nodes.isDown(origin))
      if (places.node(origin) !== id && !isOrphanHere) continue
      for (const thread of others) if (thread !== place) outbound.handoff(thread, address, MOVED, 0, epoch, place)
    }
  }

  #check(): void {
    const waiting = [...this.#waiting]
    if (waiting.some(([, threads]) => threads.size > 0)) return
    this.#waiting.clear()
    for (const [id] of waiting) {
      for (const thread of this.#core.places.of(id)) this.#core.heir(thread, this.#standIns.get(thread) ?? NOBODY)
    }
  }
  /** Fences, marks and calls that went by way of that thread may have been lost behind it. */
  #again(id: string): void {
    const { routes, places, handoffs, calls } = this.#core
    for (const route of [...routes.all()]) route.fenceAgain()
    for (const thread of places.of(id)) handoffs.senders.lost(thread)
    calls.callAgain()
  }
}
