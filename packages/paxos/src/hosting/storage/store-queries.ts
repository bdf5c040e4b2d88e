// The queries that a node's replica registry answers about its store, apart from the specs of a group.
//
// Invariant: a query is sent as the second argument of `seats`, because a new handler would change the protocol.
import type { Context, Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import type { Store } from '../../disk/store.ts'
import type { Stored } from '../../log/storage.ts'
import { belongsTo, knowsOfDeletion, stopReplicas } from './deletions.ts'
import { type Inventory, inventoryOf } from './inventory.ts'
import { type NodeData, type NodeDataUpdate, updateNodeData } from './node-data.ts'
import type { RegistryState } from '../node-replicas.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { resealedLog, specName, specRecord } from './stored-values.ts'
import { applyPause, type PauseRequest, remainingPauseMs } from '../effects/tell-pause.ts'
import { storedWakeNote, type WakeNote, wakeTime } from './wake-notes.ts'

/** A replica on disk, and when it has to start, in ms since 1970. */
export interface ScheduledStart {
  readonly spec: ReplicaSpec
  readonly at: number
}
/** The data on disk of a replica that is not running. */
export interface StoredReplica {
  readonly spec: ReplicaSpec
  readonly log: Stored<Sealed>
  readonly wake: WakeNote | undefined
}
export type StoreQuery =
  | { readonly for: 'sleep'; readonly group: string; readonly idle: number | undefined }
  | { readonly for: 'inventory'; readonly groups: readonly string[] | undefined }
  | { readonly for: 'schedule'; readonly group?: string }
  | { readonly for: 'stop'; readonly group: string }
  | { readonly for: 'deleted'; readonly spec: ReplicaSpec }
  | { readonly for: 'logs'; readonly group: string }
  | ({ readonly for: 'data nodes' } & NodeDataUpdate)
  | ({ readonly for: 'pause' } & PauseRequest)
  | { readonly for: 'remaining pause' }
interface Answers {
  /** When a key that has just stopped must start again, in ms since 1970. The query also stores the key's `idle`. */
  sleep: number
  inventory: Inventory
  /** Stops the replicas without a disk of a group and its keys, which deletes them. */
  stop: void
  /** True if the replica group that the query names was deleted. */
  deleted: boolean
  schedule: ScheduledStart[]
  /** The group's stored replicas. Undefined if one of them runs, is damaged, or is too large to send. */
  logs: StoredReplica[] | undefined
  /** This node's list of the nodes that have replicas on disk. Undefined if the node has no store. */
  'data nodes': NodeData | undefined
  /** True if the node's tells between groups have been paused for the backup without interruption. */
  pause: boolean
  /** The ms for which backups still pause the node's tells between groups. */
  'remaining pause': number
}

/** The largest log that a query returns. It is small, as a backup fetches several groups at a time. */
const MAX_LOG_BYTES = 2 * 2 ** 20

export function askStore<Q extends StoreQuery>(onNode: object, query: Q): Promise<Answers[Q['for']]> {
  type Queried = Ref<{ seats(group: undefined, query: StoreQuery): unknown }>
  return (onNode as Queried).ask.seats(undefined, query) as Promise<Answers[Q['for']]>
}

/** Answers a query. Runs in the node's replica registry. */
export async function answerQuery(
  by: Pick<Context, 'lookup'>,
  registryState: RegistryState,
  query: StoreQuery,
): Promise<Answers[keyof Answers]> {
  const { store, seats } = registryState
  const specs = (): ReplicaSpec[] => [...seats.values()].flatMap(members => [...members.values()])
  const specsOf = (group: string): ReplicaSpec[] => [...(seats.get(group)?.values() ?? [])]
  switch (query.for) {
    case 'sleep':
      for (const old of specsOf(query.group).filter(({ options }) => options.idle !== query.idle)) {
        const spec = { ...old, options: { ...old.options, idle: query.idle } }
        store!.write(specName(spec.member), [specRecord(spec)])
        seats.get(spec.group)!.set(spec.member, spec)
      }
      await store!.sync() // the replica's last vote may be on its way to the disk
      return Math.min(...specsOf(query.group).map(spec => wakeTime(store!, spec)))
    case 'schedule':
      return (query.group === undefined ? specs() : specsOf(query.group))
        .map(spec => ({ spec, at: wakeTime(store!, spec) }))
        .filter(({ at }) => at < Infinity)
    case 'logs':
      return store === undefined ? [] : await logsOfStoppedGroup(store, registryState, query.group)
    case 'stop':
      return await stopReplicas(
        registryState,
        spec => !spec.isDurable && belongsTo(query.group, spec.group, spec.options),
      )
    case 'deleted':
      return knowsOfDeletion(registryState, query.spec)
    case 'data nodes':
      return await updateNodeData(by, registryState, query)
    case 'inventory':
      return await inventoryOf(by, registryState, query.groups)
    case 'pause':
      return (
        store === undefined ||
        (await applyPause(by, (registryState.pauses ??= new Map()), durableRefs(registryState), query))
      )
    case 'remaining pause':
      return registryState.pauses === undefined ? 0 : remainingPauseMs(by, registryState.pauses)
    default:
      return query satisfies never
  }
}
function durableRefs({ running }: RegistryState): object[] {
  const all = [...running.values()].flatMap(members => [...members.values()])
  return all.filter(({ seat }) => seat.isDurable).map(({ ref }) => ref)
}
async function logsOfStoppedGroup(
  store: Store,
  { seats, running }: RegistryState,
  group: string,
): Promise<Answers['logs']> {
  await store.ready()
  if (running.has(group)) return undefined
  const all: StoredReplica[] = []
  for (const spec of seats.get(group)?.values() ?? []) {
    const outline = store.outline(spec.member)
    const log = outline === undefined || outline.bytes > MAX_LOG_BYTES ? undefined : store.load<Sealed>(spec.member)
    if (log === undefined || log.damage !== undefined || log.isCopy === true) return undefined
    all.push({ spec, log: resealedLog(log), wake: storedWakeNote(store, spec.member) })
  }
  return all
}
