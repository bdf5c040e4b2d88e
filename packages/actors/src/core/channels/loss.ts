// Handles the loss of a thread for channels.
//
// A channel is lost with its home, and with any thread through which the home or frames to it may have been in transit.
// The channel then breaks for all threads that depended on the lost one: current and later operations fail. A home that
// did not depend on it continues, and fails only the waiters that no remaining thread could serve.
//
// Invariant: no frame from the lost thread arrives later, unless another thread forwards it. Such a frame counts as
// lost.
import * as frame from '../frames/channel-frame.ts'
import type { ChannelEntry } from './entries.ts'
import { lostError } from './errors.ts'
import type { Home } from './home.ts'
import type { Channels } from './channels.ts'
import type { ChannelPeer } from './peers.ts'

export function loseThread(channels: Channels, thread: number): void {
  // Fail the selects that the lost thread had chosen or claimed, as no other thread would complete them.
  for (const { selection, chan } of channels.waits) selection?.lostChooser(thread, lostError(chan, thread))
  for (const entry of channels.entries) {
    const home = entry.known?.home
    if (home !== undefined) {
      const { peers } = home
      const underWay = peers!.placement.unsettled.size > 0 || peers!.hasOwnFramesInTransit
      if (underWay && entry.formers.includes(thread)) breakHome(channels, entry, home, thread)
      else losePeers(home, thread)
      continue
    }
    if (entry.proxy?.needs(thread) === true || entry.homeThread === thread) breakOff(channels, entry, thread)
    if (entry.homeThread !== thread) continue
    entry.pendingByes = 0
    channels.entries.clearForwarding(entry)
  }
}

/** Fails this thread's current and later operations on a channel that depended on the lost `thread`. */
export function breakOff(channels: Channels, entry: ChannelEntry, thread: number): void {
  const chan = entry.known
  if (chan === undefined || chan.broken !== undefined || chan.home !== undefined) return
  chan.broken = lostError(chan, thread)
  entry.lostWith = thread
  for (const wait of channels.waits) if (wait.chan === chan) wait.breakOff(thread, chan.broken)
  const { proxy, key, homeThread } = entry
  if (!channels.core.peers.hasLost(homeThread))
    channels.sendToPeer(homeThread, key, frame.DROP, 0, 0, proxy!.incarnation)
  proxy!.quit()
}

/** Fails a channel on all threads, because `thread` died while it may have been forwarding operations on it. */
function breakHome(channels: Channels, entry: ChannelEntry, home: Home, thread: number): void {
  const { chan, peers } = home
  chan.broken ??= lostError(chan, thread)
  entry.lostWith = thread
  for (const wait of channels.waits) if (wait.chan === chan) wait.breakOff(thread, chan.broken)
  const all = peers!.disband()
  home.break(chan.broken)
  for (const peer of all) {
    if (!channels.core.peers.hasLost(peer.thread))
      channels.sendToPeer(peer.thread, entry.key, frame.BROKEN, 0, thread, 0)
  }
  for (const peer of all) peers!.discardOutOfOrder(peer)
  channels.entries.releaseIfUnshared(home)
}

/** Applies the known thread deaths to a channel whose buffer has just moved here, as it missed any during the move. */
export function checkArrived(channels: Channels, entry: ChannelEntry, home: Home): void {
  // The channel broke here during the move: this thread's frames may be lost, so their waiters would never wake.
  if (home.chan.broken !== undefined) return breakHome(channels, entry, home, entry.lostWith)
  for (const { thread } of [...home.peers!.all]) if (home.core.peers.hasLost(thread)) losePeers(home, thread)
}

/** Unregisters a lost thread from a channel, and fails the waiters that only that thread could have served. */
function losePeers(home: Home, thread: number): void {
  const peers = home.peers!
  const lostPeers = peers.all.filter(peer => peer.thread === thread)
  if (lostPeers.length === 0) return
  for (const peer of lostPeers) peers.leave(peer, true)
  const error = lostError(home.chan, thread)
  if (lostPeers.some(couldSend) && home.sent === 0 && !peers.all.some(couldSend)) home.noSender = error
  if (lostPeers.some(couldReceive) && home.received === 0 && !peers.all.some(couldReceive)) home.noReceiver = error
  home.settle()
}
const couldSend = ({ sent, received }: ChannelPeer): boolean => sent || !received
const couldReceive = ({ sent, received }: ChannelPeer): boolean => received || !sent
