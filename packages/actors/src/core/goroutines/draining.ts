// A request to end must not strand the values that are under way inside a goroutine's own pipeline. So a receive whose
// signal that request has aborted goes on, and throws only when the stages before it have ended and it has their values.
//
// Invariants:
// - It takes nothing from a channel that outlasts the run: one from its arguments, or one that other code can send on.
// - A producer is asked to end, and limits itself (producer.ts). Here, only a shield is awaited without limit,
//   and a member of `goAll` that has input left. A stage that has read its signal gets the time to finish its job.
// - Stages that feed themselves never run dry, so they give up.
// - The thread that has made a channel decides whether it is still fed. A stage on another thread asks the thread that
//   has started it (remote-stages.ts).
import { backoffMs } from '../../client/backoff.ts'
import type { Address } from '../actors/address.ts'
import { isCausedBy, WorkCut } from '../errors.ts'
import type { Cell } from '../turns/cell.ts'
import type { Chan } from '../channels/channel.ts'
import { CAN_RECEIVE } from '../channels/way.ts'
import { type Cases, ChannelCase, TimeCase } from '../channels/select/cases.ts'
import type { RemoteStages } from './remote-stages.ts'
import type { GoroutineRunner } from './runner.ts'
import { threadOf } from './thread.ts'

/** How long a pipeline stage that ignores a request to end may run outside `ctx.shield`, while the next stage waits. */
const PIPELINE_STAGE_STOP_TIMEOUT_MS = 2_000
/**
 * How long the first stage of a pipeline may take to finish its current job. Less than a shutdown's default deadline.
 */
export const PIPELINE_SOURCE_STOP_TIMEOUT_MS = 20_000
const MAX_POLL_MS = 64
/** No name that a program gives its cases. */
const POLL = '\0poll'

export type InputState = 'unknown' | 'outside' | 'ended' | 'fed' | 'last try'
export interface SignalledReceive {
  readonly chan: Chan
  readonly signal: AbortSignal
}

interface Draining {
  readonly since: number
  /** When the goroutine has last waited to receive, and from which channels. */
  readonly receivedAt: number
  readonly inputs: Chan[]
  /** By channel: how many values it has tried to take while no stage fed that. A stage that ignores its signal never runs dry. */
  readonly lastTries: Map<Chan, number>
  /** All channels that it has drained, with whether it has then given each to a new goroutine, as with a semaphore. */
  readonly isFedBack: Map<Chan, boolean>
}
const drainings = new WeakMap<Address, Draining>()

/** How many prefetched values aborted loops may have returned to a channel, beyond its capacity. */
const returned = new WeakMap<Chan, number>()
export const onPrefetchedValuesPutBack = (chan: Chan, count: number): void =>
  void returned.set(chan, (returned.get(chan) ?? 0) + count)
/** Returns that count and forgets it, as it goes to the thread that has made the channel. */
export function takeReturned(chan: Chan): number {
  const count = returned.get(chan) ?? 0
  returned.delete(chan)
  return count
}

interface StartedSender {
  readonly isMember: boolean
  /** Finds the channels among its arguments on which it can receive. */
  inputs(): Chan[]
}
const startedSenders = new WeakMap<Address, StartedSender & { readonly starter: Cell }>()

/** Notes that `starter` has started a goroutine that can send on the channel. */
export function noteNewSender(starter: Cell | undefined, chan: Chan, address: Address, sender: StartedSender): void {
  if (starter?.extra?.run === undefined) return
  startedSenders.set(address, { ...sender, starter })
  const isFedBack = drainings.get(starter.address)?.isFedBack
  if (isFedBack?.has(chan) === true) isFedBack.set(chan, true)
}

/** True if the channel may connect the stages of the reader's run, which may have made it on another thread. */
export function isPossiblePipelineChannel(chan: Chan, reader: Cell | undefined): boolean {
  const run = reader?.extra?.run
  return run !== undefined && (run.remoteStart !== undefined || isKnownHere(chan, reader!))
}
/** True if `produce` has made the channel, or the reader's run on this thread. */
function isKnownHere({ stream, creator }: Chan, reader: Cell): boolean {
  const maker = creator?.present as Cell | undefined
  const rootOf = (cell: Cell): Address => cell.extra?.run?.remoteStart ?? runOf(cell).address
  return stream?.isProduced === true || (maker !== undefined && rootOf(maker) === rootOf(reader))
}
/** Returns the outermost goroutine above this one, as far as they are on its thread. */
export function runOf(cell: Cell): Cell {
  const parent = cell.parent?.present as Cell | undefined
  return cell.extra?.run !== undefined && parent?.extra?.run !== undefined ? runOf(parent) : cell
}

