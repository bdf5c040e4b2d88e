// Presence: calls an actor's `presence` handlers when a page joins or leaves.
//
// Invariant: a call is queued in the same step in which the feed adds or removes the page, and is part of the actor
// from then on. Moves, checkpoints and replicas therefore see both or neither, and each join gets exactly one leave.
import type { Identity } from '../actors/caller.ts'
import { calledAs } from '../behaviors/built-in.ts'
import type { Cell } from '../turns/cell.ts'

/** Queues the actor's presence handlers for a client that joins or leaves, with its identity `who` as the caller. */
export function announce(
  cell: Cell,
  change: 'join' | 'leave',
  who: Identity | undefined,
  follower: string,
  number: number,
): void {
  if (who === undefined) return
  for (const [name, options] of Object.entries(cell.loaded!.behavior.options ?? {})) {
    if (options?.presence !== change) continue
    const args = [cell.core.copyFor(who, cell), `${hashOf(follower)}-${number}`]
    const { recorded, as: self } = cell.extra!
    // A replicated actor has no local queue, so the call goes through its replicated log.
    if (recorded !== undefined) self!.bound(cell).tellUnknown(calledAs(name), args)
    else cell.notify(cell.core.platform.methods.intern(calledAs(name)), args)
  }
}

/**
 * Hashes a subscriber's id (FNV-1a) for use in a connected client's id, which users may see and so must not reveal node
 * names.
 */
function hashOf(text: string): string {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return (hash >>> 0).toString(36)
}
