// The control calls that deliver, order, pace and cancel messages.
import type { RoutedRef } from '../../actors/keyed-ref.ts'
import type { ActorRef } from '../../actors/ref.ts'
import { FLUSH } from '../../behaviors/built-in.ts'
import type { TroupeError } from '../../errors.ts'
import { type NumberedMessage, receiveNumbered } from '../../messaging/once.ts'
import { waitForRoom } from '../../supervision/lifecycle.ts'
import { breakCycle, advanceDeadlockProbes, type QueuedAsk, type DeadlockProbeStep } from '../../turns/crossed-asks.ts'
import { queuePipedResult } from '../../turns/queues/end-notices.ts'
import { pipeOf } from '../../turns/work/pipes.ts'
import { byAll, byHub, type CallSchema, list, cellOf } from '../call-schemas.ts'

const queuedAskSchema: CallSchema = { items: ['thread', 'ref', 'text', 'number'] }

export const messageCalls = {
  ready: byAll(['ref'], (core, [ref]: [ActorRef]) => waitForRoom(ref.address, cellOf(core, ref))),
  /**
   * Delivers a message that carries its sender's sequence number, unless the actor has already received that number.
   */
  once: byAll(
    ['ref', 'text', 'whole', 'text', list('any')],
    (core, [ref, ...message]: [ActorRef, ...NumberedMessage]) =>
      receiveNumbered(core, ref.address, cellOf(core, ref), message),
  ),
  /** Delivers the value of a piped promise to an actor that has moved since it called `pipe`. */
  piped: byAll(
    ['ref', 'whole', 'whole', list('any')],
    (core, [ref, incarnation, number, args]: [ActorRef, number, number, unknown[]]) => {
      const cell = cellOf(core, ref)
      const pipe = cell && pipeOf(cell, incarnation, number)
      if (pipe === undefined) return
      const copies = args.map(arg => core.copyFor(arg, cell))
      queuePipedResult(cell!, cell!.methodNamed(pipe.method), copies)
    },
  ),
  pipeFailed: byAll(
    ['ref', 'whole', 'whole', 'error'],
    (core, [ref, incarnation, number, error]: [ActorRef, number, number, TroupeError]) => {
      const cell = cellOf(core, ref)
      const pipe = cell && pipeOf(cell, incarnation, number)
      if (pipe !== undefined) cell!.fault(error, pipe.method, undefined)
    },
  ),
  /** Replies once all messages that this thread has sent to a keyed (sharded) actor have passed that actor's router. */
  flushKey: byAll(['routed'], (_core, [key]: [RoutedRef]) => key.askUnknown(FLUSH, [])),
  openAsks: byAll([list('whole')], (core, [numbers]: [number[]]) =>
    numbers.filter(number => core.asks.find(number) !== undefined),
  ),
  /** The sender has this thread's ask for a cancellable handler, and wants to know if the caller gives up. */
  followAsk: byAll(['whole'], (core, [number]: [number], from) => core.cancellations.follow(from, number)),
  cancelAsk: byAll(['whole', 'flag'], (core, call: [number, boolean], from) =>
    core.cancellations.cancel(from, ...call),
  ),
  /** Puts the channel values in a reply that came after its ask ended back into their channels. True on success. */
  returnReply: byAll(['whole', 'any'], (core, call: [number, unknown], from) =>
    core.cancellations.returnValuesToChannels(from, ...call),
  ),
  probeCycle: byAll(
    [{ items: ['ref', 'number', 'number'] }, { items: ['ref', 'text', queuedAskSchema, list('text')] }],
    (core, step: DeadlockProbeStep) => advanceDeadlockProbes(core, [step]),
  ),
  breakCycle: byAll([queuedAskSchema, list('text')], (core, call: [QueuedAsk, string[]]) => breakCycle(core, ...call)),
  backlog: byAll(['whole'], (core, [ms]: [number]) => core.shedder.backlog.extend(ms)),
  /**
   * Sent by a remote thread with heavy traffic to this one. Returns the address and key for a direct connection
   * (runtime/paths/paths.ts).
   */
  path: byAll([], (core, _, from) => core.platform.path?.(from)),
  room: byHub(core => core.platform.room?.()),
}
