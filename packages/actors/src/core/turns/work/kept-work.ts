// Work under way that a value in the actor's state stands for, such as a held lock. It moves with the state instead of
// being cut.
//
// Invariants:
// - Packing changes nothing, since a move may still fail, and a checkpoint packs the state too.
// - The work passes from the value to its copy only when the move is committed. Until then the copy is dormant.
import { objectsIn } from '../../values/objects-in.ts'
import { isCodec, serializerOf } from '../../values/sendable.ts'
import type { Cell } from '../cell.ts'
import { hasWorkUnderWay } from './under-way.ts'
import { isOwnWork } from '../cancellation/waits.ts'
import { refusingMoved } from '../../values/transfer.ts'

/** How long an actor's state is not searched again after it has lacked a value. A search reads the whole state. */
const SEARCH_INTERVAL_MS = 250

export interface KeptWork {
  readonly value: object
  /** False while a move should wait for the work, even if the state has the value. */
  canMove(): boolean
}
/** The passing of work from a packed value to its copy. */
export interface WorkTransfer {
  /** False if the copy, which has been made by now, can no longer rely on what was packed. */
  isValid(): boolean
  /** Ends the work here without undoing it. */
  commit(): void
}
type PackingPurpose = 'move' | 'checkpoint'

/** By actor: those of the state that it has last packed for a move. */
const transfers = new WeakMap<Cell, WorkTransfer[]>()
/** By arriving actor: the functions that wake its dormant copies. */
const dormant = new WeakMap<Cell, (() => void)[]>()
const nextSearches = new WeakMap<Cell, number>()

/** Calls `pack`, in which values can ask `purposeOfPacking`. The outermost purpose counts. */
export function whilePacking<T>(cell: Cell, purpose: PackingPurpose, pack: () => T): T {
  const { core } = cell
  const outer = core.packing
  if (outer?.cell === cell) return pack()
  if (purpose === 'move') transfers.delete(cell)
  core.packing = { cell, purpose }
  try {
    return refusingMoved('wrap bytes only as you send them', pack)
  } finally {
    core.packing = outer
  }
}
export const purposeOfPacking = (cell: Cell): PackingPurpose | undefined =>
  cell.core.packing?.cell === cell ? cell.core.packing.purpose : undefined

/** True if a move would have to cut some of the actor's work. */
export function hasImmovableWork(cell: Cell): boolean {
  if (!hasWorkUnderWay(cell)) return false
  const { extra, core } = cell
  if (extra?.waits?.has(isOwnWork) === true) return true
  const { entries } = extra!.underWay!
  const now = core.platform.now()
  if (entries.values().some(({ kept }) => kept?.canMove() !== true) || now < (nextSearches.get(cell) ?? 0)) return true
  const objects = objectsThatMove(cell)
  if (entries.values().every(({ kept }) => objects.has(kept!.value))) return false
  nextSearches.set(cell, now + SEARCH_INTERVAL_MS)
  return true
}
/** Returns no objects if the state cannot be copied now, since the end of the work may change that. */
function objectsThatMove(cell: Cell): Set<unknown> {
  const { snapshot } = cell.loaded!.behavior
  const copyState = (): unknown => cell.core.copyFor(snapshot ? snapshot(cell.state) : cell.state, cell)
  const contentOf = (instance: object): unknown => {
    const serializer = serializerOf(instance)
    return serializer && isCodec(serializer) ? serializer.pack(instance, undefined) : undefined
  }
  try {
    return whilePacking(cell, 'checkpoint', () => objectsIn(copyState(), contentOf))
  } catch {
    return new Set() // If the state stays so, the move reports why.
  }
}

export function onDeparture(cell: Cell, transfer: WorkTransfer): void {
  transfers.set(cell, [...(transfers.get(cell) ?? []), transfer])
}
export const canTransferWork = (cell: Cell): boolean => transfers.get(cell)?.every(one => one.isValid()) ?? true
/** Called when a move or an upgrade is committed, before the rest of the work is cut. */
export function transferWork(cell: Cell): void {
  for (const transfer of transfers.get(cell) ?? []) transfer.commit()
}

/** Calls `wake` when the actor, whose state is being unpacked, goes on with that state. */
export function onArrival(cell: Cell, wake: () => void): void {
  dormant.set(cell, [...(dormant.get(cell) ?? []), wake])
}
export function takeDormant(cell: Cell): readonly (() => void)[] {
  const wakes = dormant.get(cell) ?? []
  dormant.delete(cell)
  return wakes
}
