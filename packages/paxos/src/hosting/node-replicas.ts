// The replicas of a node: an actor that has the node's store, and knows which replicas run here. There is one on each
// node that has, or could have, replicas.
//
// Invariants: whatever a replica has on disk goes through here, so there is one writer, and one sync for all who wait
// for one. A replica is known from its start to its end, and says every now and then that it is there, should this
// actor have begun again. A store that has failed ends this life: the next one looks at what is on the disk.
import { behavior, type Context, type Later, NameTaken, node, type Ref } from '@troupe/actors'
import {
  behaviorNamed,
  expendable,
  type Opener,
  pendingRecovery,
  type RecoveryRole,
  recoveryRole,
  resides,
  seal,
  type Sealed,
  spawnRoot,
  surroundings,
} from '@troupe/actors/hosting'
import { openStore } from '../disk/open-store.ts'
import type { Store } from '../disk/store.ts'
import { StoreError } from '../disk/store-error.ts'
import type { Stored } from '../log/storage.ts'
import type { Command } from './command.ts'
import type { DataNodes } from './data-nodes.ts'
import { GroupRefused } from './group-errors.ts'
import type { Entry } from './replica-driver.ts'
import type { PackedEffect } from './packed-votes.ts'
import { recoverReplicas, recoveryText } from './recovery.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { answerQuery, askStore, nodesWithQueries, type StoreQuery } from './store-queries.ts'
import { firstRecords, resealedLog, specName, specRecord, storedSpecs } from './stored-values.ts'
import type { Pauses } from './tell-pause.ts'
import { wakeName, type WakeNote, writeWakeNote } from './wake-notes.ts'

/**
 * What a node has of its replicas, by group and member: thousands of groups may be there, and each is asked for again
 * and again. Plain data, as it may move with this actor.
 */
type ByGroup<T> = Map<string, Map<string, T>>

export interface RunningReplica {
  /** Other releases know it by this name. */
  readonly seat: ReplicaSpec
  /** The name of what it is a replica of. */
  readonly behavior: string
  readonly ref: Ref<Entry>
  /** Its behavior's handlers that change nothing. */
  readonly readonly: readonly string[]
}
/** Without a store it goes along when its node leaves, perhaps to another release: so names stay. */
interface State {
  readonly running: ByGroup<RunningReplica>
  /** What the store has of specs: they never change, and it would read each from the disk. */
  readonly seats: ByGroup<ReplicaSpec>
  /** Undefined where the node was given no place for one. */
  store: Store | undefined
  /** Of the store. */
  readonly folder: string
  /** Whoever runs the node knows that it is a copy. */
  isCopyTold: boolean
  readonly recovery?: RecoveryRole
  dataNodes?: DataNodes
  pauses?: Pauses
}
type ReplicasContext = Context<State, 'gone' | 'broken'>

/** Starts what is on a node's disk (replica-starter.ts). */
export const STARTER = 'starter of replicas'

