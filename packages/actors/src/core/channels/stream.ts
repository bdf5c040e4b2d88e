// What a channel needs beyond Go's rules to be a streamed reply: its senders learn that the caller has left, and its
// receivers learn that it has failed.
//
//   any thread ── notice: a reader came or left; it failed; a producer died ──▶ home ── status ──▶ all threads with an end
//
// Invariants:
// - Only the home changes the status. It sends it to every peer when it changes, when the peer arrives, and when the
//   home has moved. So a receiver has the failure before the answer that the channel has ended.
// - Each thread rejects its own sends. The home treats them as always.
// - Notices travel as FAILED frames for a ticket that nobody has. Nodes of release 8 ignore them, and so keep Go's rules.
import { ChannelClosed, type PackedError, packError, unpackError } from '../errors.ts'
import { type ChannelKey, FAILED } from '../frames/channel-frame.ts'
import type { Cell } from '../turns/cell.ts'
import type { Chan, Received } from './channel.ts'
import type { Channels } from './channels.ts'
import { Wait } from './waiter.ts'

/** The ticket of notices. */
export const NO_TICKET = -1

/** Plain data. */
export interface StreamStatus {
  /** Grows with each change: a status from an earlier home may arrive late. */
  readonly version: number
  /** The callers that read it. Undefined until the first one has come. */
  readonly readers?: number
  /** What receivers get in place of the end, or of waiting for a value. */
  readonly failure?: PackedError
  /** Why a producer has died. It becomes the failure if a caller reads the channel. */
  readonly death?: PackedError
}
type Change = { readonly readers: 1 | 0 | -1 } | { readonly failure: PackedError } | { readonly death: PackedError }
export type Notice = { readonly change: Change } | { readonly status: StreamStatus }

const readerLeftErrors = new WeakSet<object>()
/** Whether a producer was ended by its reader's leaving. That is no fault: any caller can hang up. */
export function isReaderLeft(error: unknown): boolean {
  // some functions that take a signal wrap its reason
  return error instanceof Error && (readerLeftErrors.has(error) || readerLeftErrors.has(error.cause as object))
}

/** A channel's status, as one thread knows it. Channels that never stream or fail have none. */
export class Stream {
  readonly #chan: Chan
  status: StreamStatus = { version: 0 }
  #left = new AbortController()

  constructor(chan: Chan) {
    this.#chan = chan
  }
  get signal(): AbortSignal {
    return this.#left.signal
  }
  /** What a `send` rejects with; undefined while it may go on. A channel that drops values never holds a sender up. */
  get sendError(): Error | undefined {
    return this.#chan.overflow === 'wait' ? (this.#left.signal.reason as Error | undefined) : undefined
  }
  get failure(): Error | undefined {
    const { failure } = this.status
    const { core } = this.#chan
    return failure && (core.copyFor(unpackError(failure), core) as Error)
  }

  /** The failure, if it is a producer's death. */
  get orphanError(): Error | undefined {
    return this.status.death && this.failure
  }

