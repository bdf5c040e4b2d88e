// The transport between nodes over NATS, and their discovery. The subjects are listed above the class.
//
// Invariants:
// - The sender's name is in the subject, so a NATS permission authenticates it.
// - An address names one incarnation of a node, and no other incarnation answers there.
// - "No responders" does not prove that a node has ended: a node that is switching servers looks the same.
// - When this node loses its server, its open connections end. Pending ones are requested again after the reconnect.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Msg, NatsConnection } from '@nats-io/transport-node'
import { InvalidCall } from '../core/errors.ts'
import { nodeId, type NodeIdentity } from '../runtime/links/errors.ts'
import { NO_EVENTS } from '../runtime/net/socket.ts'
import type { Accept, Carrier, CarrierEvents, ConnectionEvents, DiscoveredNodes } from '../runtime/net/transport.ts'
import type { CarrierStatus, Connection, Listener, ListenLimits } from '../runtime/net/transport.ts'
import { within } from '../runtime/offload/time-limit.ts'
import { type PacketKind, NatsNodeConnection, type PacketRoute, type Packet } from './connection.ts'
import { isAboutCredentials, type ServerEvents, watchServer } from './server.ts'
import { nameOf, token } from './subjects.ts'

const KiB = 1024
/**
 * The flow-control budget: the unacknowledged bytes that all other nodes together may send to one node. At 48 MiB a
 * NATS server slows senders down, and at 64 MiB it disconnects the receiver.
 */
const TOTAL_WINDOW_BYTES = 16 * KiB * KiB
/** The smallest flow-control window (unacknowledged bytes) of a connection, however many share the node's budget. */
const MIN_WINDOW_BYTES = 256 * KiB
/** The maximum size of a message, unless the server's limit is lower. Larger ones would delay other traffic. */
const MAX_PACKET_BYTES = 128 * KiB
/** The interval between hellos, the broadcasts that discover other nodes, while this node starts. */
const HELLO_INTERVAL_MS = 100
/** The interval between discovery broadcasts (hellos) once this node has started. */
const IDLE_HELLO_INTERVAL_MS = 5_000
/** How long discovery waits for other nodes to answer. */
const DISCOVERY_TIMEOUT_MS = 3_000
/**
 * After this many "no responders" in a row, discovery concludes that this node is alone. One is not enough, because
 * subscriptions take time to spread between servers.
 */
const ALONE_CONFIRMATIONS = 3

/**
 * Carries connections over these subjects. A packet's head is encoded in its reply subject.
 *
 *     packet   troupe.<cluster>.n.<to>.<from>.<incarnation of to>.<connection id there>
 *     reply    troupe.<cluster>.n.<from>.<to>.<incarnation of from>.<connection id here>.<kind>.<at>.<received>
 *     hello    troupe.<cluster>.hello.all.<from>.<incarnation of from>
 */
export class NatsTransport implements Carrier {
  readonly scheme = 'nats'
  readonly address: string
  events: CarrierEvents = { found() {}, deaf() {} }
  readonly #nc: NatsConnection
  readonly #cluster: string
  readonly #name: string
  readonly #incarnation: string
  /** The connections by their local ids. */
  readonly #connections = new Map<string, { readonly peer: string; readonly connection: NatsNodeConnection }>()
  #lastId = 0
  #accept: Accept | undefined
  #limit = 0
  #isConnected = true
  #isMember = false
  #isWithdrawn = false
  #isClosed = false
  /** True if a refusal of the credentials was reported since this node was last connected. */
  #isRefused = false
  #denied: Error | undefined
  #lastError: CarrierStatus['lastError'] = null
  /** The server that this node is connected to, or was last. */
  #server: string
  /** The nodes that have answered or sent a hello. `#isFounded` is true if one of them is a cluster member. */
  readonly #found = new Set<string>()
  #isFounded = false
  /** How many of this node's discovery broadcasts the NATS server has answered with "no responders". */
  #noResponders = 0
  readonly #timer: NodeJS.Timeout

  /** `hasOtherServers` is true if the client can fail over to another server. */
  constructor(nc: NatsConnection, self: NodeIdentity, hasOtherServers = false) {
    this.#nc = nc
    this.#server = nc.getServer()
    this.#cluster = `troupe.${token(self.cluster)}`
    this.#name = token(self.name)
    this.#incarnation = self.incarnation.toString(36)
    this.address = `nats:${nodeId(self)}`
    this.#subscribe(`${this.#from('*')}.>`, message => this.#receive(message))
    this.#subscribe(`${this.#cluster}.hello.>`, message => this.#answerHello(message))
    const events: ServerEvents = {
      onDisconnect: () => this.#onDisconnect(),
      onReconnect: () => this.#onReconnect(),
      onGap: ms => this.events.deaf(ms),
      onError: error => {
        this.#lastError = { at: Date.now(), message: error.message }
        this.#deny(error)
      },
    }
    watchServer(nc, events, hasOtherServers)
    void nc.closed().then(error => {
      if (!this.#isClosed) fatal(new Error(`the NATS client has given up${error ? `: ${error.message}` : ''}`))
    })
    this.#timer = setInterval(() => this.#sendHello(), IDLE_HELLO_INTERVAL_MS)
  }
  /** Subscribes to a subject. An error in `take` is rethrown to end the thread, as the client would swallow it. */
  #subscribe(subject: string, take: (message: Msg) => void): void {
    const callback = (error: Error | null, message: Msg): void => {
      try {
        if (error === null) take(message)
      } catch (fault) {
        fatal(fault)
      }
    }
    this.#nc.subscribe(subject, { callback })
  }

