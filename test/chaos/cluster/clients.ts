// The clients of `pnpm chaos cluster`, which call the nodes over HTTP and check each answer as it comes.
//
// Invariants:
// - A counter has one writer, which repeats a write until it is answered. So each answer is the last one plus 1.
// - Each node has a reader of its own, so a node that is cut off is still asked for old state.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fleet, FleetNode } from './fleet.ts'

const COUNTERS = 12
const PAUSE_MS = 200
const RUN_INTERVAL_MS = 500
/** During faults, a client soon tries another node. Otherwise only the node's own deadline fails a call. */
const TIMEOUT_MS = { faulty: 700, orderly: 60_000 }

export class Clients {
  readonly counts = { writes: 0, reads: 0, runs: 0, 'failed calls': 0 }
  readonly violations: string[] = []
  /** While this is true, no call may fail. */
  isOrderly = true
  readonly #fleet: Fleet
  readonly #random: () => number
  /** By counter: the last answer to a write. */
  readonly #written: number[] = Array.from({ length: COUNTERS }, () => 0)
  readonly #reading = new Set<FleetNode>()
  /** The nodes whose last call has failed. Writers avoid them, as a balancer does. */
  readonly #silent = new Set<FleetNode>()
  #isStopped = false

  constructor(fleet: Fleet, random: () => number) {
    this.#fleet = fleet
    this.#random = random
    for (const key of this.#written.keys()) void this.#repeat(PAUSE_MS, () => this.#write(key))
    void this.#repeat(RUN_INTERVAL_MS, () => this.#startRun())
    void this.#repeat(PAUSE_MS, () => fleet.nodes.forEach(node => void this.#read(node)))
  }

  /** Resolves once each counter has taken a write that began after this call. */
  async allWritten(): Promise<void> {
    const before = [...this.#written]
    while (!this.#isStopped && before.some((count, key) => this.#written[key]! < count + 2)) await sleep(PAUSE_MS)
  }
  /** Resolves once all runs that have been started so far have ended, with their number. */
  async allRunsEnded(): Promise<number> {
    const { runs } = this.counts
    for (let run = 0; run < runs; run++) await this.#post(`deliveries/${run}/result`)
    return runs
  }
  /** Reads each counter at each node once, and describes the reads that fail. It waits for the nodes' own deadline. */
  async probe(): Promise<string[]> {
    const read = async ({ url }: FleetNode, key: number): Promise<string[]> => {
      const path = `${url}/counters/${key}/count`
      try {
        const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS.orderly) })
        return response.ok ? [] : [`${path}: ${await response.text()}`]
      } catch (error) {
        return [`${path}: ${(error as Error).message}`]
      }
    }
    return (await Promise.all(this.#fleet.nodes.flatMap(node => this.#written.map((_, key) => read(node, key))))).flat()
  }
  /** Writes new keys at a node whose cluster has been replaced, until it ends. None of them may be stored. */
  async expectRefusals(node: FleetNode): Promise<void> {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '[]' }
    const paths: string[] = []
    for (; !node.process.hasEnded && !this.#isStopped; await sleep(PAUSE_MS)) {
      paths.push(`counters/${randomUUID()}/add`)
      void this.#call(node, paths.at(-1)!, request)
    }
    for (const path of paths) {
      if (Number(await this.#post(path)) > 1)
        this.violations.push(`the replaced node ${node.port.host} has stored ${path}`)
    }
  }
  stop(): void {
    this.#isStopped = true
  }

  async #repeat(pauseMs: number, work: () => void | Promise<void>): Promise<void> {
    for (; !this.#isStopped; await sleep(pauseMs)) await work()
  }
  async #write(key: number): Promise<void> {
    const count = Number(await this.#post(`counters/${key}/add`))
    if (this.#isStopped) return
    const last = this.#written[key]!
    if (count !== last + 1) this.violations.push(`counter ${key} went from ${last} to ${count} by one write`)
    this.#written[key] = count
    this.counts.writes++
  }
  async #read(node: FleetNode): Promise<void> {
    if (this.#reading.has(node)) return
    this.#reading.add(node)
    const reads = this.#written.map(async (written, key) => {
      const answer = await this.#call(node, `counters/${key}/count`)
      if (answer === undefined) return
      this.counts.reads++
      if (!(Number(answer) >= written))
        this.violations.push(`${node.port.host} read ${answer} of counter ${key}, after ${written} was answered`)
    })
    await Promise.all([...reads, sleep(RUN_INTERVAL_MS)])
    this.#reading.delete(node)
  }
  async #startRun(): Promise<void> {
    await this.#post(`deliveries/${this.counts.runs}/start`)
    this.counts.runs++
  }

  /** Repeats a call at one node after the other, with one idempotency key. */
  async #post(path: string): Promise<string | undefined> {
    const headers = { 'idempotency-key': randomUUID(), 'content-type': 'application/json' }
    for (let turn = Math.floor(this.#random() * 60); !this.#isStopped; await sleep(PAUSE_MS)) {
      const { nodes } = this.#fleet
      const answering = nodes.filter(node => !this.#silent.has(node))
      const among = answering.length > 0 ? answering : nodes
      const node = among[turn++ % among.length]
      const answer = node && (await this.#call(node, path, { method: 'POST', headers, body: '[]' }))
      if (answer !== undefined) return answer
    }
    return undefined
  }
  async #call(node: FleetNode, path: string, request: RequestInit = {}): Promise<string | undefined> {
    const signal = AbortSignal.timeout(this.isOrderly ? TIMEOUT_MS.orderly : TIMEOUT_MS.faulty)
    try {
      const response = await fetch(`${node.url}/${path}`, { ...request, signal })
      const text = await response.text()
      if (!response.ok) throw new Error(`${response.status} ${text}`)
      this.#silent.delete(node)
      return text
    } catch (error) {
      const { message, cause } = error as Error & { cause?: Error }
      this.#silent.add(node)
      this.counts['failed calls']++
      if (this.isOrderly && !this.#isStopped)
        this.violations.push(`${path} failed at ${node.port.host} without a fault: ${cause?.message ?? message}`)
      return undefined
    }
  }
}
