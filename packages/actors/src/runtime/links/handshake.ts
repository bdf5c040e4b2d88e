// Authenticates both ends of a new connection: each side sends HELLO, then proves that it knows the secret.
//     dialer    HELLO →            PROOF →
//     acceptor         ← HELLO            ← PROOF
// Invariants:
// - A proof covers its sender's role and the whole transcript, with a fresh nonce from each side, so it cannot be
//   replayed or reflected. A node sends no proof to a peer that claims the node's own identity.
// - Only fixed-size messages are read before the peer is authenticated. An unexpected message ends the connection.
// - The acceptor states its release in its HELLO, and the dialer in its PROOF, if the acceptor can read it there.
// - A refusal carries a MAC over both HELLOs. It may be acted upon only if it is `trusted`, that is, authenticated.
import { LinkFailed, nodeId, type LinkRefusal, type NodeIdentity, type RefusalReason } from './errors.ts'
import { decodeMessage, encodeMessage, MAC, MESSAGE_BYTES } from './handshake-messages.ts'
import type { Hello, HandshakeMessage, Proof, LinkState } from './handshake-messages.ts'
import { nextVersionFor, RELEASE, type Release } from '../../core/peers/release.ts'

/** The cryptography that a handshake needs: nonces, the MAC and a safe comparison. */
export interface HandshakeCrypto {
  nonce(): Uint8Array
  /** Computes a 32-byte MAC with the shared secret. Undefined if there is no secret. */
  readonly mac: ((parts: readonly Uint8Array[]) => Uint8Array) | undefined
  /** Compares two MACs in constant time. */
  same(a: Uint8Array, b: Uint8Array): boolean
}

/** The node at the other end of a link, and how it was authenticated. */
export interface LinkPeer extends NodeIdentity {
  /**
   * How the peer was authenticated. `user`: the operating system or the message server restricts who can connect.
   * `key`: it has the key in the store. `nobody`: not at all (an insecure address, and no secret).
   */
  readonly by: 'secret' | 'certificate' | 'key' | 'user' | 'nobody'
  /** The names in the peer's certificate; empty without a certificate. */
  readonly names: readonly string[]
  /** The peer's protocol release. */
  readonly release: number
  /**
   * Identifies the last recovery of the cluster from one disk that the peer's data includes (lineage.ts). Omitted if
   * there was none.
   */
  readonly lineage?: number
}
/**
 * The proof of the peer's identity that the transport itself provides, such as a TLS certificate, before any handshake.
 */
export type Credentials = Pick<LinkPeer, 'names'> & { readonly by: 'certificate' | 'key' | 'user' | 'nobody' }

export interface HandshakeDeps {
  readonly role: 'dialer' | 'acceptor'
  readonly self: NodeIdentity
  /** The protocol release to speak; by default the current one. */
  readonly release?: Release | undefined
  /**
   * Returns the id of the last recovery of the cluster from one disk that this node's data includes (lineage.ts), to be
   * sent in the handshake.
   */
  readonly lineage?: (() => number) | undefined
  /** The node that a dialer expects; by default any node. */
  readonly expects?: { readonly name: string; readonly incarnation?: number } | undefined
  readonly seal: HandshakeCrypto
  readonly credentials: Credentials
  /** Decides whether to accept an authenticated peer. Returns a refusal if not. */
  admit(peer: LinkPeer): LinkRefusal | undefined
  /**
   * Returns the counters that this node sends a peer in the handshake, to tell a duplicate connection from a reconnect.
   */
  standing(peer: NodeIdentity): LinkState
  send(message: Uint8Array): void
}

export type HandshakeStep =
  | { readonly kind: 'waits' }
  | { readonly kind: 'known'; readonly peer: LinkPeer; readonly standing: LinkState }
  | { readonly kind: 'refused'; readonly refusal: LinkRefusal; readonly trusted: boolean; readonly peer?: NodeIdentity }

const WAITS: HandshakeStep = { kind: 'waits' }
const label = (role: string) => Uint8Array.from(`troupe link ${role}:`, letter => letter.charCodeAt(0))

