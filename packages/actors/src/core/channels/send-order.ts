// Keeps the values of one sender in order when it goes on elsewhere. A send may complete before its value has reached the
// home, and the next one, from another thread, could overtake it. So a move, and the successor of a goroutine, wait until
// those values have arrived.
//
// Invariant: a thread that does not answer delays all of them once, however many channels it has.
import type { ChannelKey } from '../frames/channel-frame.ts'
import type { Cell } from '../turns/cell.ts'
import type { Channels } from './channels.ts'
import type { Proxy } from './proxy.ts'

export const FLUSH_POLL_MS = 1
/** A home that is silent for longer must not keep its senders on a node that leaves. */
const FLUSH_TIMEOUT_MS = 2_000

/** By actor: the shared channels that it has sent to from this thread. */
const sentTo = new WeakMap<Cell, Set<ChannelKey>>()
/** By thread: the proxies whose flush may still lack its answer, oldest first. */
const flushing = new WeakMap<Channels, Set<Proxy>>()

export function noteSend({ entries }: Channels, cell: Cell, key: ChannelKey): void {
  let keys = sentTo.get(cell)
  if (keys === undefined) sentTo.set(cell, (keys = new Set()))
  if (keys.has(key)) return
  // Whenever the set has doubled, it drops the channels that this thread no longer has.
  if ((keys.size & (keys.size - 1)) === 0) for (const old of keys) if (entries.get(old) === undefined) keys.delete(old)
  keys.add(key)
}

/**
 * Returns a function that is true once the values that the actor has sent so far are at their homes, or those have been
 * silent for `maxSilenceMs`.
 */
export function flushSends(channels: Channels, cell: Cell, maxSilenceMs: number = FLUSH_TIMEOUT_MS): () => boolean {
  const { entries, core } = channels
  const startedAt = core.platform.now()
  const isOverdue = (since: number): boolean => core.platform.now() > since + Math.min(maxSilenceMs, FLUSH_TIMEOUT_MS)
  const checks = Array.from(sentTo.get(cell) ?? [], key => {
    const entry = entries.get(key)
    const proxy = entry?.proxy
    const isAnswered = proxy?.flush()
    const since = proxy === undefined ? startedAt : silentSince(channels, proxy)
    return () =>
      isOverdue(since) ||
      (proxy !== undefined && entry!.proxy === proxy
        ? isAnswered!()
        : entry?.known?.home?.peers?.hasOwnFramesInTransit !== true)
  })
  return () => checks.every(check => check())
}

/** Returns the time of the oldest flush that the thread of the proxy's home has not answered. */
function silentSince(channels: Channels, proxy: Proxy): number {
  const proxies = flushing.get(channels) ?? new Set()
  flushing.set(channels, proxies.add(proxy))
  for (const other of proxies) {
    const { entry, unansweredSince } = other
    if (unansweredSince === undefined || entry.proxy !== other) proxies.delete(other)
    else if (entry.homeThread === proxy.entry.homeThread) return unansweredSince
  }
  return channels.core.platform.now()
}
