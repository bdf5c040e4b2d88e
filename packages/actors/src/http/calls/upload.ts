// Streams an uploaded file from a request to a handler that takes it in chunks.
//
// Invariants:
// - The file is read no faster than the handler takes it.
// - If the file is incomplete, the last item on the channel is the reason (api/takes.ts).
// - Chunks are buffered here, not in the channel, which lives until every thread has garbage-collected its ends. So a
//   file that its handler does not read holds no memory.
import { Readable } from 'node:stream'
import type { Channel } from '../../api/channel.ts'
import { select } from '../../api/select.ts'
import type { System } from '../../system/system.ts'
import { Denied } from '../problem.ts'

const READ_AHEAD_CHUNKS = 4
/** How long a handler may go on reading its uploaded file after it has replied. */
const READ_AFTER_REPLY_MS = 60_000

export class Upload {
  /** The receiving end of the Go-style channel of the file's chunks, which the handler gets as its argument. */
  readonly receiver: unknown
  /** Resolves when the handler has taken the last chunk, or no more will come. */
  readonly done: Promise<void>
  /** True once the handler has taken the whole file. */
  isComplete = false
  /** Why the file has not arrived whole. It stays undefined if only the handler has stopped reading. */
  failure: Denied | undefined
  readonly #abandoned = new AbortController()

  constructor(system: System, chunks: AsyncIterable<Uint8Array>) {
    const channel = system.channel<unknown>({ capacity: 0 })
    this.receiver = channel.receiver
    this.done = this.#send(chunks, channel)
  }

  /** Stops the upload because the call has failed. A handler that still reads is interrupted. */
  abandon(): void {
    this.#abandoned.abort()
  }
  /** Stops the upload after READ_AFTER_REPLY_MS. Call it when the handler has replied. */
  abandonSoon(): void {
    const timer = setTimeout(() => this.abandon(), READ_AFTER_REPLY_MS).unref()
    void this.done.then(() => clearTimeout(timer))
  }

  async #send(chunks: AsyncIterable<Uint8Array>, channel: Channel<unknown>): Promise<void> {
    const { signal } = this.#abandoned
    try {
      for await (const chunk of Readable.from(chunks, { highWaterMark: READ_AHEAD_CHUNKS }))
        await select({ sent: channel.sending(new Uint8Array(chunk as Uint8Array)) }, { signal })
      this.isComplete = true
      channel.close()
    } catch (error) {
      if (error instanceof Denied) this.failure = error
      void interrupt(channel, error instanceof Denied && error.status === 413 ? 'content-too-large' : 'interrupted')
    }
  }
}

/**
 * Sends the handler the reason why its upload has failed. The send may stay pending for ever, so this function is
 * outside the class, and does not keep the Upload in memory.
 */
async function interrupt(channel: Channel<unknown>, reason: string): Promise<void> {
  try {
    await channel.send(reason)
    channel.close()
  } catch {
    // the channel has ended with the system
  }
}
