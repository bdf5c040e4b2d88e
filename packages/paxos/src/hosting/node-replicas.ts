// A node's replica registry: an actor that owns the node's store and tracks the replicas that run on the node. Each
// node that has, or could have, replicas runs one.
//
// Invariants:
// - All disk access of replicas goes through this actor, so there is one writer, and waiting writes share one sync.
// - A replica is registered from start to stop. It registers again periodically, in case this actor has restarted.
// - A store failure stops this actor. Its next incarnation reads what is on disk.
import { behavior, type Context, type Later, node, type Ref, thread } from '@troupe/actors'
import {
  behaviorNamed,
  declareTraits,
  environmentOf,
  findOrSpawn,
  type Opener,
  pinToNode,
  type Sealed,
  StoreError,
  sites,
} from '@troupe/actors/hosting'
import { cachedLookup, pendingRecovery, recoveryRole, seal, spawnRoot } from '@troupe/actors/internal'
import type { RecoveryRole } from '@troupe/actors/internal'
import { openStore } from '../disk/open-store.ts'
import type { Store } from '../disk/store.ts'
import { emptyStore, type Stored } from '../log/storage.ts'
import type { Command } from './machine/command.ts'
import type { StoredDataNodes } from './storage/data-nodes.ts'
import { type Deletion, deletionsOf, isDeleted } from './storage/deletions.ts'
import { forgetStoredView, type VoterView } from './storage/inventory.ts'
import { markDiskInDoubt, type NodeFlags } from './storage/node-data.ts'
import { GroupRefused } from './group-errors.ts'
import type { ReplicaBehavior } from './replica-actor.ts'
import type { PackedEffect } from './storage/packed-votes.ts'
import { recoverReplicas, recoveryText } from './storage/recovery.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { answerQuery, type StoreQuery } from './storage/store-queries.ts'
import {
  forgetReplica,
  recordsOf,
  resealedLog,
  specName,
  specNames,
  specRecord,
  storedSpecs,
} from './storage/stored-values.ts'
import type { Pauses } from './effects/tell-pause.ts'
import { type WakeNote, writeWakeNote } from './storage/wake-notes.ts'

/**
 * A map by group, then by member, as a node may have thousands of groups that are queried often. It is plain data,
 * because it may move with this actor.
 */
type ByGroup<T> = Map<string, Map<string, T>>

export interface RunningReplica {
  /** The replica's spec. The field's name is fixed, because other releases read it. */
  readonly seat: ReplicaSpec
  /** The name of the replicated behavior. */
  readonly behavior: string
  readonly ref: Ref<ReplicaBehavior>
  /** The names of the behavior's readonly handlers. */
  readonly readonly: readonly string[]
  /** Absent while the replica starts, and once a replica without a disk has moved away. */
  readonly view?: VoterView
}
/**
 * The state of a node's replica registry. A registry without a store moves when its node leaves, perhaps to another
 * release, so the field names are fixed.
 */
export interface RegistryState {
  readonly running: ByGroup<RunningReplica>
  /** A cache of the replica specs in the store, which would otherwise read each from disk. */
  readonly seats: ByGroup<ReplicaSpec>
  /** The node's store. Undefined if the node has no data folder. */
  store: Store | undefined
  /** The store's folder. */
  readonly folder: string
  /** True once the warning that the store is a restored backup has been logged. */
  isCopyTold: boolean
  readonly recovery?: RecoveryRole
  /** The list of the nodes that have replicas on disk, cached after the first read. */
  dataNodes?: StoredDataNodes
  /** The groups that were deleted, cached after the first read. */
  deletions?: readonly Deletion[]
  /** The first founders of the groups without a disk that were deleted here. */
  deletedFounders?: Set<string>
  flags?: NodeFlags
  /** The pauses of tells between groups that running backups hold on this node. Created by the first backup. */
  pauses?: Pauses
}
type ReplicasContext = Context<RegistryState, 'gone' | 'broken'>

