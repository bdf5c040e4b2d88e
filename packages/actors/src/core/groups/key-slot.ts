// The hash that assigns keys to shards and to the members of a pool. All nodes and releases must compute the same.

/**
 * Maps a key to one of `slots`: FNV-1a of its UTF-16 units, with a final mix, because few slots use only the low bits.
 */
export function slotOf(key: string, slots: number): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < key.length; at++) {
    const unit = key.charCodeAt(at)
    hash = Math.imul(hash ^ (unit & 255), 0x01000193)
    hash = Math.imul(hash ^ (unit >>> 8), 0x01000193)
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) >>> 0) % slots
}
