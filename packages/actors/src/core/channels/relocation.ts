// A channel's home as data: how it goes from one thread to another.
//
// It goes when nothing is promised to anybody, so all there is are values, waiters, and what is known of the other
// threads. Invariants: from `ship` on the old thread decides nothing; what comes to it is passed on. The new one has
// all that had been applied, and what was early; messages of the two threads themselves are numbered on as before, but
// for those of the old home, whose proxy is new and begins at 0.
import type { Chan, ChannelOverflow } from './channel.ts'
import { ChannelFrame, type ChannelFrameData, type ChannelKey } from '../frames/channel-frame.ts'
import { Home } from './home.ts'
import { Peer, Peers, Placement } from './peers.ts'
import type { Entry } from './entries.ts'
import type { StreamStatus } from './stream.ts'
import type { Proxy } from './proxy.ts'
import { waiterOf } from './remote-waiter.ts'
import { type Held, sealed } from './value.ts'
import { EndsParcel, Parcel } from '../frames/frame.ts'
import { Wait, type Waiter, type WaitQueue } from './waiter.ts'
import type { ChannelThread } from './thread.ts'
import type { Channels } from './channels.ts'

/** A value: a primitive, or anything else as msgpack, with or without channel ends in it. */
type Packed = string | number | boolean | bigint | null | undefined | readonly [bytes: Uint8Array, ends: boolean]
type PackedWaiter = [thread: number, ticket: number, claimAt: number, claimWord: number, value: Packed]
type PackedPeer = [
  thread: number,
  life: number,
  next: number,
  sent: boolean,
  received: boolean,
  early: [frame: ChannelFrameData, value: Packed][],
]

/**
 * A home with more values than this stays where it is if it can: packing them keeps its thread from everything else.
 */
const MOST_VALUES = 4_096

export interface ChannelState {
  readonly key: ChannelKey
  readonly capacity: number
  readonly overflow: ChannelOverflow
  readonly state: 'open' | 'closing' | 'closed'
  readonly epoch: number
  readonly moves: number
  readonly formers: readonly number[]
  readonly values: readonly Packed[]
  readonly senders: readonly PackedWaiter[]
  readonly receivers: readonly PackedWaiter[]
  readonly peers: readonly PackedPeer[]
  readonly dropped: readonly string[]
  /** Nodes of release 8 send neither. */
  readonly isShared?: boolean
  readonly stream?: StreamStatus
}

/**
 * The home as it is now, ready to go; undefined where it cannot: a value cannot be packed (a codec of the user's
 * fails), there are too many of them, or no words for the selects that wait here. Nothing has changed then.
 */
export function pack(home: Home, entry: Entry, most = MOST_VALUES): Packing | undefined {
  const { buffer, senders, receivers, core } = home
  if (buffer.count > most) return undefined
  const { entries } = core.channels
  const given: ChannelKey[] = []
  entries.begin()
  try {
    for (const queue of [senders, receivers]) {
      for (const waiter of queue) if (waiter instanceof Wait) waiter.selection?.publish()
    }
    const values = [...buffer].map(value => packed(core, value, given))
    const sent = [...senders].map(({ value }) => packed(core, value, given))
    return { values, sent, peers: home.peers!.all.map(peer => packedPeer(core, peer, given)), entry }
  } catch {
    entries.undo()
    for (const key of given) entries.unpin(key)
    return undefined
  }
}
interface Packing {
  readonly values: Packed[]
  readonly sent: Packed[]
  readonly peers: PackedPeer[]
  readonly entry: Entry
}

/** Lets it go. `proxy` is what the thread that it leaves has instead; what waits here gets tickets. Cannot fail. */
export function ship(home: Home, { values, sent, peers, entry }: Packing, proxy: Proxy): ChannelState {
  const { senders, receivers, state } = home
  const here = home.core.platform.thread
  return {
    key: entry.key,
    capacity: entry.capacity,
    overflow: entry.overflow,
    state,
    epoch: entry.epoch + 1,
    moves: home.peers!.placement.moves + 1,
    formers: [...entry.formers, here],
    values,
    senders: [...senders].map((waiter, i) => packedWaiter(waiter, senders, sent[i], proxy)),
    receivers: [...receivers].map(waiter => packedWaiter(waiter, receivers, undefined, proxy)),
    peers: [[here, proxy.life, 0, home.sent > 0, home.received > 0, []], ...peers],
    dropped: [...home.peers!.dropped],
    isShared: home.chan.isShared === true,
    ...(home.chan.stream && { stream: home.chan.stream.status }),
  }
}

/** Whose ends it gives away is added to `given`. */
function packed(core: ChannelThread, value: Held, given: ChannelKey[]): Packed {
  if (typeof value !== 'object' || value === null) return value as Packed
  const { entries } = core.channels
  entries.begin()
  const bytes = sealed(core, value)
  const ends = entries.take()
  given.push(...ends)
  return [bytes, value instanceof EndsParcel || ends.length > 0]
}
function unpacked(packed: Packed): Held {
  if (typeof packed !== 'object' || packed === null) return packed
  const [bytes, ends] = packed
  return ends ? new EndsParcel(bytes, 0, bytes.length) : new Parcel(bytes, 0, bytes.length)
}

