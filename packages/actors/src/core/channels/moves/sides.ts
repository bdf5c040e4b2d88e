// Fails the waiters of a channel whose other side has ended with a node, in a leave or a close. Each thread of that node
// reports what has become of its ends (holders.ts). The home then asks the remaining threads about theirs.
//
// Invariants:
// - A side whose code was cut is lost unless other code uses it.
// - A side whose code may have finished is lost only if no running code holds it, so that no waiter could be served.
// - Goroutines that have ended by themselves count for nothing, on the departing node and on the others.
import { birthOf, type ChannelKey } from '../../frames/channel-frame.ts'
import type { Chan } from '../channel.ts'
import type { Channels } from '../channels.ts'
import type { ChannelEntry } from '../remote/entries.ts'
import { leftError } from '../errors.ts'
import type { Home } from '../home.ts'
import { keyToWire } from './lookup.ts'
import type { ChannelPeer, ChannelPeers } from '../remote/peers.ts'
import { BOTH_SIDES, RECEIVES, SENDS } from '../way.ts'

export function usedSides({ sent, received }: Home | ChannelPeer): number {
  return (sent ? SENDS : 0) | (received ? RECEIVES : 0)
}
export function possibleSides(peers: readonly ChannelPeer[]): number {
  return peers.reduce((sides, peer) => sides | (usedSides(peer) || (peer.isIdle ? 0 : BOTH_SIDES)), 0)
}
export const lostSidesOf = ({ noSender, noReceiver }: Home): number =>
  (noSender ? SENDS : 0) | (noReceiver ? RECEIVES : 0)

/** Fails the present and future waiters that only the `lost` sides could serve. */
export function failWaitersOf(home: Home, lost: number, errorOf: () => Error): void {
  if ((lost & SENDS) !== 0) home.noSender = errorOf()
  if ((lost & RECEIVES) !== 0) home.noReceiver = errorOf()
  home.settle()
}

// The report of a departing thread is the ticket of its DEPART. Its lowest bit is 1, and these are its fields:
/** The sides that count as cut even if the thread has not used them yet. */
const UNUSED_SHIFT = 1
/** The sides that live on in actors that have moved, or in messages. */
const SURVIVING_SHIFT = 3
const PINS_SHIFT = 5
/** The sides that were not cut, and those that may have been. */
const FINISHED_SHIFT = 26
const DOUBTED_SHIFT = 28
const MAX_PINS = 2 ** (FINISHED_SHIFT - PINS_SHIFT) - 1

export function departureOf({ known, givenSides, movedSides, pins }: ChannelEntry): number {
  const { untracked = 0, ofActors = 0 } = known?.holders ?? {}
  const cut = known?.holders?.cut(known) ?? 0
  const unfinished = cut | untracked
  const surviving = movedSides | (pins > 0 ? givenSides : 0)
  const sides = ((unfinished & ~givenSides || cut) << UNUSED_SHIFT) | (surviving << SURVIVING_SHIFT)
  const details = ((BOTH_SIDES & ~unfinished) << FINISHED_SHIFT) | ((unfinished | ofActors) << DOUBTED_SHIFT)
  return 1 | sides | (Math.min(Math.max(0, pins), MAX_PINS) << PINS_SHIFT) | details
}
function noteDeparture(peers: ChannelPeers, user: Home | ChannelPeer, report: number): void {
  const sidesAt = (shift: number): number => (report >> shift) & BOTH_SIDES
  peers.departedSides |= usedSides(user) & ~sidesAt(FINISHED_SHIFT) || sidesAt(UNUSED_SHIFT)
  peers.survivingSides |= sidesAt(SURVIVING_SHIFT)
  peers.doubtedSides |= sidesAt(DOUBTED_SHIFT)
  peers.strayEnds += (report >> PINS_SHIFT) & MAX_PINS
}

/** Unregisters a thread of a node that ends. */
export function departed({ peers, core }: Home, peer: ChannelPeer, report: number): void {
  noteDeparture(peers!, peer, report)
  peers!.departedNode = core.threadIds.node(peer.thread)
  peers!.leave(peer, true)
}

