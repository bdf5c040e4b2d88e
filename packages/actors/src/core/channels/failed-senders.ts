// No reader waits for a sender that has failed: once no goroutine that was given a channel's sender is left, and one of
// them has thrown, a receive that would wait gets that error.
//
// Each thread lists the goroutines that run on it, or that it has started elsewhere. Nothing is sent until one of them
// throws. The home then asks all its peers for their lists, and asks again whenever a listed goroutine ends.
//
// Invariants:
// - The failure closes nothing. Other code may still send or close, and a new goroutine may take over.
// - A thread answers behind its values, so the error follows them.
import type { PackedError } from '../errors.ts'
import type { ChannelKey } from '../frames/channel-frame.ts'
import { supports } from '../peers/release.ts'
import type { Cell } from '../turns/cell.ts'
import type { Chan } from './channel.ts'
import type { Channels } from './channels.ts'
import type { Home } from './home.ts'
import { keyToWire } from './moves/lookup.ts'

/** How long after a sender throws the channel stays usable, so that a callback can close it or start another sender. */
const SENDER_FAILURE_GRACE_MS = 20

export interface SenderFailure {
  readonly error: PackedError
  /** After a sender threw. `pending`: others may be left. `final`: receivers fail. `replaced`: a new one began. */
  readonly phase: 'pending' | 'final' | 'replaced'
  /** True if the failed goroutine held both ends of the channel and never sent, so it may have been only a reader. */
  readonly mayBeReader: boolean
}
export type SenderEvent = Omit<SenderFailure, 'phase'> | 'started' | 'sent' | 'ended' | 'none left' | 'was a reader'

export function nextSenderFailure(failure: SenderFailure | undefined, event: SenderEvent): SenderFailure | undefined {
  if (typeof event === 'object') {
    const keepsFirst = failure !== undefined && failure.phase !== 'replaced' && !failure.mayBeReader
    return keepsFirst ? failure : { ...event, phase: 'pending' }
  }
  if (failure === undefined || event === 'ended') return failure
  if (event === 'started' || event === 'none left')
    return { ...failure, phase: event === 'started' ? 'replaced' : 'final' }
  return event === 'sent' && failure.phase === 'pending' ? failure : undefined
}
/** Reports a change among a channel's senders to its owning thread. Before any sender fails, only a throw counts. */
function reportSenderEvent(chan: Chan, senderEvent: SenderEvent): void {
  const { core, proxy, stream } = chan
  if (typeof senderEvent === 'string' && stream?.status.senderFailure === undefined) return
  if (chan.closed || stream?.isProduced === true || core.channels.closed !== undefined) return
  if (proxy === undefined || supports(core.nodes.releaseOf(proxy.entry.homeThread), 'failedSenders'))
    chan.ensureStream().report({ senderEvent })
}
export function reportFailedSender(chan: Chan, error: unknown, mayBeReader = false): void {
  if (!chan.closed) reportSenderEvent(chan, { error: chan.ensureStream().packed(error), mayBeReader })
}

// ── one thread's goroutines ────────────────────────────────────────────────────────────────────────────────────

/** The channels on which a goroutine can send through its arguments, each with whether it could also receive. */
export type SendableChannels = Map<Chan, boolean>

export interface GoroutineSender {
  /**
   * How the goroutine uses the channel. `undecided`: it has both ends, and has used neither. Receiving makes it a
   * reader.
   */
  role: 'undecided' | 'sender' | 'reader'
  /** Whether the sending goroutine runs on this thread or another. `supervised`: a named one, across restarts. */
  readonly kind: 'here' | 'elsewhere' | 'supervised'
  /** Returns the goroutine's id, or '' if it has none yet. */
  readonly id: () => string
}

/** Registers a goroutine under `key` as a sender of its channels. Returns the function to call when it has ended. */
export function registerGoroutineSender(
  channels: SendableChannels,
  key: object,
  kind: GoroutineSender['kind'],
  id: GoroutineSender['id'] = () => '',
): () => void {
  for (const [chan, isWhole] of channels)
    (chan.goroutineSenders ??= new Map()).set(key, { role: isWhole ? 'undecided' : 'sender', kind, id })
  return () => {
    for (const chan of channels.keys()) if (chan.goroutineSenders!.delete(key)) reportSenderEvent(chan, 'ended')
  }
}
/** Clears the sender failure of these channels, as a new goroutine may replace the one that has thrown. */
export function reportSenderStarted(channels: SendableChannels): void {
  for (const chan of channels.keys()) reportSenderEvent(chan, 'started')
}
/** Reports to a goroutine's channels that it has thrown. `cell` is undefined if it ran on another thread. */
export function reportGoroutineFailure(channels: SendableChannels, cell: Cell | undefined, error: unknown): void {
  for (const [chan, isWhole] of channels) {
    const role = (cell && chan.goroutineSenders?.get(cell)?.role) ?? (isWhole ? 'undecided' : 'sender')
    if (role !== 'reader') reportFailedSender(chan, error, role === 'undecided')
  }
}

