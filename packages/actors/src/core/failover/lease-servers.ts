// What a process knows of the cluster's lock servers, so that one which replaces another waits for the old leases. A
// server reports to the main threads of all nodes, and those tell the nodes that join.
//
// Invariants:
// - A server has ended for good once a report says so. Reports may arrive in any order.
// - The answer errs towards waiting: a server whose end was not reported may have granted its longest lease just before
//   the last end of any node or thread.
import type { NodeInfo } from '../peers/node-settings.ts'
import { supports } from '../peers/release.ts'
import type { FailoverThread } from './thread.ts'

/** A lock server's report. `ms` is its longest lease, or, once it has ended, the time until its last lease ends. */
export type LeaseReport = [name: string, server: string, ms: number, hasEnded: boolean]

interface Server {
  readonly name: string
  readonly ms: number
  readonly hasEnded: boolean
  readonly reportedAt: number
}

/** How long a server is remembered after its leases have ended, so that a late report does not revive it. */
const ENDED_LOCK_SERVER_RETENTION_MS = 60_000

export class LeaseServers {
  readonly #core: FailoverThread
  /** The known lease servers, by actor id. */
  readonly #servers = new Map<string, Server>()
  #lastNodeEndAt = -Infinity
  /** When a node was last lost whose lock servers do not report their leases. */
  #nodeWithUnknownLeasesLostAt = -Infinity

  constructor(core: FailoverThread) {
    this.#core = core
  }

  /** Tells the main threads of all nodes how long a lock server's leases can last. */
  report(...report: LeaseReport): void {
    const { platform, calls, nodes } = this.#core
    if (platform.thread === 0) this.note(...report)
    else calls.send(0, 'leaseReport', report)
    for (const node of nodes.hosting) this.#send(node, report)
  }
  #send({ id, release }: NodeInfo, report: LeaseReport): void {
    const { calls, threadIds } = this.#core
    if (supports(release, 'leaseReports')) calls.send(threadIds.number(`${id}/0`), 'leaseReport', report)
  }
  note(...[name, server, ms, hasEnded]: LeaseReport): void {
    const now = this.#core.platform.now()
    // Forget ended lock servers whose leases ran out long ago, oldest first. Running ones may stay for ever.
    for (const [id, known] of this.#servers) {
      if (!known.hasEnded) continue
      if (now < known.reportedAt + known.ms + ENDED_LOCK_SERVER_RETENTION_MS) break
      this.#servers.delete(id)
    }
    if (this.#servers.get(server)?.hasEnded !== true) this.#servers.set(server, { name, ms, hasEnded, reportedAt: now })
  }
  nodeJoined(node: NodeInfo): void {
    if (node.hosts === false) return
    for (const [id, server] of this.#servers)
      this.#send(node, [server.name, id, server.hasEnded ? this.#remainingMs(server) : server.ms, server.hasEnded])
  }
  nodeEnded({ release, state, hosts }: NodeInfo): void {
    this.#lastNodeEndAt = this.#core.platform.now()
    if (release > 0 && !supports(release, 'leaseReports') && state !== 'leaving' && hosts !== false)
      this.#nodeWithUnknownLeasesLostAt = this.#lastNodeEndAt
  }

  /**
   * On the main thread, for a new lock server: reports earlier servers of its name as ended, and returns for how many
   * ms their leases can still run. `longest` is the lease assumed for a lost server that never reported.
   */
  succeed(name: string, successor: string, longest: number): number {
    let ms = Math.max(0, this.#nodeWithUnknownLeasesLostAt + longest - this.#core.platform.now())
    for (const [id, server] of this.#servers) {
      if (server.name !== name || id === successor) continue
      const remainingMs = this.#remainingMs(server)
      if (!server.hasEnded) this.report(name, id, remainingMs, true)
      ms = Math.max(ms, remainingMs)
    }
    return ms
  }
  #remainingMs({ ms, hasEnded, reportedAt }: Server): number {
    const { platform, takeover } = this.#core
    const lostAt = Math.max(this.#lastNodeEndAt, takeover.lastLossAt)
    const endedAt = hasEnded ? reportedAt : lostAt >= reportedAt ? lostAt : platform.now()
    return Math.max(0, Math.ceil(endedAt + ms - platform.now()))
  }
}
