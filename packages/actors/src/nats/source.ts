// Reads a stream of events for a reader: in this cluster, or in another one, possibly behind a leaf node.
//
// Invariants:
// - A reader gets whole messages. Parts are joined, and take the sequence of their last part.
// - A message that cannot be fetched is replaced by an OmittedMessage, so it never blocks the reading.
// - Any other failure ends the reading, and the feeder restarts at the reader's position.
import type { StreamInfo } from '@nats-io/jetstream'
import { Cursor, type CursorOptions, type Delivery, Interrupted, type JetStreamEndpoint, TooLarge } from './cursor.ts'
import { isUnfinished, type Part, readLabels } from './labels.ts'
import type { StoredMessageWire, StreamName } from './streams.ts'

/**
 * The largest message that is delivered to a subscribing actor. That actor may be on another node, and a connection
 * between nodes carries at most 64 MiB at once.
 */
export const MAX_MESSAGE_BYTES = 60 * 2 ** 20
/** The bytes that a pull request counts besides the body: headers and subjects. */
const MAX_OVERHEAD_BYTES = 2_048
/**
 * After this many interruptions in a row at one large message, the message is assumed to exceed the `max_payload` of a
 * server on the route, and is omitted.
 */
const MAX_LOSSES = 3
const MIN_SUSPECT_BYTES = 40 * 1024

/** Stands in for a JetStream message that is too large to be fetched, so that its events become dead letters. */
export interface OmittedMessage {
  readonly seq: number
  readonly time: number
  /** The number of events in the message. Undefined if release 8 has stored it. */
  readonly events: number | undefined
  readonly reason: string
}
/**
 * The stream sequence at which reading from JetStream was last interrupted, and how often in a row. It outlives each
 * attempt, to detect an oversized message that always breaks the NATS link.
 */
export interface ReadInterruptions {
  seq: number
  count: number
}

export class EventSource {
  readonly #endpoint: JetStreamEndpoint
  readonly #stream: StreamName
  readonly #info: StreamInfo
  readonly #maxBytes: number

  /** `maxBytes` is the size of the largest message that can reach this node. */
  constructor(endpoint: JetStreamEndpoint, stream: StreamName, info: StreamInfo, maxBytes: number) {
    this.#endpoint = endpoint
    this.#stream = stream
    this.#info = info
    this.#maxBytes = maxBytes
  }
  /** The sequence of the oldest retained message. `last` is that of the newest message ever stored. */
  get first(): number {
    return this.#info.state.first_seq
  }
  get last(): number {
    return this.#info.state.last_seq
  }
  /** When the stream was created, in ms since 1970, according to its current leader. */
  get createdAt(): number {
    return Date.parse(this.#info.created)
  }
  /** True if the stream mirrors another one. It has the same messages and sequences, but may lag behind. */
  get isMirror(): boolean {
    return this.#info.config.mirror !== undefined
  }

  /** Returns when a message was stored, in ms since 1970, or undefined if the stream lacks it. */
  async timeOf(seq: number): Promise<number | undefined> {
    const found = await this.#next(seq)
    return found?.seq === seq ? found.time : undefined
  }
  /** Returns the sequence of the first message stored after that time, or the next sequence if there is none. */
  async after(time: number): Promise<number> {
    let [from, to] = [this.first, this.last + 1]
    while (from < to) {
      const middle = Math.floor((from + to) / 2)
      const found = await this.#next(middle)
      if (found === undefined || found.time > time) to = middle
      else from = found.seq + 1
    }
    return to
  }
  async #next(seq: number): Promise<{ seq: number; time: number } | undefined> {
    // the response below holds the whole message in base64, which may exceed the limit of a leaf node's link
    if (this.#endpoint.isRemote) return await this.#peek(seq)
    // the client's types lack `next_by_subj`, but it passes the field on
    const query = { seq, next_by_subj: `${this.#stream.subject}.>` } as { seq: number }
    const found = await this.#endpoint.ask(() =>
      this.#endpoint.manager.streams.getMessage(this.#info.config.name, query),
    )
    return found === null ? undefined : { seq: found.seq, time: found.time.getTime() }
  }
  /** Returns the first message at or after that sequence, without its body. */
  async #peek(from: number): Promise<Delivery | undefined> {
    if (from > this.last && !(await this.#hasGrownTo(from))) return undefined
    const cursor = await this.#open({ from, maxBytes: this.#maxBytes, isPeek: true })
    try {
      const [found] = await cursor.take() // a heartbeat comes only if there is no such message
      return found
    } finally {
      cursor.close()
    }
  }
  /** Returns true if the stream has reached `seq`. In a shorter stream, some servers start a consumer too early. */
  async #hasGrownTo(seq: number): Promise<boolean> {
    const { state } = await this.#endpoint.ask(() => this.#endpoint.manager.streams.info(this.#info.config.name))
    return state.last_seq >= seq
  }
  #open(options: CursorOptions): Promise<Cursor> {
    return Cursor.open(this.#endpoint, this.#info, options)
  }