/** The name of the behavior that starts the replicas on a node's disk (replica-starter.ts). */
export const STARTER_NAME = 'starter of replicas'
/** The name of the behavior that wakes and repairs them afterwards (sleeping-keys.ts). */
export const SLEEPING_KEYS_NAME = 'sleeping keys'

/** The replica registry's behavior. Do not add handlers: that changes its protocol, which other releases would reject. */
export const nodeReplicas = behavior(import.meta, {
  name: 'keeper of replicas',
  state: () => stateOf(undefined),
  // an upgrade moves this actor to another thread, where it opens the store again
  snapshot: (state): RegistryState => ({ ...state, store: undefined }),
  restore: (moved: RegistryState) => moved,
  async started(ctx) {
    pinToNode(ctx)
    const { dataDir } = environmentOf(ctx)
    if (dataDir === undefined) return
    const folder = `${dataDir}/replicas`
    const recovery = recoveryRole(dataDir)
    const store = await openStore(folder)
    try {
      await finishRecovery(ctx, store, dataDir)
    } catch (error) {
      await store.close()
      throw error
    }
    const { running, isCopyTold } = ctx.state
    ctx.state = { ...ctx.state, ...stateOf(store, folder), running, isCopyTold, ...(recovery && { recovery }) }
    warnOfDamage(ctx, store)
    doubtIfReplicasAreMissing(ctx, store)
    reportForeignReplicas(ctx)
    startMonitor(ctx).catch(() => {}) // it runs already, or the system is closing
  },
  async stopping(ctx) {
    await ctx.state.store?.close()
  },
  handlers: {
    /** Returns the replicas of a group that run on this node. */
    running: (ctx, group: string): readonly RunningReplica[] => allOf(ctx.state.running, group),
    /**
     * Returns the specs on this node's disk, for one group or all. With `query`, answers that instead
     * (store-queries.ts).
     */
    seats(ctx, group: string | undefined, query?: StoreQuery): readonly ReplicaSpec[] {
      const { seats } = ctx.state
      if (query !== undefined) return answerQuery(ctx, ctx.state, query) as never
      return group === undefined ? [...seats.keys()].flatMap(one => allOf(seats, one)) : allOf(seats, group)
    },
    /** Returns the store's thread, which is the best thread for this node's replicas. */
    thread: ctx => environmentOf(ctx).thread,
    /**
     * Registers a replica that starts or has moved here, and returns its stored log. Rejects if the log cannot be read.
     */
    async begins(ctx, one: RunningReplica): Promise<Stored<Sealed> | undefined> {
      const { seat: spec, behavior } = one
      const { group, member, isDurable, isNew } = spec
      const { self } = ctx
      // refuse a member that already runs here with another behavior, as it would vote twice
      const known = ctx.state.running.get(group)?.get(member)
      if (known !== undefined && known.behavior !== behavior)
        throw new GroupRefused(
          `${group}: this is a group of '${known.behavior}', not of '${behavior}': give one of them another name`,
        )
      if (!isDurable) {
        lives(ctx, one)
        return undefined
      }
      const store = storeFor(ctx, spec)
      try {
        await store.ready() // wait for the writes that the replica made before it moved
        if (!ctx.state.seats.get(group)?.has(member) && isDeleted(deletionsOf(ctx.state), spec))
          throw new GroupRefused(`${group}: this group has been deleted`, true)
        const stored = store.load<Sealed>(member)
        warnOfDamage(ctx, store)
        if (stored?.damage !== undefined) reportDataLoss(ctx, spec, `the votes up to slot ${stored.damage.upTo}`)
        if (stored?.isCopy === true) warnOfRestoredBackup(ctx, spec)
        // a start that races with the member's removal must not bring its spec back
        if (stored === undefined && !isNew) return undefined
        if (stored === undefined) {
          store.writeAll(recordsOf(spec, emptyStore))
          await store.sync()
          put(ctx.state.seats, spec, { ...spec, isNew: false })
        } else if (!isSpecCurrent(ctx.state.seats.get(group)?.get(member), spec)) {
          store.write(specName(member), [specRecord(spec)])
          put(ctx.state.seats, spec, { ...spec, isNew: false })
        }
        lives(ctx, one)
        return stored && resealedLog(stored)
      } catch (error) {
        // the replica must never vote again: without its spec it counts as lost, and a new member replaces it
        if (error instanceof StoreError && error.code === 'lost') {
          reportDataLoss(ctx, spec, 'what it has promised')
          markDiskInDoubt(store, ctx.state, nodeOf(member))
          forget(ctx, member)
        }
        throw toRefusal(self, member, error)
      }
    },
    lives,
    gone(ctx, member: string, ...rest: unknown[]): void {
      // search all groups if the group is not given: a watch set up by release 8, before this actor moved, lacks it
      remove(ctx.state.running, member, typeof rest[0] === 'string' ? rest[0] : undefined)
    },
    /** Writes a replica's records, and replies when they are on disk. */
    write(ctx, member: string, effects: readonly PackedEffect[], wake?: WakeNote): Later<void> {
      const store = ctx.state.store!
      const written = ctx.later<void>()
      const { self } = ctx // read now, as the turn is over when the disk answers
      try {
        store.write(member, effects)
        if (wake !== undefined) writeWakeNote(store, member, wake)
      } catch (error) {
        throw toRefusal(self, member, error)
      }
      store.whenSynced(error => {
        if (error === undefined) written.resolve()
        else written.reject(toRefusal(self, member, error))
      })
      return written
    },
    /** Deletes a member's spec, log and scheduled start time (wake note) from the store. */
    forget(ctx, member: string, group?: string): void {
      forget(ctx, member, group)
      const { state } = ctx
      if (state.store === undefined || state.seats.size > 0) return
      state.flags = { ...state.flags, isEmptied: true }
      requestCensus(ctx).catch(() => {}) // the monitor's next round finds the flag
    },
    async broken(ctx): Promise<void> {
      ctx.log.error('the store of replicas has failed, and is opened again')
      ctx.stop()
      // found by name, as the starter's module imports this one; the spawn fails only if the system is closing
      await spawnRoot(ctx, await behaviorNamed(ctx, STARTER_NAME), undefined, { pinned: true }).catch(() => {})
    },
  },
  // these handlers interleave: `begins` waits for the disk, and must delay neither other replicas' starts nor writes
  options: Object.fromEntries(
    ['running', 'seats', 'thread', 'begins', 'lives', 'gone', 'write', 'forget'].map(name => [
      name,
      { interleave: true },
    ]),
  ),
  // a refused write would stop its replica. Each replica has one write at a time, and each search one query.
  mailbox: { capacity: 2 ** 24, bytes: 2 ** 30 },
  supervision: { onFault: 'resume' },
})
export type NodeReplicas = typeof nodeReplicas
// the expendable calls may be dropped: the caller then looks for the other replicas
declareTraits(nodeReplicas, {
  label: 'replica registry',
  internal: true,
  expendable: ['running', 'seats', 'thread'],
  essential: ['write', 'begins'],
})

