// Senders that an actor keeps in its state. When a restart or a stop drops them, the callers that read their channels
// get an error: nobody is left to close them.
//
// Invariants: only the state of an actor that has held a sender is searched. The search runs none of the program's
// code. A channel that no caller reads keeps Go's rules (stream.ts).
import { ActorStopped } from '../errors.ts'
import type { Cell } from '../turns/cell.ts'
import type { Chan } from './channel.ts'
import { End, hasHeldSender, Sender } from './ends.ts'

const selfStopped = new WeakSet<Cell>()
/**
 * An actor that calls `ctx.stop()` is like a goroutine that returns: it fails no stream. It may have done its part of
 * one, or have handed its state on, as an idle key does.
 */
export function noteSelfStop(cell: Cell): void {
  if (hasHeldSender(cell)) selfStopped.add(cell)
}

/** The actor has given up the state `dropped`, and goes on with `kept`, if with any. */
export function failDroppedSenders(cell: Cell, dropped: unknown, kept?: unknown): void {
  if (dropped === undefined || !hasHeldSender(cell) || selfStopped.has(cell)) return
  const { id } = cell.address
  for (const chan of channelsIn(dropped).difference(channelsIn(kept))) {
    const error = new ActorStopped(`${id} has stopped or restarted with a stream open`, { actor: id, ran: 'yes' })
    chan.ensureStream().producerDied(error)
  }
}

/** The channels whose senders are in this plain data. */
function channelsIn(state: unknown): Set<Chan> {
  const channels = new Set<Chan>()
  const objects = new Set<unknown>([state])
  for (const object of objects) {
    if (object instanceof Sender) channels.add(End.chanOf(object))
    else for (const child of childrenOf(object)) if (typeof child === 'object') objects.add(child)
  }
  return channels
}
function childrenOf(value: unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value) || value instanceof Set) return value
  if (value instanceof Map) return [...value.keys(), ...value.values()]
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) return []
  return Object.values(Object.getOwnPropertyDescriptors(value)).map(property => property.value as unknown)
}
