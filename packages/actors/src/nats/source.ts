// A stream of events as a reader finds it: in this cluster, or in another one, maybe behind a leaf node.
//
// Invariants: a reader gets whole messages. Parts are joined, and count as stored where their last part is. A message that
// cannot be brought here is named in its place, so reading never stops before it. All else that goes wrong ends the
// reading, and the reader's feeder begins again where the reader is.
import type { StreamInfo } from '@nats-io/jetstream'
import { Cursor, type CursorOptions, type Delivery, Interrupted, type Site, TooLarge } from './cursor.ts'
import { isUnfinished, type Part, readLabels } from './labels.ts'
import type { Stored, StreamName } from './streams.ts'

/** A link between nodes takes 64 MiB at once, and the reader may be on another node. */
export const MAX_MESSAGE_BYTES = 60 * 2 ** 20
/** What a pull request counts besides the body: headers and subjects. */
const MAX_OVERHEAD_BYTES = 2_048
/** A server on the way may have a limit that nobody here knows. It shows as a large message that never arrives. */
const MAX_LOSSES = 3
const MIN_SUSPECT_BYTES = 40 * 1024

/** A message whose events a reader cannot get. */
export interface Omitted {
  readonly seq: number
  readonly time: number
  /** How many events it has; undefined if release 8 has stored it. */
  readonly events: number | undefined
  readonly reason: string
}
/** Where reading was last interrupted, and how often in a row. It outlasts a source, so the feeder keeps it. */
export interface Losses {
  seq: number
  count: number
}

export class Source {
  readonly #site: Site
  readonly #stream: StreamName
  readonly #info: StreamInfo
  readonly #maxBytes: number

  /** `maxBytes`: of a message that can get here. */
  constructor(site: Site, stream: StreamName, info: StreamInfo, maxBytes: number) {
    this.#site = site
    this.#stream = stream
    this.#info = info
    this.#maxBytes = maxBytes
  }
  /** The numbers of the oldest message that is kept, and of the last one that there was. */
  get first(): number {
    return this.#info.state.first_seq
  }
  get last(): number {
    return this.#info.state.last_seq
  }
  /** When it was made, in ms since 1970, as the server says that leads it now. */
  get made(): number {
    return Date.parse(this.#info.created)
  }
  /** A copy of another stream has the same messages with the same numbers, some of them later. */
  get isCopy(): boolean {
    return this.#info.config.mirror !== undefined
  }

  /** When a message was stored, in ms since 1970; undefined if it is not there. */
  async timeOf(seq: number): Promise<number | undefined> {
    const found = await this.#next(seq)
    return found?.seq === seq ? found.time : undefined
  }
  /** The number of the first message that was stored after that time, or that the next one will have. */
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
    // the answer below holds the whole message in base64, which a leaf node's link may not take
    if (this.#site.isRemote) return await this.#peek(seq)
    // the client does not know of it, and passes it on
    const query = { seq, next_by_subj: `${this.#stream.subject}.>` } as { seq: number }
    const found = await this.#site.ask(() => this.#site.manager.streams.getMessage(this.#info.config.name, query))
    return found === null ? undefined : { seq: found.seq, time: found.time.getTime() }
  }
  /** The first message from that number on, without its body. */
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
  /** Some servers start a consumer earlier than it asks for, if the stream is shorter. */
  async #hasGrownTo(seq: number): Promise<boolean> {
    const { state } = await this.#site.ask(() => this.#site.manager.streams.info(this.#info.config.name))
    return state.last_seq >= seq
  }
  #open(options: CursorOptions): Promise<Cursor> {
    return Cursor.open(this.#site, this.#info, options)
  }

  /**
   * All messages from that number on, in order, as they come; an empty list is a sign of life. Rejects when the server,
   * the way there or the stream is lost, and when `signal` aborts.
   */
  async *read(from: number, losses: Losses, signal?: AbortSignal): AsyncGenerator<(Stored | Omitted)[], never> {
    for (let suspect = await this.#suspect(losses); ;) {
      const maxBytes = suspect === undefined ? this.#maxBytes : sizeOf(suspect)
      const cursor = await this.#open({ from, maxBytes })
      const close = (): void => cursor.close()
      signal?.addEventListener('abort', close)
      try {
        signal?.throwIfAborted()
        for (;;) yield* this.#whole(await cursor.take())
      } catch (error) {
        if (error instanceof Interrupted) countLoss(losses, cursor.nextSeq)
        const large = error instanceof TooLarge ? await this.#peek(cursor.nextSeq) : undefined
        if (large === undefined || sizeOf(large) + MAX_OVERHEAD_BYTES < maxBytes) throw error // or it was deleted since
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
  /** The large message before which the line has broken again and again. */
  async #suspect({ seq, count }: Losses): Promise<Delivery | undefined> {
    const next = this.#site.isRemote && count >= MAX_LOSSES ? await this.#peek(seq) : undefined
    const isSuspect = next !== undefined && sizeOf(next) >= MIN_SUSPECT_BYTES && sizeOf(next) <= this.#maxBytes
    return isSuspect ? next : undefined
  }
  #exceeds(bytes: number): string {
    if (bytes > MAX_MESSAGE_BYTES || this.#maxBytes === MAX_MESSAGE_BYTES)
      return `its message has ${bytes} bytes, and a reader takes ${MAX_MESSAGE_BYTES}`
    return `its message has ${bytes} bytes, and the NATS server of this cluster takes ${this.#maxBytes} (max_payload): raise that`
  }

  /** A joined message comes by itself, so that memory holds one at a time. */
  async *#whole(deliveries: readonly Delivery[]): AsyncGenerator<(Stored | Omitted)[]> {
    let messages: Stored[] = []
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
  /** Fetches the parts again, as the reader's place may lie between them. */
  async #join(last: Delivery, { digest, total, firstSeq }: Part): Promise<Stored | Omitted> {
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

  /** The message with that number, if it was stored at that time. Rejects as `read` does. */
  async message(seq: number, time: number): Promise<Stored | Omitted | undefined> {
    const storedAt = await this.timeOf(seq)
    if (storedAt === undefined || !isSameTime(storedAt, time)) return undefined
    for await (const [found] of this.read(seq, { seq: 0, count: 0 })) return found?.seq === seq ? found : undefined
    return undefined
  }
}

/** The client rounds some of the times that it gives. */
export const isSameTime = (one: number, other: number): boolean => Math.abs(one - other) <= 1

/** Of a message that `#peek` has found, in bytes. */
const sizeOf = ({ headers }: Delivery): number => Number(headers?.get('Nats-Msg-Size'))
const neverArrives = (bytes: number): string =>
  `its message has ${bytes} bytes, and the line broke each time it was sent: see max_payload of the NATS servers on the way`

function omitted({ seq, time, headers }: Delivery, reason: string): Omitted {
  return { seq, time, events: readLabels(headers).events, reason }
}
function countLoss(losses: Losses, seq: number): void {
  losses.count = losses.seq === seq ? losses.count + 1 : 1
  losses.seq = seq
}
