// The operations with which an operator changes the machines of a cluster, on a real or a simulated system. Each one
// covers all hosts that keep data on the nodes (hosting/nodes/data-hosts.ts).
//
// Invariants:
// - One change runs at a time (change-lock.ts), so its checks still hold when it begins.
// - No replica moves before all hosts have agreed to a decommission.
// - A process that lacks a host of another node refuses, as it cannot see that host's data.
// - A mistyped name never gets the answer that a real node would get.
import { checkOptions } from '../../client/check-options.ts'
import { allDefined } from '../../core/behaviors/definition.ts'
import { InvalidCall, messageOf } from '../../core/errors.ts'
import { checkOption, checkTimeout } from '../../core/option-checks.ts'
import { isNodeName } from '../../core/peers/node-settings.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import type { HostingThread } from '../../hosting/thread.ts'
import { receiver } from '../../hosting/host.ts'
import { type DataHost, dataHosts, type ReplicaMoveOptions } from '../../hosting/nodes/data-hosts.ts'
import type { System } from '../system.ts'
import type { Shutdown } from '../closing/shutdown.ts'
import type { Decommissioned, NodeMaintenance, StopCheck } from '../../hosting/nodes/node-maintenance.ts'
import { type WaitForLock, withChangeLock } from './change-lock.ts'
/** The system compares this class with its own, to detect a second instance of this package. */
export { InvalidCall }

/** How long `canStop` pauses between two checks. */
const RECHECK_DELAY_MS = 500
/** How long a change that takes no signal waits for another one to end. */
const MAX_WAIT_MS = 45_000
/** Nodes publish the names of their behaviors. In every release, a node with one of these has imported that host. */
const KNOWN_HOSTS = [
  { behavior: 'keeper of replicas', module: '@troupe/paxos' },
  { behavior: 'way to copies', module: '@troupe/ring' },
]

export class Maintenance implements NodeMaintenance {
  readonly #system: System
  readonly #shutdown: Shutdown

  constructor(system: System, shutdown: Shutdown) {
    this.#system = system
    this.#shutdown = shutdown
  }

