// The core of one thread: everything an actor needs that is not its own, put together. Knows no clock, no I/O and no
// other thread but through its Platform.
//
// Invariants: dead letters of one slice that are alike are counted, not listed. What was lost stays lost.
import { Address } from '../actors/address.ts'
import { type Asker, Asks, type From } from '../actors/ask.ts'
import { handlerIn } from '../behaviors/built-in.ts'
import { Behaviors, Upgrades } from '../behaviors/registry.ts'
import { ActorCalls } from './actor-calls.ts'
import type { BalanceThread } from '../balance/thread.ts'
import { Channels } from '../channels/channels.ts'
import { Context } from '../context/context.ts'
import { Checkpoints } from '../failover/checkpoints.ts'
import { Claims } from '../channels/claims.ts'
import type { Cell } from '../turns/cell.ts'
import { unlink } from '../turns/extra.ts'
import { DeadLetters, type DeadReason, type Undelivered } from '../actors/dead-letters.ts'
import { Directory } from '../turns/directory.ts'
import { lifecycle } from '../supervision/lifecycle.ts'
import { CloseStages } from '../supervision/close-stages.ts'
import type { CutOff } from '../errors.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import { loseThread } from '../supervision/shutdown.ts'
import { Failures } from '../actors/failures.ts'
import { Feeds } from '../feeds/feeds.ts'
import { Groups } from '../groups/groups.ts'
import { Handoffs } from '../moving/moves.ts'
import { Takeover } from '../failover/takeover.ts'
import { Inbound } from './inbound.ts'
import { Mailbox } from '../turns/mailbox.ts'
import { Messaging } from '../messaging/messaging.ts'
import type { Farewell } from '../cluster/farewell.ts'
import { Names } from '../cluster/names.ts'
import { Nodes } from '../cluster/nodes.ts'
import { Offloads } from '../offload/runs.ts'
import { Outbound } from '../messaging/outbound.ts'
import { Peers } from '../peers/peers.ts'
import { NOBODY, Places } from '../peers/places.ts'
import type { Limits } from '../platform.ts'
import type { ThreadPlatform } from './platform.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { Replacements } from '../peers/replacements.ts'
import { Retirements } from '../cluster/retire.ts'
import { Routes } from '../moving/routes.ts'
import { Scheduler } from '../turns/scheduler.ts'
import { Sites } from '../peers/sites.ts'
import { Sources } from '../behaviors/by-name.ts'
import { OrderBarriers } from '../cluster/order-barriers.ts'
import { Stalls } from '../cluster/stalls.ts'
import { Spawning } from '../context/spawn.ts'
import { LeaseGate } from '../groups/lease-gate.ts'
import { Alarm, Timers } from '../timers.ts'
import { Turn } from '../turns/turn.ts'
import { ASKED, METHOD_SHIFT } from '../frames/message.ts'
import { identify } from '../actors/keys.ts'
import { meantBy } from '../groups/routed-message.ts'

const POOLED_MAILBOXES = 1024
/** Of up to 2 MB each. */
const POOLED_LARGE = 4

/** Gives the value of a request's header, by its name in lower case. */
export type HeaderOf = (name: string) => string | null | undefined
export type TraceHeaders = { readonly [name in 'traceparent' | 'tracestate' | 'baggage']?: string }

export class Core extends Messaging implements BalanceThread {
  readonly platform: ThreadPlatform
  readonly limits: Limits
  readonly scheduler: Scheduler
  readonly timers: Timers
  readonly asks = new Asks()
  readonly directory: Directory
  readonly lifecycle = lifecycle
  readonly inbound = new Inbound(this)
  readonly outbound = new Outbound(this)
  readonly calls = new ActorCalls(this)
  readonly places: Places
  readonly peers: Peers
  readonly nodes = new Nodes(this)
  readonly takeover = new Takeover(this)
  readonly routes: Routes
  readonly handoffs: Handoffs
  readonly checkpoints = new Checkpoints(this)
  readonly names = new Names(this)
  readonly groups = new Groups(this)
  readonly sites = new Sites(this)
  readonly stalls = new Stalls(this)
  readonly barriers = new OrderBarriers(this)
  readonly sources = new Sources(this)
  readonly leaseGate = new LeaseGate(this)
  readonly channels = new Channels(this)
  readonly claims: Claims
  readonly offloads = new Offloads(this)
  readonly feeds = new Feeds(this)
  readonly spawning = new Spawning(this)
  readonly replacements = new Replacements(this)
  readonly retirements = new Retirements(this)
  readonly failures = new Failures(this)
  readonly behaviors = new Behaviors(this)
  readonly upgrades = new Upgrades(this)
  readonly farewells = new Map<string, Farewell>()
  readonly deadLetters: DeadLetters
  readonly #systems = new Map<number, Address>()
  readonly #mailboxes: Mailbox[] = []
  readonly #large: Mailbox[] = []
  /** The turn that the next handler runs in. */
  spare = new Turn()
  readonly closeStages = new CloseStages(this)
  cutOffByLeave: readonly CutOff[] = []
  /** The last stage of the close has begun: no actor may start. */
  closing = false
  /** It is closed: no answer comes any more, so nothing is waited for. */
  over = false
  /** This node leaves the cluster: nobody may come here from others; and then nothing may begin here any more. */
  leaving = false
  retired = false
  /** How many promises have been piped here that have not settled; whose actors may be elsewhere by now. */
  piping = 0
  /** The thread may end, as the system has closed, or in order, as another has taken its place. */
  onEnd: (inOrder: boolean) => void = () => {}
  #closed: (() => void) | undefined = undefined

