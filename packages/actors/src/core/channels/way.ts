// The interface of the three ways that a thread's operations on a channel can take: a queue on this thread (local-way.ts), a
// ring in shared memory (ring/port.ts), or a home on another thread (remote/remote-way.ts).
//
// Invariant: any call can change the channel's way. The old way then passes the operation on, or lets it wait.
import type { Cell } from '../turns/cell.ts'

/** Returned by a channel's `get` if no value is available now, and by `put` if the value was sent without waiting. */
export const NOTHING: unique symbol = Symbol('nothing')
/** The result of `get` when the channel is closed and drained. */
export const DRAINED: unique symbol = Symbol('drained')

// Flags for the channel operations that would not block.
export const CAN_RECEIVE = 1
export const CAN_SEND = 2
/** The channel is closed and empty, which is final unless a stopped receiver returns a value. */
export const IS_DRAINED = 4

/** The two sides of a channel, as flags. */
export const SENDS = 1
export const RECEIVES = 2
export const BOTH_SIDES: number = SENDS | RECEIVES

export type SendMethodName = 'send' | 'trySend'

export interface ChannelAccess<Wait> {
  readonly kind: 'local' | 'ring' | 'remote'
  /** Sends a value if it need not wait, and returns NOTHING. Otherwise returns the value to queue. */
  put(value: unknown, owner: Cell | undefined): unknown
  /** Sends a value only if that needs no waiting, and returns whether it has. An unsent value is left untouched. */
  offer(value: unknown, call: SendMethodName, owner: Cell | undefined): boolean
  /** Takes the channel's next value, which must be decoded at once. Returns NOTHING or DRAINED if there is none. */
  get(isTry: boolean, isPoll: boolean): unknown
  /** Queues a blocked send or receive. Throws NotSendable. */
  enter(wait: Wait): void
  /** Closes the channel. With `mayBeClosed`, it is no error if another thread closes it too. */
  close(mayBeClosed: boolean): void
}
