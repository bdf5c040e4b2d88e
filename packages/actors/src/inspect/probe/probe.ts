// A thread's probe answers an inspector's questions about that thread. It is loaded at the first one.
//
// Invariants:
// - Turns are sampled only until WATCH_MS after the last question that needs figures. Events are recorded until
//   RECORD_MS after the last question of any kind.
// - Questions and answers are JSON that crosses nodes, so their names and fields are fixed.
import type { Events } from '../../api/events.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { WAKE } from '../../core/behaviors/built-in.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Backup, BackupOptions } from '../../hosting/backup.ts'
import type { Sends } from '../../hosting/host.ts'
import type { InspectedReader, InspectedReplica } from '../../hosting/inspectable.ts'
import { dataHosts, isReplicated, type ReplicaHealth, replicatedKeys } from '../../hosting/nodes/data-hosts.ts'
import { threadScope } from '../../hosting/thread-scope.ts'
import type { NodeMaintenance, StopCheck } from '../../hosting/nodes/node-maintenance.ts'
import { Endpoint, failure, LOG_ENDPOINT, type Question } from '../../runtime/inspection/endpoint.ts'
import type { Discarded } from '../../persistent/messages/discard.ts'
import { storeOf } from '../../persistent/store-of.ts'
import { deleteMessage, retryMessage } from '../../persistent/messages/stored-messages.ts'
import type { KeyCount, KeyQuery, ListedKey, MessageId, MessageQuery, Page } from '../../store/contract.ts'
import type { BulkChange, ChangedPage, PageRequest } from '../../workflow/retries/bulk.ts'
import { type UnlistedRuns, unlistedRuns } from '../../workflow/reports.ts'
import { InspectError } from '../api.ts'
import { SharedResults } from '../questions/shared-results.ts'
import type {
  ActorLabel,
  ActorsQuery,
  KeyTarget,
  LinkRow,
  MessageRow,
  ReplicatedKeysView,
  RunDetail,
  StoredKey,
  ThreadRow,
  Traffic,
  ValueText,
} from '../views.ts'
import { breakLock, call, type CallWire, discard, end, move, replaceReplica } from './actions.ts'
import type { ActorDetailWire, ActorRowWire, BehaviorWire, HandlerWire } from './actors.ts'
import { countBehaviors, describeActor, measureHandlers, topActors } from './actors.ts'
import {
  chosenReplicas,
  contributors,
  keyIn,
  locksOn,
  rankOf,
  refOf,
  replicasOn,
  shardsOn,
  sickGroups,
} from './contributions.ts'
import type { LockServerWire, ShardsWire, SickGroupsWire } from './contributions.ts'
import { EventLog } from './event-log.ts'
import { cellWithId, groupRefOf, hasName, insideOf, isHere, isInternal, labelOf } from './labels.ts'
import { Profile } from './profile.ts'
import { type MoveWire, ReplicaMoves } from './replica-moves.ts'
import { runDetail, type RunSummary, runSummary } from './runs.ts'
import { storeAccess, storedKey, storedMessages, storeStatistics } from './store.ts'
import type { StoreAccessWire, StoreStatisticsWire } from './store.ts'
import { StoreLink } from './store-link.ts'
import { type ActorFilter, type Scan, scanActors, USERS_ACTORS, visitActors } from './scan.ts'
import { changeRuns, type FoundWire, searchKeys, type SearchWire } from './search.ts'
import type { ProbedThread } from './thread.ts'
import { troubleOf, type TroubleWire } from './trouble.ts'
import { waitsOn, type WaitsWire } from './waits.ts'

/** Tells whoever loads this module whether it belongs to the same instance of the package. */
export { Endpoint }

const WATCH_MS = 5_000
const RECORD_MS = 60_000
/** The longest time for which a scan of all actors, or a count of all keys, is reused. */
const MAX_SCAN_AGE_MS = 30_000
const MIN_COUNTS_AGE_MS = 900
const RUNS_COUNTED_PER_MS = 200
const MAX_CALLEES = 100

