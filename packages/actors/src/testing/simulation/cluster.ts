// Several nodes in one simulation: worlds with one course of time, a hub each, and a link between any two.
//
// Who is there is not found out by the protocol of real nodes, which has a simulation of its own, but said by an
// oracle, which keeps to what that protocol promises. Invariants: a node that cannot be heard is suspect after a while,
// and no longer once it can be; one that was killed, or declared down, is down at all others at times of the seed's
// choice, for good. Who was declared down goes on for a while, hears of it, closes, and ends. Who leaves does what a
// real node does. Who comes knows of all that are there when it begins, and its hub of the last that have ended before;
// the others hear of it by and by.
import { type Again, bidFarewell } from '../../core/cluster/farewell.ts'
import { REMEMBERED } from '../../core/membership/members.ts'
import { type Drained, leaveNode } from '../../core/cluster/leave.ts'
import type { SystemScope } from '../../core/context/scope.ts'
import { Course, type CourseOptions } from './course.ts'
import { type LinkLimits, SimLink } from './link.ts'
import { SimPipes } from './pipe.ts'
import { SimNode } from './node.ts'
import type { SimThread } from './thread.ts'
import { SimulationFailed } from './simulation.ts'
import type { WorldOptions } from './world.ts'

export interface ClusterParts
  extends Omit<WorldOptions, 'emit' | 'node' | 'count'>, Omit<CourseOptions, 'heard'>, Pick<LinkLimits, 'room'> {
  /** How many threads each node has, thread 0 included. */
  readonly counts: readonly number[]
  /** Whether threads speak by connections of their own, too; and first find strangers where they seek each other. */
  readonly paths?: boolean | 'among strangers'
}

/** ms. */
const SUSPECTED = 30
const KNOWN = 40
const EXPELLED = 60

/** After which nobody waits any more for a node that is no member. */
const UNKNOWN = 1_000
/** ms that actors have to leave a node, as by default. */
const LEAVE_WITHIN = 30_000
/** How long a node that has left waits for others to confirm what it sent last, as a real hub does. */
const LINGER_MS = 500

export class SimCluster {
  readonly course: Course
  readonly nodes: SimNode[] = []
  readonly #parts: ClusterParts
  #senior = ''

  constructor(course: Course, parts: ClusterParts) {
    this.course = course
    this.#parts = parts.paths ? { ...parts, pipes: new SimPipes(course, parts.paths !== true) } : parts
    for (const count of parts.counts) this.#add(count)
  }
  /** a, b, c, …, z, a1, b1, … unless it has a name. One that comes back is another incarnation. */
  #add(count: number, name = nameOf(this.nodes.length)): SimNode {
    const incarnation = 1 + this.nodes.filter(node => node.name === name).length
    const node = new SimNode(this.course, `${name}~${incarnation}`, this.nodes.length, count, this.#parts)
    for (const other of this.members) this.#link(node, other)
    node.hub.onThread = () => {
      this.#tellAgain(node)
      this.#announce(node)
    }
    node.hub.onChange = () => {
      this.#lead()
      this.#announce(node)
    }
    this.nodes.push(node)
    return node
  }
  #link(one: SimNode, two: SimNode): void {
    const [near, far] = SimLink.pair(one.hub, two.hub, this.#parts)
    one.links.set(two.id, near)
    two.links.set(one.id, far)
    for (const [node, link] of [
      [one, near],
      [two, far],
    ] as const) {
      this.course.addStepper(link)
      node.hub.hub.attached(link)
    }
  }

  /** Resolves when all know of each other. */
  async begin(): Promise<void> {
    for (const node of this.nodes) for (const other of this.#others(node)) this.#see(node, other, 'up')
    this.#lead()
    while (
      this.nodes.some(({ world }) => world.threads.some(({ core }) => core.nodes.all.length < this.nodes.length - 1))
    ) {
      await this.course.sleep(1)
    }
  }
  /** Those that it has had to do with. */
  #others(node: SimNode): SimNode[] {
    return this.nodes.filter(other => node.links.has(other.id))
  }
  get living(): SimNode[] {
    return this.nodes.filter(({ life }) => life === 'runs')
  }
  /** Those that are there, whether or not they are about to leave. */
  get members(): SimNode[] {
    return this.nodes.filter(({ life }) => life !== 'expelled' && life !== 'over')
  }

