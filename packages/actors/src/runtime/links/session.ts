// A session between two processes that survives reconnects. It delivers records in both directions exactly once and in
// order, and carries heartbeats beside them. It is pure: it has no sockets and no clock.
//
// Invariants:
// - There is at most one connection (`attach` … `detach`). Both sides first report the last segment that they received,
//   and all later segments are resent.
// - Heartbeats and acknowledgements overtake queued records, and ignore the window. Only the newest queued heartbeat is
//   kept.
// - An acknowledgement is never acknowledged, so an idle session is silent.
// - Acknowledgements are not sent with every record, because two buffers cost a socket far more than one.
import { LinkIncoming, type IncomingEvents } from './incoming.ts'
import { LinkOutgoing, type Sink, type TakeBack } from './outgoing.ts'
import { MAX_REMOTE_FRAME_BYTES } from '../../core/platform.ts'
import { ACK, BEAT, copyBytes, headWord, HEADER_BYTES, MAX_PAYLOAD_BYTES, segmentSize } from './segment.ts'

export interface SessionLimits {
  /** The maximum size of a record, in bytes. */
  readonly record: number
  /** The maximum number of bytes in flight without an acknowledgement. */
  readonly window: number
  /** The number of unacknowledged bytes at which a session reports `full`, so that senders wait. */
  readonly pending: number
}

const MiB = 1024 * 1024
/**
 * The default limits of a session between two nodes. `record` fits the largest message with its header, even with a
 * chain of 1,000 nested asks. `window` covers 40 ms at 100 MB/s.
 */
export const SESSION_LIMITS: SessionLimits = {
  record: MAX_REMOTE_FRAME_BYTES + 64 * 1024,
  window: 4 * MiB,
  pending: 16 * MiB,
}

export interface SessionEvents extends Pick<IncomingEvents, 'record' | 'beat'> {
  /** Called when a session that was full has drained to half its limit. */
  room(): void
}

export class LinkSession {
  readonly #limits: SessionLimits
  readonly #events: SessionEvents
  readonly #outgoing = new LinkOutgoing()
  readonly #incoming: LinkIncoming
  #sink: Sink | undefined
  /** True while the sink reports that it is full. */
  #blocked = false
  #beat: Uint8Array | undefined
  /** The sequence number that was last acknowledged to the peer. */
  #lastAcked = 0
  /** The bytes received since the last acknowledgement. */
  #bytesSinceAck = 0
  #wasFull = false
  #ended = false

  constructor(events: SessionEvents, limits: SessionLimits = SESSION_LIMITS) {
    this.#events = events
    this.#limits = limits
    const { record, beat } = events
    const acknowledged = (number: number) => this.#acknowledged(number)
    this.#incoming = new LinkIncoming({ record, beat, acknowledged }, limits.record)
  }

  // --- Sending

