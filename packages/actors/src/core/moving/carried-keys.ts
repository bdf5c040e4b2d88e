// A shard that moves to another node carries its quiet keys inside its own snapshot (README.md). Such a key needs no
// offer and no route, because only its shard knows its address. It gets a new address on the target.
//
// Invariants:
// - Carried keys are suspended, committed and taken back together with their shard.
// - If anything reaches one of them before the commit, or the target refuses, the shard tries again without keys.
import { RoutedRef } from '../actors/keyed-ref.ts'
import { keyOf } from '../actors/keys.ts'
import { type RemoteBehavior, toRemoteBehavior } from '../behaviors/by-name.ts'
import { source } from '../behaviors/definition.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import { hasSentToChannels } from '../channels/remote/send-order.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { cutContext } from '../supervision/cuts.ts'
import { arrive } from '../supervision/lifecycle.ts'
import { Cell } from '../turns/cell.ts'
import { link, type MoveRequest } from '../turns/extra.ts'
import { whilePacking } from '../turns/work/kept-work.ts'
import { setStatus } from '../turns/status.ts'
import { type Sealed, sealedBy } from '../values/sealed.ts'
import { isShardedKey } from './key-batches.ts'
import { moveFailure, plainState } from './snapshot.ts'
import { type MovingThread, threadOf } from './thread.ts'

/** The keys beyond this follow their shard by themselves, so that large states do not pause all its calls. */
const MAX_CARRIED_BYTES = 1024 * 1024

/** `model` is the keyed ref of any of the keys. */
export type CarriedKeysWire = [
  behavior: RemoteBehavior,
  model: RoutedRef,
  init: Sealed,
  keys: string[],
  states: Sealed[],
]

/** The moves of shards that have failed with keys aboard. */
export const withoutKeys = new WeakSet<MoveRequest>()
/** By shard: the keys that it is leaving with, and those that it has arrived with. */
export const carriedBy = new WeakMap<Cell, ReadonlySet<Cell>>()

/** True if the key has nothing but its state, and nobody but its shard can have its address. */
function isQuiet(cell: Cell): boolean {
  const { address, turn, mailbox, loaded } = cell
  const extra = cell.extra!
  if (extra.hasSent || extra.hasRareFields || address.route !== undefined || hasSentToChannels(cell)) return false
  if (mailbox?.count || extra.concurrentTurns?.size || !extra.empty || extra.holds) return false
  const ties = extra.firstChild ?? extra.feed ?? extra.waits ?? extra.underWay ?? extra.parked ?? extra.checkpoint
  const duties = turn ?? extra.stop ?? extra.moving ?? loaded!.behavior.stopping
  return (ties ?? duties) === undefined && !(extra.watchers instanceof Map)
}
const mayBoard = (cell: Cell): boolean => cell.status === 'running' && cell.extra?.as !== undefined && isQuiet(cell)

/** Returns the code of the keys that this move could carry, or undefined if there are none. */
export function codeToCarry(shard: Cell, request: MoveRequest): LoadedBehavior | undefined {
  let key = shard.extra!.firstChild
  if (key === undefined || !isShardedKey(key) || request.isLastResort || withoutKeys.has(request)) return undefined
  if (request.to < FIRST_REMOTE_THREAD) return undefined
  while (key !== undefined && !mayBoard(key)) key = key.olderSibling
  return key?.loaded
}

/** On the source: the keys that travel with one offer of a shard. */
export class CarriedKeys {
  readonly cells = new Set<Cell>()
  readonly #shard: Cell
  readonly #loaded: LoadedBehavior

  constructor(shard: Cell, loaded: LoadedBehavior) {
    this.#shard = shard
    this.#loaded = loaded
  }
  /** Serializes and suspends the shard's quiet keys. Throws if one of them cannot move. */
  board(to: number): CarriedKeysWire | undefined {
    const [core, loaded] = [threadOf(this.#shard), this.#loaded]
    const seal = (plain: unknown): Sealed => sealedBy(core, plain, 'message')
    const [keys, states]: [string[], Sealed[]] = [[], []]
    let room = Math.min(MAX_CARRIED_BYTES, core.limits.snapshot)
    carriedBy.set(this.#shard, this.cells)
    for (const cell of this.#shard.extra!.children()) {
      if (cell.loaded !== loaded || !mayBoard(cell)) continue
      const state = whilePacking(cell, 'move', () => plainState(cell, moveFailure, seal, to))
      if (state.bytes.length > core.limits.snapshot)
        throw moveFailure(cell.address, 'too-large', 'its state is too large')
      keys.push(cell.extra!.as!.key)
      states.push(state)
      this.cells.add(cell)
      setStatus(cell, 'leaving')
      cell.context?.suspend()
      if ((room -= state.bytes.length) <= 0) break
    }
    const [first] = this.cells
    return (
      first && [
        toRemoteBehavior(loaded.behavior[source], loaded.protocol),
        first.extra!.as!,
        seal(first.init),
        keys,
        states,
      ]
    )
  }
  get areUntouched(): boolean {
    return this.cells.values().every(cell => cell.status === 'leaving' && isQuiet(cell))
  }
  /** Call this once the shard has left. */
  commit(to: number): void {
    for (const cell of this.cells) {
      cutContext(cell)
      setStatus(cell, 'moved')
      threadOf(cell).left(cell, to)
    }
  }
  /** Reports the confirmed move. One event for each key would cost this thread a third of the whole move. */
  drop(move: object): void {
    const [core, cells] = [threadOf(this.#shard), [...this.cells]]
    const report: MovedKeys = [
      cells.map(({ address }) => address.id),
      cells.map(cell => keyOf(cell.address, cell)),
      move,
    ]
    if (core.platform.thread === 0) emitMovedKeys(core, report)
    else core.calls.send(0, 'movedKeys', report)
    for (const cell of cells) cell.state = cell.init = undefined
    carriedBy.delete(this.#shard)
  }
  /** Lets the keys go on here, before or after the commit. */
  takeBack(): void {
    carriedBy.delete(this.#shard)
    for (const cell of this.cells) {
      if (cell.status === 'moved') settleIn(this.#shard, cell)
      else if (cell.status !== 'leaving') continue
      cell.context?.reopen(cell)
      arrive(cell, false)
    }
  }
}

export type MovedKeys = [actors: string[], keys: (string | undefined)[], move: object]
export function emitMovedKeys(core: MovingThread, [actors, keys, move]: MovedKeys): void {
  for (const [at, key] of keys.entries())
    core.emit('moved', { actor: actors[at], ...(key !== undefined && { key }), ...move })
}

function settleIn(shard: Cell, key: Cell): void {
  shard.core.directory.add(key)
  link(shard, key)
}

/** On the target: creates a carried key, without its state. It is in no directory until its shard goes live. */
export function newCarriedKey(shard: Cell, loaded: LoadedBehavior, { group, protocol }: RoutedRef, key: string): Cell {
  const { core } = shard
  const cell = new Cell(
    core,
    core.directory.next(loaded.protocol, core.platform.thread),
    'arriving',
    undefined,
    shard.address,
  )
  cell.loaded = loaded
  cell.pinned = true
  cell.ensureExtra().as = new RoutedRef(group, protocol, key, cell)
  threadOf(shard).leaseGate.bind(cell)
  return cell
}
/** Starts a shard that has arrived, and then its carried keys. It must watch them before any can fail. */
export function arriveWithKeys(shard: Cell): void {
  const keys = carriedBy.get(shard) ?? []
  for (const cell of keys) settleIn(shard, cell)
  arrive(shard, true)
  carriedBy.delete(shard)
  for (const cell of keys) arrive(cell, true)
}