const receivesFromStage = (one: Cases[string]): one is ChannelCase =>
  one instanceof ChannelCase && !one.sends && isPossiblePipelineChannel(one.chan, one.owner)

/** Records that a producer goroutine receives with an AbortSignal, and so can end by itself when asked to. */
export function noteSignalledReceive(chan: Chan, owner: Cell | undefined, signal: AbortSignal): void {
  const producer = (owner?.extra?.run as GoroutineRunner | undefined)?.producer
  if (producer !== undefined) producer.signalledReceive = { chan, signal }
}
/** Does the same for a select. Returns a case that may have to be drained, if it has one. */
export function noteSignalledSelect(cases: Cases, signal: AbortSignal): ChannelCase | undefined {
  const all = Object.values(cases)
  const stage = all.find(receivesFromStage)
  const input = stage ?? all.find((one): one is ChannelCase => one instanceof ChannelCase && !one.sends)
  if (input !== undefined) noteSignalledReceive(input.chan, input.owner, signal)
  return stage
}

export const isAbortedByRequest = (signal: AbortSignal): boolean => signal.aborted && isCausedBy(signal.reason, WorkCut)
export const isAbortedToEndGoroutine = (signal: AbortSignal, owner: Cell | undefined): boolean =>
  owner?.extra?.run?.isAskedToEnd === true && isAbortedByRequest(signal)

