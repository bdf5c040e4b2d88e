// The life cycle of an actor: start, fault, restart and stop.
// - Start: expected → placed (the spawn arrives) → starting → running (`started` has settled).
// - Restart: running → waiting (after a fault) → starting (after the backoff).
// - Stop: any status → stopping → stopped (after its children and then its own hook).
//
// Invariants:
// - Each incarnation starts with fresh state from the unchanged init. The mailbox survives a restart.
// - An incarnation's turns are revoked, its timers and watches cancelled, and its children stopped before the next
//   starts.
// - `stopped` is reached once. Watchers, and callers that wait for a start, a stop or room, are notified by then.
import { inMessage } from '../actors/display-names.ts'
import { noteCutHolder } from '../channels/moves/holders.ts'
import { failDroppedSenders } from '../channels/moves/kept-senders.ts'
import { type Cell, NO_STATE } from '../turns/cell.ts'
import { unshareState } from '../turns/first-states.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Asker } from '../actors/ask.ts'
import { type OnFault, type Started, stateOf, type Stopping, type Supervision } from '../behaviors/definition.ts'
import { childrenReady, type ChildrenReady, dispatcher } from '../behaviors/dispatcher.ts'
import { traitsOf } from '../behaviors/traits.ts'
import {
  ActorStopped,
  InvalidCall,
  NameTaken,
  type Ran,
  SpawnFailed,
  SystemClosed,
  type TroupeError,
} from '../errors.ts'
import { decideIdleStop } from './idle.ts'
import { drainTree, needsDrain } from './orderly-stop.ts'
import { holdAtRouter, markOwnEnd, returnToRouter } from './returned-messages.ts'
import { runReleases } from './life-end.ts'
import { markStandingWork, mayTryAgain, pauseStart, reportOverloadedStart, START_PAUSE_MS } from './overloaded-start.ts'
import { noteState } from './state-at-risk.ts'
import { watchForDoubledGoroutines } from './started-goroutines.ts'
import { endLost } from '../turns/work/pipes.ts'
import { isDefaultPolicy, type SupervisionDecision, supervise } from './strategy.ts'
import { threadOf } from './thread.ts'
import { runUnnested } from './trampoline.ts'
import { withTimeout } from '../timeout.ts'
import { Alarm } from '../timers.ts'
import type { Lifecycle } from '../turns/thread.ts'
import { assertNever } from '../platform.ts'
import { NO_TURN } from '../turns/current-turn.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import { takeDormant } from '../turns/work/kept-work.ts'
import * as turns from '../turns/turns.ts'
import type { Address } from '../actors/address.ts'
import type { Mailbox, TakenMessage } from '../turns/queues/mailbox.ts'
import { ASKED, METHOD_SHIFT } from '../frames/message.ts'
import * as deathWatch from './death-watch.ts'
import { identify, keyOf } from '../actors/keys.ts'
import { setStatus, statusChange } from '../turns/status.ts'

/** The life cycle operations that core/turns calls, besides that of expired-turns.ts. */
export const lifecycle: Omit<Lifecycle, 'expire'> = { proceed, fault, attend, requestStop, stopSelf }

/** Starts a newly spawned actor, or stops one that was asked to stop before it ran. The scheduler calls this. */
function proceed(cell: Cell): void {
  const { status, extra } = cell
  if (status === 'waiting' && cell.state === NO_STATE && extra?.stop?.isImmediate)
    beginStopping(cell, 'stopped', undefined)
  if (status !== 'placed') return
  if (extra?.stop?.isImmediate || threadOf(cell).closeStages.refusesStart(cell))
    beginStopping(cell, 'stopped', undefined)
  else start(cell, 'spawned')
}

// ── start ─────────────────────────────────────────────────────────────────────────────────────────────────────

