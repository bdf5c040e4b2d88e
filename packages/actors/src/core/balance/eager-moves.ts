// Decides which actors eager balancing may move, and starts their moves. These are ordinary moves
// (core/moving/departures.ts), but start at once, even for an actor that is far back in the run queue.
//
// Invariants:
// - An actor moves only if it has no hooks, is not pinned, and belongs to no host.
// - The target loads the behavior before the actor is suspended.
// - A moved actor has a cooldown, which doubles with each move.
// - An actor whose move to an idle thread did not pay makes no other, until its turns are much longer.
// - A failed move is not reported. The rounds report an actor that should move and cannot.
import type { Protocol } from '../behaviors/protocol.ts'
import { type ActorId, isLoss, MoveFailed } from '../errors.ts'
import { isMovable, type MoveTerms } from '../moving/departures.ts'
import type { Cell } from '../turns/cell.ts'
import { LONG_TURN_MS } from './cost-model.ts'
import { isWorthMoving } from './move-cost.ts'
import type { Parting } from './notices.ts'
import type { BalanceThread } from './thread.ts'
import { hasWorkUnderWay } from '../turns/work/under-way.ts'
import { backoffMs } from '../../client/backoff.ts'

/**
 * The time limit of a move that a thread starts on its own, between balancing rounds. It limits how long the actor is
 * suspended if the target thread has started a long turn.
 */
const MOVE_DEADLINE_MS = 100
/**
 * After an actor's first move, its new thread does not move it again for this long. The time doubles with each move.
 */
const FIRST_COOLDOWN_MS = 2
/**
 * How long the balancer waits before it tries to move an actor again, after a move timed out or was not worth its cost.
 */
const RETRY_DELAY_MS = 100
/**
 * If an actor proves too large to move, the next attempt waits this multiple of the time spent sizing its state. So
 * sizing takes at most 1 % of the time.
 */
const RETRY_DELAY_PER_ESTIMATE = 100
/** A move that did not pay is tried again only for turns that are this many times as long. */
const RETRY_TURN_FACTOR = 2
const MAX_REMEMBERED_PARTINGS = 4_096

const EAGER: MoveTerms = { isAutomatic: true, cutAt: Infinity, isRetried: true }

/** The time at which an actor arrived on this thread, and its counts of moves and turns at that time. */
interface Arrival {
  readonly at: number
  readonly epoch: number
  readonly turns: number
}

export class EagerMoves {
  readonly #core: BalanceThread
  readonly #arrivals = new WeakMap<Cell, Arrival>()
  /** The earliest time of each actor's next attempt to move; Infinity if its state cannot be sent unchanged. */
  readonly #retryAt = new WeakMap<Cell, number>()
  /** The behaviors that another thread has failed to load, whose actors are therefore not moved. */
  readonly #unloadable = new Set<Protocol>()
  /** The pending requests that another thread load a behavior before an actor moves there, by thread and protocol. */
  readonly #loading = new Map<string, Promise<void>>()
  /** The moves to this thread that are under way, and the moves to any thread that did not pay. */
  readonly #expected = new Map<ActorId, Parting>()
  readonly #unpaid = new Map<ActorId, Parting>()

  constructor(core: BalanceThread) {
    this.#core = core
  }