  /** Queues a copy of a record for the next `flush`. Kinds are 0 to 255. Does nothing after the session has ended. */
  send(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (!this.#fits(end - start)) return
    this.#outgoing.append(kind, bytes, start, end)
  }
  /**
   * Like `send`, but may merge the data into the previous record of this kind. Each part must encode its own length,
   * and is 8-aligned in the record.
   */
  join(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (!this.#fits(end - start)) return
    this.#outgoing.join(kind, bytes, start, end)
  }
  /** Queues a heartbeat of up to 65,528 bytes for the next flush. It replaces one that is still queued. */
  beat(bytes: Uint8Array): void {
    if (bytes.length > MAX_PAYLOAD_BYTES)
      throw new RangeError(`a beat of ${bytes.length} bytes; at most ${MAX_PAYLOAD_BYTES}`)
    if (!this.#ended) this.#beat = new Uint8Array(bytes) // slice() would give a view of a Buffer
  }

  /** Writes as much queued data as the connection and the window allow. */
  flush(): void {
    this.#flush(this.#bytesSinceAck >= this.#limits.window >> 4)
  }
  /** Like `flush`, but also acknowledges everything received so far. */
  acknowledge(): void {
    this.#flush(true)
  }
  /** True if some received segment has not been acknowledged yet. */
  get owesAck(): boolean {
    return this.#incoming.received !== this.#lastAcked
  }

  /** The bytes, with their headers, that were queued and have not been acknowledged. */
  get pending(): number {
    return this.#outgoing.pending
  }
  /** True if `pending` has reached its limit. Sends still succeed, but the caller should wait for the `room` event. */
  get full(): boolean {
    if (this.#outgoing.pending < this.#limits.pending) return false
    return (this.#wasFull = true)
  }

  // --- The connection

  /** The sequence number of the last segment received, which the peer needs when a connection starts. */
  get received(): number {
    return this.#incoming.received
  }
  get attached(): boolean {
    return this.#sink !== undefined
  }
  /**
   * Attaches a connection to the peer, which has received all segments up to `number`. Throws LinkFailed if that is
   * impossible.
   */
  attach(sink: Sink, number: number): void {
    this.detach()
    this.#acknowledged(number)
    this.#outgoing.restart()
    this.#lastAcked = this.received
    this.#bytesSinceAck = 0
    this.#sink = sink
  }
  /** Detaches the connection after it has closed. */
  detach(): void {
    this.#sink = undefined
    this.#blocked = false
    this.#beat = undefined
    this.#incoming.reset()
  }
  /** Resumes writing after the connection has drained. */
  drained(): void {
    this.#blocked = false
    this.flush()
  }
  /**
   * Processes bytes from the connection. Throws LinkFailed if they are malformed, and whatever a record's handler
   * throws.
   */
  receive(chunk: Uint8Array): void {
    if (this.#sink === undefined) return
    this.#bytesSinceAck += chunk.length
    this.#incoming.take(chunk)
    // Acknowledge long before the peer's window is full.
    if (this.#bytesSinceAck >= this.#limits.window >> 4) this.flush()
  }

  /** Releases the buffers of an idle session. */
  shrink(): void {
    this.#outgoing.shrink()
    this.#incoming.shrink()
  }

  // --- The end

  /** Ends the session because the peer is gone for good. Later records are dropped. */
  end(): void {
    this.detach()
    this.#ended = true
    this.#incoming.shrink()
  }
  /** After `end`: passes to `take`, in order, every record that the peer may not have received, and discards them. */
  takeBackUnconfirmed(take: TakeBack): void {
    if (!this.#ended) throw new Error('a session gives its records back after its end')
    const outgoing = this.#outgoing
    outgoing.unacknowledged(take)
    outgoing.forget()
  }

  #fits(length: number): boolean {
    if (length <= this.#limits.record) return !this.#ended
    throw new RangeError(`a record of ${length} bytes; at most ${this.#limits.record}`)
  }

  #flush(acknowledging: boolean): void {
    const sink = this.#sink
    if (sink === undefined || this.#blocked) return
    const { waits } = this.#outgoing
    const beat = this.#beat
    const acknowledges = this.owesAck && (acknowledging || beat !== undefined)
    if (!acknowledges && beat === undefined) {
      if (waits) this.#blocked = !this.#outgoing.writeTo(sink, this.#limits.window)
      return
    }
    this.#beat = undefined
    sink.cork()
    const room = sink.write(this.#encodeControl(acknowledges, beat))
    this.#blocked = !room || !this.#outgoing.writeTo(sink, this.#limits.window)
    sink.uncork()
  }

  /** Encodes an acknowledgement, a heartbeat, or both, as segments. */
  #encodeControl(acknowledges: boolean, beat: Uint8Array | undefined): Uint8Array {
    const ack = acknowledges ? segmentSize(8) : 0
    const bytes = new Uint8Array(ack + (beat === undefined ? 0 : segmentSize(beat.length)))
    const words = new Int32Array(bytes.buffer)
    if (acknowledges) {
      this.#lastAcked = this.received
      this.#bytesSinceAck = 0
      words.set([8, headWord(ACK, 0, 0), this.#lastAcked | 0, Math.floor(this.#lastAcked / 2 ** 32)])
    }
    if (beat !== undefined) {
      words.set([beat.length, headWord(BEAT, 0, 0)], ack >> 2)
      copyBytes(beat, 0, beat.length, bytes, ack + HEADER_BYTES)
    }
    return bytes
  }

  #acknowledged(number: number): void {
    const held = this.#outgoing.inFlight >= this.#limits.window
    this.#outgoing.acknowledge(number)
    if (held) this.flush()
    if (!this.#wasFull || this.#outgoing.pending > this.#limits.pending >> 1) return
    this.#wasFull = false
    this.#events.room()
  }
}
