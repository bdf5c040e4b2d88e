// The record of the work that an actor has under way between its turns, and that is tied to its thread.
// core/supervision/settling.ts decides what becomes of that work when the actor must go elsewhere.
//
// Invariants:
// - An entry is listed by its actor and by its thread until it ends. It stays on its thread when the actor moves.
// - Channel waits and runs are too frequent for an entry each. `workOf` reads the actor's scope.
// - An actor that begins no work has no record.
import { traitsOf } from '../../behaviors/traits.ts'
import type { WorkCut } from '../../errors.ts'
import type { Cell } from '../cell.ts'
import type { KeptWork } from './kept-work.ts'
import type { TurnThread } from '../thread.ts'
import { isInStartedHook, type TurnContext } from '../turn.ts'
import { isOwnWork } from '../cancellation/waits.ts'

/** A kind of work, as reports name it. */
export type WorkKind = 'piped promise' | 'run' | 'channel wait' | 'lock' | 'transaction' | 'goroutine' | 'turn'

export interface Work {
  readonly kind: WorkKind
  readonly core: TurnThread
  /** Undefined for the work of code outside actors. */
  readonly cell: Cell | undefined
  /** The serial number of the turn that has begun the work. Undefined if background work has. */
  readonly turn: number | undefined
  readonly isBegunByStarted: boolean
  /** Ends work that has outlived its actor's move, because its thread ends. */
  readonly cut: ((error: WorkCut) => void) | undefined
  /** Set if the work can move with the actor's state. */
  kept?: KeptWork | undefined
  /** For a piped promise: resolves when that has settled, even after its actor has ended. */
  ended?: Promise<void>
}

/** An actor's wait for the end of its work, so that it can move (core/supervision/settling.ts). */
export interface PendingDeparture {
  /** True if the actor must start no turn now. */
  holdsTurns(): boolean
  onWorkEnded(kind?: WorkKind): void
}

export class UnderWay {
  /** The oldest entry comes first. */
  readonly entries = new Set<Work>()
  /** True if the `started` hook has begun work or taken `ctx.signal`, as it may do again whenever it runs. */
  isBegunByStarted = false
  settling: PendingDeparture | undefined = undefined
}

/** Records work until `endWork`, or until its actor stops or restarts on this thread. */
export function beginWork(core: TurnThread, cell: Cell | undefined, kind: WorkKind, cut?: Work['cut']): Work {
  const isBegunByStarted = cell !== undefined && isInStartedHook(cell)
  const work: Work = { kind, core, cell, cut, turn: cell?.current?.serial, isBegunByStarted }
  core.work.add(work)
  if (cell === undefined) return work
  const record = cell.extra?.underWay ?? recordOf(cell)
  record.entries.add(work)
  if (work.isBegunByStarted) record.isBegunByStarted = true
  return work
}
/** Returns false if the work has ended already. */
export function endWork(work: Work): boolean {
  const record = work.cell?.extra!.underWay
  if (record?.entries.delete(work)) record.settling?.onWorkEnded(work.kind)
  return work.core.work.delete(work)
}
/** Drops the record of an incarnation that has ended. Nothing waits for its work any more. */
export function forgetWork({ extra }: Cell): void {
  extra!.underWay!.entries.forEach(endWork)
  extra!.underWay = undefined
}

export function recordOf(cell: Cell): UnderWay {
  return (cell.ensureExtra().underWay ??= new UnderWay())
}

/** True if the actor has work under way on this thread. Its goroutines are actors of their own. */
export function hasWorkUnderWay({ extra }: Cell): boolean {
  return Boolean(extra?.underWay?.entries.size) || extra?.waits?.has(isOwnWork) === true
}
/** Returns the kinds of the work that `hasWorkUnderWay` finds. */
export function workOf(cell: Cell): Set<WorkKind> {
  const kinds = new Set(Array.from(cell.extra?.underWay?.entries ?? [], ({ kind }) => kind))
  for (const { kind } of cell.extra?.waits ?? [])
    if (kind !== 'ask' && kind !== 'task') kinds.add(kind === 'group' ? 'goroutine' : (kind ?? 'channel wait'))
  return kinds
}

/** The contexts of actors whose open turns were ended, although their handlers may still run. */
export const contextsOfCutTurns = new WeakSet<TurnContext>()

/** True if the actor is a part of a host, or the run of a workflow. It sees to its own work when it moves. */
export function managesOwnWork({ address, extra }: Cell): boolean {
  const traits = traitsOf(address.protocol)
  return traits?.internal === true || traits?.resumesWork === true || extra?.transactions?.steps !== undefined
}
