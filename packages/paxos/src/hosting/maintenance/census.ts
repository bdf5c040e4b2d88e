// Counts the replicated groups of the whole cluster, from the inventories of its nodes (storage/inventory.ts). Health
// reports, repairs, the check before a stop and all moves of replicas work from such a census.
//
// Invariants:
// - A census wakes no key, and leaves all nodes that answer with the same list of nodes with data.
// - A node that fails to answer one query counts as absent for the rest of the census.
// - Nodes answer at different moments. So a replica is behind only if it still lacks, a moment later, what another one
//   had at first.
import { after, type Context, type Ref, select, settled, SystemClosed, TroupeError } from '@troupe/actors'
import { type Site, sites } from '@troupe/actors/hosting'
import { nodesWithCode } from '@troupe/actors/internal'
import { findNodeReplicas, type NodeReplicas, nodeReplicas, nodeReplicasOf } from '../node-replicas.ts'
import { DataNodeSync } from '../placement/data-node-sync.ts'
import { GROUPS_PER_QUERY, type ListedReplica } from '../storage/inventory.ts'
import { askStore } from '../storage/store-queries.ts'
import { type FoundReplica, type GroupSafety, isRetired, judgeGroup, needsRepair } from './group-safety.ts'

export type By = Pick<Context, 'lookup'>

const ANSWER_TIMEOUT_MS = 5_000
/** The time that a healthy replica gets to store what another one has already. */
const SETTLE_MS = 100

export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await select({ paused: after(ms) }, signal && { signal })
}
/** Settles as `work` does, or resolves with undefined after `ms`. */
export async function within<T>(ms: number, work: Promise<T>, signal?: AbortSignal): Promise<T | undefined> {
  work.catch(() => {}) // nobody waits for a late failure
  const first = await select({ done: settled(work), late: ms < Infinity ? after(ms) : null }, signal && { signal })
  return first.case === 'late' ? undefined : await work
}
/** Ignores the failure of a node that is lost, busy or leaving. */
export function ignoreNodeFailure(error: unknown): undefined {
  if (!(error instanceof TroupeError) || error instanceof SystemClosed) throw error
}

export class Census {
  /** The nodes that are up or leaving, and run this package. */
  sites: readonly Site[] = []
  /** Those of `sites` that have not answered. */
  readonly silent: Set<string> = new Set()
  disks!: DataNodeSync
  /** By name. Groups that were created apart under one name share an entry. */
  readonly #groups = new Map<string, GroupSafety[]>()
  readonly #capable = new Map<string, readonly string[]>()
  /** Looked up once, so that all answers of a node describe one disk, even if it restarts meanwhile. */
  readonly #registries = new Map<string, Promise<Ref<NodeReplicas> | undefined>>()
  readonly #by: By
  readonly #signal: AbortSignal | undefined

  private constructor(by: By, signal: AbortSignal | undefined) {
    this.#by = by
    this.#signal = signal
  }
  /** Asks the nodes only for their lists of nodes with data. */
  static async ofDisks(by: By, signal?: AbortSignal): Promise<Census> {
    const census = new Census(by, signal)
    const hosts = await nodesWithCode(by, nodeReplicas.name)
    census.sites = sites(by).filter(
      ({ name, state }) => hosts.includes(name) && (state === 'up' || state === 'leaving'),
    )
    census.disks = await DataNodeSync.of(census.answered, (node, update) =>
      census.#ask(node, registry => askStore(registry, { for: 'data nodes', ...update })),
    )
    return census
  }
  static async take(by: By, signal?: AbortSignal): Promise<Census> {
    const census = await Census.ofDisks(by, signal)
    await census.#count(undefined)
    const unsettled = census.groups.filter(({ voters }) => voters.some(needsRepair))
    await census.recount(unsettled.map(({ name }) => name))
    return census
  }

  /** The groups whose behavior some node imports. */
  get groups(): GroupSafety[] {
    return this.all.filter(group => !isRetired(group))
  }
  get retired(): GroupSafety[] {
    return this.all.filter(isRetired)
  }
  get all(): GroupSafety[] {
    return [...this.#groups.values()].flat()
  }
  named(group: string): readonly GroupSafety[] {
    return this.#groups.get(group) ?? []
  }
  get answered(): string[] {
    return this.sites.map(({ name }) => name).filter(name => !this.silent.has(name))
  }
  get leaving(): string[] {
    return this.sites.filter(({ state }) => state === 'leaving').map(({ name }) => name)
  }
  /** Waits a moment, and judges these groups again. */
  async recount(groups: readonly string[], ms = SETTLE_MS): Promise<void> {
    if (groups.length === 0) return
    await pause(ms, this.#signal)
    await this.#count([...new Set(groups)])
  }

  async #count(names: readonly string[] | undefined): Promise<void> {
    const found = (await Promise.all(this.answered.map(node => this.#replicasOn(node, names)))).flat()
    for (const { behavior } of found)
      if (behavior !== undefined && !this.#capable.has(behavior))
        this.#capable.set(behavior, await nodesWithCode(this.#by, behavior))
    const { answered } = this
    const withStore = answered.filter(node => this.disks.answers.has(node))
    const judge = (replicas: readonly FoundReplica[]): GroupSafety => {
      const { group, founder, isDurable, behavior = '' } = replicas[0]!
      const slot = this.named(group).find(({ latest }) => latest.founder === founder)?.decided
      const capable = this.#capable.get(behavior) ?? []
      return judgeGroup(replicas, { answered: isDurable ? withStore : answered, capable, slot })
    }
    const byName = Map.groupBy(found, ({ group }) => group)
    for (const name of names ?? byName.keys())
      this.#groups.set(name, [...Map.groupBy(byName.get(name) ?? [], ({ founder }) => founder).values()].map(judge))
  }
  async #replicasOn(node: string, names: readonly string[] | undefined): Promise<FoundReplica[]> {
    const replicas = await this.#inventory(node, names)
    return replicas.map(replica => ({ ...replica, node }))
  }
  async #inventory(node: string, names: readonly string[] | undefined): Promise<ListedReplica[]> {
    const first = await this.#ask(node, registry => askStore(registry, { for: 'inventory', groups: names }))
    const [replicas, more] = [[...(first?.replicas ?? [])], first?.more ?? []]
    for (let from = 0; from < more.length; from += GROUPS_PER_QUERY) {
      const groups = more.slice(from, from + GROUPS_PER_QUERY)
      const page = await this.#ask(node, registry => askStore(registry, { for: 'inventory', groups }))
      replicas.push(...(page?.replicas ?? []))
    }
    return replicas
  }
  async #ask<T>(node: string, query: (registry: Ref<NodeReplicas>) => Promise<T>): Promise<T | undefined> {
    if (this.silent.has(node)) return undefined
    this.#signal?.throwIfAborted()
    const find = this.leaving.includes(node) ? findNodeReplicas : nodeReplicasOf
    const found = this.#registries.get(node) ?? find(this.#by, node)
    this.#registries.set(node, found)
    const asked = found.then(async registry => registry && { value: await query(registry) })
    const answer = await within(ANSWER_TIMEOUT_MS, asked.catch(ignoreNodeFailure), this.#signal)
    if (answer !== undefined) return answer.value
    this.silent.add(node)
    this.disks?.answers.delete(node)
    return undefined
  }
}
