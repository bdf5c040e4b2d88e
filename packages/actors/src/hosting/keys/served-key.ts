// Lets an actor that serves a key, such as a replica, add that key to its faults and log lines.
//
// Invariant: the setting lasts only while the actor stays on this thread, so the actor repeats it in each `started`.
import { serveKey } from '../../core/actors/keys.ts'
import { receiver, type Sends } from '../host.ts'

/**
 * Tags the calling actor's faults and log lines with the entity key that `key()` returns, unless that is empty. Call it
 * in `started`.
 */
export function servesKey(ctx: Sends, key: () => string): void {
  const { cell } = receiver(ctx)
  if (cell !== undefined) serveKey(cell, key)
}
