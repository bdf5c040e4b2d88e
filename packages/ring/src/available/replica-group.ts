// One node's part of an available group: its replicas of shards. peer-hosts.ts connects it to the other nodes.
//
// Invariants:
// - The owners of a shard follow from the member table, which all nodes exchange.
// - A node that is lost or has closed stays a member for MEMBER_TIMEOUT_MS, as it may return with its disk. One that
//   leaves resigns first (resignation.ts).
import { type AnyBehavior, type Context, InvalidCall, type Ref, TurnEnded } from '@troupe/actors'
import { behaviorNamed, type Sealed, sites, slotOf } from '@troupe/actors/hosting'
import { clock, isEnding, type LastingScope, lastingScope, seal, unseal } from '@troupe/actors/internal'
import { Replica } from './protocol/replica.ts'
import { Members, type MemberTable } from './protocol/members.ts'
import { type AnswerPart, type HandoffWire, type Message, emptyStatus } from './protocol/messages.ts'
import type { Summary } from './protocol/summary.ts'
import type { VersionVector } from '../mergeable/version-vector.ts'
import type { ValueRules } from '../mergeable/values.ts'
import type { ReplicaActorHost } from './replica-actor.ts'
import { ReplicaStore } from './replica-store.ts'
import { Envelopes } from './envelope.ts'
import { KeyActors } from './key-actors.ts'
import { collectHandoffs, type DepartingHost, handOffAtClose } from './closing-handoff.ts'
import { KEYS_PER_MESSAGE } from './handoff.ts'
import { FirstCatchUp, furthestAhead } from './first-catch-up.ts'
import { announceArrival } from './host-arrival.ts'
import type { Snapshot } from './protocol/journal.ts'
import type { GroupReport } from './maintenance/group-view.ts'
import { describeOwners, type Owner } from './owners.ts'
import { type HostCalls, type MovedPeers, PeerHosts } from './peer-hosts.ts'
import { Resignation } from './resignation.ts'
import { LayeredState } from './layered-state.ts'
import { type MovedRoutes, type RoutedCalls, Router, type RouterHost } from './router.ts'
import { type AvailableSettings, findHostOn } from './settings.ts'
import { nameOfKey, valueRules } from './value-rules.ts'

export type GroupContext = Context<unknown, 'ended' | 'changed' | 'merged' | 'broken'>

/** What a host takes to another thread of its node. */
export interface MovedGroup extends MovedPeers {
  readonly members: MemberTable
  readonly actors: KeyActors['refs']
  readonly routes: MovedRoutes
  /** The keys whose handler `merged` is due. */
  readonly merged: readonly string[]
  /** The snapshot of each shard, unless the disk has it. Sealed, as only the behavior's module has the codecs of its values. */
  readonly snapshots: Sealed
  readonly standInBytes: ReadonlyMap<number, number>
  readonly hasResigned: boolean
  readonly isDecommissioned: boolean
}

/** The time within which a message normally arrives. A replica waits this long before it requests a missing change. */
const MESSAGE_DELAY_MS = 200
/** A replica is dropped only if the members have not changed for this long, so that all agree on who keeps one. */
const STABLE_MEMBERS_MS = 2_000
/** The default of the option `standIn`: how much a node stores for shards that it does not own. */
const DEFAULT_STAND_IN_BYTES = 2 ** 30

