// Simulates a cluster: one world and hub per node on a shared scheduler, with a link between each pair. An oracle
// replaces the membership protocol, which has its own simulation, and gives the same guarantees.
//
// Invariants:
// - An unreachable node becomes suspect after a delay, and up again once it is reachable.
// - A killed or expelled node is permanently down at all others, at times that the seed chooses.
// - An expelled node runs on for a while, learns of it, closes, and ends. A leaving node acts like a real one.
// - A joining node knows all members at once, and its hub knows the recently ended nodes. The others learn of it later.
import { type RejoinedNode, runLastHandoffs } from '../../core/cluster/last-handoff.ts'
import { MIN_REMEMBERED_MEMBERS } from '../../runtime/membership/members.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import type { SystemScope } from '../../core/context/scope.ts'
import { SimScheduler, type SimSchedulerOptions } from './scheduler.ts'
import { Disturber } from './disturber.ts'
import { type LinkLimits, SimLink } from './link.ts'
import { SimPipes } from './pipe.ts'
import { SimNode } from './node.ts'
import { SimDatabase } from './store.ts'
import type { SimMember } from './closing-process.ts'
import { SimulatedSystem, type Simulation, SimulationFailed } from './simulation.ts'
import type { World, WorldOptions } from './world.ts'

export interface SimClusterOptions
  extends
    Omit<WorldOptions, 'emit' | 'node' | 'count'>,
    Omit<SimSchedulerOptions, 'hasListeners'>,
    Pick<LinkLimits, 'room'> {
  /** The number of threads of each node, including thread 0. */
  readonly counts: readonly number[]
  /**
   * Whether threads of different nodes also connect directly, bypassing their nodes' networking threads. With 'among
   * strangers', they advertise wrong addresses before the right one.
   */
  readonly paths?: boolean | 'among strangers'
  /**
   * Gives each node a `dataDir`. With 'on demand', a node starts its disk storage services only once some disk is in
   * use, so that a test without durable actors spends no simulation steps on them.
   */
  readonly disks?: 'from the start' | 'on demand' | undefined
  /** The names of the first nodes, if they are not a, b, c and so on. */
  readonly names?: readonly (string | undefined)[]
  /** Restarts the whole simulated cluster. It implements `restart` of each node's system. */
  readonly restart?: () => Simulation
  /** Called with the simulated environment of each node that starts, to prepare it. */
  readonly onStart?: (world: World) => void
}

type NodeOverrides = Pick<SimClusterOptions, 'disks'> & { readonly hosts?: false | undefined }

/** The longest delay until an unreachable node is suspected. */
const MAX_SUSPICION_DELAY_MS = 30
/** The longest delay until a node learns of a membership change. */
const MAX_GOSSIP_DELAY_MS = 40
/** The longest additional delay until a node learns of its own expulsion. */
const MAX_EXPULSION_DELAY_MS = 60

/** The time after which a node gives up the messages that it holds for a node that is not a member. */
const UNKNOWN_NODE_TIMEOUT_MS = 1_000
/** How long a node that has left waits for others to acknowledge what it sent last, as a real node does. */
const LINGER_MS = 500
/** After a test, nodes learn this late of each other's end, so that only a close that waits for one takes steps for it. */
const LAST_NOTICE_MS = 2_000

export class SimCluster {
  readonly scheduler: SimScheduler
  readonly nodes: SimNode[] = []
  readonly database: SimDatabase
  readonly #options: SimClusterOptions
  #registryNode = ''
  /** True once the test is over. All nodes then close at once. */
  #isEnding = false

