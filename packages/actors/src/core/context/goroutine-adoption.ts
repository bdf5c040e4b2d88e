// After a move, `started` begins its goroutines again. One that equals an earlier goroutine adopts it: the new task
// stands for the earlier one, which goes on where it is.
//
// Invariants:
// - The two never run side by side, and Troupe does not interrupt the earlier one for the new one's sake.
// - If the earlier one ends by itself, that is the task's outcome. If it is stopped, cut or lost, the new one starts.
// - An adopted goroutine whose thread or code must go is asked to end: its signal aborts, but its waits go on.
import type { Address } from '../actors/address.ts'
import type { Chan } from '../channels/channel.ts'
import { flushSends } from '../channels/send-order.ts'
import { ActorStopped, type TroupeError } from '../errors.ts'
import { supports } from '../peers/release.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { askGoroutineToEnd, cutGoroutine, reportCut } from '../supervision/cuts.ts'
import { isAlive, requestStop } from '../supervision/lifecycle.ts'
import { DEFAULT_WORK_LIMIT_MS, SETTLE_POLL_MS } from '../supervision/settling.ts'
import { watchHookRun } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import { movedOnError } from '../turns/waits.ts'
import type { GoroutineRunner } from './goroutine-run.ts'
import { threadOf } from './thread.ts'

/** What the new goroutine wants: to stand for the earlier one, to run in its place, or only to learn its outcome. */
export type AdoptionWish = 'adopt' | 'replace' | 'await'
/** `superseded`: a later run of the hook has adopted it. `ended`: the new one must start. */
export type AdoptionAnswer = 'different' | 'superseded' | 'ended' | ['value', unknown] | ['error', TroupeError]

const IS_REPLACED = 'started() has begun it again, elsewhere or with newer code'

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
  const context = cell.context!
  const channels = channelIdsIn(cell, args)
  const isLatest = watchHookRun(cell)
  const isCurrent = (): boolean => isLatest() && isAlive(cell) && !isStopped() && !core.phase.isStopping
  let answer: AdoptionAnswer = 'superseded'
  if (address.home >= FIRST_REMOTE_THREAD && !supports(core.nodes.releaseOf(address.home), 'adoptedGoroutines')) {
    if (!core.peers.hasLost(address.home)) reportCut(cell, 'goroutine')
    answer = 'ended'
  }
  while (answer === 'superseded' && (isLatest() || isObserved())) {
    const asked = core.calls.adoptGoroutine(address, isLatest() ? wish : 'await', channels)
    answer = await Promise.race([asked, mailboxTaken.then(() => 'different' as const)])
  }
  // A `stopping` hook or a listener of `ctx.signal` may have told the earlier one to return, to make way for this one.
  const mayBeDismissed = cell.loaded!.behavior.stopping !== undefined || context.isSignalTaken
  if (typeof answer !== 'string' && !(mayBeDismissed && isCurrent())) {
    if (answer[0] === 'error') throw answer[1]
    return core.copyFor(answer[1], cell)
  }
  if (answer === 'different') earlier.giveBack()
  // The earlier one may run on an older node, or its start may still be on the way.
  if (answer === 'ended') core.stop(address, false).catch(() => {})
  while (cell.status === 'leaving') await core.sleep(SETTLE_POLL_MS)
  if (isCurrent()) return await begin()
  const cause = isStopped() ? undefined : movedOnError()
  throw new ActorStopped(`${address.id} was stopped`, { actor: address.id, method: 'body', ran: 'unknown', cause })
}

/** Numbers for the channels that have never left this thread, and so have no id of their own. */
const localNumbers = new WeakMap<Chan, number>()
let lastLocalNumber = 0

function channelIdsIn({ core }: Cell, args: readonly unknown[]): string[] {
  return describeArguments(core, args).channels.map(chan => {
    if (chan.key !== undefined) return chan.id
    if (!localNumbers.has(chan)) localNumbers.set(chan, ++lastLocalNumber)
    return `${chan.id} ${localNumbers.get(chan)}`
  })
}

// ── on the thread of the earlier goroutine ─────────────────────────────────────────────────────────────────────

/** Answers when the goroutine has ended. `channels`: the ids of those that the new one has. `from`: the actor's thread. */
export function answerAdoption(
  cell: Cell | undefined,
  wish: AdoptionWish,
  channels: readonly string[],
  from: number,
): AdoptionAnswer | Promise<AdoptionAnswer> {
  const runner = cell?.extra?.run as GoroutineRunner | undefined
  if (cell === undefined || runner === undefined) return 'ended'
  if (channels.length > 0 && channelIdsIn(cell, runner.args).join() !== channels.join()) return 'different'
  const { promise, resolve } = Promise.withResolvers<AdoptionAnswer>()
  const core = threadOf(cell)
  const answerAfterSends = async (): Promise<void> => {
    await flushSends(core.channels, cell)
    resolve('ended')
  }
  runner.ended.then(
    value => (runner.hasEndedByItself ? resolve(['value', value]) : answerAfterSends()),
    (error: TroupeError) => (runner.hasEndedByItself ? resolve(['error', error]) : answerAfterSends()),
  )
  if (wish === 'await') return promise
  // A call is repeated after the loss of any thread, and must not supersede itself.
  if (runner.successor?.thread !== from) runner.successor?.supersede()
  runner.successor = { thread: from, supersede: () => resolve('superseded') }
  if (wish === 'replace' || core.upgrades.replaces(cell.loaded!)) {
    askGoroutineToEnd(cell, IS_REPLACED)
    const cancel = core.later(DEFAULT_WORK_LIMIT_MS, () => {
      cutGoroutine(cell, IS_REPLACED)
      requestStop(cell, false)
    })
    runner.ended.then(cancel, cancel)
  }
  return promise
}
