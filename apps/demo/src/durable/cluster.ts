// The cluster of persistent airports: this process, which is the first node, and its children (`node.ts`). It starts
// them, and ends them in the ways that the demo shows.
//
// Invariants:
// - The first node serves the page and feeds the flights, so it is never ended.
// - A child has one request under way at a time. A request fails if the child exits before it is done.
// - A child that the other nodes declare down is ended, unless it was cut off on purpose.
// - Each run has a group of its own name, so a database that has served an earlier run starts at zero.
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Keyed, type Ref, type System, thread } from '@troupe/actors'
import { type LockServer, lockServer } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded, shardTable } from '@troupe/ring'
import { MIN_NODES_TO_LOSE_ONE, type Options } from '../command-line.ts'
import { ISOLATABLE } from '../faults/isolation.ts'
import { lossError } from '../faults/losses.ts'
import { FIRST_NODE, hasEnded, howEnded, nodeName, NodeProcesses } from '../faults/processes.ts'
import { durableAirport } from './airport.ts'
import type { Readings } from './counters.ts'
import { type MemberTask, replicasOn, startMember, STORE_VARIABLE } from './member.ts'
import type { Report, Request } from './node.ts'

/** The system of the first node, and its refs. */
export interface Running {
  readonly system: System
  readonly airports: Keyed<typeof durableAirport>
  readonly runways: Ref<LockServer>
  readonly shards: Ref<typeof shardTable>
}

/** A child that is lost, although nobody has ordered that. */
export interface LostNode {
  readonly node: string
  /** When it was last known to run, by `performance.now()`. */
  readonly since: number
  /** Says in a sentence what has happened to it. */
  readonly fate: Promise<string>
}

/** How long a node may take to end after its cut has healed. It first hands over what only it has counted. */
const EXPULSION_TIMEOUT_MS = 20_000
/** How long the exit of a child that was declared down may take to be reported. After that, it counts as stalled. */
const EXIT_NOTICE_MS = 1_000
/** Ctrl-C also ends a child that is still loading. This process gets so long to notice it first. */
const INTERRUPT_LEAD_MS = 500
/** How long the first node may take to close. It may still be starting, or wait for a database. */
const CLOSE_TIMEOUT_MS = 500

export class Cluster implements AsyncDisposable {
  readonly #options: Options
  readonly #processes: NodeProcesses
  readonly #children = new Map<string, ChildProcess>()
  /** When each child has last reported. Its first report says that it has joined the cluster. */
  readonly #heardAt = new WeakMap<ChildProcess, number>()
  readonly #closing = new AbortController()
  #system: Promise<System> | undefined
  #cutOff: string | null = null
  onLost: (lost: LostNode) => void = () => {}
  onCounted: (name: string, readings: Readings) => void = () => {}

  constructor(options: Options) {
    flushCompileCache() // the children load the modules that this process has just compiled
    this.#options = options
    this.#processes = new NodeProcesses(join(import.meta.dirname, 'node.ts'), options.over)
  }