/** A handler more would be another protocol: nodes of the first release could not have this actor, nor any replicas. */
export const nodeReplicas = behavior(import.meta, {
  name: 'keeper of replicas',
  state: () => stateOf(undefined),
  async started(ctx) {
    resides(ctx)
    const { dataDir } = surroundings(ctx)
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
    ctx.state = { ...stateOf(store, folder), ...(recovery && { recovery }) }
    tellDamage(ctx, store)
  },
  async stopping(ctx) {
    await ctx.state.store?.close()
  },
  handlers: {
    /** The replicas of a group that run here. */
    running: (ctx, group: string): readonly RunningReplica[] => allOf(ctx.state.running, group),
    /** Those that have something on disk here, running or not: of a group, or of all. Or the answer to a query. */
    seats(ctx, group: string | undefined, query?: StoreQuery): readonly ReplicaSpec[] {
      const { seats } = ctx.state
      if (query !== undefined) return answerQuery(ctx, ctx.state, query) as never
      return group === undefined ? [...seats.keys()].flatMap(one => allOf(seats, one)) : allOf(seats, group)
    },
    /** Where they had best stand. */
    thread: ctx => surroundings(ctx).thread,
    /** One begins, or has moved here: with what it has on disk. Refused where that cannot be had. */
    async begins(ctx, one: RunningReplica): Promise<Stored<Sealed> | undefined> {
      const { seat: spec, behavior } = one
      const { group, member, isDurable, isNew } = spec
      const { self } = ctx
      // two of one member would vote twice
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
        await store.ready() // with what it has written before it moved
        const stored = store.load<Sealed>(member)
        tellDamage(ctx, store)
        if (stored?.damage !== undefined) missing(ctx, spec, `the votes up to slot ${stored.damage.upTo}`)
        if (stored?.isCopy === true) tellCopy(ctx, spec)
        if (stored === undefined && isNew) {
          store.writeAll(firstRecords(spec))
          await store.sync()
          put(ctx.state.seats, spec, { ...spec, isNew: false })
        } else if (!isSame(ctx.state.seats.get(group)?.get(member), spec)) {
          store.write(specName(member), [specRecord(spec)])
          put(ctx.state.seats, spec, { ...spec, isNew: false })
        }
        lives(ctx, one)
        return stored && resealedLog(stored)
      } catch (error) {
        // it never votes again: without its spec it counts as lost, and another one takes its place
        if (error instanceof StoreError && error.code === 'lost') {
          missing(ctx, spec, 'what it has promised')
          forget(ctx, member)
        }
        throw refused(self, member, error)
      }
    },
    lives,
    gone(ctx, member: string, ...rest: unknown[]): void {
      // a watch that has come along from release 8 has no group
      remove(ctx.state.running, member, typeof rest[0] === 'string' ? rest[0] : undefined)
    },
    /** The reply comes when it is on disk. */
    write(ctx, member: string, effects: readonly PackedEffect[], wake?: WakeNote): Later<void> {
      const store = ctx.state.store!
      const written = ctx.later<void>()
      const { self } = ctx // the turn is over when the disk answers
      try {
        store.write(member, effects)
        if (wake !== undefined) writeWakeNote(store, member, wake)
      } catch (error) {
        throw refused(self, member, error)
      }
      store.whenSynced(error => {
        if (error === undefined) written.resolve()
        else written.reject(refused(self, member, error))
      })
      return written
    },
    /** Nothing that this one was, or wrote, is needed any more. */
    forget(ctx, member: string): void {
      forget(ctx, member)
      if (ctx.state.store !== undefined && ctx.state.seats.size === 0) void announceEmpty(ctx)
    },
    async broken(ctx): Promise<void> {
      ctx.log.error('the store of replicas has failed, and is opened again')
      ctx.stop()
      // by name, as it needs this actor; where it cannot start, the system closes
      await spawnRoot(ctx, await behaviorNamed(ctx, STARTER), undefined, { pinned: true }).catch(() => {})
    },
  },
  // one that begins waits for the disk: others begin beside it, and nobody who writes waits for that
  options: Object.fromEntries(
    ['running', 'seats', 'thread', 'begins', 'lives', 'gone', 'write', 'forget'].map(name => [
      name,
      { interleave: true },
    ]),
  ),
  supervision: { onFault: 'resume' },
})
export type NodeReplicas = typeof nodeReplicas
// whoever asks looks for the others then
expendable('keeper of replicas', ['running', 'seats', 'thread'])

export function stateOf(store: Store | undefined, folder = ''): State {
  const seats: ByGroup<ReplicaSpec> = new Map()
  for (const spec of store === undefined ? [] : storedSpecs(store)) {
    put(seats, spec, spec)
    store!.trust(specName(spec.member)) // one never changes, so a copy of it is as good
  }
  return { running: new Map(), seats, store, folder, isCopyTold: false }
}

async function finishRecovery(ctx: ReplicasContext, store: Store, dataDir: string): Promise<void> {
  const pending = pendingRecovery(dataDir, 'replicas')
  if (pending === undefined) return
  const command = seal(ctx, ['recovered'] satisfies Command)
  const deps = { node: surroundings(ctx).node!, at: pending.at, command, random: () => ctx.random() }
  const groups = await recoverReplicas(store, deps)
  ctx.log.warn(recoveryText(groups), groups)
  pending.finish()
}

function put<T>(all: ByGroup<T>, { group, member }: ReplicaSpec, one: T): void {
  const members = all.get(group)
  if (members === undefined) all.set(group, new Map([[member, one]]))
  else members.set(member, one)
}
/** What may have been stored by an earlier release, which did not know it. */
function isSame(stored: ReplicaSpec | undefined, spec: ReplicaSpec): boolean {
  return stored?.of === spec.of && stored?.options.isKeyed === spec.options.isKeyed
}
/** Without its group, it is looked for in all. */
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

