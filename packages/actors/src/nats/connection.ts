// A connection between two nodes over NATS: an ordered byte stream without gaps, as with every transport. NATS silently
// loses messages when a node switches servers. So each message carries its offset in the stream, and the number of
// bytes that its sender has received.
//
// Invariants:
// - A lost message is detected at the next one, and ends the connection. The session above resends over a new one.
// - Bytes that are unconfirmed after PROBE_INTERVAL_MS cause a probe, which detects the loss of the last message.
// - An idle connection sends nothing.
import type { Credentials } from '../runtime/links/handshake.ts'
import type { Connection, ConnectionEnd, ConnectionEvents } from '../runtime/net/transport.ts'

/** The kinds of packets, fixed on the wire. `welcome` answers `open`, `have` answers `probe`, and `end` is the last. */
export type PacketKind = 'open' | 'welcome' | 'data' | 'probe' | 'have' | 'end'

/** One packet of a connection. `by` is the sender's id for the connection, and `at` the offset of `bytes`. */
export interface Packet {
  readonly by: string
  readonly kind: PacketKind
  readonly at: number
  readonly received: number
  readonly bytes: Uint8Array
}

/** The transport's services for one connection. */
export interface PacketRoute {
  /** Publishes a packet. `to` is the peer's id for the connection, or `open` to request a new one. */
  send(to: string, kind: PacketKind, at: number, received: number, bytes?: Uint8Array): void
  /** Returns true while this node is connected to a server. */
  isConnected(): boolean
  /** Returns how many unconfirmed bytes may be in flight. */
  windowBytes(): number
  /** The maximum payload of one NATS message. Larger writes are split. */
  readonly maxBytes: number
  /** Called when the connection has ended. */
  onEnd(): void
}

/** While sent bytes stay unacknowledged, the peer is asked this often how many it has, to detect a lost packet. */
const PROBE_INTERVAL_MS = 250
/** The connection ends after this many unanswered probes. */
const MAX_UNANSWERED_PROBES = 8

export class NatsNodeConnection implements Connection {
  events: ConnectionEvents
  readonly credentials: Credentials
  readonly #route: PacketRoute
  /** The peer's id for this connection. Undefined until the peer has accepted it. */
  #remoteId: string | undefined
  /** The number of bytes sent. `#confirmed` and `#received` count bytes, too. */
  #sent = 0
  #confirmed = 0
  #received = 0
  /** The chunks that are written between `cork` and `uncork`. */
  #parts: Uint8Array[] | undefined
  #held = 0
  #isFull = false
  #unanswered = 0
  #timer: NodeJS.Timeout | undefined
  #hasEnded = false

  constructor(route: PacketRoute, credentials: Credentials, events: ConnectionEvents, remoteId?: string) {
    this.#route = route
    this.credentials = credentials
    this.events = events
    this.#remoteId = remoteId
  }

  get isOpen(): boolean {
    return this.#remoteId !== undefined
  }
  /** Requests the connection from the peer. Call it again if the request may have been lost. */
  ask(): void {
    if (this.#route.isConnected()) this.#sendPacket('open')
    this.#scheduleProbe()
  }
  welcome(): void {
    this.#sendPacket('welcome')
  }
  #sendPacket(kind: PacketKind, at = this.#sent, bytes?: Uint8Array): void {
    this.#route.send(this.#remoteId ?? 'open', kind, at, this.#received, bytes)
  }

  #scheduleProbe(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      if (this.isOpen && this.#confirmed === this.#sent) return
      if (this.#route.isConnected()) {
        if (this.#unanswered++ === MAX_UNANSWERED_PROBES) return this.end('error', 'the other side does not answer')
        this.#sendPacket(this.isOpen ? 'probe' : 'open')
      }
      this.#scheduleProbe()
    }, PROBE_INTERVAL_MS)
  }

  // ── sending ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Sends bytes without copying them. The client reads them in this turn of the event loop, before the peer can confirm
   * them, and so before the caller reuses them. Returns false if the window is full.
   */
  write(bytes: Uint8Array): boolean {
    if (this.#hasEnded) return true
    if (this.#parts === undefined) this.#send(bytes)
    else {
      this.#parts.push(bytes)
      this.#held += bytes.length
    }
    this.#isFull ||= this.#sent + this.#held - this.#confirmed >= this.#route.windowBytes()
    return !this.#isFull
  }
  cork(): void {
    this.#parts ??= []
  }
  uncork(): void {
    const parts = this.#parts ?? []
    this.#parts = undefined
    this.#held = 0
    const { maxBytes } = this.#route
    for (let from = 0, to = 0; from < parts.length; from = to) {
      let size = 0
      while (to < parts.length && (to === from || size + parts[to]!.length <= maxBytes)) size += parts[to++]!.length
      this.#send(to - from === 1 ? parts[from]! : Buffer.concat(parts.slice(from, to), size))
    }
  }
  #send(bytes: Uint8Array): void {
    const { maxBytes } = this.#route
    for (let from = 0; from < bytes.length; from += maxBytes) {
      const piece = bytes.length <= maxBytes ? bytes : bytes.subarray(from, from + maxBytes)
      this.#sendPacket('data', this.#sent, piece)
      this.#sent += piece.length
    }
    this.#scheduleProbe()
  }

  // ── receiving ───────────────────────────────────────────────────────────────────────────────────────────────────

  take({ by, kind, at, received, bytes }: Packet): void {
    if (this.#hasEnded) return
    this.#unanswered = 0
    this.#confirm(received)
    if (this.#hasEnded) return
    switch (kind) {
      case 'welcome':
        return this.#open(by)
      case 'data':
        if (at !== this.#received) return this.#endOnGap(at)
        this.#received += bytes.length
        return this.events.data(bytes)
      case 'probe':
        return at === this.#received ? this.#sendPacket('have') : this.#endOnGap(at)
      case 'end':
        if (!this.isOpen) return this.end('absent', 'that node accepts no connection now')
        return this.end('closed', 'the other side closed the connection')
      case 'open':
      case 'have':
        return
    }
  }
  #open(remoteId: string): void {
    // the peer got the request twice and has opened two connections, so close the second
    if (this.isOpen && this.#remoteId !== remoteId) return this.#route.send(remoteId, 'end', 0, 0)
    if (this.isOpen) return
    this.#remoteId = remoteId
    this.events.opened()
  }
  #confirm(received: number): void {
    if (!(received > this.#confirmed)) return
    this.#confirmed = received
    if (!this.#isFull || this.#sent - received > this.#route.windowBytes() / 2) return
    this.#isFull = false
    this.events.drained()
  }
  #endOnGap(at: number): void {
    this.#sendPacket('end')
    this.end('closed', `NATS has lost messages: byte ${at} came after ${this.#received}`)
  }

  // ── the end ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Ends the connection because of the peer or NATS, and emits `ended`. That calls the connection's owner back, so
   * never call this from within the owner's call, such as `write`.
   */
  end(reason: ConnectionEnd['reason'], message: string): void {
    if (this.#hasEnded) return
    this.#release()
    this.events.ended({ reason, message })
  }
  destroy(): void {
    if (this.#hasEnded) return
    this.#release()
    if (this.isOpen) this.#sendPacket('end')
  }
  finish(): void {
    if (!this.#hasEnded) this.uncork()
    this.destroy()
  }
  /** Closes the connection. The peer receives all that was sent before it sees the end. */
  part(): void {
    this.destroy()
  }
  #release(): void {
    this.#hasEnded = true
    clearTimeout(this.#timer)
    this.#route.onEnd()
  }
}