/** Resolves like `select` with the next value of the earlier stages, or with undefined once they have none left. */
export async function drain(
  cases: Cases,
  owner: Cell,
  select: (cases: Cases) => Promise<object>,
): Promise<object | undefined> {
  const open = new Map(
    Object.entries(cases).filter((entry): entry is [string, ChannelCase] => receivesFromStage(entry[1])),
  )
  let failure: Error | undefined
  for (let polls = 0; open.size > 0; polls++) {
    const inputs = Array.from(open.values(), ({ chan }) => chan)
    const confirmed = inputStates(owner.address, owner, inputs).then(states =>
      Promise.all(inputs.map((chan, index) => confirm(states[index]!, chan))),
    )
    const known = await owner.core.noted(confirmed, 'the stages before it')
    const states = Map.groupBy(open, (_, index) => known[index]!)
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

/** A select does not wait for a home that was empty when it last reported, so the last try asks that home first. */
async function confirm(state: InputState, { remote }: Chan): Promise<InputState> {
  if (state !== 'last try' || remote === undefined) return state
  const flags = await new Promise<number>(resolve => remote.ensureReadiness().afterAnswer(resolve, true))
  return (flags & CAN_RECEIVE) === 0 ? state : 'fed'
}

/** Notes that `reader` drains these channels, and finds their states. `local` is that goroutine, or its starter on this thread. */
export async function inputStates(reader: Address, local: Cell, inputs: readonly Chan[]): Promise<InputState[]> {
  const now = local.core.platform.now()
  const [known, others] = [
    inputs.filter(chan => isKnownHere(chan, local)),
    inputs.filter(chan => !isKnownHere(chan, local)),
  ]
  const earlier = drainings.get(reader) ?? { since: now, lastTries: new Map(), isFedBack: new Map() }
  const draining = { ...earlier, receivedAt: now, inputs: known }
  drainings.set(reader, draining)
  for (const chan of known) if (!draining.isFedBack.has(chan)) draining.isFedBack.set(chan, false)
  const [remoteStages, { remoteStart }] = [threadOf(local).goroutines.remoteStages, local.extra!.run!]
  const states = Promise.all(known.map(chan => stateOf(chan, reader, draining, remoteStages)))
  const answers = remoteStart && others.length > 0 ? await remoteStages.inputStates(remoteStart, others) : []
  const own = await states
  return inputs.map(chan => own[known.indexOf(chan)] ?? answers[others.indexOf(chan)] ?? 'outside')
}

async function stateOf(
  chan: Chan,
  reader: Address,
  draining: Draining,
  remoteStages: RemoteStages,
): Promise<InputState> {
  const { stream } = chan
  if (stream?.isProduced === true) {
    if (stream.status.version === 0 && !chan.closed && !chan.broken) return 'unknown' // the home's first status is on its way
    if (!stream.isPrivate) return 'outside'
    stream.askToEnd()
    return hasEnded(chan) ? 'ended' : 'fed'
  }
  const { lastTries, since, isFedBack } = draining
  const isLate = chan.core.platform.now() >= since + PIPELINE_STAGE_STOP_TIMEOUT_MS
  if (isFedBack.values().every(Boolean) || (isLate && !hasEnded(chan) && isFedBy(chan, reader))) return 'outside'
  const tries = lastTries.get(chan) ?? 0
  lastTries.set(chan, tries)
  if (hasEnded(chan)) return 'ended'
  const seen = new Set([reader])
  if (isFed(chan, since, seen)) return 'fed'
  const remote = [...seen].filter(stage => stage !== reader && stage.present === undefined)
  if ((await Promise.all(remote.map(stage => remoteStages.isAtWork(stage)))).includes(true)) return 'fed'
  lastTries.set(chan, tries + 1)
  return tries <= chan.capacity + (returned.get(chan) ?? 0) ? 'last try' : 'outside'
}

/** True if `sender` can send on the channel, or on one that a draining stage passes on to it. */
function isFedBy(chan: Chan, sender: Address, seen = new Set<Chan>()): boolean {
  seen.add(chan)
  return [...(chan.feeders ?? [])].some(feeder => {
    const { isFedBack, inputs = [] } = drainings.get(feeder) ?? {}
    if (isFedBack?.has(chan) === true) return false
    return feeder === sender || inputs.some(input => !seen.has(input) && isFedBy(input, sender, seen))
  })
}

const isInShield = ({ present }: Address): boolean => (present as Cell | undefined)?.turn?.shields?.isOpen === true
const isStageFinishingJob = (stage: Address): boolean =>
  !drainings.has(stage) && ((stage.present as Cell | undefined)?.extra?.run as GoroutineRunner)?.isStageFinishingJob

/** True if another goroutine may still send. Each has the whole channel, so one that drains it counts as no sender. */
function isFed(chan: Chan, since: number, seen: Set<Address>): boolean {
  if (chan.stream?.isProduced === true) return !chan.closed
  const { creator, hasUntrackedSender } = chan
  if (creator && !seen.has(creator) && (isInShield(creator) || (hasUntrackedSender && isStageFinishingJob(creator))))
    return true
  return [...(chan.feeders ?? [])].some(feeder => {
    if (seen.has(feeder) || drainings.get(feeder)?.lastTries.has(chan)) return false
    return isAtWork(feeder, chan.core.platform.now(), since, seen) || hasInputLeft(feeder, chan, since, seen)
  })
}
/** True if a member of `goAll` reads without its signal from an earlier stage that has closed its channel, or still sends. */
function hasInputLeft(stage: Address, output: Chan, since: number, seen: Set<Address>): boolean {
  const sender = startedSenders.get(stage)
  if (sender?.isMember !== true || drainings.has(stage)) return false
  // A member with goroutines of its own may be waiting for the reader.
  if ((stage.present as Cell | undefined)?.extra?.run?.awaitsGoroutines) return false
  const inputs = sender.inputs().filter(input => input !== output && isKnownHere(input, sender.starter))
  return inputs.some(input => input.closed || (input.stream?.isProduced !== true && isFed(input, since, seen)))
}
/** True if the stage may still send, as far as this thread knows. One that does not drain has its time from `since`. */
export function isAtWork(stage: Address, now: number, since = -Infinity, seen = new Set<Address>()): boolean {
  if (seen.has(stage)) return false
  seen.add(stage)
  const { receivedAt = since, inputs = [] } = drainings.get(stage) ?? {}
  if (isInShield(stage) || isStageFinishingJob(stage)) return true
  return now < receivedAt + PIPELINE_STAGE_STOP_TIMEOUT_MS || inputs.some(input => isFed(input, since, seen))
}
