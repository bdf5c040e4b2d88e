// The errors for operations on a closed or lost channel.
//
// Invariants:
// - An error names the channel and the call, and says what to do.
// - For a lost channel `ran` is 'unknown', because a value may have arrived before the thread was lost.
import { nameOf } from '../peers/thread-ids.ts'
import type { MessagingThread } from '../messaging/thread.ts'
import { type ActorId, ChannelClosed, InvalidCall, NodeLost, type TroupeError, WorkCut } from '../errors.ts'

export function closedError(id: ActorId, call: 'send' | 'trySend' | 'close'): ChannelClosed {
  const what =
    call === 'close'
      ? 'the channel is closed already; close it only once, in one place'
      : 'the channel is closed, so nothing more can be sent'
  return new ChannelClosed(`${id}.${call}: ${what}`, { actor: id, method: call })
}

export function lostError({ core, id }: { core: MessagingThread; id: ActorId }, thread: number): TroupeError {
  const text = (what: string): string => `${id}: this channel, or a value on its way, is lost: ${what}`
  const cause = core.peers.hasEnded(thread) ? new WorkCut('the channel could not move to another node') : undefined
  return core.nodes.lossOf(thread, text, { actor: id, ran: 'unknown', cause })
}

/** The error for a waiter whose partners have all ended with a node. `nodeId` is undefined if the home has moved since. */
export function leftError({ id }: { id: ActorId }, nodeId: string | undefined): TroupeError {
  const node = nodeId === undefined ? 'its node' : `node ${nameOf(nodeId)}`
  const text = `${id}: the code at the other end has stopped with ${node}, which has left`
  return new NodeLost(text, { actor: id, ran: 'unknown', cause: new WorkCut('only actors move to another node') })
}

/** The error for a `tryReceive` or `trySelect` that cannot reach a value, because another thread or node holds it. */
export function valueUnreachableError(id: ActorId, where: 'thread' | 'node'): InvalidCall {
  const advice = 'use receive with a deadline, or select with after(1)'
  return new InvalidCall(`${id}: a try cannot reach the next value, which is on another ${where}; ${advice}`)
}

/** The error for a select's send case whose `moved` (zero-copy) bytes were given away while the select waited. */
export function goneError(): InvalidCall {
  return new InvalidCall(
    'select: the moved(…) bytes of a case were handed over elsewhere while the select waited; send a copy',
  )
}