/** Records `owner` as a sender. Call it at the first send through a channel end, and at each after a sender threw. */
export function recordChannelSend(chan: Chan, owner: Cell | undefined): true {
  if (owner === undefined || !recordChannelRole(chan, owner, 'sender')) chan.hasUntrackedSender = true
  if ((chan.stream?.status.senderFailure?.phase ?? 'pending') !== 'pending') reportSenderEvent(chan, 'sent')
  return true
}
/** Records that `owner` receives from the channel. Call it at the first receive through a two-way `Channel`. */
export function recordChannelReceive(chan: Chan, owner: Cell | undefined): true {
  if (owner !== undefined && recordChannelRole(chan, owner, 'reader')) reportSenderEvent(chan, 'ended')
  return true
}
/**
 * Records that `owner` sends on or reads the channel. Returns false if it is no goroutine that was given the channel.
 */
function recordChannelRole({ goroutineSenders }: Chan, owner: Cell, role: 'sender' | 'reader'): boolean {
  const given = goroutineSenders?.get(owner)
  if (given === undefined) return false
  const supervised = owner.extra!.run!.supervised
  if (given.role !== 'reader') given.role = role
  const record = supervised && goroutineSenders!.get(supervised)
  if (record !== undefined) record.role = given.role
  return true
}

// ── how the owning thread finds the remaining senders ──────────────────────────────────────────────────────────

/** A thread's report of a channel's senders. The lists hold goroutine ids. `hasOther`: unlisted code has sent. */
type ChannelSendersReport = readonly [hasSender: boolean, elsewhere: string[], readers: string[], hasOther: boolean]
const REPORT_ASSUMING_LIVE_SENDER: ChannelSendersReport = [true, [], [], false]

export const senderReportForKey = ({ entries }: Channels, key: ChannelKey): ChannelSendersReport =>
  senderReportOf(entries.get(key)?.known)

function senderReportOf(chan: Chan | undefined): ChannelSendersReport {
  // A goroutine's mailbox may always have a sender, as each copy of its task can send to it.
  if (chan?.isMailbox === true) return REPORT_ASSUMING_LIVE_SENDER
  const [elsewhere, readers]: [string[], string[]] = [[], []]
  for (const { role, kind, id } of chan?.goroutineSenders?.values() ?? []) {
    if (role === 'sender' || (role === 'undecided' && kind === 'here')) return REPORT_ASSUMING_LIVE_SENDER
    if (kind !== 'supervised') (kind === 'here' ? readers : elsewhere).push(id())
  }
  return [false, elsewhere, readers, chan?.hasUntrackedSender === true]
}
async function askThreadForChannelSenders({ core, chan }: Home, thread: number): Promise<ChannelSendersReport> {
  if (thread === core.platform.thread) return senderReportOf(chan)
  if (!supports(core.nodes.releaseOf(thread), 'failedSenders')) return REPORT_ASSUMING_LIVE_SENDER
  // If the asked thread is lost, assume that it has a sender. The channel's owner then asks the other threads again.
  return (await core.calls
    .ask(thread, 'channelSenders', keyToWire(chan.key!))
    .catch(() => REPORT_ASSUMING_LIVE_SENDER)) as ChannelSendersReport
}

/** The channels for which other threads are being asked if a sender is left, with whether the answers are stale. */
const pendingChecksForLiveSenders = new WeakMap<Home, { isStale: boolean }>()

/** Fails a channel for good if a sender has thrown and none is left. Call it whenever the senders or peers change. */
export async function failChannelIfNoSenderLeft(home: Home): Promise<void> {
  const running = pendingChecksForLiveSenders.get(home)
  if (running !== undefined) return void (running.isStale = true)
  const { chan, core } = home
  const isOpen = (): boolean => chan.home === home && (chan.stream!.status.senderFailure?.phase ?? 'final') !== 'final'
  const check = { isStale: true }
  let answers: ChannelSendersReport[] = []
  pendingChecksForLiveSenders.set(home, check)
  while (check.isStale && isOpen()) {
    check.isStale = false
    await core.sleep(SENDER_FAILURE_GRACE_MS)
    const threads = [core.platform.thread, ...(home.peers?.all.map(({ thread }) => thread) ?? [])]
    answers = await Promise.all(threads.map(thread => askThreadForChannelSenders(home, thread)))
  }
  pendingChecksForLiveSenders.delete(home)
  if (!isOpen()) return
  const readers = new Set(answers.flatMap(answer => answer[2]))
  if (chan.stream!.status.senderFailure!.mayBeReader && answers.some(answer => answer[3]))
    reportSenderEvent(chan, 'was a reader')
  else if (answers.every(([hasSender, elsewhere]) => !hasSender && elsewhere.every(id => readers.has(id))))
    reportSenderEvent(chan, 'none left')
}
