// The control calls that stop and watch actors, and link children to their parents.
import { isPerNode } from '../../supervision/work-rules.ts'
import type { ActorRef } from '../../actors/ref.ts'
import type { TroupeError } from '../../errors.ts'
import { watched } from '../../supervision/death-watch.ts'
import { endChildren } from '../../supervision/dependents.ts'
import { hasWork, stopIfIdle } from '../../supervision/idle.ts'
import { isAlive, stopped } from '../../supervision/stop.ts'
import { fault } from '../../supervision/lifecycle.ts'
import type { TreeDrainCondition } from '../../supervision/orderly-stop.ts'
import type { Cell } from '../../turns/cell.ts'
import type { Ended } from '../../turns/self-calls.ts'
import { byAll, type ControlCallThread, endedSchema, endingCall, list, cellOf } from '../call-schemas.ts'

export const supervisionCalls = {
  stop: endingCall(
    byAll(['ref', 'flag'], (core, [ref, drain]: [ActorRef, boolean]) => stopped(cellOf(core, ref), drain)),
  ),
  passOver: endingCall(
    byAll(['ref', { oneOf: ['handled', 'idle'] }], (core, [ref, wait]: [ActorRef, TreeDrainCondition]) =>
      core.calls.awaitActorTree(ref.address, wait),
    ),
  ),
  hasWork: byAll(['ref'], (core, [ref]: [ActorRef]) => {
    const cell = cellOf(core, ref)
    return cell !== undefined && hasWork(cell)
  }),
  stopIfIdle: byAll(['ref'], (core, [ref]: [ActorRef]) => stopIfIdle(cellOf(core, ref))),
  hasEnded: byAll(['ref'], (core, [ref]: [ActorRef]) => hasStopped(cellOf(core, ref))),
  watch: byAll(['ref', 'ref'], (core, [ref, watcher]: [ActorRef, ActorRef]) =>
    watched(core, ref.address, cellOf(core, ref), watcher.address),
  ),
  unwatch: byAll(['ref', 'ref'], (core, [ref, watcher]: [ActorRef, ActorRef]) => {
    cellOf(core, ref)?.extra?.watchers?.delete(watcher.id)
  }),
  ended: byAll(['ref', endedSchema], (core, [watcher, how]: [ActorRef, Ended], from) => {
    const cell = cellOf(core, watcher)
    if (cell !== undefined) core.calls.endedOn(from, cell, how)
  }),
  childAdopted: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    const cell = cellOf(core, parent)
    cell?.extra?.run?.awaitLateChild?.(child.address)
    cell?.extra?.lateChildren?.push(child.address)
    if (isAlive(cell)) (cell.ensureExtra().remoteChildren ??= new Map()).set(child.id, child.address)
    else stopChild(core, child)
  }),
  /**
   * Tells a child's thread who its parent is now, such as a key's next actor that has inherited it. If the child no
   * longer runs, the parent is notified and removes it.
   */
  parented: byAll(['ref', 'ref'], (core, [child, parent]: [ActorRef, ActorRef]) => {
    const cell = cellOf(core, child)
    if (!isAlive(cell)) core.calls.childLost(parent.address, child.address)
    else if (cell.extra?.run === undefined) cell.parent = parent.address
  }),
  /**
   * Reattaches a child to its parent, whose thread was lost. The child stops unless the parent was revived with its
   * state.
   */
  orphaned: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    const cell = cellOf(core, parent)
    // A parent that lost its state stops the child, unless it is a `perNode` host, which finds its child again.
    if (isAlive(cell) && (cell.extra?.revivedFresh !== true || isPerNode({ parent: cell.address })))
      (cell.ensureExtra().remoteChildren ??= new Map()).set(child.id, child.address)
    else stopChild(core, child)
  }),
  childGone: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    cellOf(core, parent)?.extra?.remoteChildren?.delete(child.id)
  }),
  childFault: byAll(['ref', 'error'], (core, [parent, error]: [ActorRef, TroupeError]) => {
    const cell = cellOf(core, parent)
    if (cell !== undefined) fault(cell, error, '(child)', undefined)
  }),
  /** Stops the local children of the given ended actors. Resolves when they have stopped. */
  bereft: byAll([list('ref')], (core, [parents]: [ActorRef[]]) => endChildren(core, parents)),
}

export function hasStopped(cell: Cell | undefined): boolean {
  return cell === undefined || cell.status === 'stopped'
}

/** Stops a child whose parent has ended. Does nothing during system shutdown, when the child's own thread stops it. */
function stopChild(core: ControlCallThread, { address }: ActorRef): void {
  if (!core.phase.isStoppingAll) void core.stop(address, false)
}
