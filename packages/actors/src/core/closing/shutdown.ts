// Handles the end of a thread: the graceful close of this thread, or the loss of another (see
// core/failover/takeover.ts).
//
// Invariants:
// - On close, every actor finishes its turn and stops after its children.
// - A turn that outlasts the grace period is revoked, so a close always ends.
// - When another thread is lost, asks that it may have started fail with ThreadLost. Messages that waited here for a
//   spawn from it are reported as undeliverable.
import { inMessage } from '../actors/display-names.ts'
import type { Ask } from '../actors/ask.ts'
import { loseThread as loseChannels } from '../channels/moves/loss.ts'
import { SystemClosed } from '../errors.ts'
import { endLost } from '../turns/work/pipes.ts'
import { beginStopping, requestStop } from '../supervision/stop.ts'
import { reportUnrouted, routesMessages } from '../turns/turns.ts'
import { WaitingResidents } from './waiting-residents.ts'
import { runInBatches } from '../supervision/loss-backlog.ts'
import type { SupervisionThread } from '../supervision/thread.ts'
import type { ClosingThread } from './thread.ts'

/** The time that open turns get to finish when the system closes. */
export const CLOSE_GRACE_MS = 5_000

/** How often the last stage of a close checks for waits that can never complete. */
const SWEEP_INTERVAL_MS = 100

/** Runs the last stage of a close. Resolves when all actors have stopped and their waiters have been notified. */
export async function stopAll(core: ClosingThread, graceMs: number): Promise<void> {
  const lastStopped = core.lastStopped()
  const residents = new WaitingResidents(core, graceMs)
  for (const cell of [...core.directory]) {
    if (cell.status === 'expected') beginStopping(cell, 'stopped', undefined)
    else if (residents.add(cell)) continue
    // A goroutine stops at once even if it is a child, because a turn may be waiting for it.
    else if (cell.parent === undefined || cell.extra?.run !== undefined) requestStop(cell, false)
  }
  const revokeAt = core.platform.now() + graceMs
  let cancel: () => void
  const sweep = (): void => {
    cancel = core.later(SWEEP_INTERVAL_MS, sweep)
    endHopelessWaits(core, residents, core.platform.now() >= revokeAt)
  }
  cancel = core.later(SWEEP_INTERVAL_MS, sweep)
  void residents.stopInOrder()
  await lastStopped
  cancel()
  await core.platform.yieldToEventLoop()
}

/**
 * During a close: stops group proxies and routers, which hold messages for stopped actors, so that the turns waiting on
 * them can end. It runs repeatedly, as any call may create a new proxy. If `isLate`, ends all other open turns too.
 */
function endHopelessWaits(core: ClosingThread, residents: WaitingResidents, isLate: boolean): void {
  for (const cell of [...core.directory]) {
    const isRouting = routesMessages(cell)
    if (isRouting && cell.status !== 'stopping') {
      for (const turn of [cell.turn, ...(cell.extra!.concurrentTurns ?? [])])
        if (turn !== undefined) reportUnrouted(cell, turn)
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
  ask.fail(
    new SystemClosed(`${inMessage(target.id, method)}: the system was closed`, { actor: target.id, method, ran }),
  )
}

/** Rejects all remaining asks, moves and channel waits after the last actor has stopped. */
export function rejectAsks(core: SupervisionThread): void {
  core.channels.close()
  core.replacements.changed()
  for (const { address, extra } of core.handoffs.departures.leaving) {
    const about = { actor: address.id, method: 'move', ran: 'unknown' as const }
    const error = new SystemClosed(`${inMessage(address.id)}: the system was closed before its move was over`, about)
    for (const { done } of extra?.moving?.requests ?? []) done(error)
  }
  for (const ask of [...core.asks]) failClosed(ask)
}

/** Fails asks to actors of a lost thread. Asks that the thread never read are left to its replacement. */
export function failAsks(core: SupervisionThread, asks: readonly Ask[], thread: number, cause?: unknown): void {
  const fail = (ask: Ask): void => {
    const about = { actor: ask.target.id, method: ask.method, ran: 'unknown' as const, cause }
    const error = core.nodes.lossOf(thread, what => `${inMessage(ask.target.id, ask.method)}: ${what}`, about)
    if (core.peers.hasCrashed(thread)) core.failures.ofCountedLosses.add(error)
    ask.fail(error)
  }
  const lost = asks.filter(({ number }) => !core.takeover.isUnread(number))
  // Calls to the thread itself never wait, as the handling of the loss may depend on them.
  const mayWait = ({ target }: Ask): boolean => target.serial > 0 && core.nodes.isDown(thread)
  for (const ask of lost) if (!mayWait(ask)) fail(ask)
  runInBatches(
    core,
    lost
      .values()
      .filter(({ settled }) => !settled)
      .map(fail),
  )
}

/**
 * Handles the end of another thread. `inOrder` is true if it shut down gracefully, after moving its actors and
 * channels.
 */
export function loseThread(core: SupervisionThread, thread: number, reason: unknown, inOrder = false): void {
  if (!inOrder) loseChannels(core.channels, thread)
  const asks = [...core.asks].filter(({ target }) => core.routes.threadIdOf(target) === thread)
  // A thread that shut down gracefully has forwarded the asks for its actors, so fail only those addressed to the
  // thread itself (serial 0).
  failAsks(core, inOrder ? asks.filter(({ target }) => target.serial === 0) : asks, thread, reason)
  core.calls.retryPending()
  for (const cell of [...core.directory]) {
    if (cell.status === 'expected' && cell.address.birth === thread) beginStopping(cell, 'stopped', undefined)
    else endLost(cell)
  }
}
