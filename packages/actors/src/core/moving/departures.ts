// The source side of a move: decides when a move starts, suspends the actor, and talks to the target. See route.ts.
//
// Invariants:
// - A move starts only when the actor is between turns and settled here, and the target has loaded its behavior.
// - A move either completes, or the actor continues here and the requester gets a MoveFailed.
// - The moves of one actor run in request order. Requests that are still queued follow the actor.
// - While an offer is outstanding, the actor starts no turn and calls for it wait.
// - A move waits for work under way (core/supervision/settling.ts). Only its commit cuts what is left.
// - A commit is undone only if the target is lost before it can have started the actor.
// - A move to the actor's own thread upgrades it, if newer code is loaded (core/behaviors/registry.ts).
import { inMessage } from '../actors/display-names.ts'
import { identify } from '../actors/keys.ts'
import type { Cell } from '../turns/cell.ts'
import {
  ActorStopped,
  isLoss,
  type MoveFailed,
  type PackedError,
  SystemClosed,
  TroupeError,
  unpackError,
  messageOf,
} from '../errors.ts'
import type { MoveRequest } from '../turns/extra.ts'
import * as moveFrame from '../frames/move-frame.ts'
import type { HeldFrame } from '../frames/frame.ts'
import { Departure, forwardRequest } from './departure.ts'
import { noteLeftNode } from './key-batches.ts'
import { type LiveRoute, routeOf } from './live-route.ts'
import { LoadableBehaviors } from './loadable-behaviors.ts'
import type { MovingThread } from './thread.ts'
import type { Address } from '../actors/address.ts'
import { pack, pauseTimers, moveFailure } from './snapshot.ts'
import { body } from '../behaviors/definition.ts'
import type { HandoffFrame } from './moves.ts'
import * as lifecycle from '../supervision/lifecycle.ts'
import { isAlive } from '../supervision/stop.ts'
import * as turns from '../turns/turns.ts'
import { upgradeInPlace } from './restore.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { withoutHandlers } from '../behaviors/succession.ts'
import { cutContext } from '../supervision/cuts.ts'
import { DEFAULT_WORK_LIMIT_MS, endSettling, isSettling, settle, workLimitOf } from '../supervision/settling.ts'
import { isPerNode } from '../supervision/work-rules.ts'
import { canTransferWork, transferWork } from '../turns/work/kept-work.ts'
import { hasWorkUnderWay } from '../turns/work/under-way.ts'
import { setStatus } from '../turns/status.ts'
import { CarriedKeys, codeToCarry, withoutKeys } from './carried-keys.ts'

/** How a move treats its actor's work under way. */
export type MoveTerms = Pick<MoveRequest, 'isAutomatic' | 'cutAt' | 'isRetried' | 'isLastResort'>
/** Balancing waits for a moment without work, and never cuts any. */
const BALANCING: MoveTerms = { isAutomatic: true, cutAt: Infinity, isRetried: false }

/** True if the system may move the actor automatically. */
export function isMovable({ pinned, extra }: Cell): boolean {
  return pinned !== true && extra?.run === undefined
}

const WORK_UNDER_WAY = 'its work has not ended'

/** Describes why a requested move did not start before its deadline. */
function describeDelay(cell: Cell): string {
  const { core, extra } = cell
  if (isSettling(cell)) return WORK_UNDER_WAY
  const { senderFence, moving } = extra!
  if (senderFence !== undefined)
    return `${core.threadIds.describe(senderFence.from)}, where it was last, has not answered yet`
  if (cell.status === 'leaving') return 'its stopping hook has not ended'
  return moving!.isDeparting ? 'its handler has not ended' : 'it could not begin'
}

export class Departures {
  readonly #core: MovingThread
  readonly #departures = new Map<LiveRoute, Departure>()
  readonly loadable: LoadableBehaviors
  /** How many requests have followed their actors away. Their answers come back through this thread. */
  forwarded = 0
  /** How many drains and upgrades are emptying this thread. */
  evacuations = 0
  /** How many actors have left this draining node from here, since a drain last took the count. */
  movedOffNode = 0
  /** The last ticket that was drawn. */
  tickets = 0

