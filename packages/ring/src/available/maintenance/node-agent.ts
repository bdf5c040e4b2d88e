// The node agent: the actor through which any node reaches all available groups of this one.
//
// Invariants:
// - A node has an agent if it has opened a group, or has one on its disk.
// - The agent runs on the main thread, which is never replaced. So a node stays decommissioned until it restarts.
import { behavior, type Ref } from '@troupe/actors'
import {
  declareTraits,
  detached,
  findOrSpawn,
  isGone,
  pinToNode,
  type Sends,
  type Site,
  sites,
} from '@troupe/actors/hosting'
import { perThread, spawnRoot } from '@troupe/actors/internal'
import { nameOnNode } from '../../sharding/group.ts'
import { storedFolders } from '../replica-store.ts'
import type { GroupReport } from './group-view.ts'

/** The pseudo-method by which a replica host gives its `GroupReport`. */
export const REPORT = '~report'
/** The pseudo-method by which a replica host takes a node, which may be its own, out of its group. */
export const DECOMMISSION = '~decommission'
/** How long a node may take to report. A host that has just started first waits for its handshakes. */
export const REPORT_TIMEOUT_MS = 5_000

export type HostRef = Ref<{ route(key: string, method: string, ...args: unknown[]): unknown }>
export interface NodeReport {
  readonly groups: readonly GroupReport[]
  /** The folders of the groups that the node's program has not opened. */
  readonly unopened: readonly string[]
}

/** The replica hosts by group. They are not in the agent's state, so that a leave finds them without the name registry. */
const hostsOf = perThread(() => new Map<string, HostRef>())
const runningHosts = (by: Sends): HostRef[] => [...hostsOf(by).values()].filter(host => !isGone(by, host))

/** Asks this node's replica hosts for their reports. Undefined if one does not answer. Call it on the main thread. */
export function localReports(by: Sends, deadline: number): Promise<GroupReport[] | undefined> {
  const reports = runningHosts(by).map(host => host.with({ deadline }).ask.route('', REPORT) as Promise<GroupReport>)
  return Promise.all(reports).catch(() => undefined)
}

const nodeAgent = behavior(import.meta, {
  name: 'agent of available groups',
  state: () => ({ isDecommissioned: false }),
  started: ctx => pinToNode(ctx),
  handlers: {
    /** Replies with true if the node is decommissioned, so that the host must not become a member. */
    register(ctx, group: string, host: HostRef): boolean {
      hostsOf(ctx).set(group, detached(host))
      return ctx.state.isDecommissioned
    },
    /** Replies with undefined if a host does not answer. */
    async report(ctx): Promise<NodeReport | undefined> {
      const stored = storedFolders(ctx)
      const groups = await localReports(ctx, REPORT_TIMEOUT_MS)
      return groups && { groups, unopened: stored.filter(path => !groups.some(({ folder }) => folder === path)) }
    },
    async decommission(ctx, node: string): Promise<void> {
      ctx.state.isDecommissioned ||= node === sites(ctx)[0]!.name
      await Promise.allSettled(runningHosts(ctx).map(host => host.ask.route('', DECOMMISSION, node)))
    },
  },
  options: { register: { interleave: true }, report: { interleave: true }, decommission: { interleave: true } },
  supervision: { onFault: 'resume' },
})
declareTraits(nodeAgent, { label: 'available node agent', internal: true })
export type NodeAgent = Ref<typeof nodeAgent>

export function findAgent(by: Sends, { id }: Site): Promise<NodeAgent | undefined> {
  return by.lookup(nodeAgent, nameOnNode(id, 'groups'))
}
export function ensureAgent(by: Sends, site: Site): Promise<NodeAgent> {
  const options = { name: nameOnNode(site.id, 'groups'), on: { thread: 0, ...(!site.self && { node: site.name }) } }
  return findOrSpawn(
    () => findAgent(by, site),
    () => spawnRoot(by, nodeAgent, undefined, options),
  )
}