/** Counts the home's own thread as departed. Returns the sides that are lost for sure; the next home checks the others. */
export function sidesLostWithHome(home: Home, entry: ChannelEntry): number {
  const peers = home.peers!
  noteDeparture(peers, home, departureOf(entry))
  entry.pins = 0
  // A close also stops the goroutines that this node's actors have on other nodes.
  if (home.core.phase.isStoppingAll) peers.doubtedSides = BOTH_SIDES
  // All other ends are copies of those that the creating thread has passed on.
  const existing = birthOf(entry.key) === home.core.platform.thread ? entry.givenSides : BOTH_SIDES
  const unserved = peers.departedSides & ~(peers.survivingSides | possibleSides(peers.all))
  return unserved | ((peers.departedSides | peers.doubtedSides) & ~existing) | lostSidesOf(home)
}

/** Handles an end that has reached another thread. It may be of a lost side, so that side is checked again. */
export function endArrived(home: Home): void {
  if (home.core.threadIds.self !== '') home.peers!.doubtedSides |= lostSidesOf(home)
  home.peers!.earlierError = home.noSender ?? home.noReceiver ?? home.peers!.earlierError
  home.joined(BOTH_SIDES)
}

type Holdings = readonly [held: number, inUse: number]
const UNKNOWN: Holdings = [BOTH_SIDES, BOTH_SIDES]

/** Answers a home's question for the sides of this thread. They include the ends on their way from here. */
export function holdingsOf({ entries }: Channels, key: ChannelKey): Holdings {
  const { known, pins = 0, givenSides = 0 } = entries.get(key) ?? {}
  const inTransit = pins > 0 ? givenSides : 0
  return [inTransit | (known?.holders?.held() ?? 0), inTransit | inUseHere(known)]
}
const inUseHere = (chan: Chan | undefined): number => chan?.holders?.inUse(chan) ?? 0

/** Decides on the sides that departed threads have reported. Call this whenever the peers or their ends have changed. */
export async function checkSides(peers: ChannelPeers): Promise<void> {
  const { home, entry, all, departedNode } = peers
  const { core, chan } = home
  const { threadIds, channels } = core
  const isDeparting = ({ thread }: ChannelPeer): boolean => threadIds.node(thread) === departedNode
  const serial = ++peers.checks
  if (peers.isChecking || all.some(isDeparting)) return
  const ask = async ({ thread }: ChannelPeer): Promise<Holdings> => {
    if (thread === core.platform.thread) return UNKNOWN
    return (await core.calls.ask(thread, 'channelSides', keyToWire(entry.key)).catch(() => UNKNOWN)) as Holdings
  }
  if (home.state !== 'open' || channels.closed !== undefined) return
  peers.isChecking = true
  const answers = all.length === 0 ? [] : await Promise.all(all.map(ask))
  peers.isChecking = false
  if (chan.home !== home || home.state !== 'open') return
  // An end may have gone from a thread that answered late to one that answered early.
  if (peers.checks !== serial) return await checkSides(peers)

  // The creator has both sides whether it needs them or not, so only its operations show its role.
  const roleOf = (user: Home | ChannelPeer, thread: number): number =>
    usedSides(user) || (thread === birthOf(entry.key) ? 0 : BOTH_SIDES)
  let held = holdingsOf(channels, chan.key ?? entry.key)[0] | (chan.holders?.held() ?? 0)
  let inUse = inUseHere(chan) & roleOf(home, core.platform.thread)
  for (const [index, peer] of all.entries()) {
    const [heldThere, inUseThere] = answers[index] ?? UNKNOWN
    held |= heldThere
    inUse |= inUseThere & roleOf(peer, peer.thread)
  }
  const { departedSides, survivingSides, doubtedSides, earlierError } = peers
  const lost = (departedSides & ~(survivingSides | inUse)) | ((departedSides | doubtedSides) & ~held)
  const inTransit = peers.strayEnds > 0 ? survivingSides : 0
  peers.doubtedSides = peers.survivingSides = inTransit
  peers.departedSides = 0
  failWaitersOf(home, lost & ~inTransit, () => earlierError ?? leftError(chan, departedNode))
}
