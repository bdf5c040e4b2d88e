// `tryReceive` on a channel whose home is on another thread of this process, while this thread has no port to a ring.
// The try takes a value from a preview (preview.ts) or a sealed ring. If the gauge counts values that neither shows, the
// try blocks its thread and asks the home for a preview.
//
// Invariants:
// - A try takes a value if the buffer has one, or throws. It also finds the values that its own thread has sent.
// - No try waits for a thread that waits in a try itself. Such a thread has shown all its buffers first, and so has a
//   home that is on its way to it. Only values that have yet to reach those buffers can be missed.
// - A thread changes its previews only between two tickets. While it waits, it renews those that have run out.
import type { Chan } from './channel.ts'
import type { Channels } from './channels.ts'
import { valueUnreachableError } from './errors.ts'
import { sharedCopyKeyAndCapacityOf } from './preview.ts'
import { Gauge } from './ring/gauge.ts'
import type { RingHold } from './ring/rings.ts'
import { RECEIVERS } from './ring/seats.ts'
import type { HeldValue } from './value.ts'
import { NOTHING } from './way.ts'

/** A try throws if the home has not shown the values by then. A garbage collection or a loaded machine takes less. */
const MAX_WAIT_MS = 1_000
/** A try also waits for this many rounds, since the whole process may be paused. */
const MIN_ROUNDS = 100
const ROUND_MS = 1
/** A home that answers this often, but shows no value, has run out of shared memory. */
const MAX_ANSWERS = 100
/** Between two answers, the home has read the frames that other threads had sent before the try. */
const EMPTY_ANSWERS_TO_END = 2
/** The results of a look at shared memory that finds no value: there may be one, or there is one beyond a full preview. */
const HIDDEN = Symbol('hidden')
const BEYOND_PREVIEW = Symbol('beyond the preview')

/** Takes the next value, or returns NOTHING. Throws InvalidCall if that value is out of reach. */
export function tryReceiveWithinProcess(chan: Chan): HeldValue {
  const { core, proxy } = chan
  const { gauge } = proxy!.slots
  // A pending receive of this thread must get the next value, so the try must not take one before the home has served it.
  const mayTake = chan.countRemoteWaits(false) === 0
  if (gauge?.belongsTo(proxy!.key) !== true || core.platform.ringMemory === undefined) {
    const value = mayTake ? takeFromPreview(chan, undefined, 0) : NOTHING
    if (value === BEYOND_PREVIEW) throw valueUnreachableError(chan.id, 'thread')
    return value === HIDDEN ? NOTHING : value
  }
  const value = look(chan, gauge, mayTake)
  if (value !== HIDDEN) return value
  return core.platform.blockWhile === undefined ? askWithoutWaiting(chan) : waitForHome(chan, gauge, mayTake)
}

function waitForHome(chan: Chan, gauge: Gauge, mayTake: boolean): HeldValue {
  const { channels, platform } = chan.core
  const { waitingTries } = channels.ensureRings()
  publishDuePreviews(channels)
  const until = platform.now() + MAX_WAIT_MS
  let ticket = waitingTries.nextTicket()
  let answers = 0
  let emptyAnswers = 0
  try {
    for (let round = 0, isAsking = false; round < MIN_ROUNDS || platform.now() < until; round++) {
      if (!isAsking) {
        waitingTries.show(ticket)
        chan.proxy!.requestPreview(ticket)
      }
      const answer = waitingTries.awaitAnswer(ticket, ROUND_MS)
      isAsking = answer === 'none'
      // An answer shows that the home has applied this thread's earlier frames.
      mayTake ||= !isAsking
      chan.proxy!.hasUncountedValues &&= isAsking
      // The home may be waiting for one of this thread's buffers, and then cannot answer.
      const emptied = isAsking ? [...channels.fullPreviews].filter(preview => preview.isEmptied) : []
      if (emptied.length > 0) {
        waitingTries.show(0)
        for (const preview of emptied) preview.interrupt()
        publishDuePreviews(channels)
        ticket = waitingTries.nextTicket()
        isAsking = false
      }
      const value = look(chan, gauge, mayTake)
      if (value !== HIDDEN) return value
      if (answer === 'empty' && ++emptyAnswers === EMPTY_ANSWERS_TO_END) return NOTHING
      if (answer !== 'none' && ++answers === MAX_ANSWERS) break
    }
  } finally {
    waitingTries.show(0)
  }
  throw valueUnreachableError(chan.id, 'thread')
}
function publishDuePreviews({ entries, duePreviews }: Channels): void {
  for (const preview of duePreviews) entries.deferCopyToRingBuffer(() => preview.publishNow())
  entries.runPendingCopiesToRingBuffer()
}
/** A simulated thread cannot block, so its tries find nothing until the home has answered. */
function askWithoutWaiting({ core, id, proxy }: Chan): typeof NOTHING {
  const askedAt = proxy!.unansweredSince
  if (askedAt === undefined) proxy!.requestPreview(core.channels.rings!.waitingTries.nextTicket())
  else if (core.platform.now() - askedAt > MAX_WAIT_MS) throw valueUnreachableError(id, 'thread')
  proxy!.hasUncountedValues = false
  return NOTHING
}