function start(cell: Cell, why: Started): void {
  setStatus(cell, 'starting')
  const name = cell.extra?.name
  if (name === undefined || why !== 'spawned') return begin(cell, why)
  threadOf(cell)
    .names.claim(name, cell.address)
    .then(
      () => begin(cell, why),
      (error: unknown) => startFailed(cell, why, error),
    )
}

function begin(cell: Cell, why: Started): void {
  if (cell.status !== 'starting') return
  const run = cell.extra?.run
  if (run !== undefined) {
    running(cell)
    return run.begin()
  }
  const { behavior } = cell.loaded!
  const core = threadOf(cell)
  core.checkpoints.begin(cell)
  core.scheduler.beginsState(cell)
  try {
    const init = needsCopy(cell.init, cell) ? core.copyFor(cell.init, cell) : cell.init
    const copy = <T>(value: T): T => core.copyFor(value, cell) as T
    cell.state = stateOf(behavior, copy, init, cell.extra?.previousState)
    if (typeof (cell.state as PromiseLike<unknown> | undefined)?.then === 'function') {
      throw new InvalidCall(
        `the state of '${behavior.name}' is a promise; return the state itself, and do asynchronous work in started()`,
      )
    }
    unshareState(cell)
  } catch (error) {
    return startFailed(cell, why, error)
  } finally {
    core.scheduler.begins(NO_TURN)
  }
  failDroppedSenders(cell, cell.extra?.previousState, cell.state)
  if (cell.extra !== undefined) cell.extra.previousState = undefined
  core.closeStages.track(cell)
  const { started } = behavior
  if (started === undefined) return hasStarted(cell, why)
  turns.hook(
    cell,
    'started',
    ctx => started(ctx, why),
    error => (error === undefined ? hasStarted(cell, why) : startFailed(cell, why, error)),
  )
}
/**
 * True if the spawn argument must be copied for each start, so that a restart sees it unchanged. A primitive, or a ref
 * that already belongs to this actor, needs no copy. Nor does the init of a pool's router, which only passes it on.
 */
function needsCopy(init: unknown, cell: Cell): boolean {
  return (
    typeof init === 'object' &&
    !(init instanceof ActorRef && init.owner === cell) &&
    !(dispatcher in cell.loaded!.behavior)
  )
}
/** Takes the first checkpoint after the `started` hook, and then lets the actor run. */
function hasStarted(cell: Cell, why: Started): void {
  if (cell.status !== 'starting') return
  noteState(cell)
  const error = threadOf(cell).checkpoints.started(cell)
  if (error === undefined) running(cell)
  else startFailed(cell, why, error)
}

/** Starts an actor of a lost thread on this thread, with the state from its checkpoint or with fresh state. */
export function revive(cell: Cell, hasState: boolean): void {
  setStatus(cell, 'starting')
  if (!hasState) return begin(cell, 'revived')
  threadOf(cell).closeStages.track(cell)
  runStartedHook(cell, 'revived')
}
/** Resumes an incarnation after a completed or aborted move. Runs the `started` hook if `runsHook` is true. */
export function arrive(cell: Cell, runsHook: boolean): void {
  setStatus(cell, 'starting')
  threadOf(cell).closeStages.track(cell)
  cell.extra?.endNotices?.moveBehindMessages()
  for (const wake of takeDormant(cell)) wake()
  if (runsHook) runStartedHook(cell, 'moved')
  else hasStarted(cell, 'moved')
  endLost(cell)
}
function runStartedHook(cell: Cell, why: 'moved' | 'revived'): void {
  cell.extra?.supervisor?.onArrived()
  const { started } = cell.loaded!.behavior
  if (started === undefined) return hasStarted(cell, why)
  noteState(cell)
  watchForDoubledGoroutines(cell)
  // After a move, a hook expects its timers and children to be there. After a revival it begins them.
  const endStandingWork = why === 'revived' ? markStandingWork(cell) : undefined
  turns.hook(
    cell,
    'started',
    ctx => started(ctx, why),
    error => {
      if (error === undefined) return hasStarted(cell, why)
      // The store has the state of a persistent actor, whose hook can run only once in an incarnation.
      if (!mayTryAgain(cell, why, error) || cell.extra?.transactions !== undefined) return startFailed(cell, why, error)
      endStandingWork?.()
      pauseStart(cell, error, {
        start: () => runStartedHook(cell, why),
        stop: () => beginStopping(cell, 'stopped', undefined),
        fail: thrown => startFailed(cell, why, thrown),
      })
    },
  )
}

