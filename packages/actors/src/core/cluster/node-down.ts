// A node that is down, as those that go on tell each other (README.md). What went by way of a thread that had not heard of
// it may be lost there, and others may know better where an actor has gone that was there last. So each thread says when
// it has heard, and first which orphans it knows of; while it computes, its hub does (runtime/hub/deputy.ts). What it has
// passed on has been read by then; what it passes on later comes back. Large clusters have a chair for that (roll-call.ts).
//
// Invariants: what was on a lost node is over here only when all have said so, also those out of reach, as the actor may
// have gone there last: until then all that is for it waits. What may have been lost by way of another thread is sent
// again once that one has said so. Nodes that are lost together are over together, as one may have known the orphans of
// another. Whoever says so is answered once, and not before this thread's own hub has said it, too. Who knows who stands
// in for a node asks nobody. Of one that was gone before it came, a thread asks when it first has something for it.
import { FIRST_FAR } from '../platform.ts'
import { MOVED } from '../frames/move-frame.ts'
import { whereabouts } from '../failover/revival.ts'
import { HUB, NOBODY } from '../peers/places.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import { type Roll, ROLL_CALL_WITHIN, RollCalls } from './roll-call.ts'
import type { ClusterThread } from './thread.ts'

/** What is known of the end of one node. */
class Loss {
  /** Who has said that it has heard of it, maybe before this thread; and to whom this one has said so. */
  readonly said = new Set<number>()
  readonly told = new Set<number>()
  /** All others have been asked. */
  isAsked = false
  /** While they are asked by way of a chair. */
  roll: Roll | undefined = undefined
  /** Who stands in for it, if it has left in order. */
  standIn = NOBODY
  /** Its threads that are lost here, and not over; of those, which were met only when it had long been gone. */
  readonly open: number[] = []
  readonly late = new Set<number>()
}

export class NodeLosses {
  readonly #core: ClusterThread
  /** By node that is down, or is said to be. */
  readonly #all = new Map<string, Loss>()
  /** By node that is not over: who has not said yet that it has heard of it. */
  readonly #waiting = new Map<string, Set<number>>()
  /** By thread of a node that has left: who stands in for it, as others say. */
  readonly #standIns = new Map<number, number>()
  /** Words that are to come back: behind what was sent to which node. */
  readonly #back = new Map<number, string>()
  #bounces = 0
  /** By thread: how many of the frames sent there were only these words. */
  readonly #words = new Map<number, number>()
  readonly rollCalls: RollCalls