/** Returns a value, NOTHING, or HIDDEN if the try must wait for the home. */
function look(chan: Chan, gauge: Gauge, mayTake: boolean): HeldValue {
  const { channels, platform } = chan.core
  const { waitingTries } = channels.ensureRings()
  const { homeThread } = gauge
  const homeTicket = waitingTries.ticketOf(homeThread)
  const isHomeComingHere = homeThread === platform.thread
  let value: HeldValue
  if (gauge.isLent) value = takeFromRing(chan, gauge)
  else if (mayTake) value = takeFromPreview(chan, gauge, 0)
  else if (isHomeComingHere || homeTicket !== 0) value = takeFromPreview(chan, gauge, chan.countRemoteWaits(false))
  else value = mayHaveValues(gauge) ? HIDDEN : NOTHING
  if (value === BEYOND_PREVIEW && isHomeComingHere) throw valueUnreachableError(chan.id, 'thread')
  if (value === BEYOND_PREVIEW) return HIDDEN
  if (value !== HIDDEN && (value !== NOTHING || !chan.proxy!.hasUncountedValues)) return value
  // A home that could not run during this look has shown its whole buffer.
  const hasWaited = homeTicket !== 0 && waitingTries.ticketOf(homeThread) === homeTicket
  return isHomeComingHere || (hasWaited && gauge.homeThread === homeThread) ? NOTHING : HIDDEN
}

/** Each passage of values between a ring and the home changes `taken`, so none can slip between the two checks. */
function mayHaveValues(gauge: Gauge): boolean {
  const { taken } = gauge
  return gauge.values > 0 || gauge.isLent || gauge.taken !== taken
}

/** Leaves `reserved` values. `gauge` is the channel's own, if any. Throws if the next value fits into no preview. */
function takeFromPreview(chan: Chan, gauge: Gauge | undefined, reserved: number): HeldValue {
  const { claims, channels, platform } = chan.core
  const entry = sharedCopyKeyAndCapacityOf(chan.proxy!.key)
  const listing = Gauge.find(platform.gauges, entry.key)
  const take = ({ ring, seats }: RingHold): 'ok' | 'misfit' | symbol => {
    const { claim } = seats
    const values = gauge?.values ?? 0
    const holds = claim !== undefined && ring.received === 0
    if (holds && claims.hold(...claim) !== 'won') return NOTHING
    const outcome = ring.pop(channels.rings!.incoming, reserved)
    if (holds && outcome === 'ok') claims.chooseHeld(...claim)
    else if (holds) claims.release(...claim)
    if (outcome === 'ok') return outcome
    if (outcome === 'blocked') return values > ring.received ? HIDDEN : NOTHING
    if (outcome === 'closed') return BEYOND_PREVIEW
    // A withdrawal seals the preview too, but unlists it first.
    return listing!.ringOf(entry.key) === seats.address ? 'misfit' : HIDDEN
  }
  const outcome = listing && channels.ensureRings().withListedRing(entry, listing, take)
  if (outcome === undefined) return gauge !== undefined && mayHaveValues(gauge) ? HIDDEN : NOTHING
  if (outcome !== NOTHING && outcome !== HIDDEN) chan.proxy!.reportTryReceive()
  if (outcome === 'misfit') throw valueUnreachableError(chan.id, 'thread')
  return outcome === 'ok' ? channels.rings!.incoming.borrow(chan.core) : outcome
}

/** A sealed ring keeps its values until the home runs again. An open one needs a port, which wakes the waiting senders. */
function takeFromRing(chan: Chan, gauge: Gauge): HeldValue {
  const { core, proxy } = chan
  const rings = core.channels.rings!
  if (chan.remote === undefined) {
    const value = chan.way.get(true, true)
    if (value !== NOTHING || chan.way.kind === 'ring') return value
  }
  const take = ({ ring, seats }: RingHold): 'ok' | 'open' | 'hidden' | 'empty' => {
    const reserved = seats.waiters(RECEIVERS) + chan.countRemoteWaits(false)
    if (ring.state !== 'sealed') return ring.count > reserved ? 'open' : 'empty'
    if (ring.pop(rings.incoming, reserved) === 'ok') return 'ok'
    // A ring that the home is emptying still counts its values.
    return ring.count > reserved || gauge.values > 0 ? 'hidden' : 'empty'
  }
  let outcome = rings.withListedRing(proxy!.entry, gauge, take)
  if (outcome === 'open') {
    if (chan.remote === undefined) return takeFromRing(chan, gauge)
    proxy!.slots.sealRing() // this thread may not join, since its earlier frames have yet to take effect
    outcome = rings.withListedRing(proxy!.entry, gauge, take)
  }
  return outcome === 'ok' ? rings.incoming.borrow(core) : outcome === 'empty' ? NOTHING : HIDDEN
}
