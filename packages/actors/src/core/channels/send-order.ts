// Keeps the values of one actor in order when it moves. A send may complete before its value has reached the home, and
// the next one, from another thread, could overtake it. So the move waits until those values have arrived.
import type { ChannelKey } from '../frames/channel-frame.ts'
import type { Cell } from '../turns/cell.ts'
import type { Channels } from './channels.ts'

/** By actor: the shared channels that it has sent to from this thread. */
const sentTo = new WeakMap<Cell, Set<ChannelKey>>()

export function noteSend({ entries }: Channels, cell: Cell, key: ChannelKey): void {
  let keys = sentTo.get(cell)
  if (keys === undefined) sentTo.set(cell, (keys = new Set()))
  if (keys.has(key)) return
  // Whenever the set has doubled, it drops the channels that this thread no longer has.
  if ((keys.size & (keys.size - 1)) === 0) for (const old of keys) if (entries.get(old) === undefined) keys.delete(old)
  keys.add(key)
}

/** Returns a function that is true once the values that the actor has sent so far are at their homes. */
export function flushSends({ entries }: Channels, cell: Cell): () => boolean {
  const checks = Array.from(sentTo.get(cell) ?? [], key => {
    const entry = entries.get(key)
    const proxy = entry?.proxy
    const isFlushed = proxy?.flush()
    return () =>
      proxy !== undefined && entry!.proxy === proxy
        ? isFlushed!()
        : entry?.known?.home?.peers?.hasOwnFramesInTransit !== true
  })
  return () => checks.every(check => check())
}
