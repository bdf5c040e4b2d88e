// The moves of eager balancing: which actors may make one, and how it begins. They are ordinary moves
// (core/moving/departures.ts), but begin at once, also for an actor that waits far back in the run queue.
//
// Invariants: only an actor moves that has no hooks, is not pinned, and belongs to no host. Its behavior is loaded on
// the target before it stands still. An actor that has moved stays for a time that doubles with each of its moves. A
// move that fails is not reported: the rounds report an actor that should move and cannot.
import type { Protocol } from '../behaviors/protocol.ts'
import { isLoss, MoveFailed } from '../errors.ts'
import { isMovable } from '../moving/departures.ts'
import type { Cell } from '../turns/cell.ts'
import { isWorthMoving } from './move-cost.ts'
import type { BalanceThread } from './thread.ts'

/** An actor stands still for at most this long if its target has begun a long turn. */
const MOVE_DEADLINE_MS = 100
/** How long an actor stays after its first move. */
const FIRST_COOLDOWN_MS = 2
/** How long an actor stays after a move that came too late, or was not worth its cost. */
const RETRY_DELAY_MS = 100
/** Estimates of a large state may take one part in this many of a thread's time. */
const RETRY_DELAY_PER_ESTIMATE = 100

/** When an actor came to this thread, after how many moves, and after how many turns. */
interface Arrival {
  readonly at: number
  readonly epoch: number
  readonly turns: number
}

export class EagerMoves {
  readonly #core: BalanceThread
  readonly #arrivals = new WeakMap<Cell, Arrival>()
  /** When an actor may try again; Infinity if its state cannot be sent unchanged. */
  readonly #retryAt = new WeakMap<Cell, number>()
  /** The behaviors that another thread has failed to load. */
  readonly #unloadable = new Set<Protocol>()
  /** The loads that are under way, by thread and protocol. */
  readonly #loading = new Map<string, Promise<void>>()

  constructor(core: BalanceThread) {
    this.#core = core
  }

  arrived(cell: Cell, epoch: number): void {
    this.#arrivals.set(cell, { at: this.#core.platform.now(), epoch, turns: cell.turns })
  }
  /** Whether the actor has moved here, and has had no turn since. */
  isNewHere(cell: Cell): boolean {
    return this.#arrivals.get(cell)?.turns === cell.turns
  }
  /** Whether the actor has moved too recently to move again. */
  isCoolingDown(cell: Cell, maxCooldownMs: number): boolean {
    const arrival = this.#arrivals.get(cell)
    if (arrival === undefined) return false
    const cooldownMs = Math.min(FIRST_COOLDOWN_MS * 2 ** (arrival.epoch - 1), maxCooldownMs)
    return this.#core.scheduler.now < arrival.at + cooldownMs
  }

  /** Whether the actor may move at all, and gains more by it than the move costs. */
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

  /** Has a thread load the actor's behavior. Resolves when that has ended; undefined if the behavior is there. */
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

  /** Moves an actor whose behavior the target has loaded. Resolves when the actor has moved, or stays. */
  async move(cell: Cell, to: number): Promise<void> {
    const { handoffs, lifecycle, platform } = this.#core
    if (cell.status === 'placed') lifecycle.proceed(cell)
    if (cell.status !== 'running') return
    const moved = handoffs.departures.request(cell, to, platform.now() + MOVE_DEADLINE_MS, true)
    if (cell.extra!.departing) cell.attend()
    try {
      await moved
    } catch (error) {
      const isLasting = error instanceof MoveFailed && error.why !== 'late' && error.why !== 'gone'
      this.#retryAt.set(cell, isLasting ? Infinity : platform.now() + RETRY_DELAY_MS)
    }
  }
}

/** Whether a move would run no hook of the actor, end nothing that it waits for, and cross no plan of somebody else. */
function canMoveUnnoticed(cell: Cell): boolean {
  const { status, extra } = cell
  if ((status !== 'running' && status !== 'placed') || !isMovable(cell)) return false
  const { started, stopping } = cell.loaded!.behavior
  if (started !== undefined || stopping !== undefined) return false
  if (extra === undefined) return true
  const isHosted = extra.as !== undefined || extra.leased || extra.resident || extra.merges
  const isWaiting = (extra.beside?.size ?? 0) > 0 || (extra.pipes?.size ?? 0) > 0 || extra.waits?.isWaiting === true
  const isUnsettled = extra.moves !== undefined || extra.senderFence !== undefined || extra.stopping || extra.draining
  return !isHosted && !isWaiting && !isUnsettled
}
