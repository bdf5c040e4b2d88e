// Lists the replicas of one node with their progress, for a census of the cluster (maintenance/census.ts).
//
// Invariants:
// - No replica is started or asked. Running replicas register their voters, and the store's index has the rest.
// - The log of a stopped replica is read only if its wake note does not have the voters, and then once.
import type { Context } from '@troupe/actors'
import { environmentOf, type Sealed, StoreError } from '@troupe/actors/hosting'
import type { Store } from '../../disk/store.ts'
import { resolveQuorums } from '../../quorum.ts'
import type { RegistryState } from '../node-replicas.ts'
import { nodeOf, quorumSizesFor, type ReplicaSpec } from '../replica-spec.ts'
import { membersAt } from './recovery.ts'
import { behaviorNameIn } from './stored-values.ts'
import { storedWakeNote } from './wake-notes.ts'

/** What a replica knows of its group's voters, and of its own right to vote. */
export interface VoterView {
  readonly epoch: number
  readonly voters: readonly string[]
  readonly growsTo?: number | undefined
  /** False while the replica may lack votes that it has cast, as on a restored or damaged disk. */
  readonly isWhole: boolean
  /** The log slot that a running replica must reach to have all of its group's data, once it knows that slot. */
  readonly needsSlot?: number | undefined
}
/** One replica in a node's inventory. Other releases read it, so the field names are fixed. */
export interface ListedReplica extends VoterView {
  readonly group: string
  readonly member: string
  /** The group's first founder, which tells two groups of one name apart. */
  readonly founder: string
  /** How many voters it takes to elect a leader and to decide. */
  readonly quorum: number
  /** The last slot on disk, and the last one that is known to be decided. Both are 0 for a replica without a disk. */
  readonly last: number
  readonly decided: number
  readonly bytes: number
  readonly isDurable: boolean
  readonly isKeyed: boolean
  readonly owner?: string | undefined
  /** The name and version of the behavior, unless an older release has stored the replica without them. */
  readonly behavior: string | undefined
  readonly version: number | undefined
  /** The `nodes` option with which the group was created. */
  readonly nodes: readonly string[] | undefined
}
export interface Inventory {
  readonly replicas: readonly ListedReplica[]
  /** The groups that did not fit into this answer. */
  readonly more: readonly string[]
}

/** Limits the time for which one query occupies the thread of the store. */
export const GROUPS_PER_QUERY = 500
const EMPTY_LOG = { last: 0, decided: 0, bytes: 0, isCopy: false }
/** The views that were read from logs, by the registry's own spec object. Each holds until its replica runs again. */
const viewsFromLogs = new WeakMap<ReplicaSpec, VoterView>()

/** Runs in the node's replica registry. Without `groups`, it begins to list all. */
export async function inventoryOf(
  by: Pick<Context, 'lookup'>,
  state: RegistryState,
  groups?: readonly string[],
): Promise<Inventory> {
  const { store, seats, running } = state
  const { node } = environmentOf(by)
  await store?.sync()
  const all = groups ?? [...new Set([...seats.keys(), ...running.keys()])]
  const replicas: ListedReplica[] = []
  for (const group of all.slice(0, GROUPS_PER_QUERY)) {
    for (const spec of seats.get(group)?.values() ?? []) {
      if (nodeOf(spec.member) !== node) continue // the folder was another node's, whose replicas cannot run here
      const [log, registered] = [store!.outline(spec.member), running.get(group)?.get(spec.member)]
      const view = log && (registered?.view ?? storedView(store!, spec, log.last, registered === undefined))
      replicas.push(listed(spec, behaviorNameIn(by, spec), view ?? unknownView(spec), log))
    }
    for (const { seat, behavior, view } of running.get(group)?.values() ?? [])
      if (!seat.isDurable && view !== undefined) replicas.push(listed(seat, behavior, view))
  }
  return { replicas, more: all.slice(GROUPS_PER_QUERY) }
}
export function forgetStoredView(spec: ReplicaSpec | undefined): void {
  if (spec !== undefined) viewsFromLogs.delete(spec)
}

function listed(
  spec: ReplicaSpec,
  behavior: string | undefined,
  view: VoterView,
  { last, decided, bytes, isCopy } = EMPTY_LOG,
): ListedReplica {
  const { group, member, founders, isDurable, options, version, nodes } = spec
  const { prepare, accept } = resolveQuorums(view.voters, quorumSizesFor(spec, view.voters))
  return {
    ...view,
    ...{ group, member, founder: founders[0]!, quorum: Math.max(prepare, accept), last, decided, bytes },
    ...{ isWhole: view.isWhole && !isCopy, isDurable, isKeyed: options.isKeyed === true, behavior, version, nodes },
    ...(options.owner !== undefined && { owner: options.owner }),
  }
}

/** The view of a replica whose log is not at hand. Any other replica's view takes precedence. */
function unknownView({ contacts, founders }: ReplicaSpec): VoterView {
  return { epoch: -1, voters: contacts ?? founders, isWhole: false }
}
/** Returns undefined if the log is lost or in use. */
function storedView(store: Store, spec: ReplicaSpec, last: number, isStopped: boolean): VoterView | undefined {
  const { slot = -1, at, epoch, voters = spec.founders } = storedWakeNote(store, spec.member) ?? {}
  // a key that must start at once may still be growing, which only its log shows
  if (epoch !== undefined && slot >= last && at !== 0) return { epoch, voters, isWhole: true }
  // a replica that is starting may be writing its log, and registers its view in a moment
  if (!isStopped) return undefined
  try {
    if (!viewsFromLogs.has(spec)) viewsFromLogs.set(spec, viewFromLog(store, spec))
    return viewsFromLogs.get(spec)
  } catch (error) {
    if (error instanceof StoreError && error.code === 'lost') return undefined
    throw error
  }
}
function viewFromLog(store: Store, spec: ReplicaSpec): VoterView {
  const log = store.load<Sealed>(spec.member)!
  const { epoch, quorums, growsTo } = membersAt(spec, log, Math.max(log.decided, log.first - 1))
  return { epoch, voters: quorums.members, growsTo, isWhole: log.damage === undefined }
}
