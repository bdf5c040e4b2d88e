// Moves the homes that a drained node no longer uses to other nodes, so that the node can be switched off. Unlike in a
// leave (handover.ts), its threads keep their ends: code that Troupe cannot see may still use them.
//
// Invariant: a home stays if any thread of the node uses the channel, since polls do not work between nodes.
import { messageOf } from '../../errors.ts'
import type { ChannelKey } from '../../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import { withTimeout } from '../../timeout.ts'
import type { Channels } from '../channels.ts'
import type { ChannelEntry } from '../remote/entries.ts'
import { flush, targetsOf, transfer, waitForEntries } from './handover.ts'
import { Proxy } from '../remote/proxy.ts'
import { IS_DRAINED } from '../way.ts'
import { pack, ship } from './relocation.ts'
import { holdingsOf, lostSidesOf } from './sides.ts'
import type { ChannelThread } from '../thread.ts'

/** How long a thread waits until the ends that it has passed on are registered. Some may sit in a mailbox. */
const MAX_REGISTRATION_MS = 250
/** The time that a step gets even after the deadline, and the time for its answer. */
const MIN_STEP_MS = 100

type Remaining = { readonly channel: string; readonly why: string }

/** Drains the channels of this thread and `others`. Returns those that other nodes would still lose with this node. */
export async function drainChannels(
  core: ChannelThread,
  others: readonly number[],
  until: number,
): Promise<Remaining[]> {
  const stepMs = (): number => Math.max(MIN_STEP_MS, until - core.platform.now())
  const askOthers = <T>(call: 'usedChannels' | 'drainChannels', args: unknown[]): Promise<T | undefined>[] =>
    others.map(thread =>
      withTimeout(core, stepMs() + MIN_STEP_MS, core.calls.ask(thread, call, args) as Promise<T>).catch(
        () => undefined,
      ),
    )
  const uses = await Promise.all([
    usedChannels(core.channels, stepMs()),
    ...askOthers<ChannelKey[]>('usedChannels', [stepMs()]),
  ])
  const used = uses.every(keys => keys !== undefined) ? uses.flat() : undefined
  const lists = [
    drainHomes(core.channels, stepMs(), used),
    ...askOthers<Remaining[]>('drainChannels', [stepMs(), used]),
  ]
  return (await Promise.all(lists)).flatMap(
    (list, index) => list ?? { channel: core.threadIds.describe(others[index - 1]!), why: 'it is blocked or lost' },
  )
}

export async function usedChannels(channels: Channels, ms: number): Promise<ChannelKey[]> {
  const until = channels.core.platform.now() + Math.min(ms / 2, MAX_REGISTRATION_MS)
  await waitForEntries(channels, until, ({ pins }) => pins > 0)
  return [...channels.entries].filter(entry => isUsed(channels, entry)).map(({ key }) => key)
}
const isUsed = (channels: Channels, { key, known }: ChannelEntry): boolean =>
  holdingsOf(channels, key)[1] !== 0 || known?.home?.peers!.hasOwnFramesInTransit === true

/** Moves the homes of this thread, except the `used` ones. `used` is undefined if a thread has not named its own. */
export async function drainHomes(channels: Channels, ms: number, used: ChannelKey[] | undefined): Promise<Remaining[]> {
  const { core, entries } = channels
  const usedKeys = new Set(used)
  const reasons = new Map<ChannelEntry, string>()
  const drain = async (entry: ChannelEntry): Promise<void> => {
    if (usedKeys.has(entry.key) || isUsed(channels, entry)) return
    reasons.set(entry, 'a thread has not answered in time')
    if (used !== undefined)
      await moveHome(channels, entry).then(
        () => reasons.delete(entry),
        error => reasons.set(entry, messageOf(error)),
      )
  }
  const drainAll = async (): Promise<void> => {
    const shared = [...entries].filter(entry => remoteUsersOf(entry).length > 0)
    const users = new Set(shared.flatMap(remoteUsersOf))
    await Promise.all(shared.map(drain))
    await flush(core, users) // from then on, they send nothing through this thread
    // A side whose work the drain has cut must still fail its partners when the node ends.
    const isCut = ({ known, movedSides }: ChannelEntry): boolean =>
      ((known?.holders?.cut(known) ?? 0) & ~movedSides) !== 0
    const idle = [...entries].filter(entry => !isUsed(channels, entry) && !isCut(entry) && entry.proxy?.reportIdle())
    await flush(core, new Set([...channels.forwardedTo, ...idle.map(({ homeThread }) => homeThread)]))
  }
  await withTimeout(core, ms, drainAll())
  return [...entries]
    .filter(entry => reasons.has(entry) || isNeeded(entry))
    .map(entry => ({
      channel: channels.idOf(entry.key),
      why: reasons.get(entry) ?? 'code or a message of this node has an end of it',
    }))
}

function remoteUsersOf({ chan }: ChannelEntry): number[] {
  return chan?.home?.peers!.all.map(({ thread }) => thread).filter(thread => thread >= FIRST_REMOTE_THREAD) ?? []
}
function isNeeded(entry: ChannelEntry): boolean {
  const home = entry.chan?.home
  if (home === undefined || (home.readiness & IS_DRAINED) !== 0) return false
  return entry.pins > 0 || remoteUsersOf(entry).length > 0
}

/** Rejects with the reason if the home does not move. */
async function moveHome(channels: Channels, entry: ChannelEntry): Promise<void> {
  const { core } = channels
  const home = entry.chan!.home!
  const canTake = (thread: number): boolean => core.nodes.infoOf(thread)!.hosts !== false
  // The actors that have just moved have registered last.
  const targets = targetsOf(core, home.peers!.all.toReversed()).filter(canTake)
  if (targets.length === 0) throw new Error('no other node hosts actors')
  home.chan.requestBufferMoveToHeap('leaving')
  const packing = pack(home, entry, Infinity)
  if (packing === undefined) throw new Error('one of its values cannot be sent')
  const proxy = new Proxy(channels, entry)
  await transfer(home, { ...ship(home, packing, proxy, false), lostSides: lostSidesOf(home) }, targets, proxy)
}
