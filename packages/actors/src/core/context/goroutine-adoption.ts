// After a move, `started` begins its goroutines again. One that equals an earlier goroutine adopts it: the new task
// stands for the earlier one, which goes on where it is.
//
// Invariants:
// - The two never run side by side, and Troupe does not interrupt the earlier one for the new one's sake.
// - If the earlier one ends by itself, that is the task's outcome. If it makes way, or is stopped, cut or lost, the new
//   one starts. The runs of a supervised goroutine (goroutine-supervisor.ts) follow each other by the same calls.
// - The new one also starts if the actor has code that may have told the earlier one to return, as 0.5.0 promises.
// - An adopted goroutine whose thread or code must go is asked to end: its signal aborts, but its waits go on.
import type { Address } from '../actors/address.ts'
import { defined, type Source, source } from '../behaviors/definition.ts'
import type { Chan } from '../channels/channel.ts'
import { flushSends } from '../channels/remote/send-order.ts'
import { ActorStopped, type TroupeError } from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { askGoroutineToEnd, cutGoroutine, overtimeMs } from '../supervision/cuts.ts'
import { isAlive, requestStop } from '../supervision/lifecycle.ts'
import { DEFAULT_WORK_LIMIT_MS } from '../supervision/settling.ts'
import { hookRunOf, startedGoroutines, watchHookRun } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import { movedOnError } from '../turns/cancellation/waits.ts'
import type { GoroutineRunner } from './goroutine-run.ts'
import { type ContextThread, threadOf } from './thread.ts'
import { statusChange } from '../turns/status.ts'
import { hasCode } from '../turns/legacy/rules.ts'

/** What the new goroutine wants: to stand for the earlier one, to run in its place, or only to learn its outcome. */
export type AdoptionWish = 'adopt' | 'replace' | 'await'
/** `superseded`: a later run of the hook has adopted it. `ended`: the new one must start. */
export type AdoptionAnswer = 'different' | 'superseded' | 'ended' | ['value', unknown] | ['error', TroupeError]

const IS_REPLACED = 'started() has begun it again, elsewhere or with newer code'
const HAS_ENDED =
  'has ended after a move, and starts again, as a stopping hook or an abort listener may have told it to end. If so, call task.stop() there. If its job must run only once, give it a localName in the options of ctx.go'

const innermostOf = (from: Source): Source => ('inner' in from ? innermostOf(from.inner) : from)

// ── on the thread of the actor ─────────────────────────────────────────────────────────────────────────────────

export interface Adoption {
  readonly earlier: { readonly address: Address; readonly giveBack: () => void }
  readonly args: readonly unknown[]
  readonly wish: AdoptionWish
  /** True once the program has read the task's `done`, or has called its `stop`. */
  readonly isObserved: () => boolean
  readonly isStopped: () => boolean
  /** Resolves when the program takes the task's mailbox, which the earlier goroutine does not read. */
  readonly mailboxTaken: Promise<void>
  /** Starts the new goroutine, and settles with its outcome. */
  readonly begin: () => Promise<unknown>
}

/** Settles with the outcome of the earlier goroutine, or of the new one. */
export async function adopt(cell: Cell, adoption: Adoption): Promise<unknown> {
  const { earlier, args, wish, isObserved, isStopped, mailboxTaken, begin } = adoption
  const core = threadOf(cell)
  const { address } = earlier
  const channels = channelIdsIn(cell, args)
  const isLatest = watchHookRun(cell)
  const isCurrent = (): boolean => isLatest() && isAlive(cell) && !isStopped() && !core.phase.isStopping
  let answer: AdoptionAnswer = 'superseded'
  while (answer === 'superseded' && (isLatest() || isObserved())) {
    const asked = core.calls.adoptGoroutine(address, isLatest() ? wish : 'await', channels)
    answer = await Promise.race([asked, mailboxTaken.then(() => 'different' as const)])
  }
  // A `stopping` hook or an abort listener may have ended it by means that Troupe cannot see, such as a module variable.
  const behavior = innermostOf(cell.loaded!.behavior[source])
  const mayBeDismissed = isCurrent() && (hasCode(defined(behavior)?.stopping) || hookRunOf(cell).usesSignal === true)
  if (typeof answer !== 'string' && mayBeDismissed)
    core.stateChecks.warnOnce(cell, `the goroutine '${address.protocol.name}' of '${behavior.name}' ${HAS_ENDED}`)
  if (typeof answer !== 'string' && !mayBeDismissed) {
    if (answer[0] === 'error') throw answer[1]
    return core.copyFor(answer[1], cell)
  }
  if (answer === 'different') earlier.giveBack()
  // The start of the earlier one may still be on the way.
  if (answer === 'ended') core.stop(address, false).catch(() => {})
  while (cell.status === 'leaving') await statusChange(cell)
  if (isCurrent()) return await begin()
  const cause = isStopped() ? undefined : movedOnError()
  throw new ActorStopped(`${address.id} was stopped`, { actor: address.id, method: 'body', ran: 'unknown', cause })
}

