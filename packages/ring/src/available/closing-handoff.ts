// The handoff of a node that closes or leaves: it still has its links, so it sends the owners what they lack itself.
//
// Invariants:
// - It never rejects, and ends after HANDOFF_TIMEOUT_MS at the latest.
// - A change counts as confirmed once any other node has reported it, before or during the handoff.
import { ActorStopped, after, type Ref, select, settled } from '@troupe/actors'
import type { Site } from '@troupe/actors/hosting'
import { common, covers, seeAll, type VersionVector } from '../mergeable/version-vector.ts'
import { type HandoffReceiver, sendHandoff, type ShardHandoffWire } from './handoff.ts'
import type { Members } from './protocol/members.ts'
import type { HandoffWire } from './protocol/messages.ts'
import type { Replica } from './protocol/replica.ts'

/** How long a stopping node waits for the other nodes to store the changes that only it has. */
const HANDOFF_TIMEOUT_MS = 3_000

/** A node's part of a group, as the code that gives its data away sees it. */
export interface DepartingHost {
  readonly node: string
  readonly incarnation: string
  readonly replicas: ReadonlyMap<number, Replica<object>>
  readonly members: Members
  now(): number
  /** The other nodes of the cluster. */
  sites(): readonly Site[]
  /** Undefined if the node is unreachable, or has not opened the group. */
  hostAt(node: string): Ref<HandoffReceiver> | undefined
}

/** `member`: a reachable member stays. `node`: only other nodes stay, and this one has data that they will miss. */
export function whoStays(host: DepartingHost): 'member' | 'node' | 'nobody' {
  const staying = host.sites().filter(({ state }) => state !== 'leaving')
  if (staying.some(({ name }) => host.members.names.includes(name) && host.hostAt(name))) return 'member'
  return staying.length > 0 && host.replicas.values().some(({ seen }) => seen.size > 0) ? 'node' : 'nobody'
}

/**
 * Collects for each shard the changes that its recipients are not known to have. The recipients are the `eligible`
 * owners, or else the first such node on the preference list, if there is one.
 */
export function collectHandoffs(
  { node, replicas, members }: DepartingHost,
  eligible: readonly string[],
): ShardHandoffWire[] {
  return [...replicas].flatMap(([shard, replica]) => {
    const candidates = members.listOf(shard).filter(name => name !== node && eligible.includes(name))
    const owners = candidates.filter((name, at) => at === 0 || members.ownersOf(shard).includes(name))
    const known = owners.map(owner => replica.peerStatus(owner)?.seen ?? new Map())
    const left = replica.handoffFor(known.length === 0 ? new Map() : common(known))
    return left === undefined ? [] : [{ shard, owners, left }]
  })
}

/** Resolves with a warning if nodes stay that may miss changes. A node that leaves answers for all that it has. */
export async function handOffAtClose(host: DepartingHost, isLeaving: boolean): Promise<string | undefined> {
  const { replicas, members } = host
  const { confirmed, stopping } = await transfer(host, isLeaving)
  if (isLeaving && whoStays(host) === 'node')
    return 'no node that stays and has opened the group can be reached to take its changes'
  const lacking = [...replicas].filter(
    ([shard, replica]) => !covers(confirmed.get(shard)!, isLeaving ? replica.seen : ownChanges(replica)),
  )
  // when the whole cluster closes, no node is left that could miss the changes
  const stays = ({ name, state }: Site): boolean =>
    state === 'suspect' ? members.names.includes(name) : state === 'up' && !stopping.has(name) && !!host.hostAt(name)
  if (lacking.length === 0 || !host.sites().some(stays)) return undefined
  return `no other node has confirmed its last changes in ${lacking.length} of ${replicas.size} shards`
}

/** Resolves with what other nodes have of each shard, and with the nodes that refused, as they stop too. */
async function transfer(
  host: DepartingHost,
  isLeaving: boolean,
): Promise<{ confirmed: ReadonlyMap<number, VersionVector>; stopping: ReadonlySet<string> }> {
  const confirmed = new Map<number, VersionVector>()
  for (const [shard, replica] of host.replicas) confirmed.set(shard, reportedBy(host.members.names, replica))
  const stopping = new Set<string>()
  const failed = new Set<string>()
  const send = (handoff: ShardHandoffWire, owner: string): Promise<void> => {
    const remaining = (seen: VersionVector): HandoffWire | undefined => {
      seeAll(confirmed.get(handoff.shard)!, seen)
      return host.replicas.get(handoff.shard)!.handoffFor(seen)
    }
    return sendHandoff(host.hostAt(owner)!, host.incarnation, handoff, remaining).catch((error: unknown) => {
      failed.add(owner)
      if (error instanceof ActorStopped) stopping.add(owner)
    })
  }
  const until = host.now() + HANDOFF_TIMEOUT_MS
  // what a node refuses, as it stops too, goes to the next one; in a close, only what no other node has
  for (let failures = -1; failures < failed.size && host.now() < until;) {
    failures = failed.size
    const reachable = host
      .sites()
      .filter(({ name }) => host.members.names.includes(name) && host.hostAt(name) && !failed.has(name))
    if (reachable.length === 0) break
    const staying = reachable.filter(({ state }) => state !== 'leaving')
    const eligible = (staying.length > 0 ? staying : reachable).map(({ name }) => name)
    const replicas =
      failures === 0 || isLeaving
        ? host.replicas
        : new Map([...host.replicas].filter(([shard, replica]) => !covers(confirmed.get(shard)!, ownChanges(replica))))
    const transfers = collectHandoffs({ ...host, replicas }, eligible).flatMap(handoff =>
      handoff.owners.map(owner => send(handoff, owner)),
    )
    await select({ given: settled(Promise.all(transfers)), later: after(Math.max(0, until - host.now())) })
  }
  return { confirmed, stopping }
}

/** The changes that at least one of these members has reported. */
function reportedBy(members: readonly string[], replica: Replica<object>): VersionVector {
  const all: VersionVector = new Map()
  for (const member of members) seeAll(all, replica.peerStatus(member)?.seen ?? new Map())
  return all
}
/** The changes that were made on this node. Any other change came from a node that had stored it. */
function ownChanges({ seen, status: { names } }: Replica<object>): VersionVector {
  return new Map([...seen].filter(([writer]) => names.includes(writer)))
}