function running(cell: Cell): void {
  if (cell.status !== 'starting') return
  setStatus(cell, 'running')
  if (cell.extra?.moving !== undefined) threadOf(cell).handoffs.departures.tryStartMove(cell)
  if (cell.onStart !== undefined) {
    cell.onStart(undefined)
    cell.onStart = undefined
  }
  cell.extra?.feed?.onStarted()
  cell.extra?.supervisor?.onRunning()
  turns.proceed(cell)
}

function startFailed(cell: Cell, why: Started, error: unknown): void {
  if (cell.status !== 'starting') return
  const core = threadOf(cell)
  // The actor has arrived or restarted during a close, which refuses what its hook begins, and stops it anyway.
  const isClosing = core.phase.isStoppingAll && error instanceof SystemClosed
  if (mayTryAgain(cell, why, error)) {
    reportOverloadedStart(cell, error, 'restart')
    return restart(cell, error, START_PAUSE_MS, 0)
  }
  if (why !== 'spawned')
    return isClosing ? beginStopping(cell, 'stopped', undefined) : decide(cell, error, 'started', true)
  const { address } = cell
  const text = `${inMessage(address.id)} could not start`
  const failure =
    error instanceof NameTaken ? error : core.failures.make(SpawnFailed, text, error, address, 'started', 'no')
  const isReportedElsewhere = cell.onStart !== undefined || cell.extra?.run !== undefined
  if (cell.parent !== undefined && !isReportedElsewhere) core.spawning.reportFailedStart(cell.parent, failure)
  beginStopping(cell, 'faulted', failure)
}

// ── faults ────────────────────────────────────────────────────────────────────────────────────────────────────

/** Handles an error other than a Refusal from a handler: fails the ask, and applies the supervision strategy. */
export function fault(cell: Cell, error: unknown, method: string, asker: Asker | undefined): void {
  cell.loaded!.mayEnd?.(cell, 'fault')
  asker?.fail(cell.core.failures.fault(error, cell.address, method))
  decide(cell, error, method, false)
}

/** By default, only failed starts end an actor. Whatever its callers send, it stays. */
const NO_RESTART_LIMIT: Supervision = { onFault: 'resume', max: Infinity }

/** Applies the supervision strategy. `action` is its answer to this error, if it has been asked already. */
export function decide(cell: Cell, error: unknown, method: string, ended: boolean, action?: OnFault): void {
  const { core, status } = cell
  // A child may report its fault while the actor is being revived.
  if (status === 'arriving') return void statusChange(cell).then(() => decide(cell, error, method, ended))
  if (status === 'stopping' || status === 'stopped' || status === 'moved' || status === 'waiting')
    return reportFault(cell, error, method, status === 'waiting' ? 'restart' : 'stop')
  const more = cell.ensureExtra()
  const { supervision } = cell.loaded!
  const isDefault = isDefaultPolicy(supervision)
  // A child that has escalated is gone, and a restart spawns it again.
  const isResumable = !ended && more.run === undefined && !(isDefault && method === '(child)')
  const isUnlimited = isDefault && status !== 'starting'
  if (isUnlimited && ended) more.restarts = [] // a backoff would delay the other callers
  const rules = isUnlimited ? NO_RESTART_LIMIT : action ? { ...supervision, onFault: action } : supervision
  const { decision, restarts } = supervise(rules, more.restarts, error, core.platform.now(), isResumable)
  more.restarts = restarts
  reportFault(cell, error, method, more.run?.supervised?.restarts === true ? 'restart' : decision.kind)
  act(cell, decision, error, method)
}

