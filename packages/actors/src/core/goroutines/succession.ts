// The runs of a supervised goroutine (supervisor.ts) follow each other by these calls.
//
// Invariants:
// - Two runs never overlap. If the earlier one ends by itself, that is the outcome. Otherwise the next one starts.
// - A run whose actor, thread or code has gone is asked to end: its signal aborts, but its waits go on.
import type { Address } from '../actors/address.ts'
import type { Chan } from '../channels/channel.ts'
import { flushSends } from '../channels/remote/send-order.ts'
import type { TroupeError } from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { askGoroutineToEnd, cutGoroutine, overtimeMs } from '../supervision/cuts.ts'
import { requestStop } from '../supervision/stop.ts'
import { DEFAULT_WORK_LIMIT_MS } from '../supervision/settling.ts'
import { startedGoroutines } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import type { GoroutineRunner } from './runner.ts'
import { type GoroutineThread, threadOf } from './thread.ts'

/**
 * What the caller wants of a goroutine, in the words of the wire. `await`: only its outcome. `adopt`: that it ends, as its
 * actor now runs on the caller's thread. `replace`: that it ends in time, or else is cut.
 */
export type GoroutineEndRequest = 'adopt' | 'replace' | 'await'
/** How a goroutine's run has ended. `superseded`: its actor moved again. `ended`: unfinished, so it must run again. */
export type GoroutineRunOutcome = 'superseded' | 'ended' | ['value', unknown] | ['error', TroupeError]

const GOROUTINE_REPLACED_REASON = 'its work goes on elsewhere, or with newer code'

/**
 * Called when an actor that is not running sends on a channel or closes it. Before a move, that is how a `stopping`
 * hook or an abort listener tells a goroutine to return, which then has not completed its work.
 */
export function markChannelReadersUnfinished(cell: Cell, chan: Chan): void {
  if ((cell.extra?.origins ?? cell.extra?.supervisor) === undefined) return
  if (cell.status !== 'leaving' && cell.turn?.method.name !== 'stopping') return
  for (const goroutine of startedGoroutines(cell)) threadOf(cell).calls.markUnfinished(goroutine, channelIdOf(chan))
}

/** Numbers for the channels that have never left this thread, and so have no id of their own. */
const localChannelNumbers = new WeakMap<Chan, number>()
let lastLocalChannelNumber = 0

function channelIdOf(chan: Chan): string {
  if (chan.key !== undefined) return chan.id
  if (!localChannelNumbers.has(chan)) localChannelNumbers.set(chan, ++lastLocalChannelNumber)
  return `${chan.id} ${localChannelNumbers.get(chan)}`
}

// ── on the goroutine's own thread ──────────────────────────────────────────────────────────────────────────────

/** Resolves with the goroutine's outcome once it has ended. `from` is the thread of the actor that supervises it. */
export function handleGoroutineEndRequest(
  core: GoroutineThread,
  address: Address,
  wish: GoroutineEndRequest,
  from: number,
): GoroutineRunOutcome | Promise<GoroutineRunOutcome> {
  const cell = core.directory.at(core.routes.of(address))
  const runner = cell?.extra?.run as GoroutineRunner | undefined
  if (cell === undefined || runner === undefined)
    return core.goroutines.unreportedRunOutcomes.get(address.id) ?? 'ended'
  const { promise, resolve } = Promise.withResolvers<GoroutineRunOutcome>()
  void awaitGoroutineOutcome(runner).then(resolve)
  if (wish === 'await') return promise
  // An end request is resent after any thread loss, so only one from a different thread replaces the previous request.
  if (runner.successor?.thread !== from) runner.successor?.supersede()
  runner.successor = { thread: from, supersede: () => resolve('superseded') }
  if (runner.supervised !== undefined) askGoroutineToEnd(cell, 'its actor has moved, or has newer code')
  if (wish === 'replace' || core.upgrades.replaces(cell.loaded!)) endGoroutineByDeadline(runner)
  return promise
}
function endGoroutineByDeadline({ cell, ended, needsOvertime }: GoroutineRunner): void {
  askGoroutineToEnd(cell, GOROUTINE_REPLACED_REASON)
  const cancels = [
    cell.core.later(DEFAULT_WORK_LIMIT_MS, () => askGoroutineToEnd(cell, GOROUTINE_REPLACED_REASON, true)),
    cell.core.later(DEFAULT_WORK_LIMIT_MS + (needsOvertime ? overtimeMs(Infinity) : 0), () => {
      cutGoroutine(cell, GOROUTINE_REPLACED_REASON)
      requestStop(cell, false)
    }),
  ]
  void Promise.allSettled([ended]).then(() => cancels.forEach(cancel => cancel()))
}

/** Resolves with a goroutine's outcome. If another run must continue its work, its sends have arrived by then. */
export async function awaitGoroutineOutcome(runner: GoroutineRunner): Promise<GoroutineRunOutcome> {
  const [end] = await Promise.allSettled([runner.ended])
  if (runner.hasEndedByItself)
    return end.status === 'fulfilled' ? ['value', end.value] : ['error', end.reason as TroupeError]
  await flushSends(threadOf(runner.cell).channels, runner.cell)
  return 'ended'
}

/**
 * Notes that a goroutine's return will not complete its work, nor that of the goroutines above it. Unless `channel` is
 * empty, this holds only for a goroutine that can receive from that channel.
 */
export function markUnfinished(cell: Cell | undefined, channel = ''): void {
  const runner = cell?.extra?.run as GoroutineRunner | undefined
  if (cell === undefined || runner === undefined) return
  if (channel !== '' && !describeArguments(cell.core, runner.args).inputs.map(channelIdOf).includes(channel)) return
  runner.apply({ type: 'dismiss' })
}
