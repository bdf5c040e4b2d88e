// The processes of a roll, and its steps: three nodes on one SQLite store, and a page of each release behind a balancer.
//
// Invariants:
// - A node leaves only when the lock server has all its replicas, and every workload has gone on since the last restart.
// - Each process has a log in the folder, which outlasts the roll.
import { appendFileSync, closeSync, openSync, readSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ON_SOURCES, ProcessCluster, TestProcess } from '../harness/processes.ts'
import { Balancer } from './balancer.ts'
import type { Entry } from './history.ts'
import type { NodeSettings, Orders } from './node.ts'
import { Verdict } from './verdict.ts'

export type Side = 'release' | 'tree'
export const NODES = ['a', 'b', 'c'] as const
const TIMEOUT_MS = 60_000
const POLL_MS = 25
/**
 * The actors of this many ended processes live on. Each such process makes every leave slower, on both releases
 * (docs/cluster/nodes.md#limits), and with a hundred, two cores cannot keep a leave's deadline.
 */
const OUTLIVED_PROCESSES = 30
const PAGES = { release: "the release's page", tree: "this tree's page" }
const WORKLOADS = [
  'pipeline sink',
  'queue',
  'lock',
  ...Object.values(PAGES).flatMap(page => [`calls of ${page}`, `events of ${page}`, `WebSocket of ${page}`]),
]

export class Roll {
  readonly verdict: Verdict = new Verdict()
  readonly #programs: Readonly<Record<Side, string>>
  readonly #logs: string
  readonly #cluster = new ProcessCluster()
  readonly #balancer = new Balancer()
  readonly #pages: TestProcess[] = []
  /** The label of each node's current process. */
  readonly #labels = new Map<string, string>()
  /** The labels of the ended processes whose actors live on, oldest first. */
  readonly #outlived: string[] = []
  readonly #historyPath: string
  readonly #history: number
  #unreadText = ''
  #starts = 0

