// A file on its way from a request to a handler that takes it in pieces.
//
// Invariants: it is read no faster than the handler takes it. If it is not complete, its last piece is the reason
// (api/takes.ts). Pieces wait here and not in the channel, which lives until every thread has collected its ends: so
// a file that its handler does not read holds no memory.
import { Readable } from 'node:stream'
import type { Channel } from '../api/channel.ts'
import { select } from '../api/select.ts'
import type { System } from '../system/system.ts'
import { Denied } from './problem.ts'

const READ_AHEAD_PIECES = 4
/** How long a handler that has replied may go on reading. */
const READ_AFTER_REPLY_MS = 60_000

export class Upload {
  /** The handler's argument. */
  readonly receiver: unknown
  /** Resolves when the handler has taken the last piece, or no more will come. */
  readonly done: Promise<void>
  readonly #abandoned = new AbortController()

  constructor(system: System, pieces: AsyncIterable<Uint8Array>) {
    const channel = system.channel<unknown>({ capacity: 0 })
    this.receiver = channel.receiver
    this.done = this.#send(pieces, channel)
  }

  /** The call has failed. A handler that still reads is interrupted. */
  abandon(): void {
    this.#abandoned.abort()
  }
  /** The call has its reply. */
  abandonSoon(): void {
    const timer = setTimeout(() => this.abandon(), READ_AFTER_REPLY_MS).unref()
    void this.done.then(() => clearTimeout(timer))
  }

  async #send(pieces: AsyncIterable<Uint8Array>, channel: Channel<unknown>): Promise<void> {
    const { signal } = this.#abandoned
    try {
      for await (const piece of Readable.from(pieces, { highWaterMark: READ_AHEAD_PIECES }))
        await select({ sent: channel.sending(new Uint8Array(piece as Uint8Array)) }, { signal })
      channel.close()
    } catch (error) {
      void interrupt(channel, error instanceof Denied && error.status === 413 ? 'content-too-large' : 'interrupted')
    }
  }
}

/** Waits until the handler reads, which may be never. So it stands outside the class, where it holds nothing else. */
async function interrupt(channel: Channel<unknown>, reason: string): Promise<void> {
  try {
    await channel.send(reason)
    channel.close()
  } catch {
    // the channel has ended with the system
  }
}
