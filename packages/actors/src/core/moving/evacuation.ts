// Moves many actors off this thread: when the node is drained (core/cluster/drain.ts), when another thread replaces this
// one (core/upgrade/evacuation.ts), and when a shard fetches its keys.
//
// Invariants:
// - An actor that was neither moved nor `refused` may move on a retry, or has already stopped or left.
// - On a drained node, a key waits for the attempt to move its shard. It would end with a shard that stays behind.
import type { Cell } from '../turns/cell.ts'
import { ActorStopped, isLoss, MoveFailed } from '../errors.ts'
import { isShardedKey } from './key-batches.ts'
import type { MovingThread } from './thread.ts'
import { isSettling, settle, SETTLE_POLL_MS } from '../supervision/settling.ts'

/** The maximum numbers of concurrent moves: of sharded keys, and of all other actors. */
const [MAX_CONCURRENT_KEYS, MAX_CONCURRENT_MOVES] = [512, 64]
/** The time limit of one attempt to move an actor. */
const MOVE_TIMEOUT_MS = 5_000

export interface RefusedMove {
  readonly cell: Cell
  readonly to: number
  readonly error: unknown
}

/**
 * Moves the given actors to other threads. `targetOf` returns each actor's target, or undefined to skip it. `until` is
 * the deadline, on the clock that all threads share. `cutAtOf` returns the time until which an actor's work keeps it.
 * The actors in `lastResorts` may go to code that lacks some of their handlers.
 */
export async function moveAway(
  core: MovingThread,
  cells: readonly Cell[],
  targetOf: (cell: Cell) => number | undefined | Promise<number | undefined>,
  until: number,
  cutAtOf: (cell: Cell) => number,
  lastResorts?: ReadonlySet<Cell>,
): Promise<{ moved: number; refused: RefusedMove[] }> {
  const refused: RefusedMove[] = []
  let moved = 0
  const move = async (cell: Cell): Promise<void> => {
    const now = core.platform.now()
    // The actor may have stopped or left while earlier actors were moved.
    const target = cell.status === 'running' && now <= until ? targetOf(cell) : undefined
    const to = typeof target === 'object' ? await target : target
    if (to === undefined) return
    const isLastResort = lastResorts?.has(cell) === true
    const terms = { isAutomatic: false, cutAt: cutAtOf(cell), isRetried: true, isLastResort }
    const attemptEnd = Math.min(until, core.platform.now() + MOVE_TIMEOUT_MS)
    try {
      await core.handoffs.departures.request(cell, to, attemptEnd, terms, until)
      moved++
    } catch (error) {
      if (cell.status !== 'moved' && !core.peers.hasLost(to) && !isTransient(error)) refused.push({ cell, to, error })
    }
  }
  const free = cells.filter(cell => !isKept(cell, cutAtOf(cell)))
  await moveShardsFirst(core, free, move)
  if (free.length < cells.length) await core.sleep(SETTLE_POLL_MS)
  return { moved, refused }
}

/** Calls `move` for each actor. The keys of a shard follow it together, so that they form batches. */
async function moveShardsFirst(core: MovingThread, cells: Cell[], move: (cell: Cell) => Promise<void>): Promise<void> {
  const kindOf = (cell: Cell): 'keys' | 'others' => (core.phase.isLeaving && isShardedKey(cell) ? 'keys' : 'others')
  const { keys = [], others = [] } = Object.groupBy(cells, kindOf)
  const byShard = Map.groupBy(keys, ({ parent }) => core.routes.of(parent!))
  const keyMoves = new MoveQueue(MAX_CONCURRENT_KEYS, move)
  const otherMoves = new MoveQueue(MAX_CONCURRENT_MOVES, async cell => {
    await move(cell)
    keyMoves.add(byShard.get(cell.address) ?? [])
  })
  const leaving = new Set(others.map(({ address }) => address))
  // A shard that waited behind slow actors would hold up all its keys.
  otherMoves.add(others.toSorted((a, b) => Number(byShard.has(b.address)) - Number(byShard.has(a.address))))
  for (const [shard, itsKeys] of byShard) if (!leaving.has(shard)) keyMoves.add(itsKeys)
  await otherMoves.finished()
  await keyMoves.finished()
}

/** Moves actors in the order in which they were added, a limited number at a time. */
class MoveQueue {
  readonly #move: (cell: Cell) => Promise<void>
  readonly #cells: Cell[] = []
  readonly #workers: Promise<void>[] = []
  #next = 0
  #freeSlots: number

  constructor(slots: number, move: (cell: Cell) => Promise<void>) {
    this.#freeSlots = slots
    this.#move = move
  }
  add(cells: readonly Cell[]): void {
    for (const cell of cells) this.#cells.push(cell)
    while (this.#freeSlots > 0 && this.#next < this.#cells.length) this.#workers.push(this.#work())
  }
  finished(): Promise<unknown> {
    return Promise.all(this.#workers)
  }
  async #work(): Promise<void> {
    this.#freeSlots--
    while (this.#next < this.#cells.length) await this.#move(this.#cells[this.#next++]!)
    this.#freeSlots++
  }
}

/** The answer to a shard that fetches keys. `absent` has the positions of those that were not on the asked thread. */
export type KeysMoved = 'evacuating' | { readonly absent: readonly number[]; readonly needsRetry: boolean }

export async function moveKeys(
  { handoffs: { departures } }: MovingThread,
  cells: readonly (Cell | undefined)[],
  to: number,
  until: number,
): Promise<KeysMoved> {
  const moves = cells.filter(cell => cell !== undefined).map(cell => departures.move(cell.address, cell, to, until))
  const absent = [...cells.keys()].filter(at => cells[at] === undefined)
  return { absent, needsRetry: (await Promise.allSettled(moves)).some(isWorthRetrying) }
}
/** True if a key has not followed its shard, but may at the next attempt. */
export function isWorthRetrying(move: PromiseSettledResult<void>): boolean {
  const error: unknown = move.status === 'rejected' && move.reason
  return error instanceof MoveFailed && (error.why === 'late' || error.why === 'gone')
}

/** True if a request to move the actor would fail now. A run that is kept by its step starts no other. */
function isKept(cell: Cell, cutAt: number): boolean {
  if (cell.extra?.transactions?.steps?.delaysMove(true) === true) return true
  return isSettling(cell) && !settle(cell, cutAt)
}

/** True if a retry of the move may succeed. */
function isTransient(error: unknown): boolean {
  if (error instanceof ActorStopped || isLoss(error)) return true
  return error instanceof MoveFailed && (error.why === 'late' || error.why === 'gone' || error.why === 'pinned')
}