  /** The nodes whose processes run, in the order of their numbers. */
  get names(): string[] {
    return [FIRST_NODE, ...this.#children.keys()].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  }
  /** The node whose network is cut, if any. */
  get cutOff(): string | null {
    return this.#cutOff
  }
  /** The nodes that run and are not cut off. */
  get connected(): string[] {
    return this.names.filter(name => name !== this.#cutOff)
  }
  /** Aborts when the cluster is being closed. */
  get closing(): AbortSignal {
    return this.#closing.signal
  }

  /** Starts all nodes, the lock server and the group of airports. */
  async start(): Promise<Running> {
    const { nodes, store } = this.#options
    this.#system = startMember(this.#taskOf(FIRST_NODE), store)
    // a database that cannot be opened is reported once, and not by each node
    if (store !== undefined) await this.#system
    const others = Array.from({ length: nodes - 1 }, (_, n) => this.add(nodeName(n + 2)))
    const [system] = await Promise.all([this.#system, ...others])
    system.on('nodeChanged', ({ node, to }) => to === 'down' && this.#declaredDown(node))
    // the first node of the list leads, so that there is a leader to kill
    const runways = await openReplicatedRunways(system, this.names.slice(0, MIN_NODES_TO_LOSE_ONE).toReversed())
    const shards = await system.spawn(shardTable, undefined, { on: thread(0) })
    const name = store === undefined ? 'airports' : basename(this.#processes.folder).replace('troupe-demo', 'airports')
    const airports = await system.spawn(sharded(durableAirport, { name, init: runways, table: shards }))
    return { system, airports, runways, shards }
  }

  #taskOf(name: string): MemberTask {
    const { store, over, threads, serve } = this.#options
    const isAuto = store !== undefined && over === undefined
    const node = isAuto ? this.#processes.autoOptionsOf(name) : this.#processes.optionsOf(name)
    return { node, threads, serve, folder: this.#processes.folder }
  }

  /** Starts a node, and resolves when it is a member. */
  async add(name: string): Promise<void> {
    const { serve, store } = this.#options
    const env = { [STORE_VARIABLE]: store }
    const child = this.#processes.start(this.#taskOf(name), { flags: serve ? ISOLATABLE : [], env })
    this.#children.set(name, child)
    child.on('message', (report: Report) => {
      this.#heardAt.set(child, performance.now())
      if (report.kind === 'counted') this.onCounted(name, report.readings)
    })
    child.once('exit', () => this.#children.get(name) === child && this.#lose(name, performance.now()))
    await done(name, child)
  }

  #declaredDown(name: string): void {
    const child = this.#children.get(name)
    const heardAt = child && this.#heardAt.get(child)
    // a child that is still joining is the successor of the node that is down
    if (heardAt !== undefined && name !== this.#cutOff) this.#lose(name, heardAt)
  }

  #lose(node: string, since: number): void {
    const child = this.#release(node)
    if (!this.closing.aborted) this.onLost({ node, since, fate: this.#fateOf(node, child) })
  }

  async #fateOf(name: string, child: ChildProcess): Promise<string> {
    const hasEndedItself = await this.#killAfter(child, EXIT_NOTICE_MS)
    // a child exits with 0 only when it learns that it was declared down
    if (!hasEndedItself || child.exitCode === 0) return `${name} stalled, and was declared down`
    return child.signalCode === null ? `${name} has crashed` : `${name} got ${child.signalCode} from outside`
  }

  /** Kills a child unless it ends within this time. Resolves with true if it has ended by itself. */
  async #killAfter(child: ChildProcess, ms: number): Promise<boolean> {
    if (!hasEnded(child)) await Promise.allSettled([once(child, 'exit', { signal: AbortSignal.timeout(ms) })])
    if (hasEnded(child)) return true
    await this.#processes.stop(child, 'kill')
    return false
  }

  /** Sends a request to a child, and resolves when it has been carried out. */
  async request(name: string, request: Request): Promise<void> {
    const child = this.#child(name)
    child.send(request, () => {}) // if the channel has closed, the exit is reported
    await done(name, child)
  }

  /** Makes each child add to the counters, unless it does already. The replicated one is on these nodes. */
  async startCounting(replicas: readonly string[]): Promise<void> {
    await Promise.all([...this.#children.keys()].map(name => this.request(name, { do: 'count', replicas })))
  }

  /** Makes a node hand its airports over, and ends it. */
  async remove(name: string): Promise<void> {
    await this.request(name, { do: 'leave' })
    await this.kill(name)
  }

  /** Ends a node by SIGKILL. */
  async kill(name: string): Promise<void> {
    await this.#processes.stop(this.#release(name), 'kill')
  }

  /** Cuts a node's network. */
  async cut(name: string): Promise<void> {
    this.#cutOff = name
    await this.request(name, { do: 'cut' })
  }

  /** Reconnects a node that the others have declared down, and resolves when it has learnt of that and has ended. */
  async reconnect(name: string): Promise<void> {
    const child = this.#release(name)
    child.send({ do: 'heal' } satisfies Request, () => {})
    await this.#killAfter(child, EXPULSION_TIMEOUT_MS)
  }

  #child(name: string): ChildProcess {
    const child = this.#children.get(name)
    if (child === undefined) throw lossError({ text: `${name} has ended` })
    return child
  }
  /** Returns a child's process, whose exit is expected from here on. */
  #release(name: string): ChildProcess {
    const child = this.#child(name)
    this.#children.delete(name)
    if (name === this.#cutOff) this.#cutOff = null
    return child
  }

  /** Ends all nodes at once. Nothing that they hold is needed afterwards. */
  async close(): Promise<void> {
    this.#closing.abort()
    const closed = this.#system?.then(system => {
      // the actors' last calls fail, as the other nodes are gone
      system.on('fault', () => {})
      return system.close({ deadline: CLOSE_TIMEOUT_MS, drain: false })
    })
    await Promise.allSettled([this.#processes.stopAll('kill'), closed])
  }

  /** Closes the cluster, and removes the folder. It does not wait long for a first node that needs a server to start. */
  async [Symbol.asyncDispose](): Promise<void> {
    const closed = this.close()
    const started = Promise.allSettled([this.#system]).then(() => true)
    const isLocal = this.#options.store === undefined && this.#options.over === undefined
    // until its threads have ended, a node that opens its files or sockets would create the folder again
    if (isLocal || (await Promise.race([started, sleep(CLOSE_TIMEOUT_MS, false, { ref: false })]))) await closed
    else process.once('exit', () => rmSync(this.#processes.folder, { recursive: true, force: true }))
    await this.#processes[Symbol.asyncDispose]()
  }
}

/** Spawns the runways' lock server with a replica on each of these nodes. */
export function openReplicatedRunways(system: System, nodes: readonly string[]): Promise<Ref<LockServer>> {
  return system.spawn(replicated(lockServer, { name: 'runways', ...replicasOn(nodes) }))
}

/** Resolves with a child's next `done`, and rejects if it exits first. */
function done(name: string, child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => {
      const error = lossError({ text: `${name} has ended: ${howEnded(child)}` })
      setTimeout(reject, child.signalCode === 'SIGINT' ? INTERRUPT_LEAD_MS : 0, error)
    }
    const onReport = ({ kind }: Report): void => {
      if (kind !== 'done') return
      child.off('message', onReport).off('exit', onExit)
      resolve()
    }
    child.on('message', onReport).once('exit', onExit)
  })
}