export class Handshake {
  readonly #deps: HandshakeDeps
  readonly #release: Release
  readonly #hello: Hello
  /**
   * The handshake transcript that the MACs cover, in order: the dialer's HELLO, the acceptor's HELLO, the dialer's
   * PROOF.
   */
  readonly #transcript: Uint8Array[] = []
  #peer: Hello | undefined
  #isDone = false

  constructor(deps: HandshakeDeps) {
    this.#deps = deps
    const { role, self, seal, expects, release = RELEASE } = deps
    this.#release = release
    const asked = role === 'dialer' ? expects : undefined
    this.#hello = {
      type: 'hello',
      from: self,
      expects: { name: asked?.name ?? '', incarnation: asked?.incarnation ?? 0 },
      nonce: seal.nonce(),
      secret: seal.mac !== undefined,
      release: role === 'acceptor' ? release.number : 0,
    }
    if (role === 'dialer') this.#send(encodeMessage(this.#hello))
  }

  /** The identity that the peer claims, once its HELLO has arrived. It is not authenticated yet. */
  get claimed(): NodeIdentity | undefined {
    return this.#peer?.from
  }

  /** Processes one message of 256 bytes. */
  receive(bytes: Uint8Array): HandshakeStep {
    if (this.#isDone) throw new Error('this handshake is over')
    try {
      return this.#receive(decodeMessage(bytes), bytes)
    } catch (error) {
      if (!(error instanceof LinkFailed)) throw error
      return this.refuse('malformed', error.message)
    }
  }

  /** Aborts the handshake, and sends the reason to the peer. */
  refuse(reason: RefusalReason, message: string): HandshakeStep {
    const bytes = encodeMessage({ type: 'refuse', reason, message })
    if (this.#transcript.length >= 2) this.#sign(bytes, this.#transcript.slice(0, 2))
    this.#deps.send(bytes)
    return this.#refused({ reason, message }, true)
  }

  #receive(message: HandshakeMessage, bytes: Uint8Array): HandshakeStep {
    if (message.type === 'refuse') return this.#onRefusal(message, bytes)
    const expected = this.#peer === undefined ? 'hello' : 'proof'
    if (message.type !== expected) throw new LinkFailed('malformed', `a ${message.type} where a ${expected} must be`)
    return message.type === 'hello' ? this.#onHello(message, bytes) : this.#onProof(message, bytes)
  }

  #onHello(hello: Hello, bytes: Uint8Array): HandshakeStep {
    this.#peer = hello
    this.#transcript.push(bytes.slice(0, MESSAGE_BYTES))
    const { role, standing } = this.#deps
    if (role === 'acceptor') this.#send(encodeMessage(this.#hello))
    const objection = this.#checkHello(hello)
    if (objection !== undefined) return this.refuse(objection.reason, objection.message)
    if (role === 'acceptor') return WAITS
    const tooOld = this.#checkRelease(hello.from, hello.release)
    if (tooOld !== undefined) return this.refuse(tooOld.reason, tooOld.message)
    this.#sendProof(standing(hello.from))
    return WAITS
  }

  /** Checks a peer's HELLO, before authentication. Returns a refusal if the peer is unacceptable. */
  #checkHello({ from, expects, secret }: Hello): LinkRefusal | undefined {
    const { self, expects: asked } = this.#deps
    const wanted = this.#deps.role === 'dialer' ? asked : expects
    const found = this.#deps.role === 'dialer' ? from : self
    if (from.cluster !== self.cluster) {
      return refusal(
        'cluster',
        `node ${from.name} belongs to cluster ${from.cluster}, and ${self.name} to ${self.cluster} (createSystem: node.cluster)`,
      )
    }
    if (from.name === self.name && from.incarnation === self.incarnation) {
      return refusal(
        'self',
        `node ${nodeId(self)} has called itself: give its own address to the others, not to itself`,
      )
    }
    if (secret !== this.#hello.secret) {
      const without = secret ? self.name : from.name
      return refusal('secret', `node ${without} has no secret, and the other node has one (createSystem: node.secret)`)
    }
    if (wanted === undefined || wanted.name === '') return undefined
    if (wanted.name === found.name && (wanted.incarnation || found.incarnation) === found.incarnation) return undefined
    const other = wanted.incarnation ? nodeId({ name: wanted.name, incarnation: wanted.incarnation }) : wanted.name
    return refusal('other-node', `node ${other} was asked for at this address, but here is ${nodeId(found)}`)
  }

  /** Returns a refusal if the peer's release is older than the oldest supported one. */
  #checkRelease({ name }: NodeIdentity, release: number): LinkRefusal | undefined {
    const { number, version } = this.#release.oldest
    if (release >= number) return undefined
    // A refusal has room for 192 bytes, including the longest name.
    return refusal(
      'version',
      `node ${name} has too old a Troupe: it needs version ${version} or newer. First update each node to ${nextVersionFor(release)}, or stop all to update`,
    )
  }

  #onProof(proof: Proof, bytes: Uint8Array): HandshakeStep {
    const { role, credentials, admit, seal } = this.#deps
    const from = this.#peer!.from
    if (!this.#isAuthentic(bytes, this.#transcript)) {
      return this.refuse(
        'secret',
        `nodes ${this.#deps.self.name} and ${from.name} have different secrets (createSystem: node.secret)`,
      )
    }
    const release = role === 'dialer' ? this.#peer!.release : proof.release
    const by = seal.mac === undefined ? credentials.by : 'secret'
    const { lineage } = proof
    const peer: LinkPeer = { ...from, by, names: credentials.names, release, ...(lineage !== undefined && { lineage }) }
    const refused = this.#checkRelease(from, release) ?? admit(peer)
    if (refused !== undefined) return this.refuse(refused.reason, refused.message)
    if (role === 'acceptor') {
      this.#transcript.push(bytes.slice(0, MESSAGE_BYTES))
      this.#sendProof(this.#deps.standing(from))
    }
    this.#isDone = true
    return { kind: 'known', peer, standing: { stamp: proof.stamp, generation: proof.generation } }
  }

  #sendProof({ stamp, generation }: LinkState): void {
    const release = this.#deps.role === 'dialer' ? this.#release.number : 0
    const lineage = this.#deps.lineage?.() ?? 0
    const bytes = encodeMessage({ type: 'proof', stamp, generation, release, lineage })
    this.#sign(bytes, this.#transcript)
    this.#send(bytes)
  }

  /**
   * Handles a refusal from the peer. It counts as `trusted` only if the peer is authenticated and the MAC is correct.
   */
  #onRefusal({ reason, message }: LinkRefusal, bytes: Uint8Array): HandshakeStep {
    const known = this.#deps.seal.mac !== undefined || this.#deps.credentials.by !== 'nobody'
    return this.#refused(
      { reason, message },
      known && this.#peer !== undefined && this.#isAuthentic(bytes, this.#transcript.slice(0, 2)),
    )
  }
  #refused(refusal: LinkRefusal, trusted: boolean): HandshakeStep {
    this.#isDone = true
    const peer = this.#peer?.from
    return { kind: 'refused', refusal, trusted, ...(peer === undefined ? {} : { peer }) }
  }

  #send(bytes: Uint8Array): void {
    this.#transcript.push(bytes)
    this.#deps.send(bytes)
  }
  #sign(bytes: Uint8Array, transcript: readonly Uint8Array[]): void {
    const mac = this.#macOf(this.#deps.role, transcript, bytes)
    if (mac !== undefined) bytes.set(mac, MAC.at)
  }
  /** True if the peer's message has the correct MAC. Without a secret, the MAC must be all zeros. */
  #isAuthentic(bytes: Uint8Array, transcript: readonly Uint8Array[]): boolean {
    const other = this.#deps.role === 'dialer' ? 'acceptor' : 'dialer'
    const mac = this.#macOf(other, transcript, bytes) ?? new Uint8Array(MAC.length)
    return this.#deps.seal.same(mac, bytes.subarray(MAC.at, MAC.at + MAC.length))
  }
  #macOf(role: string, transcript: readonly Uint8Array[], bytes: Uint8Array): Uint8Array | undefined {
    const [before, after] = [bytes.subarray(0, MAC.at), bytes.subarray(MAC.at + MAC.length, MESSAGE_BYTES)]
    return this.#deps.seal.mac?.([label(role), ...transcript, before, after])
  }
}

function refusal(reason: RefusalReason, message: string): LinkRefusal {
  return { reason, message }
}
