// Whether an actor has work in progress, and how it stops only if it has none. Hosts use this to end idle actors.
//
// Work is: a message that waits or runs, a piped promise, a run, a wait at a channel, a reply that somebody still waits
// for, a follower, a goroutine, and any work of a child. Timers and watches are no work: they may go on for ever.
//
// Invariants: `hasWork` answers at once. For what is on another thread it uses the last answer from there, and asks
// again for the next check; until the first answer it assumes work. An actor that `stopIfIdle` stops begins no turn
// between the check and its end.
import type { Cell } from '../turns/cell.ts'
import { TIMED } from '../frames/message.ts'
import { UserTimer } from '../turns/own-calls.ts'
import type { Turn } from '../turns/turn.ts'
import { threadOf } from './thread.ts'

/** Whether the actor has work in progress. `asking`: one of its own turns, which does not count. */
export function hasWork(cell: Cell, asking?: Turn): boolean {
  // None of these may be skipped: its answer would be out of date at the next check.
  const hasCalledItself = takeSelfCalls(cell)
  const childrenWork = hasWorkingChildren(cell)
  return owesReplies(cell) || childrenWork || hasCalledItself || hasOwnWork(cell, asking)
}

/** Whether the actor of a key has sent itself a message since the last check. */
function takeSelfCalls({ extra }: Cell): boolean {
  if (extra?.hasCalledItself !== true) return false
  extra.hasCalledItself = false
  return true
}

function hasOwnWork(cell: Cell, asking: Turn | undefined): boolean {
  const { status, mailbox, turn, extra } = cell
  if (status !== 'running' || mailbox?.count) return true
  if ([turn, ...(extra?.beside ?? [])].some(open => open !== undefined && open !== asking && !isOwnCall(open)))
    return true
  if (threadOf(cell).offloads.has(cell)) return true
  if (extra === undefined) return false
  if (extra.run !== undefined || extra.aside?.count || extra.pipes?.size || extra.waits?.isWaiting) return true
  if (extra.feed?.hasListeners === true) return true
  const isResult = (argument: unknown): boolean => !(argument instanceof UserTimer)
  return extra.endNotices !== undefined || [extra.side, extra.sideAside].some(queue => queue?.some(isResult))
}

/** The turn of a timer or a watch. One that is open at each check would keep its actor for ever. */
const isOwnCall = ({ head }: Turn): boolean => (head & TIMED) !== 0

function hasWorkingChildren(cell: Cell): boolean {
  const { extra } = cell
  if (extra === undefined) return false
  const working = extra.children().filter(child => hasWork(child))
  const remote = [...(extra.away?.values() ?? [])]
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
  if (owed === undefined) return false
  const { platform, asks, calls } = threadOf(cell)
  for (const [thread, numbers] of owed.byThread()) {
    const keep = (waiting: readonly number[]): void => {
      for (const number of numbers) if (!waiting.includes(number)) owed.delete(thread, number)
    }
    if (thread === platform.thread) keep(numbers.filter(number => asks.find(number) !== undefined))
    else void calls.openAsks(thread, numbers).then(keep)
  }
  return owed.size > 0
}

function isInTurn({ turn, extra }: Cell): boolean {
  return turn !== undefined || (extra?.beside?.size ?? 0) > 0
}

/** Stops the actor unless it has work. Resolves with whether it stops; an open turn of a timer ends first. */
export function stopIfIdle(cell: Cell | undefined): Promise<boolean> {
  if (cell === undefined || cell.status === 'stopping' || cell.extra?.stopping) return Promise.resolve(true)
  if (cell.status !== 'running' || cell.extra?.idleStop !== undefined) return Promise.resolve(false)
  return new Promise(resolve => {
    cell.more.idleStop = resolve
    cell.more.attention = true
    cell.core.scheduler.enqueue(cell)
  })
}

/** Decides what `stopIfIdle` has asked for. Returns true while it waits for a turn, and no other one may begin. */
export function decideIdleStop(cell: Cell): boolean {
  const extra = cell.extra!
  const stops = !hasWork(cell)
  if (stops && isInTurn(cell)) return true
  extra.stopping ||= stops
  extra.idleStop!(extra.stopping)
  extra.idleStop = undefined
  return false
}