/** What the main thread's probe can do to its system. */
export interface SystemControl {
  readonly maintenance: NodeMaintenance & {
    health(): { readonly replicas?: ReplicaHealth; readonly groupsWithoutMajority?: readonly string[] }
  }
  backup(folder: string, options: BackupOptions): Promise<Backup>
  drain(): Promise<Drained>
  /** Closes the system, and marks its disk for a recovery. */
  recover(): Promise<void>
}

interface LoadWire extends Omit<ThreadRow, 'thread' | 'blocked'> {
  readonly store: LinkRow | null
}
interface RelatedWire {
  readonly labels: readonly (readonly [id: string, label: ActorLabel])[]
  readonly callees: readonly Traffic[]
}

/** The questions of a probe, each a method with one argument at most. `id` is that of an actor on the thread. */
export class ProbeQuestions {
  readonly #core: ProbedThread
  readonly #by: Sends
  readonly #log: EventLog
  readonly #announce: (event: string, data: unknown) => void
  readonly #system: SystemControl | undefined
  readonly #scans = new SharedResults(0, MAX_SCAN_AGE_MS)
  /** A count that outlasts its question is not started again by the next one, which gets its result. */
  readonly #counts = new SharedResults(MIN_COUNTS_AGE_MS, MAX_SCAN_AGE_MS)
  readonly #storeLink: StoreLink
  readonly #moves: ReplicaMoves
  #profile: Profile | undefined
  #cancelIdle: () => void = () => {}

  constructor(
    core: ProbedThread,
    log: EventLog,
    announce: (event: string, data: unknown) => void,
    system?: SystemControl,
  ) {
    this.#core = core
    this.#by = threadScope(core)
    this.#moves = new ReplicaMoves(core)
    this.#log = log
    this.#announce = announce
    this.#system = system
    this.#storeLink = new StoreLink(core)
  }

  /** Only makes the thread record its events. */
  attach(): void {}

  /** Only makes the thread sample its turns. */
  async watch(): Promise<void> {
    await this.#watch()
  }

