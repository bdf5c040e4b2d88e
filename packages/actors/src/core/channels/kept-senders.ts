// Fails the streams whose senders an actor kept in its state. When a restart or a stop drops that state, no code is
// left to close the channels, so the callers that read them get an error.
//
// Invariants:
// - Only the state of an actor that has held a sender is searched, and the search runs no user code.
// - A channel that no caller reads keeps Go's rules (stream.ts).
import { ActorStopped } from '../errors.ts'
import type { Cell } from '../turns/cell.ts'
import { objectsIn } from '../values/objects-in.ts'
import type { Chan } from './channel.ts'
import { End, hasHeldSender, Sender } from './ends.ts'

const selfStopped = new WeakSet<Cell>()
/**
 * Records that an actor called `ctx.stop()`, so that the streams whose senders are in its state do not fail. The actor
 * may have finished its part of a stream, or handed its state on, as an idle keyed actor does.
 */
export function noteSelfStop(cell: Cell): void {
  if (hasHeldSender(cell)) selfStopped.add(cell)
}

/**
 * When a stop or restart discards an actor's state, fails the streamed replies that nothing can finish any more: those
 * whose channel senders are in the old state `dropped`, but not in the new state `kept`.
 */
export function failDroppedSenders(cell: Cell, dropped: unknown, kept?: unknown): void {
  if (dropped === undefined || !hasHeldSender(cell) || selfStopped.has(cell)) return
  const { id } = cell.address
  for (const chan of channelsIn(dropped).difference(channelsIn(kept))) {
    const error = new ActorStopped(`${id} has stopped or restarted with a stream open`, { actor: id, ran: 'yes' })
    chan.ensureStream().producerDied(error)
  }
}

/** Returns the channels whose senders occur in a plain-data state. */
function channelsIn(state: unknown): Set<Chan> {
  return new Set([...objectsIn(state)].filter(object => object instanceof Sender).map(sender => End.chanOf(sender)))
}
