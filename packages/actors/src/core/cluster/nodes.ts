// The other nodes, as one thread knows them. The hub tells (runtime/hub/hub.ts), always in order with what the nodes'
// threads send: so whatever comes from a node comes before the word that it is down.
//
// Invariants: a node that is down stays so, with all its threads: another one of that name has another id. The threads
// of a node are known to this core once it has had to do with them, or has been told of them; with the node all of them
// are lost. One that is met only afterwards is lost when the hub says so again, behind what was sent to it.
import { FIRST_FAR } from '../platform.ts'
import { loseThread as loseChannels } from '../channels/loss.ts'
import { type ErrorAbout, InvalidCall, inWords, NodeLost, ThreadLost, type TroupeError } from '../errors.ts'
import { NodeLosses } from './node-down.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { nameOf } from '../peers/places.ts'
import type { ClusterThread } from './thread.ts'

/** From so many other nodes on, each is told more seldom how many actors the others have (runtime/hub/hub-worker.ts). */
const MANY = 10

export class Nodes {
  readonly #core: ClusterThread
  readonly #all = new Map<string, NodeInfo>()
  /** Why each was lost. */
  readonly #down = new Map<string, string>()
  /** Threads of other nodes that this core has had to do with. */
  readonly #met = new Map<number, string>()
  /** Those that have been told what was gone before them. */
  readonly #begun = new Set<number>()
  /** Spawns since a node last told how many actors it has. */
  readonly #spawned = new Map<number, number>()
  readonly losses: NodeLosses
  /** Whether the hub has told this thread of all members. It names the oldest one last. */
  areKnown = false

  constructor(core: ClusterThread) {
    this.#core = core
    this.losses = new NodeLosses(core)
  }

