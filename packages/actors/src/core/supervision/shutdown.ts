// The end of a thread: its own, in order, or another one's, without.
//
// Invariants: on close every actor finishes its turn and stops after its children; a turn that does not end within
// its grace is revoked, so that a close always ends. When another thread is lost, asks fail with ThreadLost that it may
// have begun, and what waited here for a spawn from it is returned. What becomes of its actors is in
// core/failover/takeover.ts.
import type { Ask } from '../actors/ask.ts'
import { loseThread as loseChannels } from '../channels/loss.ts'
import { SystemClosed } from '../errors.ts'
import { endLost } from '../turns/pipes.ts'
import { beginStopping, requestStop } from './lifecycle.ts'
import { reportUnrouted, routesMessages } from '../turns/turns.ts'
import { WaitingResidents } from './waiting-residents.ts'
import type { SupervisionThread } from './thread.ts'

/** ms that open turns have to end when the system closes. */
export const GRACE = 5_000

/** How often the last stage of a close looks for turns that wait in vain. */
const SWEEP_INTERVAL_MS = 100

/** The last stage of a close. Resolves when no actor is left, and all that waited for them has been told. */
export async function stopAll(core: SupervisionThread, graceMs: number): Promise<void> {
  const lastStopped = core.lastStopped()
  const residents = new WaitingResidents(core, graceMs)
  for (const cell of [...core.directory]) {
    if (cell.status === 'expected') beginStopping(cell, 'stopped', undefined)
    else if (residents.add(cell)) continue
    // a goroutine at once, as a turn may be waiting for it
    else if (cell.parent === undefined || cell.extra?.run !== undefined) requestStop(cell, false)
  }
  const revokeAt = core.platform.now() + graceMs
  let cancel: () => void
  const sweep = (): void => {
    cancel = core.later(SWEEP_INTERVAL_MS, sweep)
    endVainWaits(core, residents, core.platform.now() >= revokeAt)
  }
  cancel = core.later(SWEEP_INTERVAL_MS, sweep)
  void residents.stopInOrder()
  await lastStopped
  cancel()
  await core.platform.rest()
}

/**
 * Gateways and routers hold messages for actors that have stopped, and a call makes a new gateway at any time. Ending
 * them lets the turns that wait for them end, too. `isLate` revokes all other turns as well.
 */
function endVainWaits(core: SupervisionThread, residents: WaitingResidents, isLate: boolean): void {
  for (const cell of [...core.directory]) {
    const isRouting = routesMessages(cell)
    if (isRouting && cell.status !== 'stopping') {
      for (const turn of [cell.turn, ...(cell.extra!.beside ?? [])]) if (turn !== undefined) reportUnrouted(cell, turn)
    }
    if (isRouting || (isLate && !residents.has(cell))) beginStopping(cell, 'stopped', undefined)
  }
  for (const ask of [...core.asks]) {
    const { target } = ask
    if (target.serial > 0 && target.present === undefined && core.unreachable(target) === 'stopped') failClosed(ask)
  }
}

function failClosed(ask: Ask): void {
  const { target, method, ran } = ask
  ask.fail(new SystemClosed(`${target.id}.${method}: the system was closed`, { actor: target.id, method, ran }))
}

/** After the last actor has stopped: what still waits, waits in vain. */
export function rejectAsks(core: SupervisionThread): void {
  core.channels.close()
  core.replacements.changed()
  for (const { address, extra } of core.handoffs.departures.leaving) {
    const about = { actor: address.id, method: 'move', ran: 'unknown' as const }
    const error = new SystemClosed(`${address.id}: the system was closed before its move was over`, about)
    for (const { done } of extra?.moves ?? []) done(error)
  }
  for (const ask of [...core.asks]) failClosed(ask)
}

/** These wait for actors of a thread that is lost. */
export function failAsks(core: SupervisionThread, asks: readonly Ask[], thread: number, cause?: unknown): void {
  for (const ask of asks) {
    if (core.takeover.isUnread(ask.number)) continue
    const about = { actor: ask.target.id, method: ask.method, ran: 'unknown' as const, cause }
    ask.fail(core.nodes.lossOf(thread, what => `${ask.target.id}.${ask.method}: ${what}`, about))
  }
}

/** `inOrder`: its actors and channels are elsewhere. */
export function loseThread(core: SupervisionThread, thread: number, reason: unknown, inOrder = false): void {
  if (!inOrder) loseChannels(core.channels, thread)
  const asks = [...core.asks].filter(({ target }) => core.routes.placeOf(target) === thread)
  // what is on its way by a thread that ended in order arrives
  failAsks(core, inOrder ? asks.filter(({ target }) => target.serial === 0) : asks, thread, reason)
  core.calls.callAgain()
  for (const cell of [...core.directory]) {
    if (cell.status === 'expected' && cell.address.birth === thread) beginStopping(cell, 'stopped', undefined)
    else endLost(cell)
  }
}
