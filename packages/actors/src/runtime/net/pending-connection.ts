// A connection from its start until a link adopts it. It runs the handshake under a timeout, and then exchanges GO and
// CONFIRM, by which both nodes agree to use this connection.
//
// Invariants:
// - It buffers at most one 256-byte message from the peer.
// - It ends by adoption, refusal or timeout, and notifies its owner once.
// - Bytes after the last handshake message go to the link that has adopted the connection.
import { LinkFailed, type LinkRefusal, type NodeIdentity, type RefusalReason } from '../links/errors.ts'
import { Handshake, type HandshakeDeps, type HandshakeStep, type LinkPeer } from '../links/handshake.ts'
import { decodeMessage, encodeMessage, MESSAGE_BYTES } from '../links/handshake-messages.ts'
import type { Confirm, Go, LinkState } from '../links/handshake-messages.ts'
import type { Connection, ConnectionEnd, ConnectionEvents } from './transport.ts'

/**
 * Why a handshake failed. `turned-away` means that one of the nodes refused. Other reasons come from the connection.
 */
export interface HandshakeFailure {
  readonly reason: ConnectionEnd['reason'] | 'turned-away'
  readonly message: string
  /**
   * The refusal, if one node refused. `trusted`: its sender is authenticated. `peer`: the identity that was claimed.
   */
  readonly refusal?: LinkRefusal | undefined
  readonly trusted?: boolean | undefined
  readonly peer?: NodeIdentity | undefined
}

export interface PendingConnectionOwner {
  /** Called when the peer has been authenticated. */
  known(pending: PendingConnection, peer: LinkPeer, standing: LinkState): void
  /**
   * Called when the peer picks this connection for the link (GO), or confirms this node's pick. May throw LinkFailed.
   */
  agreed(pending: PendingConnection, message: Go | Confirm): void
  /** Called when the connection ends before a link has adopted it. */
  failed(pending: PendingConnection, failure: HandshakeFailure): void
}

type PendingConnectionDeps = Omit<HandshakeDeps, 'credentials' | 'send'>

export class PendingConnection implements ConnectionEvents {
  readonly role: 'dialer' | 'acceptor'
  /** The peer, once it is authenticated. */
  peer: LinkPeer | undefined
  readonly connection: Connection
  readonly #deps: PendingConnectionDeps
  readonly #owner: PendingConnectionOwner
  readonly #message = new Uint8Array(MESSAGE_BYTES)
  readonly #cancelTimer: () => void
  #filled = 0
  #handshake: Handshake | undefined
  #done = false
  /** True once this node has sent its last handshake message. The peer may then expect only application data. */
  #hasSentAgreement = false

  /** `open` creates the connection; a dialed one reports `opened` later. `after` schedules the handshake timeout. */
  constructor(
    deps: PendingConnectionDeps,
    owner: PendingConnectionOwner,
    open: (events: ConnectionEvents) => Connection,
    after: ScheduleTimeout,
  ) {
    this.role = deps.role
    this.#deps = deps
    this.#owner = owner
    this.connection = open(this)
    this.#cancelTimer = after(() =>
      this.refuse('late', 'the handshake was not done in time: the other side is stuck or slow'),
    )
    if (deps.role === 'acceptor') this.opened()
  }

  opened(): void {
    const { credentials } = this.connection
    this.#handshake = new Handshake({ ...this.#deps, credentials, send: bytes => void this.connection.write(bytes) })
  }

  data(bytes: Uint8Array): void {
    let from = 0
    while (from < bytes.length && !this.#done) {
      const count = Math.min(MESSAGE_BYTES - this.#filled, bytes.length - from)
      this.#message.set(bytes.subarray(from, from + count), this.#filled)
      this.#filled += count
      from += count
      if (this.#filled < MESSAGE_BYTES) return
      this.#filled = 0
      this.#take(this.#message)
    }
    const { events } = this.connection
    if (from < bytes.length && events !== this) events.data(bytes.subarray(from))
  }

  drained(): void {} // The few handshake messages need no flow control.

  ended({ reason, message }: ConnectionEnd): void {
    this.#fail({ reason, message })
  }

  send(message: Go | Confirm): void {
    this.#hasSentAgreement = true
    this.connection.write(encodeMessage(message))
  }

  /** Ends the handshake. Sends the reason to the peer if it is connected and still expects handshake messages. */
  refuse(reason: RefusalReason, message: string): void {
    if (this.#done) return
    const { peer } = this
    const step = this.#hasSentAgreement ? undefined : this.#handshake?.refuse(reason, message)
    this.#step(step ?? { kind: 'refused', refusal: { reason, message }, trusted: true, ...(peer && { peer }) })
  }

  /** Hands the connection over to a link, whose `events` receive everything from now on. */
  adopted(events: ConnectionEvents): void {
    this.#done = true
    this.#cancelTimer()
    this.connection.events = events
  }

  /** Destroys the connection without notifying the peer or the owner. */
  destroy(): void {
    this.#done = true
    this.#cancelTimer()
    this.connection.destroy()
  }

  #take(bytes: Uint8Array): void {
    if (this.peer === undefined) return this.#step(this.#handshake!.receive(bytes))
    try {
      const message = decodeMessage(bytes)
      if (message.type === 'go' || message.type === 'confirm') return this.#owner.agreed(this, message)
      if (message.type !== 'refuse') throw new LinkFailed('malformed', `a ${message.type} after the handshake`)
      const refusal = { reason: message.reason, message: message.message }
      this.#step({ kind: 'refused', refusal, trusted: this.peer.by !== 'nobody', peer: this.peer })
    } catch (error) {
      if (!(error instanceof LinkFailed)) throw error
      this.refuse('malformed', error.message)
    }
  }

  #step(step: HandshakeStep): void {
    switch (step.kind) {
      case 'waits':
        return
      case 'known':
        this.peer = step.peer
        return this.#owner.known(this, step.peer, step.standing)
      case 'refused': {
        const { refusal, trusted, peer } = step
        return this.#fail({ reason: 'turned-away', message: refusal.message, refusal, trusted, peer })
      }
    }
  }

  #fail(failure: HandshakeFailure): void {
    if (this.#done) return
    this.#done = true
    this.#cancelTimer()
    if (failure.reason === 'turned-away') this.connection.finish()
    this.#owner.failed(this, failure)
  }
}

/** Schedules `action` for the handshake timeout, and returns a function that cancels it. */
export type ScheduleTimeout = (action: () => void) => () => void