  constructor(platform: ThreadPlatform, limits: Limits) {
    super()
    this.platform = platform
    this.places = new Places(platform.node)
    this.peers = new Peers(platform.thread)
    this.limits = limits
    this.deadLetters = new DeadLetters(platform)
    this.scheduler = new Scheduler(platform, () => this.deadLetters.publish())
    this.timers = new Timers(platform)
    this.directory = new Directory(this)
    this.claims = new Claims(platform.claims, platform.thread, platform.seat)
    this.routes = this.makeRoutes()
    this.handoffs = this.makeHandoffs()
  }
  /** A test may break them. */
  protected makeRoutes(): Routes {
    return new Routes(this)
  }
  protected makeHandoffs(): Handoffs {
    return new Handoffs(this)
  }

  /** As a receiver of values: refs in them are bound to no actor. */
  get core(): Core {
    return this
  }
  get cell(): undefined {
    return undefined
  }

  // ── what threads agree on ─────────────────────────────────────────────────────────────────────────────────────

  address(protocol: Protocol, home: number, birth: number, serial: number): Address {
    if (this.routes.size > 0) {
      const known = this.routes.find(home, birth, serial)
      if (known !== undefined) return learned(known, protocol)
    }
    if (home === this.platform.thread) {
      const found = this.directory.reach(protocol, birth, serial)
      if (found !== undefined) return learned(found, protocol)
    }
    return new Address(protocol, home, birth, serial)
  }

  /** The core of a thread, as the target of calls. */
  systemOf(thread: number): Address {
    let address = this.#systems.get(thread)
    if (address === undefined)
      this.#systems.set(thread, (address = new Address(this.behaviors.none, thread, thread, 0)))
    return address
  }

  /**
   * Calls `send` as part of the trace that a request's headers name, where this thread follows any
   * (metrics/traced-core.ts).
   */
  inTrace<T>(_header: HeaderOf, send: () => T): T {
    return send()
  }
  /** The W3C headers of the active trace, for a request that leaves the cluster. */
  traceHeaders(): TraceHeaders {
    return {}
  }
  /** Exports the spans that this thread still has. Never rejects. */
  async flushSpans(): Promise<void> {}
  /** The same call for later, as part of the trace that it belongs to now. */
  deferred(send: () => void): () => void {
    return send
  }

  /** A promise that code gets to wait for; a simulation notes who does. */
  noted<T>(promise: Promise<T>, _what: string): Promise<T> {
    return promise
  }

  // ── what is done to actors ──────────────────────────────────────────────────────────────────────────────────

  stop(address: Address, drain: boolean, by?: LiveActor): Promise<void> {
    if (by === undefined) return this.calls.stop(address, drain)
    const thread = this.routes.placeOf(address)
    return this.calls.stop(address, drain).then(() => this.calls.afterMessagesFrom(thread, by as Cell))
  }
  /** Moves an actor, wherever it is; rejects with MoveFailed, ActorStopped, ThreadLost or SystemClosed. */
  move(address: Address, to: number, within = this.limits.askDeadline): Promise<void> {
    return this.calls.move(address, to, this.platform.now() + within)
  }
  ready(address: Address): Promise<void> {
    return this.calls.ready(address)
  }

  // ── what could not be delivered ───────────────────────────────────────────────────────────────────────────────

  deadLetter(to: Address, method: string, reason: DeadReason, argument?: unknown): void {
    const meant = meantBy(this, to, method, argument)
    this.deadLetters.add(to.id, meant.method, reason, undefined, meant.key)
  }