  expect(parting: Parting): void {
    remember(this.#expected, parting)
  }
  noteUnpaid(parting: Parting): void {
    remember(this.#unpaid, parting)
  }
  /** True if the actor has moved in vain for turns of about this length. */
  wasUnpaid({ address }: Cell, turnMs: number): boolean {
    const parting = this.#unpaid.get(address.id)
    return parting !== undefined && turnMs < Math.min(parting.ms * RETRY_TURN_FACTOR, LONG_TURN_MS)
  }

  /** Notes an actor's arrival. Returns the reason for its move, if this thread is to judge that. */
  arrived(cell: Cell, epoch: number): Parting | undefined {
    const { id } = cell.address
    const parting = this.#expected.get(id)
    this.#expected.delete(id)
    this.#arrivals.set(cell, { at: this.#core.platform.now(), epoch, turns: cell.turns })
    return parting
  }
  /** True if the actor has moved here, and has had no turn since. */
  isNewHere(cell: Cell): boolean {
    return this.#arrivals.get(cell)?.turns === cell.turns
  }
  /** True if the actor has moved too recently to move again. */
  isCoolingDown(cell: Cell, maxCooldownMs: number): boolean {
    const arrival = this.#arrivals.get(cell)
    if (arrival === undefined) return false
    return this.#core.scheduler.now < arrival.at + backoffMs(FIRST_COOLDOWN_MS, arrival.epoch - 1, maxCooldownMs)
  }

  /** True if the actor may move, and `gainMs` exceeds the estimated cost of the move. */
  allows(cell: Cell, gainMs: number): boolean {
    if (!canMoveUnnoticed(cell) || this.#unloadable.has(cell.loaded!.protocol)) return false
    const { platform } = this.#core
    const startedAt = platform.now()
    if (startedAt < (this.#retryAt.get(cell) ?? 0)) return false
    if (isWorthMoving(cell, gainMs)) return true
    const estimateMs = platform.now() - startedAt
    this.#retryAt.set(cell, startedAt + RETRY_DELAY_MS + estimateMs * RETRY_DELAY_PER_ESTIMATE)
    return false
  }

  /**
   * Asks thread `to` to load the actor's behavior. Returns a promise for the end of the load, or undefined if it is
   * loaded.
   */
  load({ loaded }: Cell, to: number): Promise<void> | undefined {
    const { protocol } = loaded!
    const key = `${to} ${protocol.number}`
    if (this.#loading.has(key)) return this.#loading.get(key)
    const { promise, resolve } = Promise.withResolvers<void>()
    const isLoaded = this.#core.handoffs.departures.loadable.has(loaded!, to, error => {
      if (error !== undefined && !isLoss(error)) this.#unloadable.add(protocol)
      this.#loading.delete(key)
      resolve()
    })
    if (isLoaded) return undefined
    this.#loading.set(key, promise)
    return promise
  }

  /** Moves an actor. Resolves when the move has succeeded or failed. */
  async move(cell: Cell, to: number): Promise<void> {
    const { handoffs, lifecycle, platform } = this.#core
    if (cell.status === 'placed') lifecycle.proceed(cell)
    if (cell.status !== 'running') return
    const moved = handoffs.departures.request(cell, to, platform.now() + MOVE_DEADLINE_MS, EAGER)
    if (cell.extra!.moving?.isDeparting) cell.attend()
    try {
      await moved
    } catch (error) {
      const isLasting = error instanceof MoveFailed && error.why !== 'late' && error.why !== 'gone'
      this.#retryAt.set(cell, isLasting ? Infinity : platform.now() + RETRY_DELAY_MS)
    }
  }
}

function remember(partings: Map<ActorId, Parting>, parting: Parting): void {
  partings.set(parting.actor, parting)
  if (partings.size > MAX_REMEMBERED_PARTINGS) partings.delete(partings.keys().next().value!)
}

/**
 * True if the actor can change threads without a visible effect: it has no lifecycle hooks, awaits nothing, is not
 * managed by a host (such as a sharded group), and is not already moving or stopping.
 */
function canMoveUnnoticed(cell: Cell): boolean {
  const { status, extra } = cell
  if ((status !== 'running' && status !== 'placed') || !isMovable(cell) || hasWorkUnderWay(cell)) return false
  const { started, stopping } = cell.loaded!.behavior
  if (started !== undefined || stopping !== undefined) return false
  if (extra === undefined) return true
  const isHosted = extra.as !== undefined || extra.leased || extra.resident || extra.merges
  const isWaiting = (extra.concurrentTurns?.size ?? 0) > 0
  const isUnsettled = extra.moving !== undefined || extra.senderFence !== undefined || extra.stop !== undefined
  return !isHosted && !isWaiting && !isUnsettled
}
