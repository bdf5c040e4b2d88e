// How an actor that works for a key, such as a replica, gets that key into its faults and log lines.
//
// Invariant: it holds for the actor's stay on this thread, so an actor says it again in each `started`.
import { serveKey } from '../core/actors/keys.ts'
import { receiver, type Sends } from './host.ts'

export { routesOwnKeys } from '../core/actors/keys.ts'

/** In `started`: events about this actor name the key that `key` gives at that time. An empty one is none. */
export function servesKey(ctx: Sends, key: () => string): void {
  const { cell } = receiver(ctx)
  if (cell !== undefined) serveKey(cell, key)
}