export function reportFault({ core, address, extra }: Cell, error: unknown, method: string, decision: OnFault): void {
  const key = extra?.as?.key ?? keyOf(address)
  const keyed = key === undefined ? undefined : { key }
  core.emit('fault', { actor: address.id, ...keyed, method, error: core.failures.portable(error), decision })
}

function act(cell: Cell, decision: SupervisionDecision, error: unknown, method: string): void {
  const core = threadOf(cell)
  const { address } = cell
  switch (decision.kind) {
    case 'resume':
      core.checkpoints.resumed(cell, error)
      return turns.proceed(cell)
    case 'restart':
      return restart(cell, error, decision.delay, decision.times)
    case 'stop':
      return beginStopping(cell, 'faulted', core.failures.fault(error, address, method))
    case 'escalate': {
      const failure = core.failures.fault(error, address, method)
      // sends the actor's held-back messages, so that the fault report to its parent cannot overtake them
      core.checkpoints.gone(cell)
      if (cell.parent !== undefined) core.calls.childFault(cell.parent, failure, cell)
      return beginStopping(cell, 'faulted', failure)
    }
    default:
      return assertNever(decision)
  }
}

/**
 * Ends the incarnation of a running actor, and starts the next with the same mailbox. Supervision does not count it. A
 * persistent actor does this when its memory is out of date. Open turns fail with `error`.
 */
export function reincarnate(cell: Cell, error: TroupeError): void {
  if (cell.status === 'running' || cell.status === 'starting') restart(cell, error, 0, 0)
}

/** `times` counts the recent restarts after faults, this one included. It is 0 if no fault is the cause. */
function restart(cell: Cell, error: unknown, delay: number, times: number): void {
  const { core, address } = cell
  setStatus(cell, 'waiting')
  cell.ensureExtra().endedIncarnations++
  cell.extra!.pipes = cell.extra!.owedReplies = undefined
  endLife(cell, 'faulted', core.failures.fault(error, address, ''), () => {
    if (cell.status !== 'waiting') return
    runReleases(cell)
    if (cell.state !== NO_STATE) cell.ensureExtra().previousState = cell.state
    cell.state = NO_STATE
    if (cell.extra!.stop?.isImmediate) return beginStopping(cell, 'stopped', undefined)
    const startAgain = (): void => {
      if (cell.status !== 'waiting') return
      if (times > 0) core.emit('restarted', { ...identify(address), error: core.failures.portable(error), times })
      if (cell.status === 'waiting') start(cell, 'restarted') // an event listener may have stopped the actor
    }
    core.timers.set(new Alarm(startAgain), core.platform.now() + delay)
  })
}

// ── stop ─────────────────────────────────────────────────────────────────────────────────────────────────────
//
// Invariants:
// - Before `stopping` runs, the actor's turns are revoked, its waits rejected, its timers and watches cancelled, and
//   its children stopped. Anything that the hook starts is ended after it.
// - No message is dropped silently. Queued messages are reported as undeliverable.
// - A goroutine is interrupted at once. An actor finishes its turn first.
/** Stops the actor after its current turn, or with `drain` after its messages; `done` is called when it has stopped. */
export function requestStop(cell: Cell, drain: boolean, done?: () => void): void {
  if (cell.status === 'stopped') return done?.()
  const core = threadOf(cell)
  if (cell.status === 'moved') return void stopElsewhere(cell, drain, done)
  if (core.handoffs.departures.defers(cell, () => void stopElsewhere(cell, drain, done))) return
  const isStopping = cell.status === 'stopping'
  if (!isStopping) cell.loaded?.mayEnd?.(cell, 'stop')
  const drains = drain && !isStopping && (cell.extra?.stop !== undefined || needsDrain(cell))
  const extra = cell.ensureExtra()
  const stop = extra.ensureStop()
  if (done !== undefined) (stop.onStopped ??= []).push(done)
  if (isStopping) return
  stop.isOwn = false
  if (drains) {
    if (stop.drains || stop.isImmediate) return
    stop.drains = true
    holdAtRouter(cell)
    return void drainTree(cell).then(() => requestStop(cell, false))
  }
  stop.isImmediate = true
  stop.isEarly = false
  extra.run?.interrupt()
  // Between two incarnations there is no turn to wait for.
  if (cell.status === 'waiting' && cell.state === NO_STATE) beginStopping(cell, 'stopped', undefined)
  // If the actor's handler is running right now, the request is handled when that turn ends.
  else if (cell.turn !== core.spare) core.scheduler.enqueue(cell)
}