  /** Applies a change at the home, or sends it there. */
  report(change: Change): void {
    const chan = this.#chan
    const { home } = chan
    if (chan.broken !== undefined) return
    if (home === undefined) return sendNotice(chan.core.channels, chan.proxy!.homeThread, chan.key!, { change })
    const { version, readers = 0 } = this.status
    const isReaders = 'readers' in change
    if (isReaders ? chan.isShared : home.state !== 'open') return
    let status = {
      ...this.status,
      ...(isReaders ? { readers: readers + change.readers } : change),
      version: version + 1,
    }
    const { death } = status
    if (death !== undefined && (status.readers ?? 0) > 0) status = { failure: death, ...status }
    this.update(status)
    this.publish()
    if (death !== undefined) home.settle()
  }
  /** At the home: a send of another thread finds no room. If the reader has left, that thread must hear it again. */
  senderWaits(): void {
    if (this.status.readers === 0) this.report({ readers: 0 })
  }
  /** From the home to its peers, or to one of them. */
  publish(thread?: number): void {
    const { core, home, key } = this.#chan
    if (this.status.version === 0) return
    for (const peer of home?.peers?.all ?? []) {
      const isWanted = thread === undefined || thread === peer.thread
      if (isWanted && peer.thread !== core.platform.thread)
        sendNotice(core.channels, peer.thread, key!, { status: this.status })
    }
  }
  update(status: StreamStatus): void {
    if (status.version <= this.status.version) return
    this.status = status
    if (status.readers === 0) this.#readerLeft()
    else if (this.#left.signal.aborted) this.#left = new AbortController()
  }
  #readerLeft(): void {
    const chan = this.#chan
    const error = new ChannelClosed(`${chan.id}.send: the caller that read this stream has left`, {
      actor: chan.id,
      method: 'send',
    })
    readerLeftErrors.add(error)
    this.#left.abort(error)
    for (const wait of [...(chan.home?.senders ?? []), ...chan.core.channels.waits])
      if (wait instanceof Wait && wait.chan === chan && wait.sends && !wait.over)
        wait.abandon(this.signal.reason as Error)
  }

  fail(error: unknown): void {
    if (this.#chan.closed || this.#chan.broken !== undefined) return
    this.report({ failure: this.#packed(error) })
    this.#chan.close()
  }
  /** Code that sends here has ended by an error, and may not have closed the channel. */
  producerDied(error: unknown): void {
    const { closed, core } = this.#chan
    if (!closed && core.channels.closed === undefined && !isReaderLeft(error))
      this.report({ death: this.#packed(error) })
  }
  #packed(error: unknown): PackedError {
    return packError(this.#chan.core.failures.portable(error ?? new Error('the channel has failed')))
  }
}

function sendNotice(channels: Channels, thread: number, key: ChannelKey, notice: Notice): void {
  if (!channels.core.peers.hasLost(thread)) channels.tell(thread, key, FAILED, NO_TICKET, 0, 0, notice)
}
/** A notice has come from another thread. */
export function receiveNotice(channels: Channels, key: ChannelKey, notice: Notice): void {
  const entry = channels.entries.get(key)
  if (entry === undefined) return
  const chan = entry.known
  if ('status' in notice) return chan?.ensureStream().update(notice.status)
  if (chan?.home !== undefined) return chan.ensureStream().report(notice.change)
  const { homeThread } = entry
  if (homeThread >= 0 && homeThread !== channels.core.platform.thread) sendNotice(channels, homeThread, key, notice)
}

/**
 * Whether a `send` of this owner is rejected although the channel has room. A handler may still fill that room, for a
 * reader that comes back. A goroutine, or code that runs on behind its turn, only works for the reader.
 */
export const isProducer = (owner: Cell | undefined): boolean =>
  owner?.turn === undefined || owner.extra?.run !== undefined

/** A caller outside the system that reads a channel. */
export class StreamReader {
  readonly #chan: Chan
  #wait: Wait | undefined
  #hasLeft = false

  constructor(chan: Chan) {
    this.#chan = chan
    chan.ensureStream().report({ readers: 1 })
  }
  async receive(): Promise<Received> {
    const chan = this.#chan
    const error = chan.broken ?? chan.core.channels.closed
    if (error !== undefined) throw error
    const ready = chan.receiveNow(undefined)
    if (ready !== undefined) return chan.core.channels.tired() ? await chan.core.channels.rest(ready) : ready
    const wait = (this.#wait = new Wait(chan, undefined, false, undefined, 0))
    const received = wait.promise() as Promise<Received>
    chan.enter(wait)
    return await received
  }
  /** A `receive` that waits takes no value any more, and resolves with the end. */
  leave(): void {
    if (this.#hasLeft) return
    this.#hasLeft = true
    const chan = this.#chan
    if (chan.core.channels.closed !== undefined) return
    if (this.#wait?.over === false) {
      this.#wait.withdraw()
      this.#wait.resolve({ done: true, value: undefined })
    }
    if (!chan.closed) chan.ensureStream().report({ readers: -1 })
  }
}