  // ── permissions ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Rejects if the server denies this node a publish or subscribe permission that it needs. */
  async check(): Promise<void> {
    this.#sendHello()
    this.#nc.publish(`${this.#from(this.#name)}.none`)
    await this.#nc.flush()
    await sleep(0) // lets earlier permission errors be dispatched
    if (this.#denied !== undefined) throw this.#denied
  }
  #deny(error: Error): void {
    const { operation, subject } = error as Partial<{ operation: string; subject: string }>
    if (subject === undefined) return this.#reportCredentials(error) // the client connects again
    const [what, permission] =
      operation === 'publish'
        ? ['publish to', `publish: { allow: ["${this.#cluster}.*.*.${this.#name}.>"] }`]
        : ['subscribe to', `subscribe: { allow: ["${this.#cluster}.n.${this.#name}.>", "${this.#cluster}.hello.>"] }`]
    const text = `NATS does not let this node ${what} ${subject}: add ${permission} to the permissions of its user`
    if (this.#denied !== undefined) return
    this.#denied = new Error(text, { cause: error })
    if (this.#isMember) process.emitWarning(text, 'TroupeWarning')
  }
  /** Warns once that the server refuses the credentials. Otherwise it would look like a network failure. */
  #reportCredentials(error: Error): void {
    if (this.#isRefused || !isAboutCredentials(error)) return
    this.#isRefused = true
    const effect = 'It keeps trying, and reaches no other node meanwhile'
    const advice = 'renew its .creds file, or restart it with other nats({ credentials })'
    const text = `the NATS server refuses the credentials of node ${nameOf(this.#name)} (${error.message}). ${effect}: ${advice}`
    process.emitWarning(text, 'TroupeWarning')
  }

  // ── discovery ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Discovers other nodes: broadcasts until the set that answers is stable, or the server confirms there are none. */
  async find(): Promise<DiscoveredNodes> {
    this.#found.clear()
    this.#isFounded = false
    const begin = performance.now()
    let confirmations = 0
    for (let known = -1; confirmations < ALONE_CONFIRMATIONS && performance.now() - begin < DISCOVERY_TIMEOUT_MS;) {
      const alone = this.#noResponders
      this.#sendHello()
      await sleep(HELLO_INTERVAL_MS)
      confirmations = this.#noResponders > alone ? confirmations + 1 : 0
      if (this.#found.size > 0 && this.#found.size === known) break
      known = this.#found.size
    }
    return {
      addresses: [...this.#found].map(peer => `nats:${peer}`),
      isFounded: this.#isFounded,
      isAlone: confirmations === ALONE_CONFIRMATIONS,
    }
  }
  settle(): void {
    this.#isMember = true
  }
  withdraw(): void {
    this.#isWithdrawn = true
  }
  #sendHello(): void {
    if (!this.#isConnected || this.#isWithdrawn) return
    const reply = `${this.#from(this.#name)}.hello`
    this.#nc.publish(`${this.#cluster}.hello.all.${this.#name}.${this.#incarnation}`, undefined, { reply })
  }
  /** Answers another node's discovery broadcast, unless that node is already connected to this one. */
  #answerHello({ subject }: Msg): void {
    if (this.#isWithdrawn) return
    const [, , , , from, incarnation] = subject.split('.')
    const peer = `${nameOf(from!)}~${incarnation}`
    if ([...this.#connections.values()].some(entry => entry.peer === peer && entry.connection.isOpen)) return
    this.#found.add(peer)
    const reply = `${this.#from(from!)}.${this.#isMember ? 'member' : 'starts'}`
    this.#nc.publish(`${this.#to(from!, incarnation!)}.here`, undefined, { reply })
  }
  #meet(peer: string, isMember: boolean): void {
    this.#found.add(peer)
    this.#isFounded ||= isMember
    this.events.found(`nats:${peer}`)
  }

  // ── connections ─────────────────────────────────────────────────────────────────────────────────────────────────

  async listen(address: string, accept: Accept, limits: ListenLimits): Promise<Listener> {
    if (address !== this.address) throw new InvalidCall(`"${address}" is not this node's address, ${this.address}`)
    this.#accept = accept
    this.#limit = limits.connections
    await this.#nc.flush() // after the flush, the server has this node's subscriptions
    return { address, close: async () => void (this.#accept = undefined) }
  }
  connect(address: string, events: ConnectionEvents): Connection {
    const [, name, incarnation] = /^nats:([\w.-]+)~([\da-z]+)$/.exec(address) ?? []
    if (name === undefined) throw new InvalidCall(`"${address}" is not the address of a node: write nats:name~life`)
    const connection = this.#add(name, incarnation!, events)
    connection.ask()
    return connection
  }
  #add(name: string, incarnation: string, events: ConnectionEvents, remoteId?: string): NatsNodeConnection {
    const id = (++this.#lastId).toString(36)
    const [to, replyPrefix] = [this.#to(token(name), incarnation), `${this.#from(token(name))}.${id}`]
    const route: PacketRoute = {
      send: (targetId, kind, at, received, bytes) => {
        if (this.#isConnected && !this.#nc.isClosed())
          this.#nc.publish(`${to}.${targetId}`, bytes, { reply: `${replyPrefix}.${kind}.${at}.${received}` })
      },
      onEnd: () => void this.#connections.delete(id),
      maxBytes: Math.min(MAX_PACKET_BYTES, this.#nc.info?.max_payload ?? MAX_PACKET_BYTES),
      isConnected: () => this.#isConnected,
      windowBytes: () => Math.max(MIN_WINDOW_BYTES, TOTAL_WINDOW_BYTES / this.#connections.size),
    }
    // the server's permissions authenticate the node, as the operating system does for a Unix socket
    const connection = new NatsNodeConnection(route, { by: 'user', names: [name] }, events, remoteId)
    this.#connections.set(id, { peer: `${name}~${incarnation}`, connection })
    return connection
  }
  /** The start of the subjects by which that node reaches this incarnation. */
  #from(name: string): string {
    return `${this.#cluster}.n.${this.#name}.${name}.${this.#incarnation}`
  }
  #to(name: string, incarnation: string): string {
    return `${this.#cluster}.n.${name}.${this.#name}.${incarnation}`
  }

  #receive({ subject, reply = '', headers, data }: Msg): void {
    const [, , , , from, , id, failed] = subject.split('.')
    if (headers?.code === 503) {
      if (id === 'hello') this.#noResponders++
      else
        this.#connections
          .get(id!)
          ?.connection.end(failed === 'open' ? 'absent' : 'closed', 'that node cannot be reached now')
      return
    }
    const [, , , , , incarnation, by, kind, at, received] = reply.split('.')
    const peer = `${nameOf(from!)}~${incarnation}`
    if (id === 'here') return this.#meet(peer, by === 'member')
    if (id === 'open') return this.#acceptConnection(nameOf(from!), incarnation!, by!)
    const known = this.#connections.get(id!)
    const packet: Packet = {
      by: by!,
      kind: kind as PacketKind,
      at: Number(at),
      received: Number(received),
      bytes: data,
    }
    if (known?.peer === peer) known.connection.take(packet)
    // the peer does not know yet that this connection has ended
    else if (kind !== 'end') this.#refuse(from!, incarnation!, by!)
  }
  #acceptConnection(name: string, incarnation: string, remoteId: string): void {
    if (this.#accept === undefined || this.#connections.size >= this.#limit)
      return this.#refuse(token(name), incarnation, remoteId)
    const connection = this.#add(name, incarnation, NO_EVENTS, remoteId)
    connection.welcome()
    this.#accept(connection)
  }
  #refuse(from: string, incarnation: string, remoteId: string): void {
    const reply = `${this.#from(from)}.none.end.0.0`
    this.#nc.publish(`${this.#to(from, incarnation)}.${remoteId}`, undefined, { reply })
  }

  // ── the server ──────────────────────────────────────────────────────────────────────────────────────────────────

  status(): CarrierStatus {
    return { location: this.#server, up: this.#isConnected, lastError: this.#lastError }
  }
  #onDisconnect(): void {
    this.#isConnected = false
    this.#lastError = { at: Date.now(), message: `the connection to ${this.#server} was lost` }
    for (const { connection } of [...this.#connections.values()]) {
      if (connection.isOpen) connection.end('closed', 'this node has lost its NATS server')
    }
  }
  #onReconnect(): void {
    this.#isConnected = true
    this.#isRefused = false
    this.#server = this.#nc.getServer()
    for (const { connection } of [...this.#connections.values()]) connection.ask()
    this.#sendHello()
  }
  async close(): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#timer)
    // flush the last messages; without a server that would be pointless
    if (this.#isConnected) await within(HELLO_INTERVAL_MS, this.#nc.flush()).catch(() => {})
    await this.#nc.close()
  }
}

/** Ends the thread with an uncaught error, as a throw in a socket's event handler does. */
function fatal(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
