// The cluster of persistent airports: this process, which is the first node, and its children (`node.ts`). It starts
// them, and ends them in the ways that the demo shows.
//
// Invariants:
// - The first node serves the page and feeds the flights, so it is never ended.
// - A child has one request under way at a time. A request fails if the child exits before it is done.
// - Each run has a group of its own name, so a database that has served an earlier run starts at zero.
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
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
import { FIRST_NODE, howEnded, nodeName, NodeProcesses } from '../faults/processes.ts'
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

/** How long a node may take to end after its cut has healed. It first hands over what only it has counted. */
const EXPULSION_TIMEOUT_MS = 20_000
/** How long the first node may take to close. It may still be starting, or wait for a database. */
const CLOSE_TIMEOUT_MS = 500

export class Cluster implements AsyncDisposable {
  readonly #options: Options
  readonly #processes: NodeProcesses
  readonly #children = new Map<string, ChildProcess>()
  readonly #closing = new AbortController()
  #system: Promise<System> | undefined
  /** Called when a child ends that was not meant to. */
  onLost: (name: string, how: string) => void = () => {}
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
    // the first node of the list leads, so that there is a leader to kill
    const runways = await openReplicatedRunways(system, this.names.slice(0, MIN_NODES_TO_LOSE_ONE).toReversed())
    const shards = await system.spawn(shardTable, undefined, { on: thread(0) })
    const name = store === undefined ? 'airports' : basename(this.#processes.folder).replace('troupe-demo', 'airports')
    const airports = await system.spawn(sharded(durableAirport, { name, init: runways, table: shards }))
    return { system, airports, runways, shards }
  }

  #taskOf(name: string): MemberTask {
    return { node: this.#processes.optionsOf(name), threads: this.#options.threads, folder: this.#processes.folder }
  }

  /** Starts a node, and resolves when it is a member. */
  async add(name: string): Promise<void> {
    const { serve, store } = this.#options
    const env = { [STORE_VARIABLE]: store }
    const child = this.#processes.start(this.#taskOf(name), { flags: serve ? ISOLATABLE : [], env })
    this.#children.set(name, child)
    child.on('message', (report: Report) => report.kind === 'counted' && this.onCounted(name, report.readings))
    child.once('exit', () => {
      if (this.#children.get(name) !== child) return
      this.#children.delete(name)
      if (!this.closing.aborted) this.onLost(name, howEnded(child))
    })
    await done(name, child)
  }

  /** Sends a request to a child, and resolves when it has been carried out. */
  async request(name: string, request: Request): Promise<void> {
    const child = this.#child(name)
    child.send(request, () => {}) // if the channel has closed, the exit is reported
    await done(name, child)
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

  /** Reconnects a node that the others have declared down, and resolves when it has learnt of that and has ended. */
  async reconnect(name: string): Promise<void> {
    const child = this.#release(name)
    child.send({ do: 'heal' } satisfies Request, () => {})
    await Promise.allSettled([once(child, 'exit', { signal: AbortSignal.timeout(EXPULSION_TIMEOUT_MS) })])
    await this.#processes.stop(child, 'kill')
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
    return child
  }

  /** Ends all nodes at once, and removes the folder. Nothing that they hold is needed after the demo. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    const closed = this.#system?.then(system => {
      // the actors' last calls fail, as the other nodes are gone
      system.on('fault', () => {})
      return system.close({ deadline: CLOSE_TIMEOUT_MS })
    })
    const timeout = sleep(CLOSE_TIMEOUT_MS, undefined, { ref: false })
    await Promise.allSettled([this.#processes.stopAll('kill'), Promise.race([closed, timeout])])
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
    const onExit = (): void => reject(lossError({ text: `${name} has ended: ${howEnded(child)}` }))
    const onReport = ({ kind }: Report): void => {
      if (kind !== 'done') return
      child.off('message', onReport).off('exit', onExit)
      resolve()
    }
    child.on('message', onReport).once('exit', onExit)
  })
}
