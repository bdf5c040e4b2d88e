// Finds handlers that wait for each other, although no call chain shows it: each has its own caller, and its ask waits in
// the mailbox behind the next. A probe follows the waits backwards, from turn to turn, until it is back at its start
// (the edge chasing of Chandy, Misra and Haas).
//
// Invariants:
// - Only an ask that has waited for DEADLOCK_PROBE_DELAY_MS behind an open turn starts a probe or carries one on.
// - As in a call chain, a turn is taken to await each of its open asks, unless it has piped a promise.
// - All probes of a cycle choose the same ask to fail: the one with the shortest deadline, which would have expired.
import { Address } from '../actors/address.ts'
import type { Asker } from '../actors/ask.ts'
import { inMessage } from '../actors/display-names.ts'
import { ActorRef } from '../actors/ref.ts'
import { AskCycle } from '../errors.ts'
import { supports } from '../peers/release.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { CancellableAsk } from './cancellation/cancellable-ask.ts'
import type { Cell } from './cell.ts'
import type { TurnThread } from './thread.ts'
import { openTurns, type Turn } from './turn.ts'
import { managesOwnWork } from './work/under-way.ts'

/** How long an ask waits before deadlock detection starts, as a shorter timeout in the handler may end the cycle. */
const DEADLOCK_PROBE_DELAY_MS = 700
/** The least time between two searches of one mailbox for ask cycles. */
const CYCLE_SEARCH_INTERVAL_MS = 150
/** How many queued messages deadlock detection searches. A cycle behind a longer backlog ends when its asks expire. */
const MAX_MESSAGES_IN_CYCLE_SEARCH = 65_536
const MAX_HANDLERS_IN_CYCLE_ERROR = 8

/** An ask waiting in the mailbox of `holder`. `waiter` identifies the asking turn, and `ms` is the ask's deadline. */
export type QueuedAsk = [thread: ThreadNumber, holder: ActorRef, waiter: string, ms: number]
/** A message that follows waiting asks to find a deadlock. `victim` is the ask to fail, `handlers` the path so far. */
type DeadlockProbe = [origin: ActorRef, id: string, victim: QueuedAsk, handlers: string[]]
/** A turn that waits for an ask. `ask` is the number of that ask on the turn's thread, or negative if it is not known. */
type WaitingTurn = [actor: ActorRef, turn: number, ask: number]
export type DeadlockProbeStep = [WaitingTurn, DeadlockProbe]

interface DeadlockProbingThread extends TurnThread {
  readonly calls: TurnThread['calls'] & { send(thread: number, call: 'probeCycle' | 'breakCycle', args: unknown): void }
}

/** For each actor awaiting deadlock detection: its queued asks that began up to this time are already checked. */
const asksCheckedForDeadlockUntil = new WeakMap<Cell, number>()
/** For each turn: the ids of the deadlock probes that have passed it. */
const deadlockProbeIdsByTurn = new WeakMap<Turn, Set<string>>()

/** Schedules deadlock detection when an ask is queued behind a running turn, as every ask cycle is closed that way. */
export function watchForAskCycle(cell: Cell): void {
  if (!asksCheckedForDeadlockUntil.has(cell)) scheduleCycleSearch(cell, DEADLOCK_PROBE_DELAY_MS, -Infinity)
}
function scheduleCycleSearch(cell: Cell, ms: number, until: number): void {
  if (!asksCheckedForDeadlockUntil.has(cell)) cell.core.later(ms, () => startCycleProbes(cell))
  asksCheckedForDeadlockUntil.set(cell, until)
}
function startCycleProbes(cell: Cell): void {
  const { core } = cell
  const [since, until] = [asksCheckedForDeadlockUntil.get(cell)!, core.platform.now() - DEADLOCK_PROBE_DELAY_MS]
  asksCheckedForDeadlockUntil.delete(cell)
  // Only a turn that has sent an ask can be in a deadlock. If it sends one later, that ask triggers the detection.
  if (!openTurns(cell).some(turn => turn.mayHaveSentAsk && isBlockingMailbox(turn))) return
  const asks = queuedAsks(cell)
  const next = asks.reduce((min, { startedAt }) => (startedAt > until ? Math.min(min, startedAt) : min), Infinity)
  if (next < Infinity) scheduleCycleSearch(cell, Math.max(CYCLE_SEARCH_INTERVAL_MS, next - until), until)
  const [origin, id] = [refTo(cell.address), `${cell.address.id} ${until}`]
  const steps: DeadlockProbeStep[] = []
  for (const ask of asks)
    if (ask.startedAt > since && ask.startedAt <= until)
      forwardDeadlockProbe(core, ask, [origin, id, toQueuedAsk(cell, ask), []], steps)
  advanceDeadlockProbes(core, steps)
}

