// Finds the home of a channel after the node that held it has left. An end that waited in a mailbox, or in the buffer of
// another channel, still names that node, and no thread is left there to forward its frames.
//
// Invariants:
// - While a thread looks for a home, it holds the frames for it in order (`ChannelEntry.held`).
// - A channel counts as lost only when every thread has denied that it is the home, and none knows of a later move.
import { birthOf, type ChannelKey, keyOf, serialOf } from '../../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import { ThreadNumber } from '../../values/local-numbers.ts'
import type { Channels } from '../channels.ts'
import type { ChannelEntry } from '../remote/entries.ts'
import type { ChannelThread } from '../thread.ts'

/** The pause between two rounds of a search. */
const RETRY_DELAY_MS = 5

/** A channel's key in a call to another node. */
export type KeyWire = [birth: ThreadNumber, serial: number]
export const keyToWire = (key: ChannelKey): KeyWire => [new ThreadNumber(birthOf(key)), serialOf(key)]
export const keyFromWire = ([birth, serial]: KeyWire): ChannelKey => keyOf(birth.number, serial)

type Location = [home: ThreadNumber, epoch: number]

/** True if the thread's node leaves, has left or has closed. A node that is not known here may have left long ago. */
export function mayHaveLeft({ nodes, peers }: ChannelThread, thread: number): boolean {
  if (thread < FIRST_REMOTE_THREAD) return false
  const state = nodes.infoOf(thread)?.state
  return (
    state === undefined || state === 'leaving' || state === 'left' || peers.hasEnded(thread) || nodes.hasLeft(thread)
  )
}

/** Looks for the home if frames may no longer reach the thread that the entry names. True while frames must be held. */
export function lookUpIfStale(channels: Channels, entry: ChannelEntry): boolean {
  const { core } = channels
  const { homeThread } = entry
  if (entry.held !== undefined) return true
  if (!mayHaveLeft(core, homeThread)) return false
  const isReachable = core.nodes.infoOf(homeThread) !== undefined && !core.peers.hasLost(homeThread)
  return (!isReachable || core.retirements.has(homeThread)) && lookUp(channels, entry)
}

/** Looks for the home, unless that has failed already. True while frames must be held. */
export function lookUp(channels: Channels, entry: ChannelEntry): boolean {
  if (entry.held !== undefined) return true
  if (entry.lastLookedFor === entry.homeThread) return false
  entry.lastLookedFor = entry.homeThread
  entry.held = []
  void findHome(channels.core, entry).then(location => channels.lookedUp(entry, location?.[0].number, location?.[1]))
  return true
}

async function findHome(core: ChannelThread, { key, epoch }: ChannelEntry): Promise<Location | undefined> {
  // A node that is not known here may have left long ago, and would not answer.
  const isKnown = (thread: number): boolean => thread < FIRST_REMOTE_THREAD || core.nodes.infoOf(thread) !== undefined
  for (let latest = epoch, isMoving = true; isMoving && !core.phase.isStoppingAll;) {
    isMoving = false
    const { promise: found, resolve } = Promise.withResolvers<Location>()
    const ask = async (thread: number): Promise<void> => {
      // A thread that ends without an answer may have passed the home to one that has answered already.
      const location = await askLocation(core, thread, key).catch(() => void (isMoving = true))
      if (location?.[0].number === thread) return resolve(location)
      if (location === undefined || location[1] <= latest) return
      latest = location[1]
      isMoving = true
    }
    const asks = core.nodes.everywhere.filter(isKnown).map(ask)
    const location = await Promise.race([found, Promise.all(asks).then(() => undefined)])
    if (location !== undefined) return location
    if (isMoving) await core.sleep(RETRY_DELAY_MS)
  }
  return undefined
}

export function askLocation(core: ChannelThread, thread: number, key: ChannelKey): Promise<Location | undefined> {
  return core.calls.ask(thread, 'findChannel', keyToWire(key)) as Promise<Location | undefined>
}
/** Answers `askLocation` with what this thread knows. */
export function locationOf({ entries, core }: Channels, key: ChannelKey): Location | undefined {
  const entry = entries.get(key)
  const home = entry?.known?.home === undefined ? (entry?.homeThread ?? -1) : core.platform.thread
  return home < 0 ? undefined : [new ThreadNumber(home), entry!.epoch]
}