  async load(): Promise<LoadWire> {
    const [{ busy, turnsPerSecond }, status] = await Promise.all([this.#watch(), this.#storeLink.check()])
    const store = status?.link ?? null
    const { shortage } = this.#core.shedder
    return {
      store,
      busy,
      turnsPerSecond,
      heap: this.#core.platform.heap(),
      actors: this.#core.directory.size,
      ...(shortage && { shortage }),
    }
  }
  async behaviors(): Promise<{ behaviors: BehaviorWire[]; handlers: HandlerWire[] }> {
    const [profile, scan] = await Promise.all([this.#watch(), this.#scan()])
    return { behaviors: countBehaviors(scan), handlers: [...measureHandlers(this.#core, profile), ...this.#log.faults] }
  }
  async actors(
    query: ActorFilter & Required<Pick<ActorsQuery, 'by' | 'limit'>>,
  ): Promise<{ total: number; actors: ActorRowWire[] }> {
    const [profile, scan] = await Promise.all([this.#watch(), this.#scan(query)])
    return { total: scan.total, actors: topActors(scan, profile, query) }
  }
  /** Finds the actors with this id, name, or `group/key`. Among replicas, the one with the highest `rank` is best. */
  async find({ name }: { name: string }): Promise<{ id: string; isOfGroup: boolean; rank: number }[]> {
    const known = cellWithId(this.#core, name)
    return (known === undefined ? await this.#findByName(name) : [known]).map(cell => {
      return { id: cell.address.id, isOfGroup: groupRefOf(cell) !== undefined, rank: rankOf(this.#by, cell) }
    })
  }
  async actor({ id, maxStateChars }: { id: string; maxStateChars: number }): Promise<ActorDetailWire> {
    const profile = await this.#watch()
    return describeActor(this.#cell(id), profile, maxStateChars)
  }
  /** Labels those of `ids` that run here, and lists the actors here that an actor has called lately, by its `callerIds`. */
  async related({ callerIds, ids }: { callerIds: readonly string[]; ids: readonly string[] }): Promise<RelatedWire> {
    const profile = await this.#watch()
    const labels = ids.flatMap((id): (readonly [string, ActorLabel])[] => {
      const cell = cellWithId(this.#core, id)
      return cell === undefined ? [] : [[id, labelOf(cell)]]
    })
    const callees = [...profile.callees].flatMap((cell): Traffic[] => {
      const callers = profile.callersOf(cell)
      const callsPerSecond = callerIds.reduce((sum, id) => sum + (callers.get(id) ?? 0), 0)
      // A proxy or a shard only passes the call on.
      return callsPerSecond === 0 || callerIds.includes(cell.address.id) || isInternal(cell.address.protocol)
        ? []
        : [{ peer: labelOf(cell), callsPerSecond }]
    })
    return { labels, callees: callees.toSorted((a, b) => b.callsPerSecond - a.callsPerSecond).slice(0, MAX_CALLEES) }
  }

  waits(query: { search: string; limit: number }): WaitsWire {
    return waitsOn(this.#core, query)
  }

  async sickGroups(query: Parameters<typeof sickGroups>[1]): Promise<SickGroupsWire> {
    return sickGroups(await this.#report('replicas', cells => replicasOn(this.#by, cells)), query)
  }
  async replicas(query: Parameters<typeof chosenReplicas>[1]): Promise<InspectedReplica[]> {
    return chosenReplicas(await this.#report('replicas', cells => replicasOn(this.#by, cells)), query)
  }
  shards(): Promise<ShardsWire> {
    return this.#report('shards', cells => shardsOn(this.#by, cells))
  }
  locks({ search, limit }: { search: string; limit: number }): Promise<LockServerWire[]> {
    return this.#report(`locks ${limit} ${search}`, cells => locksOn(this.#by, cells, search, limit))
  }
  async setAside({ reader, number }: NonNullable<InspectedReader['failing']>): Promise<void> {
    const all = contributors(this.#by, (await this.#scan()).inspectable, 'setAside')
    for (const { hooks, actor } of all) hooks.setAside(actor, reader, number)
  }
  async readers(): Promise<InspectedReader[]> {
    const all = contributors(this.#by, (await this.#scan()).inspectable, 'readers')
    return (await Promise.all(Array.from(all, ({ hooks, actor }) => hooks.readers(actor)))).flat()
  }

  /** Returns null on all threads but the main one. */
  replicaStatus(): {
    hostCount: number
    health: ReplicaHealth | null
    moves: MoveWire[]
    stalled?: readonly string[]
  } | null {
    if (this.#system === undefined) return null
    const { replicas: health = null, groupsWithoutMajority: stalled = [] } = this.#system.maintenance.health()
    return { hostCount: dataHosts.size, health, moves: this.#moves.running, stalled }
  }
  async replicatedShardGroups(): Promise<string[]> {
    const regions = [...contributors(this.#by, (await this.#scan()).inspectable, 'shardTable')]
    return regions.flatMap(({ cell, hooks, actor }) =>
      isReplicated(cell.address.protocol) ? hooks.shardTable(actor).group : [],
    )
  }
  async replicatedKeys(query: {
    group: string
    after?: string
    limit: number
  }): Promise<Pick<ReplicatedKeysView, 'keys' | 'next'>> {
    const { group, after, limit } = query
    const keys = await replicatedKeys(this.#by, group, after)
    return { keys: keys.slice(0, limit), next: keys.length > limit ? keys[limit - 1]!.key : null }
  }
  canStop({ node }: { node: string }): Promise<StopCheck> {
    return this.#system!.maintenance.canStop(node)
  }
  startMove({ from }: Pick<MoveWire, 'from'>): MoveWire {
    return this.#moves.start(this.#system!.maintenance, from)
  }
  renewMove({ from }: Pick<MoveWire, 'from'>): MoveWire {
    return this.#moves.renew(from)
  }
  acceptLoss({ node }: { node: string }): Promise<boolean> {
    return this.#system!.maintenance.acceptLoss(node)
  }
  deleteReplicated({ group }: { group: string }): Promise<{ deleted: number }> {
    return this.#system!.maintenance.deleteReplicated(group)
  }

  storeAccess(): Promise<StoreAccessWire> {
    return storeAccess(this.#by, this.#storeLink)
  }
  storedGroups(): Promise<string[]> {
    return storeOf(this.#by).groups()
  }
  storedCounts(): Promise<KeyCount[]> {
    return this.#counts.get('', () => storeOf(this.#by).counts())
  }
  storeStatistics({ groups }: { groups: readonly string[] }): Promise<StoreStatisticsWire> {
    return storeStatistics(this.#by, groups)
  }
  storedKeys(query: KeyQuery): Promise<Page<ListedKey>> {
    return storeOf(this.#by).keys(query)
  }
  searchKeys(search: SearchWire & { limit: number }): Promise<FoundWire> {
    return searchKeys(this.#by, search)
  }
  changeRuns({ change, ...search }: SearchWire & PageRequest & { change: BulkChange }): Promise<ChangedPage> {
    return changeRuns(this.#by, change, search)
  }
  trouble({ group }: { group: string }): Promise<TroubleWire> {
    // Many small queries take their time on a busy thread. Only counting many runs is work for the store.
    const costOf = ({ errors, refused }: TroubleWire): number =>
      ((errors?.count ?? 0) + (refused?.count ?? 0)) / RUNS_COUNTED_PER_MS
    return this.#counts.get(group, () => troubleOf(this.#by, group), costOf)
  }
  unlistedRuns(): UnlistedRuns[] {
    return unlistedRuns(this.#core)
  }
  storedKey({ maxChars, ...key }: KeyTarget & { maxChars: number }): Promise<StoredKey | null> {
    return storedKey(this.#by, key, maxChars)
  }
  storedMessages({ query, maxChars }: { query: MessageQuery; maxChars: number }): Promise<Page<MessageRow>> {
    return storedMessages(this.#by, query, maxChars)
  }
  run({ maxChars, ...key }: KeyTarget & { maxChars: number }): Promise<RunDetail | null> {
    return runDetail(storeOf(this.#by), key, maxChars)
  }
  runSummary(key: KeyTarget): Promise<RunSummary | null> {
    return runSummary(storeOf(this.#by), key)
  }
  retryMessage(message: MessageId): Promise<boolean> {
    return retryMessage(this.#by, message)
  }
  deleteMessage(message: MessageId): Promise<boolean> {
    return deleteMessage(this.#by, message)
  }

  call({ id, ...what }: CallWire & { id: string }): Promise<ValueText> {
    const cell = this.#cell(id)
    return call(refOf(cell), (insideOf(cell)?.cell ?? cell).loaded!.behavior, what)
  }
  /** Calls a key of a group that this thread has a part of. That starts the key's actor, if it does not run. */
  async callKey({ group, key, ...what }: CallWire & { group: string; key: string }): Promise<ValueText> {
    const { ref, behavior } = await this.#key(group, key)
    return await call(ref, behavior, what)
  }
  /** Starts the actor of a persistent key, like `callKey`, and resolves when it has read its messages. */
  async wakeKey({ group, key }: KeyTarget): Promise<void> {
    await (await this.#key(group, key)).ref.askUnknown(WAKE, [])
  }
  discardFailing({ id, name }: { id: string; name: string }): Promise<Discarded> {
    return discard(this.#cell(id), name)
  }
  move({ id, ...to }: { id: string; node?: string; thread?: number }): Promise<void> {
    return move(this.#cell(id), to)
  }
  /** Ends an actor. Resolves with false if it is still ending, and with null on releases before 0.9. */
  end({ id }: { id: string }): Promise<boolean | null> {
    return end(this.#cell(id))
  }
  breakLock({ id, lock, token }: { id: string; lock: string; token: string | null }): Promise<number> {
    return breakLock(this.#by, this.#cell(id), lock, token)
  }
  replaceReplica({ id, from, to }: { id: string; from: string; to: string }): Promise<void> {
    return replaceReplica(this.#by, this.#cell(id), from, to)
  }
  drain(): Promise<Drained> {
    return this.#system!.drain()
  }
  recover(): Promise<void> {
    return this.#system!.recover()
  }
  backup({ folder, partial }: { folder: string } & BackupOptions): Promise<Backup> {
    return this.#system!.backup(folder, { partial })
  }
  /** Drops what the thread has kept of earlier answers, after an action. */
  refresh(): void {
    this.#scans.clear()
    this.#counts.clear()
  }
  /** Writes an action into the program's own log. */
  announce({ level, text }: Pick<Events['log'], 'level' | 'text'>): void {
    this.#announce('log', { actor: 'dashboard', level, text, data: undefined })
  }

  /** Starts to sample, or goes on with it for WATCH_MS. */
  async #watch(): Promise<Profile> {
    const profile = (this.#profile ??= new Profile(this.#core))
    this.#keepAwake()
    await profile.update()
    return profile
  }
  #keepAwake(): void {
    this.#cancelIdle()
    this.#cancelIdle = this.#core.later(WATCH_MS, () => {
      this.#profile?.stop()
      this.#profile = undefined
      this.#scans.clear() // it refers to actors that may have ended
    })
  }
  #shared<T extends { readonly costMs: number }>(key: string, work: () => Promise<T>): Promise<T> {
    if (this.#profile === undefined) this.#keepAwake()
    return this.#scans.get(key, work, ({ costMs }) => costMs)
  }
  #scan({ search, behavior, internal }: ActorFilter = USERS_ACTORS): Promise<Scan> {
    const filter = { search, behavior, internal }
    return this.#shared(JSON.stringify(filter), () => scanActors(this.#core, filter))
  }
  /** Returns a report on the actors that packages contribute. */
  async #report<T>(key: string, make: (cells: readonly Cell[]) => T): Promise<T> {
    const { platform } = this.#core
    const shared = await this.#shared(key, async () => {
      const { inspectable } = await this.#scan()
      const startedAt = platform.now()
      return { report: make(inspectable), costMs: platform.now() - startedAt }
    })
    return shared.report
  }
  async #findByName(name: string): Promise<readonly Cell[]> {
    const search = async (): Promise<{ cells: Cell[]; costMs: number }> => {
      const cells: Cell[] = []
      const costMs = await visitActors(this.#core, cell => void (hasName(cell, name) && cells.push(cell)))
      return { cells, costMs }
    }
    const { cells } = await this.#shared(`find ${name}`, search)
    if (cells.every(isHere)) return cells
    this.#scans.clear()
    return (await search()).cells
  }
  #cell(id: string): Cell {
    const cell = cellWithId(this.#core, id)
    if (cell === undefined) throw new InspectError('not-found', 'the actor has just moved or ended')
    return cell
  }
  async #key(group: string, key: string): Promise<{ ref: ActorRef; behavior: BehaviorValue }> {
    const found = await keyIn(this.#by, (await this.#scan()).inspectable, { group, key })
    if (found !== undefined) return found
    throw new InspectError('not-found', 'the group has just left that thread')
  }
}

export class Probe {
  readonly #core: ProbedThread
  readonly #log: EventLog
  readonly #questions: ProbeQuestions
  #recordsUntil = 0

  /** `announce` emits an event that is not recorded again. Only the main thread has `system`. */
  constructor(
    core: ProbedThread,
    endpoint: Endpoint,
    announce: (event: string, data: unknown) => void,
    system?: SystemControl,
  ) {
    this.#core = core
    this.#log = new EventLog(core, line => endpoint.tell(LOG_ENDPOINT, 'line', line))
    this.#questions = new ProbeQuestions(core, this.#log, announce, system)
  }

  answer({ name, args }: Question): unknown {
    if (name === 'constructor' || !Object.hasOwn(ProbeQuestions.prototype, name))
      throw failure('old-release', `it does not know the question '${name}'`)
    this.#recordsUntil = this.#core.platform.now() + RECORD_MS
    return this.#questions[name as keyof ProbeQuestions](args as never)
  }

  /** Returns false if no inspector has asked for a while, so that the event is not recorded. */
  record(event: string, data: unknown): boolean {
    if (this.#core.platform.now() >= this.#recordsUntil) return false
    try {
      this.#log.record(event as keyof Events, data)
    } catch {
      // A user's value that cannot be described must not keep the event from the program's listeners.
    }
    return true
  }
}