export class ReplicaGroup implements ReplicaActorHost {
  readonly settings: AvailableSettings
  readonly node: string
  readonly actors: KeyActors
  readonly router: Router
  readonly envelopes: Envelopes
  readonly #ctx: GroupContext
  /** A stand-in for the actor's context that stays valid while the actor stops, for work that may still run then. */
  readonly #scope: LastingScope
  readonly #values: ValueRules
  readonly states: LayeredState
  readonly #store: ReplicaStore
  readonly #members: Members
  readonly #replicas = new Map<number, Replica<object>>()
  /** For each shard that this node does not own: the bytes stored since its replica was created here. */
  readonly #standInBytes = new Map<number, number>()
  /** The replicas with uncommitted changes, which code outside any turn may have made. */
  readonly #changing = new Set<Replica<object>>()
  readonly #peers: PeerHosts
  #merged = new Set<string>()
  readonly #incarnation: string
  readonly #firstCatchUp = new FirstCatchUp()
  #resignation: Resignation | undefined
  #isMember: boolean
  #isDecommissioned: boolean
  #membersChangedAt = -Infinity
  isPaused = false
  #replicasCreated = 0
  #hasTooFewNodes = false
  #isExpelled = false
  #isClosed = false

  static async open(
    ctx: GroupContext,
    settings: AvailableSettings,
    isDecommissioned: boolean,
    moved?: MovedGroup,
  ): Promise<ReplicaGroup> {
    const inner = await behaviorNamed(ctx, settings.behavior)
    const states = new LayeredState(settings.group, inner, settings.init)
    const self = ctx.self as unknown as Ref<{ broken(why: string): void }>
    const broken = (error: Error): void => self.tell.broken(error.message)
    const store = await ReplicaStore.open(lastingScope(ctx), settings.group, settings.isDurable, broken)
    return new ReplicaGroup(ctx, settings, inner, states, store, isDecommissioned, moved)
  }
  private constructor(
    ctx: GroupContext,
    settings: AvailableSettings,
    inner: AnyBehavior,
    states: LayeredState,
    store: ReplicaStore,
    isDecommissioned: boolean,
    moved: MovedGroup | undefined,
  ) {
    this.#ctx = ctx
    this.settings = settings
    this.#scope = lastingScope(ctx)
    this.states = states
    this.#store = store
    this.#isDecommissioned = isDecommissioned
    this.#isMember = !(moved?.hasResigned ?? isDecommissioned)
    this.#members = new Members(settings.copies, moved?.members ?? store.loadMembers())
    this.#reportDamage()
    this.#incarnation = Math.floor(ctx.random() * 2 ** 40).toString(36)
    const local = {
      group: settings.group,
      incarnation: this.#incarnation,
      members: this.#members,
      replicas: this.#replicas,
    }
    this.#peers = new PeerHosts(this.#scope, local, sites(ctx, 'changed'), moved)
    this.node = this.#peers.node
    this.actors = new KeyActors(ctx, this.#scope, inner, settings)
    this.#values = valueRules(this.#scope, settings.group, key => this.actors.refOf(key))
    this.envelopes = new Envelopes(`~${ctx.random()}`, inner)
    const { self } = ctx
    const host: RouterHost = {
      envelopes: this.envelopes,
      node: this.node,
      self: self as unknown as Ref<RoutedCalls>,
      settings,
      reach: shard => this.#peers.reach(shard),
      copyOf: shard => this.#replicas.get(shard),
      hostAt: node => this.#peers.at(node)?.ref,
      sourceOf: key => this.#sourceOf(this.shardOf(key)),
      isLeaving: node => this.#peers.isLeaving(node),
      hasStopped: () => this.#isClosed || this.#isExpelled || isEnding(this.#scope, self),
      isMoving: () => this.isPaused,
    }
    this.router = new Router(this.#scope, host, inner, this.actors)
    if (moved !== undefined) this.#unpack(moved)
    this.#members.set(this.node, this.#isMember, this.#peers.self.zone)
    this.#saveMembers()
    for (const shard of store.shards) this.#ensureReplica(shard)
    for (let shard = 0; shard < settings.shards; shard++) if (this.#owns(shard)) this.#ensureReplica(shard)
    if (moved !== undefined) this.router.unpack(moved.routes)
  }

  // ── upgrades ───────────────────────────────────────────────────────────────────────────────────────────────────

  get inner(): AnyBehavior {
    return this.actors.inner
  }
  pause(isPaused: boolean): void {
    if (this.#isClosed) return
    this.isPaused = isPaused
    if (isPaused) return
    announceArrival(this.#scope)
    if (this.#merged.size > 0) this.#scheduleMerged()
  }
  isQuiet(): boolean {
    return this.isReady && !this.actors.holdsMessages && this.#replicas.values().every(({ isQuiet }) => isQuiet)
  }
  /** Called after `close`. */
  pack(): MovedGroup {
    const replicas = this.settings.isDurable ? [] : [...this.#replicas]
    const snapshots = seal(
      this.#scope,
      replicas.map(([shard, replica]) => [shard, replica.snapshot()]),
    )
    return {
      members: this.#members.table,
      ...this.#peers.pack(),
      actors: this.actors.refs,
      routes: this.router.pack(),
      merged: [...this.#merged],
      snapshots,
      standInBytes: this.#standInBytes,
      hasResigned: !this.#isMember,
      isDecommissioned: this.#isDecommissioned,
    }
  }
  #unpack({ actors, merged, snapshots, standInBytes }: MovedGroup): void {
    this.actors.adopt(actors)
    for (const [shard, bytes] of standInBytes) this.#standInBytes.set(shard, bytes)
    for (const [shard, snapshot] of unseal(this.#scope, snapshots) as [number, Snapshot][])
      this.#ensureReplica(shard, snapshot)
    this.#peers.greet()
    this.#tellMerged(merged)
  }

  // ── leaving ────────────────────────────────────────────────────────────────────────────────────────────────────

  toOtherNodes(): boolean {
    if (this.#isClosed || this.#isExpelled) return true
    this.#resignation ??= new Resignation({
      ...this.#departing,
      setMember: isMember => this.#setMember(isMember && !this.#isDecommissioned),
      greetPeers: () => this.#peers.greet(),
      reportOf: (node, shard) => this.#peers.reportOf(node, shard),
    })
    const mayStop = this.#resignation.poll()
    if (mayStop) this.router.handOverTimers()
    return mayStop
  }
  /** Resigns for good if `name` is this node. Removes another node only if it is not there to resign. */
  decommission(name: string): void {
    if (name === this.node) {
      this.#isDecommissioned = true
      if (this.#isMember) this.#setMember(false)
      else this.#peers.greet() // a peer may have missed the resignation
    } else if (this.#peers.at(name) === undefined) this.#removeMember(name)
  }
  #setMember(isMember: boolean): void {
    if (isMember === this.#isMember) return
    this.#isMember = isMember
    this.#mergeMembers(new Map())
    this.changed()
  }
  get #departing(): DepartingHost {
    return {
      node: this.node,
      incarnation: this.#incarnation,
      replicas: this.#replicas,
      members: this.#members,
      now: () => clock(this.#scope),
      sites: () => sites(this.#scope).filter(({ self }) => !self),
      hostAt: node => this.#peers.at(node)?.ref,
    }
  }

  // ── shutdown ───────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Closes all replicas. If `isForGood`, the node or the group stops here, so changes are handed off first. Otherwise a
   * restarted host continues from the disk.
   */
  async close(isForGood: boolean): Promise<void> {
    this.#isClosed = true
    this.actors.close()
    this.#peers.close()
    for (const replica of this.#replicas.values()) this.#closeReplica(replica)
    if (isForGood && !this.#isExpelled) await this.#handOver()
    await this.#store.close()
  }
  #closeReplica(replica: Replica<object>): void {
    replica.flush()
    replica.close(key => {
      const why = 'this node has given up the copy that the state belongs to; change ctx.state in a handler'
      return new TurnEnded(`${nameOfKey(this.settings.group, key)}: ${why}`)
    })
  }
  async #handOver(): Promise<void> {
    const problem = await handOffAtClose(this.#departing, this.#resignation !== undefined)
    if (problem === undefined) return
    const { group, isDurable } = this.settings
    const outcome = isDurable ? 'start it again with its folder to deliver them' : 'they may be lost'
    this.#scope.log.warn(`${group}: this node stops, and ${problem}: ${outcome}`)
  }
  /**
   * Stops all turns after the cluster has declared this node down. Returns the handoff data that other nodes lack, if
   * any.
   */
  async leave(): Promise<Sealed | undefined> {
    this.#isExpelled = true
    await this.actors.stopAll()
    for (const replica of this.#replicas.values()) this.#closeReplica(replica)
    const handoffs = this.#members.table.size === 1 ? [] : collectHandoffs(this.#departing, this.#members.names)
    return handoffs.length === 0 ? undefined : seal(this.#scope, handoffs)
  }
  get isOver(): boolean {
    return this.#isExpelled
  }
  get life(): string {
    return this.#incarnation
  }
  inherit(from: string, shard: number, part: HandoffWire & AnswerPart, kept: (seen: VersionVector) => void): void {
    this.#ensureReplica(shard).inherit(from, part, kept)
  }
  #saveMembers(): void {
    this.#membersChangedAt = clock(this.#scope)
    this.#resignation?.onMembersChanged()
    this.#store.keepMembers(this.#members.table)
  }

  // ── replicas ───────────────────────────────────────────────────────────────────────────────────────────────────

  shardOf(key: string): number {
    return slotOf(key, this.settings.shards)
  }
  copyOf(key: string): Replica<object> {
    return this.#ensureReplica(this.shardOf(key))
  }
  /** The shards for which this node is the first owner in reach. */
  get leadingShards(): number[] {
    return [...this.#replicas.keys()].filter(shard => this.#peers.reach(shard).nodes[0] === this.node)
  }
  withinReach(key: string): number {
    return this.#peers.reach(this.shardOf(key)).nodes.length
  }
  #owns(shard: number): boolean {
    return this.#members.ownersOf(shard).includes(this.node)
  }
  #sourceOf(shard: number): string | undefined {
    const replica = this.#replicas.get(shard)
    if (replica !== undefined && !this.#firstCatchUp.has(shard)) return undefined
    // Among equal replicas, prefer the first in the preference list: it has served the shard, and has its subscribers.
    const { nodes, resigning = [] } = this.#peers.reach(shard)
    return furthestAhead(
      replica?.seen ?? new Map(),
      [...resigning, ...nodes]
        .filter(name => name !== this.node)
        .map(name => [name, this.#peers.reportOf(name, shard)]),
    )
  }
  #ensureReplica(shard: number, snapshot?: Snapshot): Replica<object> {
    const known = this.#replicas.get(shard)
    if (known !== undefined) return known
    const scope = this.#scope
    const { write } = this.settings
    const replica = new Replica<object>({
      make: () => this.states.make(),
      node: this.node,
      life: `${this.node}.${this.#incarnation}${(++this.#replicasCreated).toString(36)}`,
      owners: this.#members.ownersOf(shard),
      reach: this.#peers.reach(shard),
      write,
      effects: {
        changing: () => this.#flushSoon(replica),
        send: (to, message) => this.#peers.send(to, shard, message),
        stream: (to, round, answer, content) =>
          !this.#isClosed && this.#peers.stream(to, shard, round, answer, content),
        keep: (entries, whole) => {
          if (!this.#owns(shard))
            this.#standInBytes.set(shard, this.#standInFor(shard) + seal(scope, entries).bytes.length)
          this.#store.keep(shard, entries, whole, () => replica.onSaved())
        },
        merged: (keys, mayHaveEmptiedOthers) => {
          this.actors.refresh(mayHaveEmptiedOthers ? undefined : keys)
          this.#tellMerged(keys)
        },
      },
      now: () => clock(scope),
      time: () => scope.now(),
      chunk: KEYS_PER_MESSAGE,
      messageDelayMs: MESSAGE_DELAY_MS,
      transferAt: from => this.#peers.transferAt(from),
      values: this.#values,
      saved: snapshot === undefined ? this.#store.load(shard) : { snapshot, entries: [] },
      isFull: () => this.#isFull,
    })
    this.#replicas.set(shard, replica)
    if (this.#owns(shard)) this.#firstCatchUp.begin(shard, clock(scope))
    this.#reportDamage()
    return replica
  }
  #reportDamage(): void {
    for (const place of this.#store.takeDamage())
      this.#scope.log.warn(`${place}: the disk has not returned what was written there: check the disk`)
  }
  /**
   * Commits changes made by callbacks, or by handlers that outlive their turn, in a microtask. A turn commits its own.
   */
  #flushSoon(replica: Replica<object>): void {
    if (this.#changing.size === 0) queueMicrotask(() => this.#flush())
    this.#changing.add(replica)
  }
  #flush(): void {
    try {
      for (const replica of this.#changing) replica.flush()
    } finally {
      this.#changing.clear()
    }
  }

  #standInFor(shard: number): number {
    return this.#standInBytes.get(shard) ?? 0
  }
  /** True once this node has reached its `standIn` limit, and accepts no more changes on behalf of other nodes. */
  get #isFull(): boolean {
    let bytes = 0
    for (const one of this.#standInBytes.values()) bytes += one
    return bytes >= (this.settings.standIn ?? DEFAULT_STAND_IN_BYTES)
  }

  // ── membership ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Updates replicas and routes after nodes have joined, left or become unreachable. */
  changed(): void {
    // a node that is lost while it is cut off cannot report the calls that it has run meanwhile
    if (this.#peers.updateSites().hasLostSuspect) this.actors.reportMissed()
    for (const [shard, replica] of this.#replicas) {
      if (this.#owns(shard) && !replica.isOwner) this.#firstCatchUp.begin(shard, clock(this.#scope))
      replica.reaches(this.#members.ownersOf(shard), this.#peers.reach(shard))
    }
    for (let shard = 0; shard < this.settings.shards; shard++) if (this.#owns(shard)) this.#ensureReplica(shard)
    this.router.changed()
    this.#warn()
  }
  #warn(): void {
    const { write, group } = this.settings
    const wanted = Math.min(write, this.#members.names.length)
    const isFew = [...this.#replicas.keys()].some(shard => this.#peers.reach(shard).nodes.length < wanted)
    if (isFew === this.#hasTooFewNodes) return
    this.#hasTooFewNodes = isFew
    if (isFew)
      this.#scope.log.warn(`${group}: fewer than ${wanted} nodes can be reached: changes are kept by those that can`)
    else this.#scope.log.info(`${group}: enough nodes can be reached again`)
  }
  seek(): Promise<void> {
    return this.#peers.seek(id => findHostOn<HostCalls>(this.#ctx, id, this.settings.group))
  }
  meet(ref: Ref<HostCalls>, id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll = false): void {
    this.#peers.meet(name, ref, { id, isAnswer, hearsAll }, () => {
      this.#mergeMembers(members)
      this.changed()
    })
    if (isAnswer) this.#resignation?.onAnswer(name, members)
  }
  get isReady(): boolean {
    return this.#peers.isReady
  }
  #mergeMembers(members: MemberTable): void {
    const isNew = this.#members.merge(members)
    // a running node is a member until it resigns, even if the others have removed it meanwhile
    const isOwnRecordNew = this.#members.set(this.node, this.#isMember, this.#peers.self.zone)
    if (isNew || isOwnRecordNew) this.#saveMembers()
    if (isOwnRecordNew) this.#peers.greet()
  }
  hear(from: string, shard: number, message: Message): void {
    if (message.is === 'news' && message.of > 1) this.#peers.noteTransfer(from)
    // a node that does not own the shard creates a replica only to store a change for others
    const replica =
      this.#owns(shard) || message.is === 'change' ? this.#ensureReplica(shard) : this.#replicas.get(shard)
    if (replica !== undefined) replica.receive(from, message)
    else if (message.is === 'has' && message.asks === true) this.#peers.send(from, shard, emptyStatus(message))
    if (message.is === 'has') this.router.heard(shard)
  }
  hearAll(from: string, summary: Summary): void {
    const statuses = this.#peers.takeSummary(from, summary)
    const { at, of } = summary
    // all replicas on this node share one clock, so the summary's echo of that clock is valid for each of them
    const echo = of === this.#incarnation ? summary.echo : undefined
    for (const [shard, status] of statuses)
      this.hear(from, shard, { is: 'has', ...status, at, echo, of: this.#replicas.get(shard)?.life })
  }

  // ── periodic work ──────────────────────────────────────────────────────────────────────────────────────────────

  async beat(round: number): Promise<void> {
    this.#peers.expireAbsent(name => this.#removeMember(name))
    this.#peers.announce()
    this.#resignation?.poll() // a drained node becomes a member again if the others go
    this.#firstCatchUp.review(clock(this.#scope), shard => this.#sourceOf(shard) !== undefined)
    // a node that has resigned keeps its data, as it may return with its disk
    const mayDrop = this.#isMember && clock(this.#scope) > this.#membersChangedAt + STABLE_MEMBERS_MS
    for (const [shard, replica] of this.#replicas) {
      if (round % 10 === 0) replica.tidy()
      if (!mayDrop || !replica.isOver) continue
      this.#closeReplica(replica)
      this.#replicas.delete(shard)
      this.#standInBytes.delete(shard)
      this.#store.forget(shard)
    }
    if (!this.isPaused) {
      this.actors.endIdle(shard => this.router.isShardServedByOtherNode(shard))
      this.router.sendSubscribersToServingNodes()
      this.router.redirectSubscribersOfMovedKeys()
      this.router.handOverTimers()
      this.router.handOverGoroutines()
      this.router.reportServed()
    }
    await this.seek()
  }
  #removeMember(name: string): void {
    this.#peers.forget(name)
    if (!this.#members.set(name, false)) return
    this.#saveMembers()
    this.#peers.sendMembers()
    this.changed()
  }
  /** Removes a node that will not come back from the members. Throws InvalidCall if it is unknown or running. */
  replace(name: string): void {
    if (!this.#members.table.has(name))
      throw new InvalidCall(
        `${this.settings.group}: there is no node '${name}'; there are ${this.#members.names.join(', ')}`,
      )
    if (name === this.node || this.#peers.at(name) !== undefined)
      throw new InvalidCall(`${this.settings.group}: node '${name}' is running: only one that is gone can be replaced`)
    this.#removeMember(name)
  }
  owners(): Owner[] {
    return describeOwners(this.#departing, this.settings.shards)
  }
  /** Resolves once all that it reports is on disk. */
  async report(): Promise<GroupReport> {
    const { group, shards, copies, least } = this.settings
    const members = new Map(this.#members.table)
    const stored = new Map([...this.#replicas].map(([shard, { kept }]) => [shard, kept]))
    const isOnlySource = this.#resignation?.isOnlySource() ?? false
    await this.#store.sync()
    return { group, shards, copies, least, node: this.node, folder: this.#store.folder, members, stored, isOnlySource }
  }

  // ── the handler `merged` ───────────────────────────────────────────────────────────────────────────────────────

  #tellMerged(keys: readonly string[]): void {
    if (this.settings.merged === undefined || keys.length === 0 || this.#isExpelled) return
    if (this.#merged.size === 0) this.#scheduleMerged()
    for (const key of keys) this.#merged.add(key)
  }
  #scheduleMerged(): void {
    ;(this.#ctx.self as unknown as Ref<{ merged(): void }>).tell.merged()
  }
  merged(): void {
    if (this.isPaused) return
    const keys = this.#merged
    this.#merged = new Set()
    for (const key of keys) this.actors.send(key, actor => actor.tell[this.settings.merged!]!())
  }
}