/** Follows deadlock probes through the turns of this thread, and sends them on to other threads. */
export function advanceDeadlockProbes(core: TurnThread, steps: DeadlockProbeStep[]): void {
  const until = core.platform.now() - DEADLOCK_PROBE_DELAY_MS
  for (const [[actor, serial, number], [origin, id, victim, earlier]] of steps) {
    const turn = cellOf(core, actor)?.openTurn(serial)
    const hasGivenUp = number >= 0 && core.asks.find(number) === undefined
    if (turn === undefined || turn.hasPiped || hasGivenUp) continue
    const { cell, method, asker } = turn
    const handlers = [inMessage((cell.extra?.as ?? cell.address).id, method.name), ...earlier]
    handlers.splice(MAX_HANDLERS_IN_CYCLE_ERROR)
    if (isBlockingMailbox(turn) && cell.address.equals(origin.address)) {
      onCycleDetected(cell, victim, handlers)
      continue
    }
    if (deadlockProbeIdsByTurn.get(turn)?.has(id) === true) continue
    const queued = isBlockingMailbox(turn) ? queuedAsks(cell).filter(({ startedAt }) => startedAt <= until) : []
    const isAwaited = turn.fate === undefined && isOpenAskFromTurn(asker)
    if (isAwaited || queued.length > 0)
      deadlockProbeIdsByTurn.set(turn, (deadlockProbeIdsByTurn.get(turn) ?? new Set<string>()).add(id))
    if (isAwaited) forwardDeadlockProbe(core, asker, [origin, id, victim, handlers], steps)
    for (const ask of queued)
      forwardDeadlockProbe(
        core,
        ask,
        [origin, id, askWithShorterDeadline(victim, toQueuedAsk(cell, ask)), handlers],
        steps,
      )
  }
}
/** Passes a deadlock probe to the turn that has made `ask`. */
function forwardDeadlockProbe(core: TurnThread, ask: Asker, probe: DeadlockProbe, steps: DeadlockProbeStep[]): void {
  const { routes, platform, nodes, calls } = core as DeadlockProbingThread
  const { actor, turn } = ask.chain!
  const { thread, number } = ask.peekHandle?.() ?? {
    thread: ask instanceof CancellableAsk ? ask.thread : routes.threadIdOf(routes.of(actor)),
    number: -1,
  }
  const step: DeadlockProbeStep = [[refTo(actor), turn, number], probe]
  if (thread === platform.thread) steps.push(step)
  else if (supports(nodes.releaseOf(thread), 'cycleProbes')) calls.send(thread, 'probeCycle', step)
}

function onCycleDetected(origin: Cell, victim: QueuedAsk, handlers: string[]): void {
  const core = origin.core as DeadlockProbingThread
  const [{ number: thread }] = victim
  if (thread === core.platform.thread) breakCycle(core, victim, handlers)
  else core.calls.send(thread, 'breakCycle', [victim, handlers])
  // Search for deadlocks again, as this search has skipped any second one that shares a turn with the one found.
  scheduleCycleSearch(origin, CYCLE_SEARCH_INTERVAL_MS, -Infinity)
}
export function breakCycle(core: TurnThread, [, holder, waiter]: QueuedAsk, handlers: readonly string[]): void {
  const cell = cellOf(core, holder)
  if (cell === undefined) return
  const cycle = [...handlers, handlers.length < MAX_HANDLERS_IN_CYCLE_ERROR ? handlers[0] : '…'].join(' → ')
  const text = `these handlers wait for each other: ${cycle}; use tell for one of their asks, or let a handler interleave`
  for (const ask of queuedAsks(cell))
    if (waitingTurnIdOf(ask) === waiter) ask.fail(new AskCycle(text, { actor: cell.address.id, ran: 'no' }))
}

const cellOf = ({ directory, routes }: TurnThread, { address }: ActorRef): Cell | undefined =>
  directory.at(routes.of(address))
const refTo = (address: Address): ActorRef => new ActorRef(address, undefined)
const waitingTurnIdOf = ({ chain }: Asker): string => `${chain!.actor.id} ${chain!.turn}`
const isOpenAskFromTurn = (ask: Asker | undefined): ask is Asker => ask?.chain !== undefined && !ask.settled
/** True if a user's turn keeps its actor from taking other messages. Internal actors limit their own waits. */
const isBlockingMailbox = ({ cell, method }: Turn): boolean => !method.interleave && !managesOwnWork(cell)

/** Returns the unanswered asks in an actor's mailbox that were sent by the turns of actors. */
function queuedAsks({ mailbox }: Cell): Asker[] {
  const asks: Asker[] = []
  if (!mailbox?.asks) return asks
  mailbox.some((_, from, index) => {
    if (!(from instanceof Address) && isOpenAskFromTurn(from)) asks.push(from)
    return asks.length === mailbox.asks || index >= MAX_MESSAGES_IN_CYCLE_SEARCH
  })
  return asks
}
function toQueuedAsk({ core, address }: Cell, ask: Asker): QueuedAsk {
  const ms = Math.min(Math.round(ask.until - ask.startedAt), Number.MAX_SAFE_INTEGER)
  return [new ThreadNumber(core.platform.thread), refTo(address), waitingTurnIdOf(ask), ms]
}
function askWithShorterDeadline(one: QueuedAsk, other: QueuedAsk): QueuedAsk {
  const [[, , oneWaiter, oneMs], [, , otherWaiter, otherMs]] = [one, other]
  return oneMs < otherMs || (oneMs === otherMs && oneWaiter < otherWaiter) ? one : other
}