  // ── who is there ──────────────────────────────────────────────────────────────────────────────────────────────

  async #in(longest: number, run: () => void): Promise<void> {
    await this.course.after(this.course.random.delay(longest) + this.course.random.unit() * 0.1 * longest, undefined)
    run()
  }
  #see(node: SimNode, other: SimNode, wanted: 'up' | 'suspect'): void {
    // of who leaves nothing else is said, unless it cannot be heard
    const state = other.life === 'leaving' && wanted === 'up' ? 'leaving' : wanted
    if (node.life === 'over' || node.sees.get(other.id) === state || node.sees.get(other.id) === 'down') return
    node.sees.set(other.id, state)
    node.hub.hub.tellOf(other.info(state))
  }
  #end(node: SimNode, other: SimNode, why: string, hasLeft = false): void {
    if (node.life === 'over' || node.life === 'expelled' || node.sees.get(other.id) === 'down') return
    node.sees.set(other.id, 'down')
    node.hub.end(other.id, why, hasLeft)
  }
  /** A thread has begun: it hears of all. */
  #tellAgain(node: SimNode): void {
    for (const other of this.#others(node)) {
      const state = node.sees.get(other.id)
      if (state !== undefined && state !== 'down') node.hub.hub.tellOf(other.info(state))
    }
    if (this.members.includes(node)) node.hub.hub.tellKeeper(this.#senior)
  }
  /** The others hear by and by which threads a node has, and whether its main thread is blocked. */
  #announce(node: SimNode): void {
    for (const other of this.#others(node)) {
      void this.#in(KNOWN, () => {
        const state = other.sees.get(node.id)
        if (this.members.includes(other) && state !== undefined && state !== 'down')
          other.hub.hub.tellOf(node.info(state))
      })
    }
  }
  /** The node that has been there longest keeps the names, unless it computes; each hears who that is when it does. */
  #lead(): void {
    const senior = this.members.find(({ hub }) => !hub.hub.computes) ?? this.members[0]
    if (senior === undefined || senior.id === this.#senior) return
    // one that computes knows before all others that it keeps them no more
    const before = this.members.find(({ id }) => id === this.#senior)
    this.#senior = senior.id
    before?.hub.hub.tellKeeper(senior.id)
    for (const node of this.members) {
      void this.#in(KNOWN, () => {
        if (this.members.includes(node)) node.hub.hub.tellKeeper(this.#senior)
      })
    }
  }

  // ── faults ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** What `from` sends to `to` arrives no more until that is mended. */
  cut(from: SimNode, to: SimNode): void {
    const way = from.links.get(to.id)
    if (way === undefined) return // one of them had ended before the other came
    way.isCut = true
    for (const [node, other] of [
      [from, to],
      [to, from],
    ] as const) {
      void this.#in(SUSPECTED, () => {
        if (this.isCut(from, to)) this.#see(node, other, 'suspect')
      })
    }
  }
  isCut(one: SimNode, two: SimNode): boolean {
    return one.links.get(two.id)?.isCut === true || two.links.get(one.id)?.isCut === true
  }
  /** Both ways are whole again. */
  mend(one: SimNode, two: SimNode): void {
    for (const [node, other] of [
      [one, two],
      [two, one],
    ] as const) {
      node.links.get(other.id)?.mend()
      void this.#in(SUSPECTED, () => {
        if (!this.isCut(one, two) && one.life !== 'expelled' && two.life !== 'expelled') this.#see(node, other, 'up')
      })
    }
  }
  /** A process ends as by `kill -9`. */
  kill(node: SimNode): void {
    if (node.life === 'over') return
    const known = node.life === 'expelled'
    node.stop()
    this.#lead()
    if (known) return
    for (const other of this.#others(node)) void this.#in(KNOWN, () => this.#end(other, node, 'it was killed'))
  }
  /**
   * A node is declared down by others while it runs; it learns that some time later, and closes. Resolves when it has
   * ended.
   */
  async expel(node: SimNode): Promise<void> {
    if (node.life !== 'runs') return
    node.life = 'expelled'
    node.world.leased = false // nobody is declared down before that
    this.#lead()
    for (const other of this.#others(node)) {
      void this.#in(KNOWN, () => this.#end(other, node, 'it was not heard'))
      void this.#in(SUSPECTED, () => this.#see(node, other, 'suspect'))
    }
    await this.course.after(KNOWN + this.course.random.delay(EXPELLED), undefined)
    if (node.life !== 'expelled') return
    node.hub.hub.expelled()
    const { core } = node.world.threads[0]!
    if (core.farewells.size > 0) await bidFarewell(core, () => this.#again(node))
    await node.system.close()
    node.stop()
  }
  /** Its process as a new node, for as long as it takes. */
  async #again({ name }: SimNode): Promise<Again> {
    const next = await this.join(1, name)
    return { system: next.system as unknown as SystemScope, leave: () => this.leave(next) }
  }

  // ── who leaves, and who comes ─────────────────────────────────────────────────────────────────────────────────

  /** Resolves when it has left, as `system.leave()` does. */
  async leave(node: SimNode, within = LEAVE_WITHIN): Promise<Drained> {
    node.life = 'leaving'
    for (const other of this.#others(node)) void this.#in(KNOWN, () => this.#see(other, node, 'up'))
    const { threads } = node.world
    const [{ core }] = threads as [SimThread]
    const others = threads.flatMap(({ thread, gone }) => (gone || thread === 0 ? [] : [thread]))
    const drained = await leaveNode(core, others, core.platform.now() + within)
    const lingerEnd = this.course.now + LINGER_MS
    while (node.life === 'leaving' && node.hub.hub.pending && this.course.now < lingerEnd)
      await this.course.after(1, undefined)
    if (node.life !== 'leaving') return drained
    node.life = 'expelled'
    this.#lead()
    for (const other of this.#others(node)) void this.#in(KNOWN, () => this.#end(other, node, 'it has left', true))
    await node.system.close()
    node.stop()
    return drained
  }
  /** One more comes; resolves when it knows of the others. */
  async join(count: number, name?: string): Promise<SimNode> {
    const node = this.#add(count, name)
    node.life = 'joining'
    const others = this.#others(node)
    const ended = this.nodes.filter(({ life }) => life === 'over' || life === 'expelled')
    for (const { id } of ended.slice(-REMEMBERED)) node.hub.hub.endedBefore(id, 'it had ended before')
    // whoever lets it in knows of it from then on
    const [first] = others
    if (first !== undefined) this.#see(first, node, 'up')
    for (const other of others) {
      this.#see(node, other, 'up')
      void this.#in(KNOWN, () => this.#see(other, node, 'up'))
    }
    node.hub.hub.tellKeeper(this.#senior)
    void this.#giveUpUnknown(node)
    while (node.world.threads.some(({ core }) => core.nodes.all.length < others.length))
      await this.course.after(1, undefined)
    if (node.life === 'joining') node.life = 'runs'
    return node
  }
  /** What it has for nodes that were gone before it came does not wait for ever. */
  async #giveUpUnknown(node: SimNode): Promise<void> {
    const { hub, links } = node
    while (node.life !== 'over') {
      await this.course.after(UNKNOWN, undefined)
      for (const peer of hub.hub.peers()) {
        if (!peer.over && peer.waits && !links.has(peer.id))
          hub.end(peer.id, 'it is not a member of this cluster', false)
      }
    }
  }

  /** All nodes end in order. */
  async close(): Promise<void> {
    for (const { world } of this.members) for (const thread of world.threads) thread.hangs = false
    await Promise.all(this.members.map(({ system }) => system.close()))
  }
}

function nameOf(at: number): string {
  const letter = String.fromCharCode(97 + (at % 26))
  return at < 26 ? letter : `${letter}${Math.floor(at / 26)}`
}

/** Runs nodes a, b, … in virtual time, and gives what the callback returns. Rejects with SimulationFailed. */
export async function runCluster<T>(parts: ClusterParts, run: (cluster: SimCluster) => Promise<T>): Promise<T> {
  const course: Course = new Course({ ...parts, heard: () => true })
  try {
    const cluster = new SimCluster(course, parts)
    const value = await course.go(async () => {
      await cluster.begin()
      return await run(cluster)
    })
    await course.go(() => cluster.close())
    if (course.outsider !== undefined) throw course.outsider
    return value
  } catch (error) {
    throw new SimulationFailed(parts.seed, course.now, error)
  }
}