export function stateOf(store: Store | undefined, folder = ''): RegistryState {
  const seats: ByGroup<ReplicaSpec> = new Map()
  for (const spec of store === undefined ? [] : storedSpecs(store)) {
    put(seats, spec, spec)
    // a replica's configuration (spec) never changes, so even a copy from a restored backup is up to date
    store!.trust(specName(spec.member))
  }
  return { running: new Map(), seats, store, folder, isCopyTold: false }
}

/** A replica without a readable spec is in no inventory, so the node would answer as if it had never had the group. */
function doubtIfReplicasAreMissing(ctx: ReplicasContext, store: Store): void {
  const { seats } = ctx.state
  const members = seats.values().flatMap(group => group.keys())
  const unreadable = new Set(specNames(store)).difference(new Set(members.map(specName)))
  if (localNode(ctx) === '' || (unreadable.size === 0 && !store.mayLackLogs)) return
  markDiskInDoubt(store, ctx.state, localNode(ctx))
  for (const name of unreadable) store.forget(name) // or each restart would renew the doubt
}
function reportForeignReplicas(ctx: ReplicasContext): void {
  const local = localNode(ctx)
  const owner = ctx.state.seats
    .values()
    .flatMap(members => members.keys())
    .map(nodeOf)
    .find(name => name !== local)
  if (owner === undefined) return
  ctx.log.error(
    `${ctx.state.folder} has replicas of node ${owner}, which cannot run on node ${local}: start it under the name ${owner}, or give ${local} an empty folder`,
  )
}
async function startMonitor(ctx: ReplicasContext): Promise<void> {
  const options = { name: localNode(ctx), on: thread(environmentOf(ctx).thread), pinned: true }
  // found by name, as its module imports this one
  await spawnRoot(ctx, await behaviorNamed(ctx, SLEEPING_KEYS_NAME), undefined, options)
}
async function requestCensus(ctx: ReplicasContext): Promise<void> {
  const name = localNode(ctx)
  const monitor = await ctx.lookup(await behaviorNamed(ctx, SLEEPING_KEYS_NAME), name)
  ;(monitor as Ref<{ repair(): void }> | undefined)?.tell.repair()
}
async function finishRecovery(ctx: ReplicasContext, store: Store, dataDir: string): Promise<void> {
  const pending = pendingRecovery(dataDir, 'replicas')
  if (pending === undefined) return
  const command = seal(ctx, ['recovered', ctx.random()] satisfies Command)
  const deps = { node: localNode(ctx), at: pending.at, command, random: () => ctx.random() }
  const groups = await recoverReplicas(store, deps)
  ctx.log.warn(recoveryText(groups), groups)
  pending.finish()
}