  canStop(node?: string, options: { wait?: number | undefined } = {}): Promise<StopCheck> {
    return this.#shutdown.untilClose('canStop', async () => {
      const core = this.#core
      if (node !== undefined) checkNodeName('canStop', node)
      checkOptions('canStop', options, ['wait'])
      checkTimeout('canStop', 'wait', options.wait)
      if (node === undefined && core.platform.node === undefined) return { ok: true, reasons: [] }
      const until = core.platform.now() + (options.wait ?? 0)
      for (;;) {
        const reasons = await this.#stopObstacles(node ?? nameOf(core.threadIds.self))
        const leftMs = until - core.platform.now()
        if (reasons.length === 0 || leftMs <= 0 || this.#shutdown.isClosing)
          return { ok: reasons.length === 0, reasons }
        await core.sleep(Math.min(RECHECK_DELAY_MS, leftMs))
      }
    })
  }

  async decommission(node: string, options: ReplicaMoveOptions = {}): Promise<Decommissioned> {
    checkNodeName('decommission', node)
    checkMoveOptions('decommission', options)
    return await this.#change(`decommission ${node}`, options, async hosts => {
      const counts = await Promise.all(hosts.map(host => host.checkDecommission(this.#system, node)))
      if (counts.some(count => count !== undefined) || this.#members.includes(node))
        return await moveInTurn(hosts, counts, options, (host, each) => host.decommission(this.#system, node, each))
      this.#core.emit('log', { actor: 'decommission', level: 'warn', text: this.#unknown(node), data: undefined })
      return { moved: 0, unknown: true }
    })
  }

  async rebalanceReplicas(options: ReplicaMoveOptions = {}): Promise<{ moved: number }> {
    checkMoveOptions('rebalanceReplicas', options)
    return await this.#change('rebalanceReplicas', options, hosts =>
      moveInTurn(hosts, [], options, (host, each) => host.rebalance?.(this.#system, each)),
    )
  }

  async acceptLoss(node: string): Promise<boolean> {
    checkNodeName('acceptLoss', node)
    return await this.#change(`acceptLoss ${node}`, { waitMs: MAX_WAIT_MS }, async hosts => {
      let isAccepted = false
      for (const host of hosts) isAccepted = (await host.acceptLoss?.(this.#system, node)) === true || isAccepted
      return isAccepted
    })
  }

  async deleteReplicated(group: string): Promise<{ deleted: number }> {
    checkOption('deleteReplicated', 'group', group, typeof group === 'string' && group !== '', 'the name of a group')
    return await this.#change(`deleteReplicated ${group}`, { waitMs: MAX_WAIT_MS }, async hosts => {
      let deleted = 0
      for (const host of hosts) deleted += (await host.deleteReplicated?.(this.#system, group)) ?? 0
      return { deleted }
    })
  }

  get #core(): HostingThread {
    return receiver(this.#system).core
  }
  get #members(): string[] {
    const { threadIds, nodes } = this.#core
    return [threadIds.self, ...nodes.others.map(({ id }) => id)].map(nameOf).toSorted()
  }
  #unknown(node: string): string {
    return `the cluster knows no node '${node}': it was removed before, or the name is wrong. The members are ${this.#members.join(', ')}`
  }
  /**
   * Returns the hosts of the whole cluster. Throws InvalidCall if this process lacks one. `replicated` comes first: it
   * may still refuse when it begins, and no other host must have changed anything then.
   */
  #allHosts(call: string): DataHost[] {
    if (this.#core.platform.node === undefined)
      throw new InvalidCall(`${call}: this process is not a node of a cluster (createSystem: node)`)
    for (const { behavior, module } of KNOWN_HOSTS) {
      if (allDefined().some(({ name }) => name === behavior)) continue
      const other = this.#core.nodes.others.find(({ behaviors }) =>
        behaviors.some(one => one.startsWith(`${behavior}@`)),
      )
      if (other !== undefined)
        throw new InvalidCall(
          `${call}: node ${nameOf(other.id)} may keep data with ${module}; add import '${module}' to the program of node ${nameOf(this.#core.threadIds.self)}`,
        )
    }
    return [...dataHosts.values()].toSorted((a, b) => Number(b.name === 'replicated') - Number(a.name === 'replicated'))
  }

  /** Runs `work` under the cluster's change lock. `change` is the call's name, followed by its argument. */
  #change<T>(change: string, wait: WaitForLock, work: (hosts: readonly DataHost[]) => Promise<T>): Promise<T> {
    const call = change.split(' ')[0]!
    return this.#shutdown.untilClose(call, async () => {
      const hosts = this.#allHosts(call)
      return await withChangeLock(this.#system, change, wait, () => work(hosts)).catch((error: unknown) => {
        wait.signal?.throwIfAborted()
        throw error
      })
    })
  }

  async #isKnown(hosts: readonly DataHost[], node: string): Promise<boolean> {
    const seen = this.#core.nodes.all.map(({ id }) => nameOf(id))
    const missing = this.#system.health().replicas?.missingNodes ?? []
    if ([...this.#members, ...seen, ...missing].includes(node)) return true
    // A refusal proves nothing, as a host may refuse whatever the name.
    const known = await Promise.all(hosts.map(host => host.checkDecommission(this.#system, node).catch(() => {})))
    return known.some(count => count !== undefined)
  }
  async #stopObstacles(node: string): Promise<string[]> {
    const hosts = this.#allHosts('canStop')
    if (!(await this.#isKnown(hosts, node))) return [this.#unknown(node)]
    const obstacles = hosts.map(host =>
      host
        .stopObstacles(this.#system, node)
        .catch((error: unknown) => [`the ${host.name} actors could not be checked: ${messageOf(error)}`]),
    )
    return (await Promise.all(obstacles)).flat()
  }
}

/** Lets one host after the other move its replicas, and counts their progress as one. `counts` are their estimates. */
async function moveInTurn(
  hosts: readonly DataHost[],
  counts: readonly (number | undefined)[],
  { onProgress, signal }: ReplicaMoveOptions,
  move: (host: DataHost, options: ReplicaMoveOptions) => Promise<number> | undefined,
): Promise<{ moved: number }> {
  let total = 0
  let last = { moved: 0, remaining: Infinity }
  for (const [at, host] of hosts.entries()) {
    signal?.throwIfAborted()
    const [before, later] = [total, counts.slice(at + 1).reduce((sum: number, count) => sum + (count ?? 0), 0)]
    const report: typeof onProgress = ({ moved, remaining }) => {
      // Keys that are created meanwhile may add moves. The count then stands still, rather than rise.
      const next = { moved: before + moved, remaining: Math.min(remaining + later, last.remaining) }
      if (next.moved !== last.moved || next.remaining !== last.remaining) onProgress?.({ ...(last = next) })
    }
    total += (await move(host, { signal, onProgress: report })) ?? 0
  }
  signal?.throwIfAborted()
  return { moved: total }
}

function checkNodeName(call: string, node: string): void {
  checkOption(call, 'node', node, typeof node === 'string' && isNodeName(node), 'the name of a node')
}

function checkMoveOptions(call: string, options: ReplicaMoveOptions): void {
  checkOptions(call, options, ['onProgress', 'signal'])
  const { onProgress = () => {}, signal } = options
  checkOption(call, 'onProgress', onProgress, typeof onProgress === 'function', 'a function')
  checkOption(call, 'signal', signal, signal === undefined || signal instanceof AbortSignal, 'an AbortSignal')
}
