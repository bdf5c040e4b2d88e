// The end of an actor: any status → stopping → stopped (after its children and then its own hook).
//
// Invariants:
// - Before `stopping` runs, the actor's turns are revoked, its waits rejected, its timers and watches cancelled, and
//   its children stopped. Anything that the hook starts is ended after it.
// - No message is dropped silently. Queued messages are reported as undeliverable.
// - A goroutine is interrupted at once. An actor finishes its turn first.
// - `stopped` is reached once. Watchers, and callers that wait for a start, a stop or room, are notified by then.
import { inMessage } from '../actors/display-names.ts'
import { noteCutHolder } from '../channels/moves/holders.ts'
import { failDroppedSenders } from '../channels/moves/kept-senders.ts'
import { type Cell, NO_STATE } from '../turns/cell.ts'
import type { Asker } from '../actors/ask.ts'
import type { Stopping } from '../behaviors/definition.ts'
import { ActorStopped, type Ran, type TroupeError } from '../errors.ts'
import { drainActorTree, mayActorOrDescendantsBeBusy } from './orderly-stop.ts'
import {
  deferStopUntilDeliveryPaused,
  askRouterToPauseDelivery,
  markSelfInitiatedStop,
  returnMessagesToRouter,
} from './returned-messages.ts'
import { runReleases } from './life-end.ts'
import { threadOf } from './thread.ts'
import { runUnnested } from './trampoline.ts'
import { withTimeout } from '../timeout.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import * as turns from '../turns/turns.ts'
import type { Address } from '../actors/address.ts'
import type { Mailbox, TakenMessage } from '../turns/queues/mailbox.ts'
import { ASKED, METHOD_SHIFT } from '../frames/message.ts'
import * as deathWatch from './death-watch.ts'
import { setStatus } from '../turns/status.ts'
import { reportFault } from './fault-event.ts'

/** Stops the actor after its current turn, or with `drain` after its messages; `done` is called when it has stopped. */
export function requestStop(cell: Cell, drain: boolean, done?: () => void): void {
  if (cell.status === 'stopped') return done?.()
  const core = threadOf(cell)
  if (cell.status === 'moved') return void forwardStopToMovedActor(cell, drain, done)
  if (core.handoffs.departures.defers(cell, () => void forwardStopToMovedActor(cell, drain, done))) return
  const isStopping = cell.status === 'stopping'
  if (!isStopping) cell.loaded?.mayEnd?.(cell, 'stop')
  const drains = drain && !isStopping && (cell.extra?.stop !== undefined || mayActorOrDescendantsBeBusy(cell))
  const extra = cell.ensureExtra()
  const stop = extra.ensureStop()
  if (done !== undefined) (stop.onStopped ??= []).push(done)
  if (isStopping) return
  if (stop.requestToPauseDelivery?.status === 'asked') return stop.requestToPauseDelivery.confirm(drain)
  stop.isOwn = false
  if (drains) {
    if (stop.drains || stop.isImmediate) return
    stop.drains = true
    askRouterToPauseDelivery(cell)
    return void drainActorTree(cell).then(() => requestStop(cell, false))
  }
  stop.isImmediate = true
  stop.isEarly = false
  extra.run?.interrupt()
  // An actor that is waiting to restart has no running turn, so it can stop at once.
  if (cell.status === 'waiting' && cell.state === NO_STATE) beginStopping(cell, 'stopped', undefined)
  // If the actor's handler is running right now, the request is handled when that turn ends.
  else if (cell.turn !== core.spare) core.scheduler.enqueue(cell)
}

/** Stops the actor after its current turn, for `ctx.stop()`. */
export function stopSelf(cell: Cell): void {
  // `ctx.stop()` in the `started` hook counts as a failed start, so it must not lead to another start.
  const isOwn = cell.status === 'running' && (cell.extra?.stop?.isOwn ?? true)
  const isEarly = cell.status === 'running' && cell.extra?.as !== undefined && markSelfInitiatedStop(cell).isEarly
  requestStop(cell, false)
  if (cell.extra?.stop === undefined) return
  cell.extra.stop.isOwn = isOwn
  cell.extra.stop.isEarly = isEarly
}

/** Like `requestStop`, but resolves when the actor has stopped, or at once if `cell` is undefined. */
export function stopped(cell: Cell | undefined, drain: boolean): Promise<void> {
  return new Promise(done => {
    if (cell === undefined) done()
    else requestStop(cell, drain, done)
  })
}

/** Passes a stop request on to an actor that has moved. If its new thread is lost, the actor counts as stopped. */
async function forwardStopToMovedActor(
  { core, address }: Cell,
  drain: boolean,
  done: (() => void) | undefined,
): Promise<void> {
  await Promise.allSettled([core.stop(address, drain)])
  done?.()
}