  /** Ends a message that cannot be handled: its ask fails, and it is a dead letter. */
  undeliverable(to: Address, head: number, from: From, reason: Undelivered, argument?: unknown): void {
    const meant = meantBy(this, to, this.platform.methods.text(head >> METHOD_SHIFT), argument)
    const method = handlerIn(meant.method)
    if (reason !== 'doubt') this.deadLetters.add(to.id, method, reason, undefined, meant.key)
    if ((head & ASKED) !== 0) (from as Asker).fail(this.failures.undelivered(to, method, reason))
  }

  /** An actor has stopped. */
  removed(cell: Cell): void {
    this.closeStages.untrack(cell)
    this.directory.remove(cell)
    this.routes.finished(cell.address)
    this.checkClosed()
  }
  /** An actor has left for another thread. */
  left(cell: Cell): void {
    const { address, extra, parent } = cell
    this.closeStages.untrack(cell)
    this.directory.remove(cell)
    for (const child of extra?.children() ?? []) unlink(cell, child)
    const elder = parent && this.directory.at(parent)
    if (elder !== undefined) {
      unlink(elder, cell)
      ;(elder.more.away ??= new Map()).set(address.id, address)
    }
    this.checkClosed()
  }
  /** One has come from another thread; nothing goes straight into its mailbox yet. */
  arrived(cell: Cell): void {
    this.directory.add(cell)
    cell.address.cell = undefined
  }
  /** Looks whether the last actor has gone that it waits for to be closed. */
  checkClosed(): void {
    if (this.closing && this.directory.size === 0 && this.handoffs.arrivals.size === 0) this.#closed?.()
  }

  /** Refuses new actors from now on. Resolves when the last actor has stopped. */
  lastStopped(): Promise<void> {
    this.closing = true
    return new Promise(done => {
      this.#closed = done
      this.checkClosed()
    })
  }

  /**
   * `reason`: why it ended, where this thread knows; `inOrder`: it had given all away that it had. What is sent there
   * waits until it is known who inherits.
   */
  lostThread(thread: number, reason?: unknown, inOrder = false): void {
    while (this.barriers.raised?.has(thread) === true) this.barriers.lift(thread)
    if (!this.peers.lose(thread, inOrder && !this.closing)) return
    this.offloads.lostThread(thread)
    this.takeover.lost(thread)
    this.handoffs.lost(thread)
    loseThread(this, thread, reason, this.peers.hasEnded(thread))
    this.nodes.losses.lost(thread)
    this.retirements.lost(thread)
    this.feeds.lost()
    if (this.closing) this.heir(thread, NOBODY)
  }
  /** Another thread stands in for a lost one, or NOBODY does. */
  heir(lost: number, heir: number): void {
    this.takeover.inherited(lost, heir)
    this.replacements.changed()
  }

  emit(event: string, data: unknown): void {
    this.platform.emit(event, data)
  }
  log(cell: Cell, level: string, text: string, data: unknown): void {
    this.platform.emit('log', { ...identify(cell.address), level, text, data: this.failures.portable(data) })
  }

  /** All other threads that have not ended. */
  others(): number[] {
    const others: number[] = []
    for (let thread = 0; thread < this.platform.lives; thread++) {
      if (thread !== this.platform.thread && !this.peers.hasLost(thread)) others.push(thread)
    }
    return others
  }

  /** Runs something in so many ms; gives how to prevent it. */
  later(ms: number, run: () => void): () => void {
    const alarm = new Alarm(run)
    this.timers.set(alarm, this.platform.now() + ms)
    return () => this.timers.clear(alarm)
  }
  sleep(ms: number): Promise<void> {
    return new Promise(done => this.timers.set(new Alarm(done), this.platform.now() + ms))
  }

  contextOf(cell: Cell, turn: Turn | undefined): Context {
    return new Context(cell, turn)
  }

  // ── pools ─────────────────────────────────────────────────────────────────────────────────────────────────────

  newMailbox(): Mailbox {
    return new Mailbox()
  }
  takeMailbox(): Mailbox {
    return this.#large.pop() ?? this.#mailboxes.pop() ?? this.newMailbox()
  }
  /** Takes back an empty mailbox. A few large ones are kept too, so that a burst need not grow one anew each time. */
  giveMailbox(mailbox: Mailbox): void {
    if (mailbox.small) {
      if (this.#mailboxes.length < POOLED_MAILBOXES) this.#mailboxes.push(mailbox)
    } else if (this.#large.length < POOLED_LARGE) this.#large.push(mailbox)
  }
  /** The spare turn stays open: the next handler gets a new one. */
  keepSpare(): void {
    this.spare = new Turn()
  }
}

function learned(address: Address, protocol: Protocol): Address {
  if (address.protocol !== protocol) address.learn(protocol)
  return address
}