  /** All that there are, this one not among them. */
  get all(): NodeInfo[] {
    return [...this.#all.values()]
  }
  /** The first threads of nodes that can be reached or may be again. */
  get others(): NodeInfo[] {
    return this.all.filter(({ state }) => state !== 'left' && state !== 'down')
  }
  named(name: string): NodeInfo | undefined {
    return this.others.find(({ id }) => nameOf(id) === name)
  }
  hasDown(id: string): boolean {
    return this.#down.has(id)
  }
  /** Whether any node has been lost, or has left. */
  get someGone(): boolean {
    return this.#down.size > 0
  }
  /** Whether this thread has been told of it as a member. */
  knows(id: string): boolean {
    return this.#all.has(id)
  }
  /** Threads of these nodes that have left, and the threads of others that stand in for them. */
  followedOf(ids: readonly string[]): [threads: number[], standIns: number[]] {
    const { places, peers } = this.#core
    const all = ids.flatMap(id => places.of(id).filter(thread => this.isFollowed(thread)))
    return [all, all.map(thread => peers.standIn(thread))]
  }
  /** Whether a thread of another node stands in for it. */
  isFollowed(thread: number): boolean {
    const { places, peers } = this.#core
    return !peers.isForsaken(thread) && places.node(peers.standIn(thread)) !== places.node(thread)
  }
  isDown(thread: number): boolean {
    return thread >= FIRST_FAR && this.#down.has(this.#core.places.node(thread))
  }

  /** Of the node that a thread is of; undefined for this node, and for one that is not known. */
  infoOf(thread: number): NodeInfo | undefined {
    return this.#all.get(this.#core.places.node(thread))
  }
  /** What the release of a thread's node can do; 0 where that is not known. */
  releaseOf(thread: number): number {
    return this.infoOf(thread)?.release ?? 0
  }

  /** Something is for a thread of another node: whether that can still be sent. */
  meet(thread: number): boolean {
    const node = this.#met.get(thread)
    if (node !== undefined) return !this.#down.has(node) || !this.#core.peers.hasLost(thread)
    const id = this.#core.places.node(thread)
    this.#met.set(thread, id)
    if (this.#down.has(id) || (!this.#all.has(id) && this.losses.isHeardOf(id))) this.losses.inquire(thread)
    return true
  }

  hasMet(thread: number): boolean {
    return this.#met.has(thread)
  }
  /** Threads of other nodes that this one has had to do with, and that live as far as it knows. */
  get met(): number[] {
    return [...this.#met.keys()].filter(thread => !this.#core.peers.hasLost(thread))
  }

  /** Those that are lost for this thread, in order, and go on for others: they still have to hear of what happens. */
  get retired(): number[] {
    return [...this.#met].flatMap(([thread, id]) =>
      this.#core.peers.hasEnded(thread) && !this.#down.has(id) ? [thread] : [],
    )
  }
  /** All threads of other nodes that may host actors, met or not. */
  get hosts(): number[] {
    const all = this.others.flatMap(node => this.#threadsOf(node))
    return [...new Set([...this.met, ...all])].filter(one => !this.#core.peers.hasLost(one) && !this.isDown(one))
  }
  #threadsOf({ id, threads }: NodeInfo): number[] {
    return [0, ...threads.map(([thread]) => thread)].map(one => this.#core.places.number(`${id}/${one}`))
  }
  /** There are threads of another node: before anything else new ones are told what was gone before. */
  #begin(threads: readonly number[]): void {
    const fresh = threads.filter(thread => !this.#begun.has(thread))
    for (const thread of fresh) {
      this.#begun.add(thread)
      this.#core.retirements.introduce(thread)
    }
    this.losses.introduce(fresh)
  }

  /** All other threads, of this node and of others, that may host actors. */
  get everywhere(): number[] {
    // A successor may run before it has noticed that the thread before it is gone.
    return [...this.#core.others().filter(thread => !this.#core.peers.answersFor(thread)), ...this.hosts]
  }

  /** A node that this thread may not have been told of yet, in order, as its program hears of it. */
  introduce(node: NodeInfo): void {
    if (!this.#all.has(node.id) && node.state !== 'down' && node.state !== 'left') this.told(node)
  }

  // ── what the hub tells ────────────────────────────────────────────────────────────────────────────────────────

  told(node: NodeInfo): void {
    if (this.#down.has(node.id)) return
    const before = this.#all.get(node.id)
    this.#all.set(node.id, node)
    if (before === undefined) this.#core.retirements.met(node)
    if (before?.behaviors.length !== node.behaviors.length || before.state !== node.state) this.#core.sources.share()
    for (const [thread] of node.threads) this.#spawned.delete(this.#core.places.number(`${node.id}/${thread}`))
    this.#begin(this.#threadsOf(node))
    this.#core.sites.changed()
    if (node.computes === true) this.#core.retirements.blocked(node.id)
    if (before?.state === node.state) return
    this.#core.replacements.changed()
    const { departures } = this.#core.handoffs
    if (node.state === 'suspect') departures.doubt(node.id, true)
    if (before?.state === 'suspect') departures.doubt(node.id, false)
  }
  /** The node that has been there longest. */
  ledBy(id: string): void {
    const { places, names, sources } = this.#core
    this.areKnown = true
    sources.share()
    names.keptBy(id === places.self ? 0 : places.number(`${id}/0`))
  }
  /** A thread of another node has ended, and its actors with it or not. */
  threadLost(thread: number, inOrder: boolean): void {
    this.#met.set(thread, this.#core.places.node(thread))
    this.#core.platform.forsake?.(thread)
    this.#core.lostThread(thread, undefined, inOrder)
  }
  threadFollowed(thread: number, heir: number): void {
    this.#core.heir(thread, heir)
  }
  /** A thread of a node that leaves has ended in order: its actors are elsewhere, and its channels lost. */
  threadRetired(thread: number, standIn: number): void {
    this.threadLost(thread, true)
    loseChannels(this.#core.channels, thread)
    this.threadFollowed(thread, standIn)
  }
  /** A node is down, or has left: with it are all its threads. The hub may say so again. */
  down(id: string, why: string): void {
    const { places, platform, peers } = this.#core
    const known = this.#all.get(id)
    const isLate = known === undefined || this.#down.has(id)
    if (!this.#down.has(id)) this.#down.set(id, why)
    if (!isLate) this.#all.set(id, { ...known, state: known.state === 'leaving' ? 'left' : 'down', threads: [] })
    const met = places.of(id).filter(thread => this.#met.has(thread) && !peers.hasLost(thread))
    // also those with which this thread has had nothing to do: names and watches may be of actors there
    const threads = isLate ? met : [...places.of(id)]
    for (const thread of threads) {
      this.#met.set(thread, id)
      platform.forsake?.(thread)
      // nothing has ever got there: it all comes back, and may go on to whoever stands in
      this.#core.lostThread(thread, new Error(why), isLate)
      if (isLate) loseChannels(this.#core.channels, thread)
    }
    this.losses.down(id, threads, met[0], isLate)
    this.#core.retirements.gone(id)
    this.#core.replacements.changed()
    this.#core.sites.changed()
  }

  // ── where to ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * The thread that is meant by a place of another node's. Throws InvalidCall where there is no such node, or thread.
   */
  threadOf(name: string, thread: number | undefined, call: string): number {
    const { places } = this.#core
    const node = this.named(name)
    if (node === undefined) {
      const known = this.others.map(({ id }) => nameOf(id)).join(', ') || 'none now'
      const others =
        places.self === '' ? 'this process is not in a cluster (createSystem: node)' : `other nodes are: ${known}`
      throw new InvalidCall(`${call}: there is no node '${name}'; ${others}`)
    }

    if (thread === undefined) return this.#least(node)
    if (!node.threads.some(([one]) => one === thread) && thread !== 0) {
      throw new InvalidCall(`${call}: node '${name}' has no thread ${inWords(thread)}`)
    }
    return places.number(`${node.id}/${thread}`)
  }
  /**
   * The least loaded of a node's threads. Where there are many nodes, news of that are old, and others choose by the same:
   * so then it is the better one of two at random.
   */
  #least({ id, threads: all }: NodeInfo): number {
    const threads = this.#all.size < MANY || all.length < 3 ? all : this.#twoOf(all)
    let least = this.#core.places.number(`${id}/0`)
    let fewest = Infinity
    for (const [thread, actors] of threads) {
      const number = this.#core.places.number(`${id}/${thread}`)
      const load = actors + (this.#spawned.get(number) ?? 0)
      if (load < fewest) [least, fewest] = [number, load]
    }
    return least
  }
  #twoOf<T>(all: readonly T[]): T[] {
    const { platform } = this.#core
    const first = Math.floor(platform.random() * all.length)
    const second = (first + 1 + Math.floor(platform.random() * (all.length - 1))) % all.length
    return [all[first]!, all[second]!]
  }
  spawnedOn(thread: number): void {
    if (thread >= FIRST_FAR) this.#spawned.set(thread, (this.#spawned.get(thread) ?? 0) + 1)
  }

  /** What whoever waits for a lost thread is told. `text`: what of it concerns them. */
  lossOf(thread: number, text: (what: string) => string, about: ErrorAbout): TroupeError {
    const id = this.#core.places.node(thread)
    // the threads of a node that leaves end before it has left
    const why = this.#down.get(id) ?? (this.#all.get(id)?.state === 'leaving' ? 'it leaves the cluster' : undefined)
    if (thread >= FIRST_FAR && why !== undefined) {
      return new NodeLost(text(`node ${nameOf(id)} is gone (${why})`), about)
    }
    return new ThreadLost(text(`${this.#core.places.words(thread)} has ended`), about)
  }
}