function lives(ctx: ReplicasContext, one: RunningReplica): void {
  const { group, member } = one.seat
  if (ctx.state.running.get(group)?.get(member)?.ref.id === one.ref.id) return
  // whoever starts it again by this spec must not take it for a new one: it has voted
  put(ctx.state.running, one.seat, { ...one, seat: { ...one.seat, isNew: false } })
  ctx.watch(one.ref, 'gone', member, group)
}
/** Whoever runs the node is to look after its disk, also where nothing is lost yet. */
function tellDamage(ctx: ReplicasContext, store: Store): void {
  for (const place of store.takeDamage())
    ctx.log.warn(`${ctx.state.folder}/${place}: the disk has not returned what was written there: check the disk`)
}
/** Only the others know what a copy lacks. That is told once, however many replicas it has. */
function tellCopy({ state, log }: ReplicasContext, { member, founders }: ReplicaSpec): void {
  if (state.isCopyTold || founders.length === 1) return
  state.isCopyTold = true
  const node = nodeOf(member)
  log.warn(
    `${state.folder} was restored from a backup, or copied, so each replica in it votes only once all others of its group have told it what it lacks. If one of them is gone for good, and the rest are a majority, replicas(ref).replace('${node}', '${node}') puts a new replica in its place`,
  )
}
/** The others have what this replica cannot read. Throws where there are none. */
function missing(ctx: ReplicasContext, { group, member, founders }: ReplicaSpec, what: string): void {
  const text = `${group}: the disk has lost ${what} of the replica ${member}`
  if (founders.length > 1) return ctx.log.warn(`${text}; it gets that from the others before it votes again`)
  throw new GroupRefused(
    `${text}, and there is no other replica: restore ${ctx.state.folder} from a backup, or start a new group under another name`,
  )
}
function forget({ state: { store, seats } }: ReplicasContext, member: string): void {
  store?.forget(specName(member)) // first, as nobody can begin by a spec whose log is gone
  store?.forget(member)
  store?.forget(wakeName(member))
  remove(seats, member)
}
/** Nobody needs to wait for this node any more before a group is founded. One that misses this is only more careful. */
async function announceEmpty(ctx: ReplicasContext): Promise<void> {
  const remove = surroundings(ctx).node!
  const tell = async (name: string): Promise<unknown> => {
    const onNode = await findNodeReplicas(ctx, name)
    return onNode && (await askStore(onNode, { for: 'data nodes', remove }))
  }
  await Promise.allSettled(nodesWithQueries(ctx).map(tell))
}
function storeFor({ state: { store } }: ReplicasContext, { group }: ReplicaSpec): Store {
  if (store !== undefined) return store
  const text = `${group}: this node has no folder for its data: set createSystem({ dataDir }), or use replicated(…, { durable: false }) to keep nothing on disk`
  throw new GroupRefused(text)
}
/** What is said to a replica. A store that has failed is opened again, whoever has found that out. */
function refused(self: object, member: string, error: unknown): Error {
  if (!(error instanceof StoreError)) return error as Error
  if (error.code === 'failed' || error.code === 'in-use') (self as Ref<{ broken(): void }>).tell.broken()
  return new GroupRefused(`${member}: ${error.message}`)
}

// ── the one of a node ───────────────────────────────────────────────────────────────────────────────────────────
type By = Parameters<typeof spawnRoot>[0]

const nameFor = (node: string | undefined): string => `keeper of ${node ?? 'this process'}`

/** A node's, if it has one. */
export function findNodeReplicas(
  by: Pick<Opener, 'lookup'>,
  name: string | undefined,
): Promise<Ref<NodeReplicas> | undefined> {
  return by.lookup(nodeReplicas, nameFor(name))
}
/** A node's, which is made if there is none. Rejects as spawns do. */
export async function nodeReplicasOf(by: By, name: string | undefined): Promise<Ref<NodeReplicas>> {
  const on = name === undefined ? {} : { on: node(name) }
  return await findOrSpawn(
    () => findNodeReplicas(by, name),
    () => spawnRoot(by, nodeReplicas, undefined, { ...on, name: nameFor(name), pinned: true }),
  )
}
/** An actor that has one name in the cluster: all get the same, whoever spawns it first. */
export async function findOrSpawn<B>(
  find: () => Promise<Ref<B> | undefined>,
  spawn: () => Promise<Ref<B>>,
): Promise<Ref<B>> {
  for (;;) {
    const known = await find()
    if (known !== undefined) return known
    try {
      return await spawn()
    } catch (error) {
      if (!(error instanceof NameTaken)) throw error
    }
  }
}
/** This node's name, and those of the others that are up. */
export function nodesOf(by: Pick<Context, 'lookup'>): readonly (string | undefined)[] {
  const { node, others } = surroundings(by)
  return [node, ...others]
}