/** Stops the actor after its current turn, for `ctx.stop()`. */
function stopSelf(cell: Cell): void {
  // A stop in `started` is a failed start, which must not repeat.
  const isOwn = cell.status === 'running' && (cell.extra?.stop?.isOwn ?? true)
  const isEarly = cell.status === 'running' && cell.extra?.as !== undefined && markOwnEnd(cell).isEarly
  requestStop(cell, false)
  if (cell.extra?.stop === undefined) return
  cell.extra.stop.isOwn = isOwn
  cell.extra.stop.isEarly = isEarly
}

/** Starts a pool's member afresh in place, so that the messages in and on the way to its mailbox keep their order. */
function renew(cell: Cell): void {
  const extra = cell.extra!
  setStatus(cell, 'waiting')
  extra.endedIncarnations++
  extra.stop = extra.pipes = extra.owedReplies = undefined
  endLife(cell, 'stopped', undefined, () => {
    if (cell.status !== 'waiting') return
    runReleases(cell)
    failDroppedSenders(cell, cell.state)
    cell.state = NO_STATE
    if (extra.stop?.isImmediate) return beginStopping(cell, 'stopped', undefined)
    cell.core.later(0, () => cell.status === 'waiting' && start(cell, 'spawned'))
  })
}

/** Like `requestStop`, but resolves when the actor has stopped, or at once if `cell` is undefined. */
export function stopped(cell: Cell | undefined, drain: boolean): Promise<void> {
  return new Promise(done => {
    if (cell === undefined) done()
    else requestStop(cell, drain, done)
  })
}

/** Passes a stop request on to an actor that has moved. If its new thread is lost, the actor counts as stopped. */
async function stopElsewhere({ core, address }: Cell, drain: boolean, done: (() => void) | undefined): Promise<void> {
  await Promise.allSettled([core.stop(address, drain)])
  done?.()
}

/**
 * Handles a running actor's pending requests to stop, move or report mailbox room. Returns true if no turn may start
 * now.
 */
function attend(cell: Cell): boolean {
  const extra = cell.extra!
  const { hasRareFields } = extra
  extra.owed?.onChange()
  if (hasRareFields && extra.onRoom !== undefined && hasRoom(cell)) {
    const { onRoom } = extra
    extra.onRoom = undefined
    for (const done of onRoom) done(undefined)
  }
  if (hasRareFields && extra.idleStop !== undefined && decideIdleStop(cell)) return true
  const { stop } = extra
  const isDeparting = extra.moving?.isDeparting === true
  const settling = extra.underWay?.settling
  extra.attention =
    stop !== undefined || isDeparting || extra.onRoom !== undefined || extra.leased || settling !== undefined
  const inTurn = cell.turn !== undefined || (extra.concurrentTurns?.size ?? 0) > 0
  if (!stop?.isImmediate) {
    if (isDeparting && !inTurn && threadOf(cell).handoffs.departures.depart(cell)) return true
    if (!inTurn && settling?.holdsTurns() === true) return true
    return extra.leased && !threadOf(cell).leaseGate.allows(cell)
  }
  if (inTurn) return true
  if (stop.isOwn && cell.loaded!.mayEnd !== undefined && !cell.core.phase.isStopping) renew(cell)
  else beginStopping(cell, 'stopped', undefined)
  return true
}