function packedWaiter(waiter: Waiter, queue: WaitQueue, value: Packed, proxy: Proxy): PackedWaiter {
  queue.remove(waiter)
  if (waiter instanceof Wait) proxy.await(waiter)
  return [waiter.thread, waiter.ticket, waiter.claimAt, waiter.claimWord, value]
}

function packedPeer(core: ChannelThread, peer: Peer, given: ChannelKey[]): PackedPeer {
  const { thread, life, next, sent, received, early } = peer
  const waiting = [...(early ?? []).values()].map(({ frame, value }): [ChannelFrameData, Packed] => [
    frame.data(),
    packed(core, value, given),
  ])
  return [thread, life, next, sent, received, waiting]
}

/** The home as it goes on here. `proxy` is what this thread had until now, `from` the thread that it comes from. */
export function unpack(chan: Chan, given: ChannelState, proxy: Proxy | undefined, from: number): Home {
  const { core } = chan
  const here = core.platform.thread
  const home = new Home(chan)
  home.state = given.state
  chan.isShared = given.isShared === true
  for (const value of given.values) home.buffer.push(unpacked(value))
  const peers = given.peers.map(peer => unpackedPeer(given.key, peer))
  const unsettled = new Set(peers.map(({ thread }) => thread))
  unsettled.delete(from)
  unsettled.delete(here)
  home.peers = new Peers(home, new Placement(given.moves, core.platform.now(), unsettled))
  home.peers.all.push(...peers)
  for (const proxy of given.dropped) home.peers.dropped.add(proxy)
  if (proxy !== undefined) home.peers.comeHome(proxy)
  enter(home, home.senders, given.senders)
  enter(home, home.receivers, given.receivers)
  return home
}

/** Values of waiters of the thread that the home has come to, which have them themselves. */
export function doubles({ senders }: ChannelState, here: number): Held[] {
  return senders.filter(([thread]) => thread === here).map(([, , , , value]) => unpacked(value))
}

function unpackedPeer(key: ChannelKey, [thread, life, next, sent, received, early]: PackedPeer): Peer {
  const peer = new Peer(thread, life, next)
  peer.sent = sent
  peer.received = received
  if (early.length > 0) peer.early = new Map()
  for (const [frame, value] of early) {
    const message = ChannelFrame.of(key, frame)
    peer.early!.set(message.seq, { frame: message, value: unpacked(value) })
  }
  return peer
}

function enter(home: Home, queue: WaitQueue, waiters: readonly PackedWaiter[]): void {
  const { core } = home
  for (const [thread, ticket, claimAt, claimWord, value] of waiters) {
    if (thread === core.platform.thread) {
      const wait = core.channels.redeem(ticket)
      if (wait !== undefined) queue.add(wait)
      continue
    }
    const waiter = waiterOf(home, thread, ticket, unpacked(value), claimAt, claimWord)
    home.peers!.waiters.add(waiter)
    queue.add(waiter)
  }
}

// ── a thread that ends ───────────────────────────────────────────────────────────────────────────────────────
// How a thread that is to end in order gives its channels away, so that nobody loses one with it.
//
// Its homes go to who takes its place; its own ends say farewell, as nobody there has any use for them; and where
// others may still take it for a home, its successor is told where the home is.
// Invariant: it is all given away only when nothing of it is under way any more, here or at the homes.
/** Where the home of a channel is, that somebody may look for at the thread that ends. */
export type Formerly = [key: ChannelKey, home: number, epoch: number, capacity: number, overflow: ChannelOverflow]

/** Does what can be done now; whether nothing is left. */
export async function leaveChannels(channels: Channels, to: number): Promise<boolean> {
  const formerly: Formerly[] = []
  let left = false
  for (const entry of channels.entries) {
    const home = entry.known?.home
    if (home !== undefined) sendHome(channels, home, to)
    else if (entry.pins === 0) channels.entries.disown(entry)
    if (!isFormer(entry)) left ||= channels.entries.get(entry.key) === entry
    else formerly.push([entry.key, entry.homeThread, entry.epoch, entry.capacity, entry.overflow])
  }
  if (left || channels.waiting > 0) return false
  if (formerly.length > 0) await channels.core.calls.ask(to, 'formerly', formerly)
  channels.successor = to
  return true
}

/** All that is left of it is that somebody may take this thread for its home. */
function isFormer({ former, farewells, pins, proxy, known }: Entry): boolean {
  return former && farewells === 0 && pins === 0 && proxy === undefined && known?.home === undefined
}

function sendHome(channels: Channels, home: Home, to: number): void {
  const peers = home.peers!
  if (home.granted > 0) {
    peers.placement.leaving = true
    return peers.revoke()
  }
  if (!peers.ownUnderWay && peers.placement.unsettled.size === 0 && peers.waiters.far.size === 0)
    channels.move(home, to, Infinity)
}