/** True if the actor exists and is neither stopping nor stopped. */
export function isAlive(cell: Cell | undefined): cell is Cell {
  return cell !== undefined && cell.status !== 'stopping' && cell.status !== 'stopped'
}

export function beginStopping(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): void {
  if (cell.status === 'stopping' || cell.status === 'stopped') return
  const { handoffs, checkpoints, closeStages, phase } = threadOf(cell)
  if (cell.extra?.as !== undefined) {
    if (why === 'stopped' && deferStopUntilDeliveryPaused(cell, beginStopping.bind(undefined, cell, why, error))) return
    returnMessagesToRouter(cell, why)
  }
  if (!phase.isStaying || cell.extra?.owed !== undefined) closeStages.dropped.onStopping(cell)
  if (!phase.isStaying) noteCutHolder(cell, why)
  handoffs.departures.ended(cell)
  checkpoints.gone(cell)
  const hasBegun = cell.status !== 'placed' && cell.status !== 'expected'
  setStatus(cell, 'stopping')
  cell.extra?.idleStop?.resolve(true)
  reportUndeliveredMessages(cell, error)
  // An actor that has not started can still have children: the parent of a `goAll` does.
  if (!hasBegun) return stopChildren(cell, createStopContinuation(cell, why, error))
  if (!canStopOnFastPath(cell)) return endIncarnation(cell, why, error, createStopContinuation(cell, why, error))
  turns.endContext(cell)
  cancelSelfCalls(cell)
  if (hasChildren(cell)) stopChildren(cell, createStopContinuation(cell, why, error))
  else finishStopping(cell, why, error)
}

/**
 * True if stopping the actor can take the fast path: it has no handler in progress, no event publishing (feed) and no
 * `stopping` hook.
 */
function canStopOnFastPath({ turn, extra, loaded }: Cell): boolean {
  if (turn !== undefined || loaded!.behavior.stopping !== undefined) return false
  return extra === undefined || (!extra.concurrentTurns?.size && extra.feed === undefined)
}
function hasChildren({ extra }: Cell): boolean {
  return extra !== undefined && (extra.firstChild !== undefined || (extra.remoteChildren?.size ?? 0) > 0)
}
/** Creates the callback that completes an actor's stop. It is separate, so a synchronous stop allocates no closure. */
function createStopContinuation(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): () => void {
  return () => finishStopping(cell, why, error)
}

/**
 * Ends an incarnation: its open turns, timers, watches and children, then its `stopping` hook and all that the hook
 * started.
 */
export function endIncarnation(cell: Cell, why: Stopping, error: TroupeError | undefined, then: () => void): void {
  const core = threadOf(cell)
  core.checkpoints.lifeEnded(cell)
  turns.revoke(cell, () => (error === undefined ? stoppedError(cell, 'unknown') : core.failures.toTroupeError(error)))
  endCallsAndChildren(cell, () => {
    const { stopping } = cell.loaded!.behavior
    const { closeStages } = core
    if (stopping === undefined || cell.state === NO_STATE || closeStages.skipsHook(cell)) return then()
    turns.hook(
      cell,
      'stopping',
      ctx => stopping(ctx, why),
      thrown => {
        if (thrown !== undefined) {
          reportFault(cell, thrown, 'stopping', 'stop')
          closeStages.hookFailed(cell, thrown)
        }
        closeStages.untrack(cell)
        turns.endContext(cell)
        endCallsAndChildren(cell, then)
      },
      closeStages.limitsHookOf(cell) && cell.status === 'stopping' ? Infinity : undefined,
    )
  })
}

/** Cancels the actor's timers, watches and pending self-calls, then stops its children. */
function endCallsAndChildren(cell: Cell, then: () => void): void {
  cancelSelfCalls(cell)
  stopChildren(cell, then)
}

function cancelSelfCalls(cell: Cell): void {
  const { extra } = cell
  if (extra === undefined) return
  extra.systemQueue = extra.interleavedSystemQueue = extra.endNotices = undefined
  if (extra.hasRareFields) {
    cancelTimers(cell)
    extra.supervisor?.end()
    deathWatch.forget(cell)
  }
  threadOf(cell).feeds.stopHearing(cell)
}
function cancelTimers({ core, extra }: Cell): void {
  const timers = extra?.timers
  if (timers === undefined) return
  for (const timer of timers.values()) {
    core.timers.clear(timer)
    timer.cancelled = true
  }
  timers.clear()
}

/** Goroutines may start others faster than a stop reaches them, so it stops those for only this many rounds. */
const MAX_ROUNDS_TO_STOP_NEW_CHILDREN = 3

