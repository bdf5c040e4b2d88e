// Decides whether an actor has work in progress, and stops it only if it has none. Hosts use this to passivate actors.
//
// Work is a queued or running message, work under way (core/turns/work/under-way.ts), an awaited reply, a follower, a
// goroutine, a commit, or any work of a child. So are the timers and subscriptions that messages have asked for
// (standing-work.ts), and the timer of a behavior that grants leases, as the leases would end with the actor.
//
// Invariants:
// - `hasWork` is synchronous. For remote children and askers it uses the last answer, and queries again for the next
//   check. It assumes work until the first answer.
// - An actor that `stopIfIdle` stops starts no turn between the check and its end.
import type { Address } from '../actors/address.ts'
import { grantsLeases } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { TIMED } from '../frames/message.ts'
import { UserTimer } from '../turns/self-calls.ts'
import type { Turn } from '../turns/turn.ts'
import { threadOf } from './thread.ts'
import { hasWorkUnderWay } from '../turns/work/under-way.ts'
import { hasTimerDueSoon, hasTimerOrSubscriptionFromMessage, warnOfDropped } from './standing-work.ts'
import { isStartedGoroutine, startedGoroutines } from './started-goroutines.ts'

export const WAS_IDLE = 'it was idle'

/** True if the actor has work in progress. `asking` is the actor's turn that makes the check, which does not count. */
export function hasWork(cell: Cell, asking?: Turn): boolean {
  // Do not short-circuit these checks: each clears a flag or queries other threads for the next idle check.
  const hasCalledItself = takeSelfCalls(cell)
  const childrenWork = hasWorkingChildren(cell)
  return (
    owesReplies(cell) ||
    childrenWork ||
    hasCalledItself ||
    hasOwnWork(cell, asking) ||
    hasTimerOrSubscriptionFromMessage(cell) ||
    hasWorkUnderWay(cell) ||
    cell.extra?.supervisor?.hasWork === true ||
    Boolean(cell.extra?.pipes?.size)
  )
}

/** True if the actor is between turns, and has goroutines of `started`, but no work that this hook has not begun. */
export function hasOnlyStartedWork(cell: Cell): boolean {
  const { extra } = cell
  if (extra?.hasRareFields !== true || isInTurn(cell) || startedGoroutines(cell).length === 0) return false
  const entries = [...(extra.underWay?.entries ?? [])]
  if (entries.length === 0 ? hasWorkUnderWay(cell) : entries.some(work => !work.isBegunByStarted)) return false
  const isAtWork = (child: Cell): boolean => !isStartedGoroutine(cell, child.address) && hasWork(child)
  const mayWork = (child: Address): boolean => !isStartedGoroutine(cell, child) && !extra.idleChildren?.has(child.id)
  if (extra.children().some(isAtWork) || extra.remoteChildren?.values().some(mayWork)) return false
  return !owesReplies(cell) && !hasOwnWork(cell, undefined)
}

/** True if a keyed actor has sent itself a message since the last check. Clears the flag. */
function takeSelfCalls({ extra }: Cell): boolean {
  if (extra?.hasCalledItself !== true) return false
  extra.hasCalledItself = false
  return true
}

function hasOwnWork(cell: Cell, asking: Turn | undefined): boolean {
  const { status, mailbox, turn, extra } = cell
  if (status !== 'running' || mailbox?.count) return true
  if ([turn, ...(extra?.concurrentTurns ?? [])].some(open => open !== undefined && open !== asking && !isOwnCall(open)))
    return true
  if (extra === undefined) return false
  if (extra.run !== undefined || extra.interleavedQueue?.count || hasTimerDueSoon(cell)) return true
  if (extra.feed?.hasListeners === true || extra.transactions?.hasWork === true) return true
  if (extra.timers?.size && grantsLeases(cell.address.protocol)) return true
  const isResult = (argument: unknown): boolean => !(argument instanceof UserTimer)
  return (
    extra.endNotices !== undefined ||
    [extra.systemQueue, extra.interleavedSystemQueue].some(queue => queue?.some(isResult))
  )
}

/**
 * True for the turn of a timer or a watch. Such a turn is not work, or a frequent timer could keep its actor for ever.
 */
const isOwnCall = ({ head }: Turn): boolean => (head & TIMED) !== 0

function hasWorkingChildren(cell: Cell): boolean {
  const { extra } = cell
  if (extra === undefined) return false
  const working = extra.children().filter(child => hasWork(child))
  const remote = [...(extra.remoteChildren?.values() ?? [])]
  const idle = extra.idleChildren
  const answers = (extra.idleChildren = remote.length === 0 ? undefined : new Set<string>())
  for (const child of remote) {
    if (idle?.has(child.id)) answers!.add(child.id)
    void threadOf(cell)
      .calls.hasWork(child)
      .then(works => (works ? answers!.delete(child.id) : answers!.add(child.id)))
  }
  return working.length > 0 || remote.some(({ id }) => idle?.has(id) !== true)
}

function owesReplies(cell: Cell): boolean {
  const owed = cell.extra?.owedReplies
  if (owed !== undefined) void forgetAnsweredAsks(cell)
  return owed !== undefined && owed.size > 0
}
/** Removes the owed replies that nobody awaits any more: those of this thread at once, the others after a round trip. */
export function forgetAnsweredAsks(cell: Cell): Promise<unknown> {
  const owed = cell.extra!.owedReplies!
  const { platform, asks, calls } = threadOf(cell)
  const answers: Promise<void>[] = []
  for (const [thread, numbers] of owed.byThread()) {
    const keep = (waiting: readonly number[]): void => {
      for (const number of numbers) if (!waiting.includes(number)) owed.delete(thread, number)
    }
    if (thread === platform.thread) keep(numbers.filter(number => asks.find(number) !== undefined))
    else answers.push(calls.openAsks(thread, numbers).then(keep))
  }
  return Promise.all(answers)
}

function isInTurn({ turn, extra }: Cell): boolean {
  return turn !== undefined || (extra?.concurrentTurns?.size ?? 0) > 0
}

/** Stops the actor unless it has work, and resolves to true if it stops. An open timer turn finishes first. */
export function stopIfIdle(cell: Cell | undefined): Promise<boolean> {
  if (cell === undefined || cell.status === 'stopping' || cell.extra?.stop?.isImmediate) return Promise.resolve(true)
  const extra = cell.ensureExtra()
  if (extra.idleStop !== undefined) return extra.idleStop.promise
  if (cell.status !== 'running') return Promise.resolve(false)
  extra.idleStop = Promise.withResolvers()
  extra.attention = true
  cell.core.scheduler.enqueue(cell)
  return extra.idleStop.promise
}

/**
 * Decides a pending request to stop the actor if it is idle. Returns true if the decision must wait for a running timer
 * or watch handler; no other handler may start meanwhile.
 */
export function decideIdleStop(cell: Cell): boolean {
  const extra = cell.extra!
  const stops = !hasWork(cell)
  if (stops && isInTurn(cell)) return true
  if (stops && !extra.stop?.isImmediate) warnOfDropped(cell, WAS_IDLE)
  if (stops) extra.ensureStop().isImmediate = true
  extra.idleStop!.resolve(extra.stop?.isImmediate === true)
  extra.idleStop = undefined
  return false
}