  constructor(scheduler: SimScheduler, options: SimClusterOptions) {
    this.scheduler = scheduler
    this.database = new SimDatabase(scheduler)
    const pipes = options.paths ? new SimPipes(scheduler, options.paths !== true) : options.pipes
    this.#options = { ...options, pipes, database: this.database }
    for (const [at, count] of options.counts.entries()) this.#add(count, options.names?.[at])
  }
  /** Adds a node, by default named a, b, …, z, a1, b1, …. A name that returns gets a new incarnation. */
  #add(count: number, name = nameOf(this.nodes.length), more: NodeOverrides = {}): SimNode {
    const incarnation = 1 + this.nodes.filter(node => node.name === name).length
    const node = new SimNode(
      this.scheduler,
      `${name}~${incarnation}`,
      this.nodes.length,
      count,
      { ...this.#options, hosts: undefined, ...more },
      made => this.#memberOf(made),
    )
    for (const other of this.members) this.#link(node, other)
    node.world.store.halt = () => this.kill(node)
    node.hub.onThread = () => {
      this.#resendMembers(node)
      this.#announce(node)
    }
    node.hub.onChange = () => {
      this.#assignRegistry()
      this.#announce(node)
    }
    node.world.onClockJump = () => this.#compareClocks()
    this.nodes.push(node)
    this.#compareClocks()
    return node
  }
  /** Lets each member choose the cluster's time. Readings take no time, so no seed changes. */
  #compareClocks(): void {
    const worlds = this.members.map(({ world }) => world)
    // A vote depends on the times that the others go by, so there is a second round.
    for (const world of [...worlds, ...worlds]) {
      const others = worlds.filter(other => other !== world)
      const clocks = others.map(({ jumped, clockVote }) => ({ machine: jumped, used: clockVote.time ?? jumped }))
      world.clockVote.update(world.jumped, clocks)
    }
  }
  #link(one: SimNode, two: SimNode): void {
    const [local, remote] = SimLink.pair(one.hub, two.hub, this.#options)
    one.links.set(two.id, local)
    two.links.set(one.id, remote)
    for (const [node, link] of [
      [one, local],
      [two, remote],
    ] as const) {
      this.scheduler.addStepper(link)
      node.hub.hub.attached(link)
    }
  }

  /** Introduces the initial nodes, and resolves when every thread knows all of them. */
  async begin(): Promise<void> {
    for (const node of this.nodes) for (const other of this.#others(node)) this.#updateView(node, other, 'up')
    this.#assignRegistry()
    while (
      this.nodes.some(({ world }) => world.threads.some(({ core }) => core.nodes.all.length < this.nodes.length - 1))
    ) {
      await this.scheduler.sleep(1)
    }
  }
  /** Returns the nodes to which `node` has a link. */
  #others(node: SimNode): SimNode[] {
    return this.nodes.filter(other => node.links.has(other.id))
  }
  get living(): SimNode[] {
    return this.nodes.filter(({ status }) => status === 'runs')
  }
  /** The nodes that have not ended or been expelled, including those that are joining or leaving. */
  get members(): SimNode[] {
    return this.nodes.filter(({ status }) => status !== 'expelled' && status !== 'over')
  }

  // ── membership ────────────────────────────────────────────────────────────────────────────────────────────────

  async #afterDelay(longest: number, run: () => void): Promise<void> {
    await this.scheduler.after(
      this.scheduler.random.delay(longest) + this.scheduler.random.unit() * 0.1 * longest,
      undefined,
    )
    run()
  }
  #updateView(node: SimNode, other: SimNode, reachability: 'up' | 'suspect'): void {
    // A leaving node is reported as leaving, unless it is unreachable.
    const state = other.status === 'leaving' && reachability === 'up' ? 'leaving' : reachability
    if (node.status === 'over' || node.view.get(other.id) === state || node.view.get(other.id) === 'down') return
    node.view.set(other.id, state)
    node.hub.hub.announceNode(other.info(state))
  }
  #markDown(node: SimNode, other: SimNode, why: string, hasLeft = false): void {
    if (node.status === 'over' || node.status === 'expelled' || node.view.get(other.id) === 'down') return
    node.view.set(other.id, 'down')
    node.hub.end(other.id, why, hasLeft)
  }
  /** Resends the membership of all nodes to a node's threads, after a new thread has started there. */
  #resendMembers(node: SimNode): void {
    for (const other of this.#others(node)) {
      const state = node.view.get(other.id)
      if (state !== undefined && state !== 'down') node.hub.hub.announceNode(other.info(state))
    }
    if (this.members.includes(node)) node.hub.hub.announceRegistry(this.#registryNode)
  }
  /** Notifies the other nodes, after random delays, of a node's threads and of whether its main thread is blocked. */
  #announce(node: SimNode): void {
    for (const other of this.#others(node)) {
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => {
        const state = other.view.get(node.id)
        if (this.members.includes(other) && state !== undefined && state !== 'down')
          other.hub.hub.announceNode(node.info(state))
      })
    }
  }
  /**
   * Assigns the name registry to the oldest member whose main thread is not blocked. Nodes learn of it after random
   * delays.
   */
  #assignRegistry(): void {
    const senior =
      this.members.find(({ hub, world }) => !hub.hub.isMainBlocked && world.node!.hosts !== false) ?? this.members[0]
    if (senior === undefined || senior.id === this.#registryNode) return
    // The previous holder learns before all others that it has lost the registry.
    const before = this.members.find(({ id }) => id === this.#registryNode)
    this.#registryNode = senior.id
    if (before !== undefined) this.#announceRegistry(before)
    for (const node of this.members) {
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => {
        if (this.members.includes(node)) this.#announceRegistry(node)
      })
    }
  }
  /** A thread that has just started takes the notice of the registry for the end of the list of members. */
  #announceRegistry(node: SimNode): void {
    const { threads, count } = node.world
    if (threads.slice(count).some(({ gone, core }) => !gone && !core.nodes.areKnown)) this.#resendMembers(node)
    else node.hub.hub.announceRegistry(this.#registryNode)
  }

  // ── faults ────────────────────────────────────────────────────────────────────────────────────────────────────

  #tell({ name }: SimNode, text: string): void {
    this.scheduler.story.add('»', `node ${name}`, text)
  }
  /** Stops delivery from `from` to `to` until `mend` is called. */
  cut(from: SimNode, to: SimNode): void {
    const link = from.links.get(to.id)
    if (link === undefined) return // One of the nodes ended before the other joined.
    link.isCut = true
    this.#tell(from, `is cut off from node ${to.name}`)
    for (const [node, other] of [
      [from, to],
      [to, from],
    ] as const) {
      void this.#afterDelay(MAX_SUSPICION_DELAY_MS, () => {
        if (this.isCut(from, to)) this.#updateView(node, other, 'suspect')
      })
    }
  }
  isCut(one: SimNode, two: SimNode): boolean {
    return one.links.get(two.id)?.isCut === true || two.links.get(one.id)?.isCut === true
  }
  /** Restores delivery between two nodes, in both directions. */
  mend(one: SimNode, two: SimNode): void {
    if (this.isCut(one, two)) this.#tell(one, `reaches node ${two.name} again`)
    for (const [node, other] of [
      [one, two],
      [two, one],
    ] as const) {
      node.links.get(other.id)?.mend()
      void this.#afterDelay(MAX_SUSPICION_DELAY_MS, () => {
        if (!this.isCut(one, two) && one.status !== 'expelled' && two.status !== 'expelled')
          this.#updateView(node, other, 'up')
      })
    }
  }
  /** Ends a node's process at once, like `kill -9`. */
  kill(node: SimNode): void {
    if (node.status === 'over') return
    this.#tell(node, 'is killed')
    const known = node.status === 'expelled'
    node.stop()
    this.#assignRegistry()
    this.#compareClocks()
    if (known) return
    for (const other of this.#others(node))
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => this.#markDown(other, node, 'it was killed'))
  }
  /**
   * Makes the other nodes declare a running node down. It learns of that later, and closes. Resolves when it has ended.
   */
  async expel(node: SimNode): Promise<void> {
    if (node.status !== 'runs' && node.status !== 'leaving') return
    this.#tell(node, 'is expelled')
    node.status = 'expelled'
    node.world.leased = false // A node always loses its lease before it is declared down.
    this.database.expel(node.id, node.world.threads[0]!.wall())
    this.#assignRegistry()
    this.#compareClocks()
    for (const other of this.#others(node)) {
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => this.#markDown(other, node, 'it was not heard'))
      void this.#afterDelay(MAX_SUSPICION_DELAY_MS, () => this.#updateView(node, other, 'suspect'))
    }
    await this.scheduler.after(MAX_GOSSIP_DELAY_MS + this.scheduler.random.delay(MAX_EXPULSION_DELAY_MS), undefined)
    if (node.status !== 'expelled') return
    node.hub.hub.expelled()
    const { core } = node.world.threads[0]!
    if (core.lastHandoffs.size > 0) await runLastHandoffs(core, () => this.#rejoin(node))
    await SimulatedSystem.closeExpelled(node.system)
  }
  /** Lets an expelled node's process rejoin as a temporary node, so that it can hand off its unreplicated data. */
  async #rejoin({ name }: SimNode): Promise<RejoinedNode> {
    const next = await this.#join(this.#add(1, name, { disks: undefined }))
    return { system: next.system as unknown as SystemScope, leave: () => this.leave(next) }
  }

  // ── leaving and joining ───────────────────────────────────────────────────────────────────────────────────────

  /** Calls `system.leave()`. A test need not wait for it: a leave that the end of the test overtakes never settles. */
  leave(node: SimNode, deadline?: number): Promise<Drained> {
    return new Promise((resolve, reject) => {
      node.system
        .leave(deadline === undefined ? {} : { deadline })
        .then(resolve, (error: unknown) => this.#isEnding || reject(error))
    })
  }
  #memberOf(node: SimNode): SimMember {
    return {
      get isExpelled() {
        return node.status === 'expelled'
      },
      announceLeaving: () => {
        if (!this.members.includes(node)) return
        if (!this.#isEnding && node.status !== 'leaving') this.#tell(node, 'begins to leave')
        node.status = 'leaving'
        for (const other of this.#others(node))
          void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => this.#updateView(other, node, 'up'))
      },
      announceLeft: () => this.#announceLeft(node),
      exit: () => {
        if (!this.#isEnding) node.stop()
      },
    }
  }
  async #announceLeft(node: SimNode): Promise<void> {
    if (this.#isEnding) {
      for (const other of this.#others(node))
        void this.scheduler
          .after(LAST_NOTICE_MS, undefined)
          .then(() => other.world.threads[0]!.core.phase.isClosed || this.#markDown(other, node, 'it has left', true))
      return
    }
    const isMember = (): boolean => this.members.includes(node)
    const lingerEnd = this.scheduler.now + LINGER_MS
    while (isMember() && node.hub.hub.pending && this.scheduler.now < lingerEnd)
      await this.scheduler.after(1, undefined)
    if (!isMember()) return
    this.#tell(node, 'has left')
    node.status = 'expelled'
    this.#assignRegistry()
    this.#compareClocks()
    for (const other of this.#others(node))
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => this.#markDown(other, node, 'it has left', true))
  }
  /** Adds a node with `count` threads, and resolves when it knows all other members. */
  async join(count: number, name?: string, hosts?: false): Promise<SimNode> {
    const node = await this.#join(this.#add(count, name, { hosts }))
    await this.prepare(node)
    return node
  }
  /** Finishes the start of a simulated node that has joined its cluster, as `createSystem` does for a real one. */
  async prepare(node: SimNode): Promise<void> {
    const { disks, onStart } = this.#options
    if (node.status !== 'runs') return
    onStart?.(node.world)
    if (disks === 'from the start' || this.scheduler.disks.diskByPath.size > 0) await node.startDataHosts()
  }
  async #join(node: SimNode): Promise<SimNode> {
    node.status = 'joining'
    this.#tell(node, 'joins')
    const others = this.#others(node)
    const ended = this.nodes.filter(({ status }) => status === 'over' || status === 'expelled')
    for (const { id } of ended.slice(-MIN_REMEMBERED_MEMBERS)) node.hub.hub.endedBefore(id, 'it had ended before')
    // The member that admits the node knows of it at once.
    const [first] = others
    if (first !== undefined) this.#updateView(first, node, 'up')
    for (const other of others) {
      this.#updateView(node, other, 'up')
      void this.#afterDelay(MAX_GOSSIP_DELAY_MS, () => this.#updateView(other, node, 'up'))
    }
    if (first === undefined) this.#registryNode = node.id
    node.hub.hub.announceRegistry(this.#registryNode)
    void this.giveUpUnknown(node)
    while (node.world.threads.some(({ core }) => core.nodes.all.length < others.length))
      await this.scheduler.after(1, undefined)
    if (node.status === 'joining') node.status = 'runs'
    return node
  }
  /** Periodically abandons frames for nodes that ended before `node` joined, so that they do not wait forever. */
  async giveUpUnknown(node: SimNode): Promise<void> {
    const { hub, links } = node
    const unknown = (): string[] =>
      [...hub.hub.peers()]
        .filter(({ id, isEnded, waits }) => !isEnded && waits && (!links.has(id) || node.view.get(id) === 'down'))
        .map(({ id }) => id)
    while (node.status !== 'over') {
      await this.scheduler.after(UNKNOWN_NODE_TIMEOUT_MS, undefined, () => unknown().length === 0)
      for (const id of unknown()) hub.end(id, 'it is not a member of this cluster', false)
    }
  }

  /** Closes all simulated nodes at the end of a test, and drops the messages that are still queued. */
  async close(): Promise<void> {
    this.#isEnding = true
    for (const node of this.members) node.isClosingWithCluster = true
    for (const { world } of this.members) for (const thread of world.threads) thread.hangs = false
    await Promise.all(this.members.map(({ system }) => system.close({ drain: false })))
  }
}

function nameOf(at: number): string {
  const letter = String.fromCharCode(97 + (at % 26))
  return at < 26 ? letter : `${letter}${Math.floor(at / 26)}`
}

/** Runs a simulated cluster in virtual time, and returns the callback's result. Rejects with SimulationFailed. */
export async function runCluster<T>(options: SimClusterOptions, run: (cluster: SimCluster) => Promise<T>): Promise<T> {
  const scheduler: SimScheduler = new SimScheduler({ ...options, hasListeners: () => true })
  try {
    const cluster = new SimCluster(scheduler, options)
    const value = await scheduler.go(async () => {
      await cluster.begin()
      await Promise.all(cluster.nodes.map(node => cluster.prepare(node)))
      if (options.disturb) await (scheduler.disturber = new Disturber(scheduler, options.disturb)).begin(cluster)
      return await run(cluster)
    })
    scheduler.disturber = undefined
    await scheduler.go(() => cluster.close())
    if (scheduler.unsimulatedWait !== undefined) throw scheduler.unsimulatedWait
    return value
  } catch (error) {
    scheduler.unseenFaults.see(error)
    throw new SimulationFailed(options.seed, scheduler.now, error, scheduler.story.tell(scheduler.waiting()))
  } finally {
    scheduler.unseenFaults.print(options.seed)
  }
}
