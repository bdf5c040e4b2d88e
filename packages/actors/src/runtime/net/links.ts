// All links of a node: listens, dials, runs handshakes, and keeps one link for each incarnation of each peer.
//
// Invariants:
// - Two nodes use one connection. The node with the lower id picks it by sending GO (../links/choice.ts), whichever
//   node dialed. The previous connection is destroyed first, so its count of received segments is final.
// - An incarnation that was given up never gets a link again, and its handshake is refused with that reason.
// - Unauthenticated connections are limited in number and lifetime.
// - This class never redials. Its owner decides when to.
import { InvalidCall } from '../../core/errors.ts'
import { LinkChoice } from '../links/choice.ts'
import { LinkFailed, nodeId, type LinkRefusal, type NodeId, type NodeIdentity } from '../links/errors.ts'
import type { LinkPeer, HandshakeCrypto } from '../links/handshake.ts'
import type { Confirm, Go, LinkState } from '../links/handshake-messages.ts'
import { SESSION_LIMITS, type SessionLimits } from '../links/session.ts'
import { isNodeName } from '../../core/peers/node-settings.ts'
import { PendingConnection, type HandshakeFailure, type PendingConnectionOwner } from './pending-connection.ts'
import { createSeal } from './seal.ts'
import { Link, type LinkEvents } from './link.ts'
import type { Connection, ConnectionEvents, Listener, ListenLimits, Transport } from './transport.ts'

/** The callbacks through which `Links` consults and notifies its owner. */
export interface LinksEvents extends LinkEvents {
  /** Decides whether to admit an authenticated peer. Returns undefined to admit it. */
  admit(peer: LinkPeer): LinkRefusal | undefined
  /** Called when an incoming connection was refused, or closed before its handshake was complete. */
  turnedAway(failure: HandshakeFailure): void
}

export interface LinksOptions {
  readonly self: NodeIdentity
  readonly transports: readonly Transport[]
  readonly events: LinksEvents
  /**
   * The cluster's shared secret, at least 16 bytes. Without it, peers are authenticated by their certificates or by the
   * socket's user.
   */
  readonly secret?: string | Uint8Array | undefined
  /** Returns the id of this node's cluster history, which peers compare in the handshake (runtime/links/lineage.ts). */
  readonly lineage?: (() => number) | undefined
  readonly limits?: Partial<SessionLimits & ListenLimits> | undefined
  /** Schedules `action` in `ms`, and returns a function that cancels it. The default is an unref'd `setTimeout`. */
  readonly after?: ((ms: number, action: () => void) => () => void) | undefined
}

/** The result of `dial`. It is also `linked` if the two nodes were already connected. */
export type Dialed = { readonly kind: 'linked'; readonly link: Link } | ({ readonly kind: 'failed' } & HandshakeFailure)

const LISTEN_LIMITS: ListenLimits = { connections: 1024, unknown: 64, handshake: 5000 }
/**
 * How many past incarnations of each node name are remembered, to refuse their reconnects. Membership remembers more.
 */
const MAX_REMEMBERED_INCARNATIONS = 16
/** Each script may have a name of its own. Membership recognizes an older node by its outdated view. */
const MAX_REMEMBERED_NAMES = 1_024
/** The interval in ms at which idle links release their buffers. */
const SHRINK_INTERVAL_MS = 5000

export class Links {
  readonly #options: LinksOptions
  readonly #limits: SessionLimits & ListenLimits
  readonly #seal: HandshakeCrypto
  readonly #after: (ms: number, action: () => void) => () => void
  readonly #links = new Map<NodeId, Link>()
  readonly #listeners: Listener[] = []
  readonly #pending = new Map<PendingConnection, ((dialed: Dialed) => void) | undefined>()
  /** Accepted connections whose peers are not authenticated yet. */
  readonly #unknown = new Set<PendingConnection>()
  readonly #owner: PendingConnectionOwner
  /**
   * The connections that this node has proposed with a GO message, with their serial numbers, until the peer confirms.
   */
  readonly #sentGenerations = new Map<PendingConnection, number>()
  /**
   * By node name: the latest incarnations that this node gave up on, and refuses to reconnect. A set, not a maximum,
   * because a clock may be set back, so a higher incarnation number need not be the later one.
   */
  readonly #givenUp = new Map<string, Set<number>>()
  #stamp = 0
  #closed = false
  #cancelTimer: () => void