  constructor(core: ClusterThread) {
    this.#core = core
    this.rollCalls = new RollCalls(core, (id, others) => this.#tellOfOrphans(id, others, 'as the chair'))
  }
  #of(id: string): Loss {
    let loss = this.#all.get(id)
    if (loss === undefined) this.#all.set(id, (loss = new Loss()))
    return loss
  }
  /** Whether a node is down, or others say so. */
  isHeardOf(id: string): boolean {
    return this.#all.has(id)
  }
  /** Threads that others have said to be gone. */
  get heardOf(): number[] {
    return [...this.#standIns.keys()]
  }

  /**
   * A node is down, and these threads of it are lost from now on. `met`: one of them to which this thread may have sent
   * something that is still on its way. `isLate`: it was gone before this thread met them.
   */
  down(id: string, threads: readonly number[], met: number | undefined, isLate: boolean): void {
    const { nodes, routes, platform } = this.#core
    const loss = this.#of(id)
    routes.watch() // some may have ended there
    const open = threads.filter(thread => !nodes.isFollowed(thread))
    if (!isLate && open.length === 0 && threads.length > 0) loss.standIn = this.#core.peers.standIn(threads[0]!)
    if (open.length > 0) {
      const waiting = this.#waiting.get(id) ?? new Set()
      this.#waiting.set(id, waiting)
      loss.open.push(...open)
      if (isLate) for (const thread of open) loss.late.add(thread)
      if (!loss.isAsked && !(isLate && loss.standIn !== NOBODY))
        this.#ask(id, loss, waiting, !isLate && open.length === threads.length)
      if (met !== undefined && platform.bounce !== undefined) {
        waiting.add(HUB)
        platform.bounce(met, ++this.#bounces)
        this.#back.set(this.#bounces, id)
      }
    }
    this.#tell(id, loss.said)
    for (const thread of threads) this.#hearsNoMore(thread)
    this.#check()
  }
  /** `isCommon`: all others are about to ask the same. */
  #ask(id: string, loss: Loss, waiting: Set<number>, isCommon: boolean): void {
    const { nodes, platform } = this.#core
    const others = nodes.everywhere
    loss.isAsked = true
    for (const thread of others) if (!loss.said.has(thread)) this.#waitFor(id, waiting, thread)
    const roll = isCommon ? this.rollCalls.rollOf(others) : undefined
    if (roll === undefined) return this.#tell(id, [...others, ...nodes.retired])
    loss.roll = roll
    const isNear = (thread: number): boolean =>
      thread < FIRST_FAR || thread === roll.chair || platform.sentTo?.(thread) !== (this.#words.get(thread) ?? 0)
    this.#tell(id, others.filter(isNear))
    this.rollCalls.answer(id, roll, loss.told)
    this.#core.later(ROLL_CALL_WITHIN, () => {
      loss.roll = undefined
      this.#tell(
        id,
        [...(this.#waiting.get(id) ?? [])].filter(thread => thread !== HUB),
      )
    })
  }
  /** By the chair: all have heard of it, and these have said so to this thread themselves. */
  allPresent(id: string, tellers: readonly number[], from: number): void {
    const loss = this.#all.get(id)
    if (loss?.roll?.chair !== from) return
    const awaited = new Set(tellers).union(loss.told)
    for (const thread of loss.roll.others) if (!awaited.has(thread)) this.#waiting.get(id)?.delete(thread)
    loss.roll = undefined
    this.#check()
    this.#again(id)
  }
  /** All that this thread had sent to a node that is gone has come back. */
  bounced(ticket: number): void {
    const id = this.#back.get(ticket)
    this.#back.delete(ticket)
    if (id === undefined || this.#back.values().some(other => other === id)) return
    if (this.#waiting.get(id)?.delete(HUB) === true) this.#check()
  }

  /** A thread has heard that a node is down; so will others of its node. */
  heard(id: string, others: readonly number[], from: number): void {
    const { nodes, places } = this.#core
    if (id === places.self) return // which will hear that soon
    const { said } = this.#of(id)
    if (said.size === 0 && !nodes.hasDown(id) && !nodes.knows(id)) this.inquire(places.number(`${id}/0`))
    for (const thread of others) this.#expect(id, thread)
    said.add(from)
    if (this.#waiting.get(id)?.delete(from) === true) this.#check()
    if (!nodes.hasDown(id)) return
    this.#again(id)
    this.#tell(id, [from])
  }
  /** Its node is said to be down: the hub says so, too, unless it has a link there, and knows better. */
  inquire(thread: number): void {
    this.#core.platform.bounce?.(thread, 0)
  }
  /**
   * To those who have not been told yet. With who else of this node has yet to say so: of a node that has just come others
   * may know only the first thread.
   */
  #tell(id: string, threads: Iterable<number>): void {
    const { calls, nodes } = this.#core
    const { told } = this.#of(id)
    const untold = [...new Set(threads).difference(told)]
    if (untold.length === 0) return
    this.#tellOfOrphans(id, untold)
    const word = [id, threadNumbers(this.#core.others()), ...nodes.followedOf([id]).map(threadNumbers)]
    for (const thread of untold) {
      told.add(thread)
      this.#words.set(thread, (this.#words.get(thread) ?? 0) + 1)
      calls.send(thread, 'downHeard', word)
    }
  }
  /** Who stands in for threads that have ended in order, as another thread knows. */
  standIns(threads: readonly number[], standIns: readonly number[]): void {
    const { places, nodes } = this.#core
    for (const [at, thread] of threads.entries()) {
      const id = places.node(thread)
      this.#standIns.set(thread, standIns[at]!)
      if (id !== places.self && !nodes.knows(id)) this.#of(id).standIn = standIns[at]!
    }
  }
  /** A thread that this one may not know of: it is waited for, too, and told like all others, so that it answers. */
  #expect(id: string, thread: number): void {
    const { nodes, peers } = this.#core
    if (thread < FIRST_FAR || nodes.isDown(thread) || !nodes.meet(thread) || peers.hasLost(thread)) return
    const { said, isAsked } = this.#of(id)
    const waiting = this.#waiting.get(id)
    if (waiting === undefined || !isAsked || waiting.has(thread) || said.has(thread)) return
    this.#waitFor(id, waiting, thread)
    this.#tell(id, [thread])
  }
  /** A stalled main thread that has had no actor of that node has nothing to tell. */
  #waitFor(id: string, waiting: Set<number>, thread: number): void {
    waiting.add(thread)
    const heard = (others: readonly number[]): void => this.heard(id, others, thread)
    this.#core.stalls.requestVouch(thread, { nodes: [id], areGone: true }, () => waiting.has(thread), heard)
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

  /** Tells threads of other nodes of those that are gone, and of which actors live: that spares them asking all. */
  introduce(threads: readonly number[]): void {
    const { calls, nodes, places, peers, platform } = this.#core
    if (!nodes.someGone || threads.length === 0) return
    const ids = new Set<string>()
    for (const [{ home }, , place] of whereabouts(this.#core)) {
      const isAnswered = peers.answersFor(home) || (place === platform.thread && peers.isForsaken(home))
      if (isAnswered && nodes.isDown(home)) ids.add(places.node(home))
    }
    if (ids.size === 0) return
    const told = [[...ids], ...nodes.followedOf([...ids]).map(threadNumbers)]
    for (const thread of threads) calls.send(thread, 'goneBefore', told)
  }
  /** These nodes are gone, and this one may never have been told of them; for some of their threads others stand in. */
  goneBefore(ids: readonly string[], threads: readonly number[], standIns: readonly number[]): void {
    const { nodes, places } = this.#core
    this.standIns(threads, standIns)
    this.#inherit(threads.filter((_, at) => standIns[at] === this.#core.platform.thread))
    for (const id of ids) {
      if (id === places.self || nodes.knows(id)) continue
      this.#of(id)
      const met = places.of(id).find(thread => nodes.hasMet(thread))
      if (met !== undefined && !nodes.hasDown(id)) this.inquire(met)
    }
  }

  /** Tells the successor of a host thread which threads of departed nodes it stands in for. */
  handOver(lost: number, heir: number): void {
    const { calls, peers, places } = this.#core
    const threads = peers.before(lost).filter(thread => places.node(thread) !== places.node(lost))
    if (threads.length === 0 || places.node(heir) !== places.node(lost)) return
    const ids = [...new Set(threads.map(thread => places.node(thread)))]
    calls.send(heir, 'goneBefore', [ids, threadNumbers(threads), threadNumbers(threads.map(() => heir))])
  }
  /** It must know that before it is told where their actors are, or it would forget them. */
  #inherit(threads: readonly number[]): void {
    const { nodes, peers, platform } = this.#core
    for (const thread of threads) {
      if (peers.heirOf(thread) !== undefined || nodes.knows(this.#core.places.node(thread))) continue
      peers.revived([thread])
      nodes.threadRetired(thread, platform.thread)
    }
  }

  /** Of those that live here all are told again, as where they were before may have been there. */
  #tellOfOrphans(id: string, others: readonly number[], how?: 'as the chair'): void {
    const { nodes, places, platform, outbound, peers } = this.#core
    for (const [address, epoch, place] of whereabouts(this.#core)) {
      const origin = peers.standIn(address.home)
      // also while its origin's end is not over: it may have come only now, as its source is down
      const isOrphan = peers.isForsaken(origin) || nodes.isDown(origin)
      if (places.node(origin) !== id && !(isOrphan && (place === platform.thread || how !== undefined))) continue
      for (const thread of others) if (thread !== place) outbound.handoff(thread, address, MOVED, 0, epoch, place)
    }
  }

  #check(): void {
    const waiting = [...this.#waiting]
    if (waiting.some(([, threads]) => threads.size > 0)) return
    this.#waiting.clear()
    for (const [id] of waiting) {
      const loss = this.#of(id)
      for (const thread of loss.open.splice(0)) {
        const isLate = loss.late.delete(thread)
        const heir = this.#standIns.get(thread) ?? (isLate ? loss.standIn : NOBODY)
        if (isLate && heir !== NOBODY) this.#core.peers.revived([thread]) // long ago: nobody will say so again
        this.#core.heir(thread, heir)
      }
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