/** True if the actor exists and is neither stopping nor stopped. */
export function isAlive(cell: Cell | undefined): cell is Cell {
  return cell !== undefined && cell.status !== 'stopping' && cell.status !== 'stopped'
}

/** True if a mailbox holds at most half of its limits for paced senders, so that these may continue. */
function hasRoom({ mailbox, paced, extra }: Cell): boolean {
  if (extra?.parked?.isCrowded === true) return false
  return mailbox === undefined || (mailbox.count * 2 <= paced.capacity && mailbox.bytes * 2 <= paced.bytes)
}

/** Resolves when an actor's mailbox has room again; rejects with ActorStopped. */
export function waitForRoom({ id, protocol }: Address, cell: Cell | undefined): Promise<void> {
  const isRouter = traitsOf(protocol)?.router === true
  const room = new Promise<void>((done, failed) => {
    if (!isAlive(cell)) return failed(new ActorStopped(`${inMessage(id)} has stopped`, { actor: id }))
    if (hasRoom(cell) && (!isRouter || cell.loaded !== undefined)) return done()
    const more = cell.ensureExtra()
    more.onRoom ??= []
    more.onRoom.push(error => (error === undefined ? done() : failed(error)))
    more.attention = true
  })
  if (!isRouter) return room
  return room.then(() => (cell!.loaded!.behavior as { [childrenReady]?: ChildrenReady })[childrenReady]?.(cell))
}

export function beginStopping(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): void {
  if (cell.status === 'stopping' || cell.status === 'stopped') return
  const { handoffs, checkpoints, closeStages, phase } = threadOf(cell)
  if (cell.extra?.as !== undefined) returnToRouter(cell, why)
  if (!phase.isStaying || cell.extra?.owed !== undefined) closeStages.dropped.onStopping(cell)
  if (!phase.isStaying) noteCutHolder(cell, why)
  handoffs.departures.ended(cell)
  checkpoints.gone(cell)
  const hasBegun = cell.status !== 'placed' && cell.status !== 'expected'
  setStatus(cell, 'stopping')
  cell.extra?.idleStop?.resolve(true)
  returnMessages(cell, error)
  // The anchor of a group of goroutines has children before it begins.
  if (!hasBegun) return stopChildren(cell, finisher(cell, why, error))
  if (!hasPlainEnd(cell)) return endLife(cell, why, error, finisher(cell, why, error))
  turns.endContext(cell)
  endOwnCalls(cell)
  if (hasChildren(cell)) stopChildren(cell, finisher(cell, why, error))
  else finishStopping(cell, why, error)
}

/**
 * True if stopping the actor can take the fast path: it has no handler in progress, no event publishing (feed) and no
 * `stopping` hook.
 */
function hasPlainEnd({ turn, extra, loaded }: Cell): boolean {
  if (turn !== undefined || loaded!.behavior.stopping !== undefined) return false
  return extra === undefined || (!extra.concurrentTurns?.size && extra.feed === undefined)
}
function hasChildren({ extra }: Cell): boolean {
  return extra !== undefined && (extra.firstChild !== undefined || (extra.remoteChildren?.size ?? 0) > 0)
}
/** Creates the continuation of a stop. It is a separate function so that a synchronous stop allocates no closure. */
function finisher(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): () => void {
  return () => finishStopping(cell, why, error)
}

/**
 * Ends an incarnation: its open turns, timers, watches and children, then its `stopping` hook and all that the hook
 * started.
 */
function endLife(cell: Cell, why: Stopping, error: TroupeError | undefined, then: () => void): void {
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
  endOwnCalls(cell)
  stopChildren(cell, then)
}