/**
 * Called when an actor that is not running sends on a channel or closes it. Before a move, that is how a `stopping`
 * hook or an abort listener tells a goroutine to return, which then has not completed its work.
 */
export function dismissReaders(cell: Cell, chan: Chan): void {
  if ((cell.extra?.origins ?? cell.extra?.supervisor) === undefined) return
  if (cell.status !== 'leaving' && cell.turn?.method.name !== 'stopping') return
  for (const goroutine of startedGoroutines(cell)) threadOf(cell).calls.markUnfinished(goroutine, channelIdOf(chan))
}

/** Numbers for the channels that have never left this thread, and so have no id of their own. */
const localNumbers = new WeakMap<Chan, number>()
let lastLocalNumber = 0

function channelIdsIn({ core }: Cell, args: readonly unknown[]): string[] {
  return describeArguments(core, args).channels.map(channelIdOf)
}
function channelIdOf(chan: Chan): string {
  if (chan.key !== undefined) return chan.id
  if (!localNumbers.has(chan)) localNumbers.set(chan, ++lastLocalNumber)
  return `${chan.id} ${localNumbers.get(chan)}`
}

// ── on the thread of the earlier goroutine ─────────────────────────────────────────────────────────────────────

/** Answers when the goroutine has ended. `channels`: the ids of those that the new one has. `from`: the actor's thread. */
export function answerAdoption(
  core: ContextThread,
  address: Address,
  wish: AdoptionWish,
  channels: readonly string[],
  from: number,
): AdoptionAnswer | Promise<AdoptionAnswer> {
  const cell = core.directory.at(core.routes.of(address))
  const runner = cell?.extra?.run as GoroutineRunner | undefined
  if (cell === undefined || runner === undefined) return core.spawning.unreportedEnds.get(address.id) ?? 'ended'
  if (channels.length > 0 && channelIdsIn(cell, runner.args).join() !== channels.join()) return 'different'
  const { promise, resolve } = Promise.withResolvers<AdoptionAnswer>()
  void endOf(runner).then(resolve)
  if (wish === 'await') return promise
  // A call is repeated after the loss of any thread, and must not supersede itself.
  if (runner.successor?.thread !== from) runner.successor?.supersede()
  runner.successor = { thread: from, supersede: () => resolve('superseded') }
  if (runner.supervised !== undefined) askGoroutineToEnd(cell, 'its actor has moved, or has newer code')
  if (wish === 'replace' || core.upgrades.replaces(cell.loaded!)) endInTime(runner)
  return promise
}
function endInTime({ cell, ended, needsOvertime }: GoroutineRunner): void {
  askGoroutineToEnd(cell, IS_REPLACED)
  const cancels = [
    cell.core.later(DEFAULT_WORK_LIMIT_MS, () => askGoroutineToEnd(cell, IS_REPLACED, true)),
    cell.core.later(DEFAULT_WORK_LIMIT_MS + (needsOvertime ? overtimeMs(Infinity) : 0), () => {
      cutGoroutine(cell, IS_REPLACED)
      requestStop(cell, false)
    }),
  ]
  void Promise.allSettled([ended]).then(() => cancels.forEach(cancel => cancel()))
}

/** Resolves when the goroutine has ended. If another must go on with its work, its sends have arrived by then. */
export async function endOf(runner: GoroutineRunner): Promise<AdoptionAnswer> {
  const [end] = await Promise.allSettled([runner.ended])
  await runner.judgeTasks()
  if (runner.hasEndedByItself)
    return end.status === 'fulfilled' ? ['value', end.value] : ['error', end.reason as TroupeError]
  await flushSends(threadOf(runner.cell).channels, runner.cell)
  return 'ended'
}

/** Resolves when a goroutine has ended: with false if it has ended by itself, and with true if not or if that is unknown. */
export async function makesWay(core: ContextThread, goroutine: Address): Promise<boolean> {
  return typeof (await core.calls.adoptGoroutine(goroutine, 'await', []).catch(() => 'ended')) === 'string'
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
