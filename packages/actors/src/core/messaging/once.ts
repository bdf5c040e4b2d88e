// Deduplicates numbered messages. A sender that resumes after a failover does not know which of its last messages
// arrived, so it sends them again.
//
// Invariant: an actor accepts each sender's numbers in increasing order, and each number once. The last number per
// sender moves with the actor, and is part of its checkpoints.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { MANY_ARGUMENTS, METHOD_SHIFT } from '../frames/message.ts'
import { MESSAGE_BYTES } from '../transit.ts'
import type { MessagingThread } from './thread.ts'

/** A message with a sequence number. `from` is the logical sender's name, which survives failover. */
export type NumberedMessage = readonly [from: string, number: number, method: string, args: readonly unknown[]]

/** Delivers a numbered message unless it is a duplicate. If the actor has ended, the message is a dead letter. */
export function receiveNumbered(
  core: MessagingThread,
  to: Address,
  cell: Cell | undefined,
  [from, number, method, args]: NumberedMessage,
): void {
  if (cell === undefined) return core.deadLetter(to, method, 'stopped')
  const extra = cell.ensureExtra()
  if ((extra.lastSequences?.get(from) ?? 0) >= number) return
  ;(extra.lastSequences ??= new Map()).set(from, number)
  extra.touch()
  // `core.tell` would queue it behind this thread's later messages, if the actor has just moved here.
  const head = (core.platform.methods.intern(method) << METHOD_SHIFT) | MANY_ARGUMENTS
  cell.accept(head, undefined, core.copyFor(args, cell), MESSAGE_BYTES + core.copied.bytes)
}