  constructor(core: MovingThread) {
    this.#core = core
    this.loadable = new LoadableBehaviors(core)
  }
  /** The actors that have been offered to another thread and are not yet confirmed as live there. */
  get leaving(): Cell[] {
    return [...this.#departures.values()].flatMap(({ cell, carried }) => [cell, ...(carried?.cells ?? [])])
  }

  /**
   * Moves an actor at a user's request, and exempts it from balancing unless `pinned` was set. Rejects like `request`.
   * With `mayBeShard`, a sharded key assumes that its shard is moving and will retry, so it moves once its work ends.
   */
  async move({ id }: Address, cell: Cell | undefined, to: number, until: number, mayBeShard = true): Promise<void> {
    if (!isAlive(cell)) throw new ActorStopped(`${inMessage(id)} has stopped`, { actor: id, method: 'move' })
    if (isPerNode(cell)) throw moveFailure(cell.address, 'pinned', 'it is the actor of its node, by perNode')
    cell.pinned ??= true
    const now = this.#core.platform.now()
    // While a drain or an upgrade moves all keys off a thread, the move of one key has no time limit of its own.
    const isRetried = mayBeShard && cell.extra?.as !== undefined
    const limit = isRetried ? (this.evacuations > 0 ? Infinity : DEFAULT_WORK_LIMIT_MS) : workLimitOf(until - now)
    await this.request(cell, to, until, { isAutomatic: false, cutAt: now + limit, isRetried })
  }
  /** Moves an actor for automatic balancing. Rejects if the actor is pinned or is a goroutine (a Go-style task). */
  async shift({ id }: Address, cell: Cell | undefined, to: number, until: number): Promise<void> {
    if (!isAlive(cell)) throw new ActorStopped(`${inMessage(id)} has stopped`, { actor: id, method: 'move' })
    if (!isMovable(cell)) throw moveFailure(cell.address, 'pinned', 'it is pinned, so balancing does not move it')
    await this.request(cell, to, until, BALANCING)
  }
  /**
   * Moves an actor of this thread as soon as it can; rejects with MoveFailed, ActorStopped or SystemClosed. If its
   * `stopping` hook is running at `until`, the move has time until `hookUntil`, as another attempt would repeat the hook.
   */
  request(cell: Cell, to: number, until: number, terms: MoveTerms, hookUntil = until): Promise<void> {
    if (cell.status === 'moved') return forwardRequest(cell, { to, until, ...terms })
    return new Promise((resolve, reject) => {
      const done = (error: TroupeError | undefined): void => {
        clear()
        this.#core.handoffs.batches.release(request)
        if (error === undefined) resolve()
        else reject(error)
      }
      const request: MoveRequest = { to, until, finalUntil: hookUntil, ...terms, done }
      let clear = this.#core.later(until - this.#core.platform.now(), () => {
        const isInHook = cell.status === 'leaving' && cell.turn !== undefined
        if (!isInHook || hookUntil <= until) return this.#onDeadline(cell, request)
        clear = this.#core.later(hookUntil - until, () => this.#onDeadline(cell, request))
      })
      ;(cell.ensureExtra().moving ??= { requests: [], isDeparting: false }).requests.push(request)
      this.tryStartMove(cell)
    })
  }

  /** Starts the actor's next requested move, if there is one and it can start now. */
  tryStartMove(cell: Cell): void {
    const core = this.#core
    const { extra, address, status } = cell
    const moving = extra?.moving
    if (moving === undefined || moving.isDeparting || status !== 'running') return
    const request = moving.requests[0]!
    const refusal = this.#refusal(cell, request.to)
    if (refusal !== undefined) return this.#finishRequest(cell, request, refusal)
    if (request.to === core.platform.thread) {
      if (!core.upgrades.replaces(cell.loaded!) && extra!.handover === undefined)
        return this.#finishRequest(cell, request, undefined)
    } else {
      const route = core.routes.routeTo(address)
      if (extra!.senderFence !== undefined) return
      if (!route.settled || route.held.length > 0) return route.settle()
      if (!this.#isLoadable(cell, request)) return
    }
    moving.isDeparting = extra!.attention = true
    core.scheduler.enqueue(cell)
  }
  #refusal({ address, loaded, extra, core }: Cell, to: number): TroupeError | undefined {
    if (body in loaded!.behavior) return moveFailure(address, 'pinned', 'a goroutine stays on its thread')
    if (extra!.stop !== undefined) return moveFailure(address, 'pinned', 'it is being stopped')
    if (core.phase.isStoppingAll)
      return new SystemClosed(`${inMessage(address.id)}: the system is closed`, { actor: address.id, method: 'move' })
    return core.peers.hasLost(to) ? moveFailure(address, 'gone', `${core.threadIds.describe(to)} has ended`) : undefined
  }
  /**
   * True if the target is known to have loaded the actor's behavior. Otherwise asks the target to load it, so that the
   * actor keeps running while the module loads.
   */
  #isLoadable(cell: Cell, request: MoveRequest): boolean {
    const { to } = request
    const loaded = cell.loaded!
    const onResult = (error: unknown): void => {
      if (error === undefined) this.tryStartMove(cell)
      else this.#finishRequest(cell, request, notLoadable(cell, to, error))
    }
    const offered = request.isLastResort
      ? { behavior: loaded.behavior, protocol: withoutHandlers(loaded.protocol) }
      : loaded
    if (!this.loadable.has(offered, to, onResult)) return false
    const ofKeys = codeToCarry(cell, request)
    if (ofKeys === undefined) return true
    return this.loadable.has(ofKeys, to, error => {
      if (error !== undefined) withoutKeys.add(request)
      this.tryStartMove(cell)
    })
  }

  /** Completes one move request, and starts the next. */
  #finishRequest(cell: Cell, request: MoveRequest, error: TroupeError | undefined, keepsSettling = false): void {
    const moving = cell.extra?.moving
    const at = moving?.requests.indexOf(request) ?? -1
    if (moving === undefined || at < 0) return
    moving.requests.splice(at, 1)
    if (moving.requests.length === 0) cell.extra!.moving = undefined
    if (at === 0) moving.isDeparting = false
    if (at === 0 && !keepsSettling) endSettling(cell)
    request.done(error)
    this.tryStartMove(cell)
  }
  #onDeadline(cell: Cell, request: MoveRequest): void {
    const core = this.#core
    const { address, extra } = cell
    if (extra?.moving?.requests.includes(request) !== true) return
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure?.request === request) {
      // The move is committed, so it cannot be cancelled.
      if (route!.phase === 'given') return
      core.outbound.handoff(request.to, address, moveFrame.CANCEL, departure.ticket, 0, 0)
      const late = moveFailure(address, 'late', `${core.threadIds.describe(request.to)} did not answer in time`)
      return this.#abort(route!, departure, late)
    }
    this.#finishRequest(
      cell,
      request,
      moveFailure(address, 'late', `the deadline has passed: ${describeDelay(cell)}`),
      request.isRetried,
    )
    core.scheduler.enqueue(cell)
  }

  /** Starts the move of an actor whose turns have ended. Returns false if its work keeps it, so that it must go on. */
  depart(cell: Cell): boolean {
    const extra = cell.extra!
    const request = extra.moving!.requests[0]!
    // A step may take hours. Meanwhile its run must answer, and the moves behind this one must go on.
    if (extra.transactions?.steps?.delaysMove(false) === true) {
      this.#finishRequest(cell, request, moveFailure(cell.address, 'late', 'its step has not ended'))
      return false
    }
    if (!settle(cell, request.cutAt, () => this.#followShard(cell, request))) {
      this.#postpone(cell, request)
      return false
    }
    if (!this.#core.handoffs.batches.tryAdmit(cell, request)) {
      extra.moving!.isDeparting = false
      return false
    }
    if (extra.underWay !== undefined) endSettling(cell)
    this.#leave(cell)
    return true
  }
  #postpone(cell: Cell, request: MoveRequest): void {
    const moving = cell.extra!.moving!
    const yields = request.isRetried || (request.isAutomatic && moving.requests.length > 1)
    if (yields)
      return this.#finishRequest(cell, request, moveFailure(cell.address, 'late', WORK_UNDER_WAY), !request.isAutomatic)
    for (const { cutAt } of moving.requests) settle(cell, cutAt)
    moving.isDeparting = false
  }
  /** Moves a key as soon as its work has ended. It is held from then on, and its shard may not ask again at once. */
  #followShard(cell: Cell, request: MoveRequest): void {
    const { platform, limits } = this.#core
    const { as, moving } = cell.extra!
    if (as === undefined || moving !== undefined || this.evacuations > 0) return
    const { to, isAutomatic, cutAt } = request
    // If this fails, the shard's next request learns why.
    this.request(cell, to, platform.now() + limits.askDeadline, { isAutomatic, cutAt, isRetried: true }).catch(() => {})
  }

  /** Runs the actor's `stopping` hook, then offers it to the target. */
  #leave(cell: Cell): void {
    const { behavior } = cell.loaded!
    const startedAt = this.#core.platform.now()
    setStatus(cell, 'leaving')
    if (behavior.stopping === undefined) return this.#offer(cell, startedAt)
    const { phase } = this.#core
    turns.hook(
      cell,
      'stopping',
      ctx => behavior.stopping!(ctx, 'moved'),
      thrown => {
        if (cell.status !== 'leaving') return
        if (thrown === undefined) {
          this.#core.checkpoints.leaving(cell)
          return this.#offer(cell, startedAt)
        }
        setStatus(cell, 'running')
        const failure = moveFailure(cell.address, 'fault', `stopping threw: ${messageOf(thrown)}`, thrown)
        const request = cell.extra!.moving?.requests[0]
        if (request !== undefined) this.#finishRequest(cell, request, failure)
        cell.fault(thrown, 'stopping', undefined)
        // A persistent actor cannot resume, as its hook has ended its activation.
        if (cell.extra!.transactions !== undefined) lifecycle.reincarnate(cell, failure)
      },
      // In a leave, its deadline bounds the hook in place of the turn limit.
      phase.isLeaving && !phase.startsSteps ? Infinity : undefined,
    )
  }

  #offer(cell: Cell, startedAt: number): void {
    const core = this.#core
    const { address, extra } = cell
    const request = extra!.moving?.requests[0]
    cell.context?.suspend() // what work changed from now on would be missing from the snapshot
    const route = core.routes.routeTo(address)
    // Give up the move if its deadline passed during the `stopping` hook, or if the actor is being stopped.
    if (request === undefined || !extra!.moving!.isDeparting || extra!.stop !== undefined) return this.#resume(cell)
    if (request.to === core.platform.thread) {
      const error = upgradeInPlace(cell)
      this.#finishRequest(cell, request, error)
      return this.#resume(cell, error === undefined)
    }
    const ofKeys = codeToCarry(cell, request)
    const carried = ofKeys && new CarriedKeys(cell, ofKeys)
    let snapshot: moveFrame.PackedActor
    try {
      if (route.epoch >= moveFrame.MAX_MOVES)
        throw moveFailure(address, 'pinned', 'it has moved as often as an actor can')
      snapshot = pack(cell, request, core.handoffs.batches.announce(cell, request), carried)
      core.handoffs.batches.onPacked(cell, request, snapshot)
    } catch (error) {
      carried?.takeBack()
      if (carried === undefined) this.#finishRequest(cell, request, core.failures.toTroupeError(error))
      else withoutKeys.add(request)
      return this.#resume(cell)
    }
    const ticket = (this.tickets = moveFrame.ticketAfter(this.tickets))
    route.offer()
    const departure = new Departure(cell, request, ticket, startedAt, pauseTimers(cell))
    departure.carried = carried
    this.#departures.set(route, departure)
    try {
      core.outbound.offer(request.to, address, ticket, route.epoch + 1, snapshot)
    } catch (error) {
      // A snapshot that fits between local threads may be too large for another node.
      this.#refused(route, departure, core.failures.toTroupeError(error))
    }
  }
  #resume(cell: Cell, renewed = false): void {
    if (cell.extra!.moving !== undefined) cell.extra!.moving.isDeparting = false
    // The actor stays here. If its `stopping` hook has run or it was upgraded, run its arrival hook so that it can set
    // up again.
    const runsHook = renewed || cell.loaded!.behavior.stopping !== undefined
    if (renewed) transferWork(cell)
    // Its work goes on, unless the hook would begin that a second time.
    if (renewed || (runsHook && (cell.extra!.underWay?.isBegunByStarted === true || !hasWorkUnderWay(cell))))
      cutContext(cell)
    else cell.context?.reopen(cell)
    lifecycle.arrive(cell, runsHook)
  }

  /** The cause may be one of a shard's carried keys, which must not keep the others here. */
  #refused(route: LiveRoute, departure: Departure, error: TroupeError | undefined): void {
    withoutKeys.add(departure.request)
    this.#abort(route, departure, departure.carried === undefined ? error : undefined)
  }
  /** Aborts an uncommitted move, and resumes the actor on this thread. Without an error, its request is tried again. */
  #abort(route: LiveRoute, departure: Departure, error: TroupeError | undefined): void {
    const { cell, request, timers } = departure
    this.#departures.delete(route)
    route.rollBack()
    for (const timer of timers) this.#core.timers.set(timer, timer.due)
    departure.carried?.takeBack()
    if (error !== undefined) this.#finishRequest(cell, request, error)
    this.#resume(cell)
    departure.takeIn()
  }

  /** Completes a move once the target's copy is known to be live, and drops the local copy. */
  dropped(route: LiveRoute): void {
    const departure = this.#departures.get(route)
    if (departure === undefined) return
    this.#departures.delete(route)
    const { cell, request, startedAt } = departure
    const core = this.#core
    const { extra, address } = cell
    route.cell = undefined
    core.checkpoints.gone(cell)
    extra!.moving = undefined
    const ms = core.platform.now() - startedAt
    if (request.to >= FIRST_REMOTE_THREAD) {
      if (core.phase.isLeaving) this.movedOffNode += 1 + (departure.carried?.cells.size ?? 0)
      noteLeftNode(address, request.to)
      if (extra!.name !== undefined) core.names.moved(extra!.name, address, request.to)
      core.outbound.handoff(request.to, address, moveFrame.CONFIRMED, departure.ticket, 0, core.platform.thread)
    }
    const move = { from: core.threadIds.place(core.platform.thread), to: core.threadIds.place(request.to), ms }
    core.emit('moved', { ...identify(address, cell), ...move })
    departure.carried?.drop(move)
    // Goroutines, tasks and channel ends that stay on this thread may refer to the cell for ever.
    cell.state = cell.init = undefined
    request.done(undefined)
  }

  /** Cancels the pending moves of an actor that is stopping. */
  ended(cell: Cell): void {
    const { extra, address } = cell
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure !== undefined) {
      this.#core.outbound.handoff(departure.request.to, address, moveFrame.CANCEL, departure.ticket, 0, 0)
      this.#departures.delete(route!)
      route!.rollBack()
      departure.carried?.takeBack()
    }
    const moves = extra?.moving?.requests
    if (moves === undefined) return
    extra!.moving = undefined
    for (const { done } of moves) done(moveFailure(address, 'pinned', 'it is being stopped'))
  }

  /**
   * If the actor has been offered to another thread, queues the call `later` and returns true. The call runs once the
   * move has succeeded or failed, wherever the actor then is.
   */
  defers(cell: Cell, later: HeldFrame | (() => void)): boolean {
    if (cell.status !== 'leaving') return false
    const route = routeOf(cell.address)
    const departure = route && this.#departures.get(route)
    if (departure === undefined) return false
    departure.waiting.push(later)
    return true
  }

  /** Handles the target's answer to an offer: READY or REFUSED. */
  answered({
    op,
    address,
    from,
    ticket,
    value,
  }: Pick<HandoffFrame, 'op' | 'address' | 'from' | 'ticket' | 'value'>): void {
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure?.ticket !== ticket || departure.request.to !== from || route!.phase !== 'leaving') return
    if (op === moveFrame.READY) {
      if (departure.flush !== undefined)
        return void departure.flush.then(() => this.answered({ op, address, from, ticket, value }))
      const isClosed = this.#core.phase.isStoppingAll
      const isStale = departure.carried?.areUntouched === false
      if (!isClosed && !isStale && canTransferWork(departure.cell)) return departure.commit(route!)
      this.#core.outbound.handoff(from, address, moveFrame.CANCEL, ticket, 0, 0)
      if (isStale) return this.#refused(route!, departure, undefined)
      const refusal = isClosed
        ? new SystemClosed(`${inMessage(address.id)}: the system is closed`, { actor: address.id, method: 'move' })
        : moveFailure(address, 'late', 'the move took too long for the lease of a lock in its state')
      return this.#abort(route!, departure, refusal)
    }
    const error = unpackError(value() as PackedError)
    this.#refused(
      route!,
      departure,
      error instanceof TroupeError ? error : moveFailure(address, 'gone', messageOf(error)),
    )
  }

  /**
   * Handles a move's control message that its destination never read. An unread commit is undone, as the actor never
   * became live there.
   */
  returned(address: Address, op: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const departure = route && this.#departures.get(route)
    if (op === moveFrame.COMMIT && departure?.ticket === ticket && route!.phase === 'given')
      this.#undoCommit(route!, departure)
  }
  #undoCommit(route: LiveRoute, departure: Departure): void {
    const core = this.#core
    const { address } = departure.cell
    this.#departures.delete(route)
    departure.undoCommit(route)
    const lost = core.nodes.lossOf(departure.request.to, what => what, {})
    this.#finishRequest(departure.cell, departure.request, moveFailure(address, 'gone', lost.message))
    this.#resume(departure.cell)
    core.routes.flush(route)
  }
  /** Handles ARRIVED: the target, on another node, has received the commit. */
  arrived({ address, from, ticket, epoch }: HandoffFrame): void {
    const route = routeOf(this.#core.routes.of(address))
    const departure = route && this.#departures.get(route)
    const isOurs = departure?.ticket === ticket && departure.request.to === from
    if (isOurs && route!.phase === 'given') route!.updateLocation(from, epoch)
  }
  /** Records whether node `id` is unreachable, which leaves the unconfirmed moves to it in doubt. */
  doubt(id: string, doubted: boolean): void {
    const { threadIds, routes } = this.#core
    for (const [route, { request }] of [...this.#departures]) {
      if (route.phase !== 'given' || threadIds.node(request.to) !== id) continue
      route.doubted = doubted
      if (doubted) routes.doubted(route)
    }
  }
  /**
   * True if a bounced frame belongs to the mailbox that a moving actor sent to its target. This thread still has a copy
   * of such a frame.
   */
  isKept(address: Address, stamp: number): boolean {
    const route = routeOf(address)
    return route !== undefined && route.phase === 'given' && stamp === route.epoch && this.#departures.has(route)
  }
  lost(thread: number): void {
    let isUnsaved: ((address: Address) => boolean) | undefined
    // Another node starts the actor only when this thread has confirmed the move.
    const hasNotStarted = ({ address }: LiveRoute): boolean =>
      thread >= FIRST_REMOTE_THREAD || (isUnsaved ??= this.#core.checkpoints.unsavedCopiesOf(thread))(address)
    for (const [route, departure] of [...this.#departures]) {
      if (departure.request.to !== thread) continue
      const gone = moveFailure(route.address, 'gone', `${this.#core.threadIds.describe(thread)} has ended`)
      if (route.phase === 'leaving') this.#abort(route, departure, gone)
      else if (hasNotStarted(route)) this.#undoCommit(route, departure)
      else route.updateLocation(thread, route.epoch)
    }
    this.loadable.lost(thread)
    for (const cell of this.#core.directory) if (isSettling(cell)) this.tryStartMove(cell) // fails a move to that thread
  }
}

/** Builds the MoveFailed for a target thread that could not load the actor's behavior. */
function notLoadable({ core, address }: Cell, to: number, error: unknown): MoveFailed {
  const place = core.threadIds.describe(to)
  if (isLoss(error)) return moveFailure(address, 'gone', `${place} has ended`, error)
  return moveFailure(address, 'behavior', `its behavior cannot be loaded on ${place}: ${messageOf(error)}`, error)
}