function endOwnCalls(cell: Cell): void {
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

/** Goroutines may start their successors faster than a stop can reach them, so the wait for late ones needs an end. */
const MAX_LATE_ROUNDS = 3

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
    // An actor stops these only now, as a starter's shield may have needed them.
    const late = lateRounds++ < MAX_LATE_ROUNDS ? (extra.lateChildren?.splice(0) ?? []) : []
    left = late.length
    for (const child of late) core.stop(child, false).then(childStopped, childStopped)
    if (late.length > 0) return
    extra.lateChildren = undefined
    runUnnested(then)
  }
  // The goroutines of a group may start others until their stop reaches them, and the group must outlast those too.
  if (extra.run !== undefined) {
    extra.run.awaitLateChild = child => {
      if (left === 0) return
      left++
      core.stop(child, false).then(childStopped, childStopped)
    }
  } else if (away.length > 0 || children.some(child => child.extra?.run !== undefined)) extra.lateChildren = []
  // An actor that stops itself drops only its own mail. The drain of a tree has covered all but nodes of 0.8.0.
  const isOwn = extra.stop?.isOwn === true && !managesOwnWork(cell)
  const drains = (child: Address): boolean =>
    isOwn || (extra.stop?.drains === true && !threadOf(cell).calls.canPassOver(child))
  for (const child of children) requestStop(child, isOwn, childStopped)
  for (const child of away) core.stop(child, drains(child)).then(childStopped, childStopped)
}

/** Reports a stopping actor's queued messages as undeliverable. Timer calls and notices are dropped silently. */
function returnMessages(cell: Cell, error: TroupeError | undefined): void {
  cell.extra?.parked?.putBackAll()
  const { core, mailbox, extra } = cell
  if (extra?.interleavedQueue !== undefined) returnQueue(cell, extra.interleavedQueue, error)
  if (mailbox !== undefined) {
    returnQueue(cell, mailbox, error)
    core.giveMailbox(mailbox)
  }
  if (extra !== undefined) extra.interleavedQueue = extra.systemQueue = extra.interleavedSystemQueue = undefined
  cell.mailbox = undefined
}
function returnQueue({ core, address }: Cell, queue: Mailbox, error: TroupeError | undefined): void {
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

/** An actor has ended only once its name is free, so that whoever reacts to its end can take the name. */
function releaseName(cell: Cell, name: string, then: () => void): void {
  const core = threadOf(cell)
  const extra = cell.extra!
  extra.name = undefined
  const freed = core.names.release(name, cell.address)
  if (freed === undefined || core.phase.isStopping || core.phase.isRetired) return then()
  // A registry that is out of reach must not hold up watchers for long. Only the callers of `stop` go on waiting.
  const callers = extra.stop?.onStopped?.splice(0)
  for (const caller of callers ?? []) extra.stop!.onStopped!.push(() => void freed.then(caller))
  void withTimeout(core, core.limits.askDeadline, freed).then(then)
}

function finishStopping(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): void {
  const core = threadOf(cell)
  const { extra } = cell
  const rare = extra?.hasRareFields === true ? extra : undefined
  if (rare?.deferredReleases !== undefined) runReleases(cell)
  if (rare?.name !== undefined) return releaseName(cell, rare.name, finisher(cell, why, error))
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
  if (extra?.stop?.onStopped !== undefined) confirmStop(cell, extra.stop.onStopped)
}

/** Resolves the callers of `stop` once the stopped actor's last messages are sent. */
function confirmStop(cell: Cell, callbacks: readonly (() => void)[]): void {
  threadOf(cell).handoffs.senders.afterHeld(cell, () => callbacks.forEach(done => done()))
}

function stoppedError({ address: { id } }: Cell, ran: Ran): TroupeError {
  return new ActorStopped(`${inMessage(id)} has stopped`, { actor: id, ran })
}