function stopChildren(cell: Cell, then: () => void): void {
  if (!hasChildren(cell)) return then()
  const { core } = cell
  const extra = cell.ensureExtra()
  const children = extra.children()
  const away = [...(extra.remoteChildren?.values() ?? [])]
  let left = children.length + away.length
  let lateRounds = 0
  const childStopped = (): void => {
    if (--left > 0) return
    // Stop the goroutines started during the stop only now, as their starter's `ctx.shield` may have needed them.
    const late = lateRounds++ < MAX_ROUNDS_TO_STOP_NEW_CHILDREN ? (extra.lateChildren?.splice(0) ?? []) : []
    left = late.length
    for (const child of late) core.stop(child, false).then(childStopped, childStopped)
    if (late.length > 0) return
    extra.lateChildren = undefined
    runUnnested(then)
  }
  // The goroutines of a `goAll` may start others until they are stopped, and the `goAll` must wait for those too.
  if (extra.run !== undefined) {
    extra.run.awaitLateChild = child => {
      if (left === 0) return
      left++
      core.stop(child, false).then(childStopped, childStopped)
    }
  } else if (away.length > 0 || children.some(child => child.extra?.run !== undefined)) extra.lateChildren = []
  // A self-stopping actor lets its children handle their queued messages. `ref.stop()` already has, except on 0.8.0.
  const isOwn =
    (extra.stop?.isOwn === true && !managesOwnWork(cell)) || extra.transactions?.hasWorkForNextActivation === true
  const drains = (child: Address): boolean =>
    isOwn || (extra.stop?.drains === true && !threadOf(cell).calls.canAwaitActorTree(child))
  for (const child of children) requestStop(child, isOwn, childStopped)
  for (const child of away) core.stop(child, drains(child)).then(childStopped, childStopped)
}

/** Reports a stopping actor's queued messages as undeliverable. Timer calls and notices are dropped silently. */
function reportUndeliveredMessages(cell: Cell, error: TroupeError | undefined): void {
  cell.extra?.parked?.putBackAll()
  const { core, mailbox, extra } = cell
  if (extra?.interleavedQueue !== undefined) reportUndeliveredQueue(cell, extra.interleavedQueue, error)
  if (mailbox !== undefined) {
    reportUndeliveredQueue(cell, mailbox, error)
    core.giveMailbox(mailbox)
  }
  if (extra !== undefined) extra.interleavedQueue = extra.systemQueue = extra.interleavedSystemQueue = undefined
  cell.mailbox = undefined
}
function reportUndeliveredQueue({ core, address }: Cell, queue: Mailbox, error: TroupeError | undefined): void {
  while (queue.count > 0) {
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    queue.take(message)
    if (error !== undefined && (message.head & ASKED) !== 0) {
      const method = core.platform.methods.text(message.head >> METHOD_SHIFT)
      ;(message.from as Asker).fail(core.failures.ended(address, method, error))
    }
    core.undeliverable(address, message.head, message.from, 'stopped', message.argument)
  }
}

/** Frees an actor's name before its end is announced, so that code that reacts to the end can take the name. */
function releaseName(cell: Cell, name: string, then: () => void): void {
  const core = threadOf(cell)
  const extra = cell.extra!
  extra.name = undefined
  const freed = core.names.release(name, cell.address)
  if (freed === undefined || core.phase.isStopping || core.phase.isRetired) return then()
  // An unreachable name registry must not delay the actor's watchers for long. Only callers of `stop` keep waiting.
  const callers = extra.stop?.onStopped?.splice(0)
  for (const caller of callers ?? []) extra.stop!.onStopped!.push(() => void freed.then(caller))
  void withTimeout(core, core.limits.askDeadline, freed).then(then)
}

function finishStopping(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): void {
  const core = threadOf(cell)
  const { extra } = cell
  const rare = extra?.hasRareFields === true ? extra : undefined
  if (rare?.deferredReleases !== undefined) runReleases(cell)
  if (rare?.name !== undefined) return releaseName(cell, rare.name, createStopContinuation(cell, why, error))
  setStatus(cell, 'stopped')
  failDroppedSenders(cell, cell.state === NO_STATE ? extra?.previousState : cell.state)
  turns.endContext(cell)
  extra?.feed?.end()
  core.removed(cell)
  if (cell.parent !== undefined) core.calls.childGone(cell.parent, cell)
  deathWatch.notifyWatchers(cell, why, error)
  cell.onStart?.(error ?? stoppedError(cell, 'no'))
  rare?.run?.finish(error)
  if (rare?.onRoom !== undefined) for (const done of rare.onRoom) done(error ?? stoppedError(cell, 'no'))
  if (extra?.stop?.onStopped !== undefined) resolveStopCallers(cell, extra.stop.onStopped)
}

/** Resolves the callers of `stop` once the stopped actor's last messages are sent. */
function resolveStopCallers(cell: Cell, callbacks: readonly (() => void)[]): void {
  threadOf(cell).handoffs.senders.afterHeld(cell, () => callbacks.forEach(done => done()))
}

function stoppedError({ address: { id } }: Cell, ran: Ran): TroupeError {
  return new ActorStopped(`${inMessage(id)} has stopped`, { actor: id, ran })
}
