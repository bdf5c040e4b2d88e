// Presence: calls an actor's `presence` handlers when a page joins or leaves.
//
// Invariant: a call is queued in the same step in which the feed adds or removes the page, and is part of the actor
// from then on. Moves, checkpoints and replicas therefore see both or neither, and each join gets exactly one leave.
import type { Identity } from '../actors/caller.ts'
import { calledAs } from '../behaviors/built-in.ts'
import type { Cell } from '../turns/cell.ts'

/** Calls the handlers for `change` on behalf of the identity `who`. `follower` and `number` identify the page. */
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
    // A replica has no queue of its own, so the call goes through the log.
    if (recorded !== undefined) self!.bound(cell).tellUnknown(calledAs(name), args)
    else cell.notify(cell.core.platform.methods.intern(calledAs(name)), args)
  }
}

/** Hashes with FNV-1a. Programs show page ids to their users, so the ids must not reveal node names. */
function hashOf(text: string): string {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return (hash >>> 0).toString(36)
}
