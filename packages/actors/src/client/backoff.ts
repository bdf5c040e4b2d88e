// Exponential backoff. It is in this folder because the browser's client needs it too, and imports no other.
// The pure protocols of @troupe/paxos and @troupe/ring import no package, so they compute their own delays.

/** Returns the pause after `retries` earlier ones: `firstMs`, times `factor` for each of them, and at most `maxMs`. */
export function backoffMs(firstMs: number, retries: number, maxMs = Infinity, factor = 2): number {
  return Math.min(maxMs, firstMs * factor ** Math.min(retries, 64)) // without the cap, 0 times Infinity would be NaN
}