  /** `programs`: for each side, a copy of this folder that finds that side's packages. */
  constructor(programs: Readonly<Record<Side, string>>, logs: string) {
    this.#programs = programs
    this.#logs = logs
    this.#historyPath = join(logs, 'history.jsonl')
    writeFileSync(this.#historyPath, '')
    this.#history = openSync(this.#historyPath, 'r')
  }

  async begin(): Promise<void> {
    for (const name of NODES) await this.#startNode(name, 'release')
    await this.#order('a', 'startPipeline')
    for (const name of NODES) await this.#startWork(name)
    const url = await this.#balancer.listen()
    for (const side of ['release', 'tree'] as const)
      this.#pages.push(this.#fork(side, 'page.ts', `page-${side}`, [url, PAGES[side]]))
    await this.#awaitProgress()
  }

  /** Stops a node gracefully, and starts it again on `side`. Resolves with the ms of each phase. */
  async restart(name: string, side: Side): Promise<Record<string, number>> {
    const phases = {
      leave: () => this.#stopNode(name),
      start: () => this.#startNode(name, side).then(() => this.#startWork(name)),
      progress: () => this.#awaitProgress(),
    }
    const times: Record<string, number> = {}
    for (const [phase, run] of Object.entries(phases)) {
      const startedAt = performance.now()
      await run()
      times[phase] = Math.round(performance.now() - startedAt)
    }
    return times
  }

  /** Stops all sources of work, and waits for what is under way. */
  async finish(): Promise<void> {
    await Promise.all(this.#pages.map(page => withTimeout('the last call of a page', page.ask('finish'))))
    for (const [name, label] of this.#labels)
      await this.#order(name, 'finish', label, ...(name === 'a' ? ['source'] : []))
    await this.#until(() => this.verdict.unmatched().length === 0)
    this.verdict.violations.push(...this.verdict.unmatched())
  }
  async end(): Promise<void> {
    this.#readHistory()
    await Promise.all(this.#pages.map(page => page.kill()))
    await this.#cluster.end()
    closeSync(this.#history)
  }

  #fork(side: Side, program: string, label: string, args: readonly unknown[]): TestProcess {
    const env = {
      ...ON_SOURCES,
      ROLL_HISTORY: this.#historyPath,
      NODE_COMPILE_CACHE: join(this.#cluster.folder, 'cache'),
    }
    const child = new TestProcess(join(this.#programs[side], program), args, { env, quiet: true })
    const save = (): void => appendFileSync(join(this.#logs, `${label}.log`), child.stdout + child.stderr)
    void child.ended.then(save)
    return child
  }
  async #startNode(name: string, side: Side): Promise<void> {
    const cluster = this.#cluster
    const label = `${String(++this.#starts).padStart(3, '0')}-${name}-${side}`
    const node = { name, cluster: 'roll', listen: cluster.address(name), join: cluster.names.map(cluster.address) }
    const options = { threads: 1, dataDir: cluster.dataDir(name), node }
    const settings: NodeSettings = { label, store: join(cluster.folder, 'store.sqlite'), options }
    const child = cluster.set(name, this.#fork(side, 'node.ts', label, [settings]))
    this.#labels.set(name, label)
    const { value: port } = await withTimeout(`the start of ${label}`, child.next<{ value: number }>())
    this.#balancer.ports.set(name, port)
  }
  async #startWork(name: string): Promise<void> {
    await this.#order(name, 'startChannel')
    await this.#order(name, 'startClients')
    await this.#order(name, 'takeStage', this.#starts)
    // the channel first runs within its node, so that the other node joins a channel that has values
    await this.#awaitProgress([`channel of ${this.#labels.get(name)}`])
    const others = NODES.filter(other => other !== name)
    await this.#order(name, 'shareChannel', others[this.#starts % others.length]!)
    if (this.#outlived.length > OUTLIVED_PROCESSES) await this.#order(name, 'stopChannel', this.#outlived.shift()!)
  }
  async #stopNode(name: string): Promise<void> {
    if (!(await this.#until(() => this.#order(name, 'hasAllReplicas'))))
      throw new Error('the lock server lacks a replica')
    const [child, label] = [this.#cluster.get(name), this.#labels.get(name)!]
    this.#balancer.ports.delete(name)
    child.signal('SIGTERM')
    const status = await withTimeout(`the leave of ${label}`, child.ended)
    if (status !== 0) this.verdict.violations.push(`${label} has exited with ${status}`)
    await this.#cluster.kill(name)
    this.#outlived.push(label)
  }
  async #order<Name extends keyof Orders>(
    node: string,
    name: Name,
    ...args: Parameters<Orders[Name]>
  ): Promise<unknown> {
    const what = `${name} at ${this.#labels.get(node)}`
    const answer = this.#cluster.get(node).ask<{ value?: unknown; error?: string }>([name, ...args])
    const { value, error } = await withTimeout(what, answer)
    if (error !== undefined) throw new Error(`${what} has failed: ${error}`)
    return value
  }

  /** Waits until each of the workloads has ended another operation. */
  async #awaitProgress(
    workloads = [...WORKLOADS, ...[...this.#labels.values()].map(label => `channel of ${label}`)],
  ): Promise<void> {
    this.#readHistory()
    const { progress } = this.verdict
    const before = new Map(progress)
    const stalled = (): string[] => workloads.filter(workload => progress.get(workload) === before.get(workload))
    if (!(await this.#until(() => stalled().length === 0))) throw new Error(`stalled: ${stalled().join(', ')}`)
  }
  /** Resolves with false if the condition does not hold within TIMEOUT_MS. */
  async #until(holds: () => unknown): Promise<boolean> {
    for (const end = performance.now() + TIMEOUT_MS; performance.now() < end; await sleep(POLL_MS)) {
      this.#readHistory()
      if ((await holds()) === true) return true
    }
    return false
  }
  #readHistory(): void {
    const buffer = Buffer.allocUnsafe(65_536)
    for (let length; (length = readSync(this.#history, buffer)) > 0;) {
      const lines = (this.#unreadText + buffer.toString('utf8', 0, length)).split('\n')
      this.#unreadText = lines.pop()!
      for (const line of lines) this.verdict.add(JSON.parse(line) as Entry)
    }
  }
}

async function withTimeout<T>(what: string, promise: Promise<T>): Promise<T> {
  const { promise: late, reject } = Promise.withResolvers<never>()
  const timer = setTimeout(() => reject(new Error(`${what} has taken over ${TIMEOUT_MS} ms`)), TIMEOUT_MS)
  return await Promise.race([promise, late]).finally(() => clearTimeout(timer))
}