  /**
   * Yields all messages from that sequence on, in order, as they arrive. An empty list is a heartbeat. Rejects when the
   * server, the link to it or the stream is lost, and when `signal` aborts.
   */
  async *read(
    from: number,
    losses: ReadInterruptions,
    signal?: AbortSignal,
  ): AsyncGenerator<(StoredMessageWire | OmittedMessage)[], never> {
    for (let suspect = await this.#suspect(losses); ;) {
      const maxBytes = suspect === undefined ? this.#maxBytes : sizeOf(suspect)
      const cursor = await this.#open({ from, maxBytes })
      const close = (): void => cursor.close()
      signal?.addEventListener('abort', close)
      try {
        signal?.throwIfAborted()
        for (;;) yield* this.#joinParts(await cursor.take())
      } catch (error) {
        if (error instanceof Interrupted) countLoss(losses, cursor.nextSeq)
        const large = error instanceof TooLarge ? await this.#peek(cursor.nextSeq) : undefined
        // rethrow unless the next message is really too large: the one that was may have been deleted since
        if (large === undefined || sizeOf(large) + MAX_OVERHEAD_BYTES < maxBytes) throw error
        const reason = suspect === undefined ? this.#exceeds(sizeOf(large)) : neverArrives(sizeOf(large))
        if (!isUnfinished(readLabels(large.headers))) yield [omitted(large, reason)]
        from = large.seq + 1
        if (suspect !== undefined && from > suspect.seq) suspect = undefined
      } finally {
        signal?.removeEventListener('abort', close)
        cursor.close()
      }
    }
  }
  /** Returns the oversized message, if any, whose download has repeatedly broken the link between NATS servers. */
  async #suspect({ seq, count }: ReadInterruptions): Promise<Delivery | undefined> {
    const next = this.#endpoint.isRemote && count >= MAX_LOSSES ? await this.#peek(seq) : undefined
    const isSuspect = next !== undefined && sizeOf(next) >= MIN_SUSPECT_BYTES && sizeOf(next) <= this.#maxBytes
    return isSuspect ? next : undefined
  }
  #exceeds(bytes: number): string {
    if (bytes > MAX_MESSAGE_BYTES || this.#maxBytes === MAX_MESSAGE_BYTES)
      return `its message has ${bytes} bytes, and a reader takes ${MAX_MESSAGE_BYTES}`
    return `its message has ${bytes} bytes, and the NATS server of this cluster takes ${this.#maxBytes} (max_payload): raise that`
  }

  /** Joins messages that were stored in parts. Each is yielded alone, so that only one is in memory at a time. */
  async *#joinParts(deliveries: readonly Delivery[]): AsyncGenerator<(StoredMessageWire | OmittedMessage)[]> {
    let messages: StoredMessageWire[] = []
    for (const delivery of deliveries) {
      const { seq, bytes, time, headers } = delivery
      if (headers?.has('Troupe-Part') !== true) {
        messages.push({ seq, bytes, time })
        continue
      }
      const labels = readLabels(headers)
      if (isUnfinished(labels)) continue
      if (messages.length > 0) yield messages
      messages = []
      yield [await this.#join(delivery, labels.part!)]
    }
    if (messages.length > 0 || deliveries.length === 0) yield messages
  }
  /** Fetches all parts of a message and joins them. It reads them again, as reading may have started between them. */
  async #join(last: Delivery, { digest, total, firstSeq }: Part): Promise<StoredMessageWire | OmittedMessage> {
    if (total > MAX_MESSAGE_BYTES) return omitted(last, this.#exceeds(total))
    const cursor = await this.#open({ from: firstSeq || last.seq, maxBytes: this.#maxBytes, subject: last.subject })
    const bytes = new Uint8Array(total)
    const incomplete = omitted(last, 'the stream has lost a part of its message: see the limits of the stream')
    try {
      for (let filled = 0; ;) {
        const deliveries = await cursor.take()
        if (deliveries.length === 0) return incomplete
        for (const { headers, bytes: piece } of deliveries) {
          const { part } = readLabels(headers)
          if (part?.digest !== digest || part.end !== filled + piece.length) return incomplete
          bytes.set(piece, filled)
          filled = part.end
          if (filled === total) return { seq: last.seq, bytes, time: last.time }
        }
      }
    } catch (error) {
      if (error instanceof TooLarge) return omitted(last, this.#exceeds(total))
      throw error
    } finally {
      cursor.close()
    }
  }

  /** Returns the message with that sequence, if it was stored at that time. Rejects as `read` does. */
  async message(seq: number, time: number): Promise<StoredMessageWire | OmittedMessage | undefined> {
    const storedAt = await this.timeOf(seq)
    if (storedAt === undefined || !isSameTime(storedAt, time)) return undefined
    for await (const [found] of this.read(seq, { seq: 0, count: 0 })) return found?.seq === seq ? found : undefined
    return undefined
  }
}

/** Compares two times with a tolerance of 1 ms, because the client rounds some of them. */
export const isSameTime = (one: number, other: number): boolean => Math.abs(one - other) <= 1

/** Returns the size in bytes of a message that `#peek` has found. */
const sizeOf = ({ headers }: Delivery): number => Number(headers?.get('Nats-Msg-Size'))
const neverArrives = (bytes: number): string =>
  `its message has ${bytes} bytes, and the line broke each time it was sent: see max_payload of the NATS servers on the way`

function omitted({ seq, time, headers }: Delivery, reason: string): OmittedMessage {
  return { seq, time, events: readLabels(headers).events, reason }
}
function countLoss(losses: ReadInterruptions, seq: number): void {
  losses.count = losses.seq === seq ? losses.count + 1 : 1
  losses.seq = seq
}
