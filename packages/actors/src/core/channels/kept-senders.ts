// Fails the streams whose senders an actor kept in its state. When a restart or a stop drops that state, no code is
// left to close the channels, so the callers that read them get an error.
//
// Invariants:
// - Only the state of an actor that has held a sender is searched, and the search runs no user code.
// - A channel that no caller reads keeps Go's rules (stream.ts), unless a stop has ended all of its senders.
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
  for (const chan of channelsIn(dropped).difference(channelsIn(kept)))
    chan.ensureStream().producerDied(openStreamError(cell))
}
function openStreamError({ address: { id } }: Cell): ActorStopped {
  return new ActorStopped(`${id} has stopped or restarted with a stream open`, { actor: id, ran: 'yes' })
}

/** By stopping actor: the channels of its handlers whose producers have ended during the stop. */
const stoppedStreams = new WeakMap<Cell, Set<Chan>>()

/** Call this when a goroutine has ended, with the arguments that it had. */
export function releaseSenders({ parent }: Cell, args: readonly unknown[]): void {
  const actor = parent?.present as Cell | undefined
  if (actor === undefined) return
  for (const sender of new Set(args.filter(arg => arg instanceof Sender))) {
    const chan = End.chanOf(sender)
    if (chan.creator !== actor.address || chan.isShared === true || chan.closed) continue
    chan.senderCopies--
    if (actor.status === 'stopping') stoppedStreams.set(actor, (stoppedStreams.get(actor) ?? new Set<Chan>()).add(chan))
  }
}

/** Fails all readers of the streams that only a stopped actor and its goroutines could send to. */
export function failStoppedStreams(cell: Cell): void {
  const { core, extra } = cell
  // The end of a node or system has its own rules (sides.ts), and an idle key hands its state on.
  if (core.phase.isRetired || core.phase.isStopping || core.phase.isStoppingAll) return
  if (!stoppedStreams.has(cell) || (extra?.as !== undefined && selfStopped.has(cell))) return
  // A callback on `task.done` gets the time to close the channel first.
  core.later(1, () => {
    for (const chan of stoppedStreams.get(cell)!)
      if (chan.creator !== undefined && chan.senderCopies === 0 && chan.stream?.status.failure === undefined)
        chan.ensureStream().producerCut(openStreamError(cell))
  })
}

/** Returns the channels whose senders occur in a plain-data state. */
function channelsIn(state: unknown): Set<Chan> {
  return new Set([...objectsIn(state)].filter(object => object instanceof Sender).map(sender => End.chanOf(sender)))
}