function put<T>(all: ByGroup<T>, { group, member }: ReplicaSpec, one: T): void {
  const members = all.get(group)
  if (members === undefined) all.set(group, new Map([[member, one]]))
  else members.set(member, one)
}
/** True if the stored spec is up to date. Specs stored by older releases may lack `of`, `version` and `isKeyed`. */
function isSpecCurrent(stored: ReplicaSpec | undefined, spec: ReplicaSpec): boolean {
  const { isKeyed, idle } = spec.options
  return (
    stored?.of === spec.of &&
    stored?.version === spec.version &&
    stored?.options.isKeyed === isKeyed &&
    stored?.options.idle === idle
  )
}
/** Removes a member from the map. If its group is not `known`, searches all groups. */
function remove<T>(all: ByGroup<T>, member: string, known?: string): void {
  for (const group of known === undefined ? all.keys() : [known]) {
    const members = all.get(group)
    if (members?.delete(member) !== true) continue
    if (members.size === 0) all.delete(group)
    return
  }
}
function allOf<T>(all: ByGroup<T>, group: string): T[] {
  return [...(all.get(group)?.values() ?? [])]
}

function lives(ctx: ReplicasContext, replica: RunningReplica): void {
  const { group, member } = replica.seat
  const isWatched = ctx.state.running.get(group)?.get(member)?.ref.id === replica.ref.id
  forgetStoredView(ctx.state.seats.get(group)?.get(member))
  // a restart from this spec must not treat the replica as new, because it may have voted
  put(ctx.state.running, replica.seat, { ...replica, seat: { ...replica.seat, isNew: false } })
  if (!isWatched) ctx.watch(replica.ref, 'gone', member, group)
}
/**
 * Logs a warning for each damaged part of the store, even if no data is lost yet, so that the operator checks the disk.
 */
