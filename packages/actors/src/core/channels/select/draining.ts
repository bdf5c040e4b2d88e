// A request to end must not strand the values that are under way inside a goroutine's own pipeline. So a receive whose
// signal that request has aborted goes on, and throws only when the stages before it have ended and it has their values.
//
// Invariants:
// - It takes nothing from a channel that outlasts the run: one from its arguments, or one that other code can send on.
// - A producer is asked to end, and limits itself (core/context/producer.ts). Here, only a shield is awaited without limit.
// - Stages that feed themselves never run dry, so they give up.
import { backoffMs } from '../../../client/backoff.ts'
import { isCausedBy, WorkCut } from '../../errors.ts'
import type { Cell } from '../../turns/cell.ts'
import type { Chan } from '../channel.ts'
import { type Cases, ChannelCase, TimeCase } from './cases.ts'

/** How long a stage that has been asked to end may go on outside shields, while the next stage waits for it. */
export const STAGE_LIMIT_MS = 2_000
const MAX_POLL_MS = 64
/** No name that a program gives its cases. */
const POLL = '\0poll'

interface Draining {
  readonly since: number
  /** When the goroutine has last begun to receive, and from which channels. */
  readonly receivedAt: number
  readonly inputs: Chan[]
  /** By channel: how many more values it takes once no stage feeds that. A stage that ignores its signal never runs dry. */
  readonly allowances: Map<Chan, number>
  /** All channels that it has drained, with whether it has then given each to a new goroutine, as with a semaphore. */
  readonly isFedBack: Map<Chan, boolean>
}
const drainings = new WeakMap<Cell, Draining>()

/** Notes that `starter` has started a goroutine that can send on the channel. */
export function noteNewSender(starter: Cell | undefined, chan: Chan): void {
  const isFedBack = starter && drainings.get(starter)?.isFedBack
  if (isFedBack?.has(chan) === true) isFedBack.set(chan, true)
}

/** True if the channel may connect the stages of the reader's run: `produce` has made it, or that run on this thread. */
export function mayConnectStages({ stream, creator }: Chan, reader: Cell | undefined): boolean {
  if (reader?.extra?.run === undefined) return false
  const maker = creator?.present as Cell | undefined
  return stream?.isProduced === true || (maker !== undefined && runOf(maker) === runOf(reader))
}
/** Returns the outermost goroutine above this one, as far as they are on its thread. */
export function runOf(cell: Cell): Cell {
  const parent = cell.parent?.present as Cell | undefined
  return cell.extra?.run !== undefined && parent?.extra?.run !== undefined ? runOf(parent) : cell
}

export const receivesFromStage = (one: Cases[string]): one is ChannelCase =>
  one instanceof ChannelCase && !one.sends && mayConnectStages(one.chan, one.owner)

export const isEndRequest = (signal: AbortSignal, owner: Cell | undefined): boolean =>
  signal.aborted && owner?.extra?.run?.isAskedToEnd === true && isCausedBy(signal.reason, WorkCut)