  constructor(options: LinksOptions) {
    const { self } = options
    for (const [what, name] of Object.entries({ node: self.name, cluster: self.cluster })) {
      if (!isNodeName(name)) throw new InvalidCall(`"${name}" cannot name a ${what}: use 1 to 64 of A–Z a–z 0–9 _ . -`)
    }
    this.#options = options
    this.#limits = { ...SESSION_LIMITS, ...LISTEN_LIMITS, ...options.limits }
    this.#seal = createSeal(options.secret)
    this.#after = options.after ?? timer
    this.#cancelTimer = this.#after(SHRINK_INTERVAL_MS, () => this.#shrinkIdleLinks())
    this.#owner = {
      known: (pending, peer, standing) => this.#known(pending, peer, standing),
      agreed: (pending, message) => this.#agreed(pending, message),
      failed: (pending, failure) => this.#failed(pending, failure),
    }
  }

  /** Adds a listener at `unix:/path` or `tcp://host:port`. Resolves with the address that other nodes can dial. */
  async listen(address: string): Promise<string> {
    const transport = this.#transport(address)
    const listener = await transport.listen(
      address,
      connection => void this.#accept(transport, connection),
      this.#limits,
      (connection, why) => this.#accept(transport, connection)?.refuse('not-admitted', why),
    )
    if (this.#closed) await listener.close()
    else this.#listeners.push(listener)
    return listener.address
  }

  /**
   * Dials an address. `expects` restricts the peer to one node or incarnation. `done` is called once, but never after
   * `close`.
   */
  dial(address: string, done: (dialed: Dialed) => void, expects?: { name: string; incarnation?: number }): void {
    const transport = this.#transport(address)
    this.#startHandshake('dialer', transport, events => transport.connect(address, events), done, expects)
  }

  /** Returns the link to one incarnation of a node, if a connection to it was ever made. */
  get(id: NodeId): Link | undefined {
    return this.#links.get(id)
  }
  all(): IterableIterator<Link> {
    return this.#links.values()
  }

  /** Ends a peer's link, if any, and returns it. This incarnation of the peer is refused from now on. */
  giveUp(peer: { readonly name: string; readonly incarnation: number }): Link | undefined {
    const incarnations = this.#givenUp.get(peer.name) ?? new Set()
    this.#givenUp.delete(peer.name)
    this.#givenUp.set(peer.name, incarnations.add(peer.incarnation))
    if (this.#givenUp.size > MAX_REMEMBERED_NAMES) this.#givenUp.delete(this.#givenUp.keys().next().value!)
    if (incarnations.size > MAX_REMEMBERED_INCARNATIONS) incarnations.delete(incarnations.keys().next().value!)
    const link = this.#links.get(nodeId(peer))
    this.#links.delete(nodeId(peer))
    link?.end()
    return link
  }

  /**
   * Closes the connections to all admitted peers, so that each is admitted again. Reports each link as `detached`,
   * because a peer that does the same meanwhile does not notice the close, and then neither node would dial.
   */
  reconnect(): void {
    const message = 'the handshake must be repeated'
    for (const pending of [...this.#pending.keys()]) if (pending.peer !== undefined) pending.refuse('busy', message)
    for (const link of [...this.#links.values()]) if (link.attached) link.fail({ reason: 'closed', message })
  }

  /** Closes all links, handshakes and listeners. */
  async close(): Promise<void> {
    this.#closed = true
    this.#cancelTimer()
    for (const pending of [...this.#pending.keys()]) pending.destroy()
    this.#pending.clear()
    this.#unknown.clear()
    for (const link of this.#links.values()) {
      link.cut()
      link.end()
    }
    this.#links.clear()
    await Promise.all(this.#listeners.splice(0).map(listener => listener.close()))
  }

  #transport(address: string): Transport {
    const scheme = /^([a-z]+):/.exec(address)?.[1]
    const transport = this.#options.transports.find(candidate => candidate.scheme === scheme)
    if (transport !== undefined) return transport
    const known = this.#options.transports.map(candidate => `${candidate.scheme}:`).join(', ')
    throw new InvalidCall(`"${address}" is not an address that this node can use; it must begin with one of ${known}`)
  }

  #accept(transport: Transport, connection: Connection): PendingConnection | undefined {
    if (this.#closed) {
      connection.destroy()
      return undefined
    }
    const open = (events: ConnectionEvents) => {
      connection.events = events
      return connection
    }
    const pending = this.#startHandshake('acceptor', transport, open, undefined, undefined)
    this.#unknown.add(pending)
    if (this.#unknown.size > this.#limits.unknown) {
      pending.refuse('busy', `${this.#limits.unknown} connections have not said yet who they are: try again later`)
    }
    return pending
  }

  #startHandshake(
    role: 'dialer' | 'acceptor',
    transport: Transport,
    open: (events: ConnectionEvents) => Connection,
    done: ((dialed: Dialed) => void) | undefined,
    expects: { name: string; incarnation?: number } | undefined,
  ): PendingConnection {
    const { self, lineage } = this.#options
    const deps = {
      ...{ role, self, expects, lineage, seal: transport.replacesSecret ? createSeal(undefined) : this.#seal },
      admit: (peer: LinkPeer) => this.#admit(peer, role),
      standing: (peer: NodeIdentity) => this.#standing(peer),
    }
    const pending = new PendingConnection(deps, this.#owner, open, onTimeout =>
      this.#after(this.#limits.handshake, onTimeout),
    )
    this.#pending.set(pending, done)
    return pending
  }

  #admit(peer: LinkPeer, role: 'dialer' | 'acceptor'): LinkRefusal | undefined {
    // The owner's refusal takes precedence, because membership can give a more precise reason.
    const refusal = this.#options.events.admit(peer)
    // As the dialer, use a distinct reason, so that the dialed node knows that it was declared down, and does not
    // mistake this for its own refusal or for a link that was merely given up.
    if (role === 'dialer' && refusal?.reason === 'declared-down') return { ...refusal, reason: 'found-down' }
    if (refusal !== undefined || this.#givenUp.get(peer.name)?.has(peer.incarnation) !== true) return refusal
    const message = `node ${nodeId(peer)} was declared down by ${nodeId(this.#options.self)}: it must come back as a new one`
    return { reason: 'declared-down', message }
  }
  #standing(peer: NodeIdentity): LinkState {
    return { stamp: ++this.#stamp, generation: this.#links.get(nodeId(peer))?.generation ?? 0 }
  }

  #known(pending: PendingConnection, peer: LinkPeer, standing: LinkState): void {
    this.#unknown.delete(pending)
    // The node with the lower id picks which connection both use. If that is the peer, wait for its choice (GO).
    this.#linkTo(peer).choice?.offer(pending, standing)
  }

  #linkTo(peer: LinkPeer): Link {
    const found = this.#links.get(nodeId(peer))
    if (found !== undefined) return found
    const { self, events } = this.#options
    const decides = self.name < peer.name || (self.name === peer.name && self.incarnation < peer.incarnation)
    const choice = new LinkChoice<PendingConnection>({
      go: (next, generation) => {
        link.cut()
        this.#sentGenerations.set(next, generation)
        next.send({ type: 'go', generation, received: link.received })
      },
      duplicate: other => other.refuse('duplicate', 'the two nodes are connected already'),
    })
    const link = new Link(peer, events, this.#limits, this.#after, decides ? choice : undefined)
    this.#links.set(link.id, link)
    return link
  }

  /**
   * Handles the handshake's last message (GO or CONFIRM), after which both nodes use this connection for their link.
   */
  #agreed(pending: PendingConnection, message: Go | Confirm): void {
    const link = this.#links.get(nodeId(pending.peer!))
    // This node gave up on the peer during the handshake.
    if (link === undefined) return pending.refuse('declared-down', 'this node was declared down just now')
    const sentGeneration = this.#sentGenerations.get(pending)
    if (message.type === 'go' ? link.choice !== undefined : sentGeneration === undefined) {
      throw new LinkFailed('malformed', `a ${message.type} from a node that may not say it`)
    }
    if (message.type === 'go') {
      link.cut()
      pending.send({ type: 'confirm', stamp: ++this.#stamp, received: link.received })
    }
    link.adopt(pending, message.type === 'go' ? message.generation : sentGeneration!, message.received)
    this.#sentGenerations.delete(pending)
    const done = this.#pending.get(pending)
    this.#pending.delete(pending)
    done?.({ kind: 'linked', link })
    if (message.type === 'confirm') link.choice?.confirm(pending, message.stamp)
  }

  #failed(pending: PendingConnection, failure: HandshakeFailure): void {
    const done = this.#pending.get(pending)
    this.#pending.delete(pending)
    this.#unknown.delete(pending)
    this.#sentGenerations.delete(pending)
    const link = pending.peer === undefined ? undefined : this.#links.get(nodeId(pending.peer))
    if (failure.refusal?.reason === 'duplicate' && link?.attached === true) done?.({ kind: 'linked', link })
    else if (done !== undefined) done({ kind: 'failed', ...failure })
    else if (!['duplicate', 'self'].includes(failure.refusal?.reason ?? '')) this.#options.events.turnedAway(failure)
    link?.choice?.ended(pending)
  }

  #shrinkIdleLinks(): void {
    for (const link of this.#links.values()) link.shrinkIfIdle()
    this.#cancelTimer = this.#after(SHRINK_INTERVAL_MS, () => this.#shrinkIdleLinks())
  }
}

function timer(ms: number, action: () => void): () => void {
  const handle = setTimeout(action, ms).unref()
  return () => clearTimeout(handle)
}