function warnOfDamage(ctx: ReplicasContext, store: Store): void {
  for (const place of store.takeDamage())
    ctx.log.warn(`${ctx.state.folder}/${place}: the disk has not returned what was written there: check the disk`)
}
/**
 * Warns, once per store, that the store is a restored backup, whose replicas must catch up from the others before they
 * vote.
 */
function warnOfRestoredBackup({ state, log }: ReplicasContext, { member, founders }: ReplicaSpec): void {
  if (state.isCopyTold || founders.length === 1) return
  state.isCopyTold = true
  const node = nodeOf(member)
  log.warn(
    `${state.folder} was restored from a backup, or copied, so each replica in it votes only once all others of its group have told it what it lacks. If one of them is gone for good, and the rest are a majority, replicas(ref).replace('${node}', '${node}') puts a new replica in its place`,
  )
}
/**
 * Warns that a replica has lost data, which it will fetch from the others. Throws if the group has no other replica.
 */
function reportDataLoss(ctx: ReplicasContext, { group, member, founders }: ReplicaSpec, what: string): void {
  const text = `${group}: the disk has lost ${what} of the replica ${member}`
  if (founders.length > 1) return ctx.log.warn(`${text}; it gets that from the others before it votes again`)
  throw new GroupRefused(
    `${text}, and there is no other replica: restore ${ctx.state.folder} from a backup, or start a new group under another name`,
  )
}
function forget({ state: { store, seats } }: ReplicasContext, member: string, group?: string): void {
  if (store !== undefined) forgetReplica(store, member)
  remove(seats, member, group)
}
function storeFor({ state: { store } }: ReplicasContext, { group }: ReplicaSpec): Store {
  if (store !== undefined) return store
  const text = `${group}: this node has no folder for its data: set createSystem({ dataDir }) together with a node, or use replicated(…, { durable: false }) to keep nothing on disk`
  throw new GroupRefused(text)
}
/** Converts a store error into a refusal for the replica. If the store has failed, also triggers its reopening. */
function toRefusal(self: object, member: string, error: unknown): Error {
  if (!(error instanceof StoreError)) return error as Error
  if (error.code === 'failed' || error.code === 'in-use') (self as Ref<{ broken(): void }>).tell.broken()
  return new GroupRefused(`${member}: ${error.message}`)
}

// ── finding a node's registry ───────────────────────────────────────────────────────────────────────────────────
type By = Parameters<typeof spawnRoot>[0]

const nameFor = (node: string): string => `keeper of ${node || 'this process'}`
/** Returns this node's name. Outside a cluster that is '', as in `sites` and in the names of members. */
export const localNode = (by: Pick<Context, 'lookup'>): string => environmentOf(by).node ?? ''

/** Returns a node's replica registry, or undefined if the node has none. */
export function findNodeReplicas(by: Pick<Opener, 'lookup'>, name: string): Promise<Ref<NodeReplicas> | undefined> {
  return cachedLookup(by, nodeReplicas, nameFor(name))
}
/** Returns a node's replica registry, and spawns it if there is none. Rejects as a spawn does. */
export async function nodeReplicasOf(by: By, name = localNode(by)): Promise<Ref<NodeReplicas>> {
  const on = name === '' ? {} : { on: node(name) }
  return await findOrSpawn(
    () => findNodeReplicas(by, name),
    () => spawnRoot(by, nodeReplicas, undefined, { ...on, name: nameFor(name), pinned: true }),
  )
}
/** Returns the names of the nodes that are up and host actors, this one first. */
export function nodesOf(by: Pick<Context, 'lookup'>): readonly string[] {
  const { node = '', others, hosts } = environmentOf(by)
  return hosts === false ? others : [node, ...others]
}
/** Returns the names of the other nodes that are drained or leaving. Their replicas with a disk still vote. */
export function leavingNodes(by: Pick<Context, 'lookup'>): string[] {
  return sites(by).flatMap(({ name, state }) => (state === 'leaving' ? [name] : []))
}