/** Resolves like `select` with the next value of the earlier stages, or with undefined once they have none left. */
export async function drain(
  cases: Cases,
  owner: Cell,
  select: (cases: Cases) => Promise<object>,
): Promise<object | undefined> {
  const open = new Map(
    Object.entries(cases).filter((entry): entry is [string, ChannelCase] => receivesFromStage(entry[1])),
  )
  const now = owner.core.platform.now()
  const earlier = drainings.get(owner) ?? { since: now, allowances: new Map(), isFedBack: new Map() }
  const inputs = [...open.values()].map(({ chan }) => chan)
  const draining = { ...earlier, receivedAt: now, inputs }
  drainings.set(owner, draining)
  for (const chan of inputs) if (!draining.isFedBack.has(chan)) draining.isFedBack.set(chan, false)
  let failure: Error | undefined
  for (let polls = 0; open.size > 0; polls++) {
    const states = Map.groupBy(open, ([, { chan }]) => stateOf(chan, owner, draining))
    // A select that rejects does not say for which case, so a channel that has ended is read alone.
    const ended = states.get('ended')?.slice(0, 1)
    const awaited = ended ?? [...(states.get('fed') ?? []), ...(states.get('last try') ?? [])]
    const poll = ended ? null : new TimeCase(backoffMs(1, states.has('last try') ? 0 : polls, MAX_POLL_MS))
    for (const [name, { chan }] of states.get('outside') ?? []) {
      open.delete(name)
      if (chan.stream?.isProduced && !chan.stream.status.isKept) failure ??= new WorkCut(`${chan.id} was left unread`)
    }
    try {
      const got = (await select({ ...Object.fromEntries(awaited), [POLL]: poll })) as { case: string; done?: true }
      if (got.case !== POLL && got.done !== true) return got
      for (const [name] of got.case === POLL ? (states.get('last try') ?? []) : [[got.case]]) open.delete(name)
    } catch (error) {
      if (!awaited.some(([, { chan }]) => hasEnded(chan))) throw error
      if (ended && open.delete(ended[0]![0])) failure ??= error as Error
    }
  }
  // The readers of a producer must not take half of its input for all of it.
  if (failure !== undefined && owner.extra!.run!.output !== undefined) throw failure
  return undefined
}

const hasEnded = ({ closed, stream }: Chan): boolean => closed || stream?.status.failure !== undefined

function stateOf(chan: Chan, owner: Cell, draining: Draining): 'unknown' | 'outside' | 'ended' | 'fed' | 'last try' {
  const { stream } = chan
  if (stream?.isProduced === true) {
    if (stream.status.version === 0 && !chan.closed && !chan.broken) return 'unknown' // the home's first status is on its way
    if (!stream.isPrivate) return 'outside'
    stream.askToEnd(true)
    return hasEnded(chan) ? 'ended' : 'fed'
  }
  const { allowances, since, isFedBack } = draining
  const isLate = chan.core.platform.now() >= since + STAGE_LIMIT_MS
  if (isFedBack.values().every(Boolean) || (isLate && !hasEnded(chan) && isFedBy(chan, owner))) return 'outside'
  const allowance = allowances.get(chan) ?? chan.capacity + 1
  const isLast = !hasEnded(chan) && !isFed(chan, since, new Set([owner]))
  allowances.set(chan, isLast ? allowance - 1 : allowance)
  return hasEnded(chan) ? 'ended' : !isLast ? 'fed' : allowance > 0 ? 'last try' : 'outside'
}

/** True if `sender` can send on the channel, or on one that a draining stage passes on to it. */
function isFedBy(chan: Chan, sender: Cell, seen = new Set<Chan>()): boolean {
  seen.add(chan)
  return [...(chan.feeders ?? [])].some(({ present }) => {
    const { isFedBack, inputs = [] } = (present && drainings.get(present as Cell)) ?? {}
    if (isFedBack?.has(chan) === true) return false
    return present === sender || inputs.some(input => !seen.has(input) && isFedBy(input, sender, seen))
  })
}

/** True if another goroutine may still send. Each has the whole channel, so one that drains it counts as no sender. */
function isFed(chan: Chan, since: number, seen: Set<Cell>): boolean {
  if (chan.stream?.isProduced === true) return !chan.closed
  const isInShield = (cell: Cell | undefined): boolean => cell?.turn?.shields?.isOpen === true
  const isInTime = (from: number): boolean => chan.core.platform.now() < from + STAGE_LIMIT_MS
  const creator = chan.creator?.present as Cell | undefined
  if (isInShield(creator) && !seen.has(creator!)) return true
  return [...(chan.feeders ?? [])].some(({ present }) => {
    const cell = present as Cell | undefined
    if (cell === undefined) return isInTime(since)
    const { allowances, receivedAt = since, inputs = [] } = drainings.get(cell) ?? {}
    if (seen.has(cell) || allowances?.has(chan) === true) return false
    seen.add(cell)
    return isInShield(cell) || isInTime(receivedAt) || inputs.some(input => isFed(input, since, seen))
  })
}
