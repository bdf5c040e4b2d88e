// The public types of channels. The implementation is in core/channels/channel.ts and core/channels/home.ts.
//
// A channel has Go's semantics, on whichever threads its ends are. `send` waits while it is full, and `receive` while
// it is empty. With capacity 0 the two rendezvous. Values are copied, as in messages. An end can be sent anywhere, also
// over a channel.
import type { ValuesOptions } from '../core/channels/remote/prefetch.ts'
import type { WaitOptions } from '../core/channels/wait-options.ts'
import type { Moved } from './transfer.ts'
import type { Case } from './select.ts'

/** The result of `receive`: `{ value }`, or `{ done: true }` when the channel is closed and empty. */
export type Received<T> =
  | { readonly value: T; readonly done?: undefined }
  | { readonly done: true; readonly value?: undefined }

/**
 * The receiving end of a channel. `for await (const value of receiver)` ends when the channel is closed and empty;
 * leaving the loop closes nothing.
 */
export interface Receiver<T> extends AsyncIterable<T> {
  /**
   * Waits for a value. Rejects with ThreadLost when no sender is left that could send one, with the error of
   * `fail` or of the last goroutine with a sender, and with ActorStopped, TurnEnded or SystemClosed when the waiting
   * code ends. With a `deadline` or a `signal`, it may reject with Expired or Aborted, and has then taken no value.
   */
  receive(options?: WaitOptions): Promise<Received<T>>
  /**
   * Takes a value if there is one; otherwise `undefined`. Throws InvalidCall if it cannot reach the next value, as on
   * another node. Use `receive` with a `deadline` there. If the channel needs another thread, the call blocks until that
   * has answered, for up to 1 s. In a simulation it cannot block, and gives `undefined` meanwhile.
   */
  tryReceive(): Received<T> | undefined
  /** Returns a case for `select` that receives the next value from this channel. */
  receiving(): Case<Received<T>>
  /**
   * The channel's values, for a `for await` loop with options. With `prefetch`, the loop needs no round trip to another
   * node for each value. When it ends early or is stopped, the values that it has not used return to the channel.
   * If you call the iterator's `next()` yourself, call its `return()` when you stop early.
   */
  values(options?: ValuesOptions): AsyncIterable<T>
}

/**
 * The receiver that `produce` returns. A `for await` loop over it that ends early stops the goroutine that fills it,
 * on any thread or node.
 */
export interface Produced<T> extends Receiver<T> {
  /**
   * Stops the goroutine, as leaving a loop does, and resolves when it has ended. Call it after a loop to await the
   * goroutine's cleanup. Never rejects. Other readers get the values that were sent, and then ActorStopped.
   */
  cancel(): Promise<void>
}

/** The sending end of a channel. */
export interface Sender<T> {
  // These are properties, not methods, so that a Sender<Dog> is not assignable to a Sender<Animal>.
  /**
   * Sends a value. Waits until there is room, or for a receiver if the capacity is 0. Rejects with ChannelClosed or
   * NotSendable, with ThreadLost when no receiver is left, and as `receive` does when the waiting code ends. With a
   * `deadline` or a `signal`, it may reject with Expired or Aborted, and has then sent nothing.
   */
  readonly send: (value: T | Moved<T>, options?: WaitOptions) => Promise<void>
  /**
   * Sends a value if that is possible without waiting, and says whether it did. Throws ChannelClosed and NotSendable.
   */
  readonly trySend: (value: T | Moved<T>) => boolean
  /** A case for `select`. The value is copied when the select begins, and sent if the case is chosen. */
  readonly sending: (value: T | Moved<T>) => Case<{}>
  /** True if this thread knows that the channel is closed. */
  readonly closed: boolean
  /**
   * Closes the channel. Values that were sent before can still be received. Throws ChannelClosed if it is closed
   * already. Does nothing on a channel of `produce`, which closes when its goroutine returns.
   */
  close(): void
  /**
   * Closes the channel with an error. Receivers get the values that were sent before, and then the error in place of
   * the end. An external caller sees the error's details only if it is a Refusal. Does nothing if the channel is closed
   * already.
   */
  fail(error: unknown): void
  /**
   * For a channel that a handler has returned to stream its reply: a signal that is aborted when a gateway's client stops
   * reading. `send` then rejects with the signal's ChannelClosed. Pass it to work that fills the channel, such as
   * `fetch`. A reader that got the channel through a plain ref aborts it only if the channel is from `produce`.
   */
  readonly signal: AbortSignal
}

/** Both ends of a Go-style channel. Channels can be sent to any actor or goroutine, whole or one end only. */
export interface Channel<T> extends Sender<T>, Receiver<T> {
  /** The sending end alone. */
  readonly sender: Sender<T>
  /** The receiving end alone. */
  readonly receiver: Receiver<T>
}

/** The options of `channel`. */
export interface ChannelOptions {
  /**
   * How many values may wait in the channel; with 0, each send waits for a receiver. @default 0: sender and receiver
   * meet
   */
  capacity?: number
  /**
   * The behavior of `send` when the channel is full: `'wait'`, drop the oldest value (`'dropOldest'`), or drop the new
   * one (`'dropNewest'`).
   * @default `'wait'`
   */
  overflow?: 'wait' | 'dropOldest' | 'dropNewest'
}
