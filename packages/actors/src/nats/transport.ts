// The way to other nodes over NATS, and the finding of them.
//
//     troupe.<cluster>.n.<to>.<from>.<life of to>.<connection there>    with the head of the message as its reply subject:
//     troupe.<cluster>.n.<from>.<to>.<life of from>.<connection here>.<kind>.<at>.<received>
//     troupe.<cluster>.hello.all.<from>.<life of from>                  who is there?
//
// Invariants: the sender's name is in the subject, so a permission of NATS proves it. An address is that of one life of
// a node, and no other one answers there. That nobody subscribes is no proof of an end: a node that changes its server
// looks the same. When this node loses its server, all its connections end; those that it was asking for, it asks for
// again.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Msg, NatsConnection } from '@nats-io/transport-node'
import { InvalidCall } from '../core/errors.ts'
import { nodeId, type NodeIdentity } from '../core/links/errors.ts'
import { NO_EVENTS } from '../runtime/net/socket.ts'
import type { Accept, Carrier, CarrierEvents, ConnectionEvents, Found } from '../runtime/net/transport.ts'
import type { Connection, Listener, ListenLimits } from '../runtime/net/transport.ts'
import { type Kind, NatsLine, type Way, type Word } from './connection.ts'
import { isAboutCredentials, type ServerEvents, watchServer } from './server.ts'
import { nameOf, token } from './subjects.ts'

const KiB = 1024
/**
 * Bytes under way to one node, from all others together: at 48 MiB a server slows senders down, at 64 it cuts the
 * reader off.
 */
const SHARED = 16 * KiB * KiB
const LEAST = 256 * KiB
/** Bytes of a message, where the server takes so many: larger ones would hold up others. */
const LARGEST = 128 * KiB
/**
 * ms between two calls for others, while this node starts and later; and how long somebody who is there may take to
 * answer.
 */
const [CALL, CALL_LATER, ANSWER] = [100, 5_000, 3_000]
/** So often nobody must be there: news of a subscription takes its time from server to server. */
const SURE = 3

export class NatsTransport implements Carrier {
  readonly scheme = 'nats'
  readonly address: string
  events: CarrierEvents = { found() {}, deaf() {} }
  readonly #nc: NatsConnection
  readonly #cluster: string
  readonly #name: string
  readonly #life: string
  /** By this node's names for them. */
  readonly #lines = new Map<string, { readonly peer: string; readonly line: NatsLine }>()
  #names = 0
  #accept: Accept | undefined
  #limit = 0
  #isThere = true
  #isMember = false
  #isWithdrawn = false
  #isClosed = false
  /** Whether a refusal of its credentials was reported since this node last had a server. */
  #isRefused = false
  #denied: Error | undefined
  /** Who has answered, or looks for others as well; and whether one is in a cluster. */
  readonly #found = new Set<string>()
  #isFounded = false
  /** How often a server has said that nobody else is there. */
  #alone = 0
  readonly #timer: NodeJS.Timeout

  /** `isOneOf`: there are other servers to go to. */
  constructor(nc: NatsConnection, self: NodeIdentity, isOneOf = false) {
    this.#nc = nc
    this.#cluster = `troupe.${token(self.cluster)}`
    this.#name = token(self.name)
    this.#life = self.incarnation.toString(36)
    this.address = `nats:${nodeId(self)}`
    this.#subscribe(`${this.#cluster}.n.${this.#name}.*.${this.#life}.>`, message => this.#take(message))
    this.#subscribe(`${this.#cluster}.hello.>`, message => this.#answer(message))
    const events: ServerEvents = {
      lost: () => this.#lost(),
      back: () => this.#back(),
      deaf: ms => this.events.deaf(ms),
      denied: error => this.#deny(error),
    }
    watchServer(nc, events, isOneOf)
    void nc.closed().then(error => {
      if (!this.#isClosed) fatal(new Error(`the NATS client has given up${error ? `: ${error.message}` : ''}`))
    })
    this.#timer = setInterval(() => this.#call(), CALL_LATER)
  }
  /** The client swallows what is thrown here. */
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

  /** Rejects where the server does not let this node say or hear what it must. */
  async check(): Promise<void> {
    this.#call()
    this.#nc.publish(`${this.#cluster}.n.${this.#name}.${this.#name}.${this.#life}.none`)
    await this.#nc.flush()
    await sleep(0) // for what the server said before
    if (this.#denied !== undefined) throw this.#denied
  }
  #deny(error: Error): void {
    const { operation, subject } = error as Partial<{ operation: string; subject: string }>
    if (subject === undefined) return this.#reportCredentials(error) // the client connects again
    const [what, line] =
      operation === 'publish'
        ? ['publish to', `publish: { allow: ["${this.#cluster}.*.*.${this.#name}.>"] }`]
        : ['subscribe to', `subscribe: { allow: ["${this.#cluster}.n.${this.#name}.>", "${this.#cluster}.hello.>"] }`]
    const text = `NATS does not let this node ${what} ${subject}: add ${line} to the permissions of its user`
    if (this.#denied !== undefined) return
    this.#denied = new Error(text, { cause: error })
    if (this.#isMember) process.emitWarning(text, 'TroupeWarning')
  }
  /** Without this, the node would look like one behind a broken network. */
  #reportCredentials(error: Error): void {
    if (this.#isRefused || !isAboutCredentials(error)) return
    this.#isRefused = true
    const effect = 'It keeps trying, and reaches no other node meanwhile'
    const advice = 'renew its .creds file, or restart it with other nats({ credentials })'
    const text = `the NATS server refuses the credentials of node ${nameOf(this.#name)} (${error.message}). ${effect}: ${advice}`
    process.emitWarning(text, 'TroupeWarning')
  }

  // ── who is there ────────────────────────────────────────────────────────────────────────────────────────────────

  /** Calls until all who are there have answered, or a server has said for sure that nobody is. */
  async find(): Promise<Found> {
    this.#found.clear()
    this.#isFounded = false
    const begin = performance.now()
    let sure = 0
    for (let known = -1; sure < SURE && performance.now() - begin < ANSWER;) {
      const alone = this.#alone
      this.#call()
      await sleep(CALL)
      sure = this.#alone > alone ? sure + 1 : 0
      if (this.#found.size > 0 && this.#found.size === known) break
      known = this.#found.size
    }
    return {
      addresses: [...this.#found].map(peer => `nats:${peer}`),
      isFounded: this.#isFounded,
      isAlone: sure === SURE,
    }
  }
  settle(): void {
    this.#isMember = true
  }
  withdraw(): void {
    this.#isWithdrawn = true
  }
  #call(): void {
    if (!this.#isThere || this.#isWithdrawn) return
    const reply = `${this.#cluster}.n.${this.#name}.${this.#name}.${this.#life}.hello`
    this.#nc.publish(`${this.#cluster}.hello.all.${this.#name}.${this.#life}`, undefined, { reply })
  }
  /** Whoever is connected with this node knows of it. */
  #answer({ subject }: Msg): void {
    if (this.#isWithdrawn) return
    const [, , , , from, life] = subject.split('.')
    const peer = `${nameOf(from!)}~${life}`
    if ([...this.#lines.values()].some(one => one.peer === peer && one.line.isOpen)) return
    this.#found.add(peer)
    const reply = `${this.#cluster}.n.${this.#name}.${from}.${this.#life}.${this.#isMember ? 'member' : 'starts'}`
    this.#nc.publish(`${this.#cluster}.n.${from}.${this.#name}.${life}.here`, undefined, { reply })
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
    await this.#nc.flush() // from now on a server knows where this node is
    return { address, close: async () => void (this.#accept = undefined) }
  }
  connect(address: string, events: ConnectionEvents): Connection {
    const [, name, life] = /^nats:([\w.-]+)~([\da-z]+)$/.exec(address) ?? []
    if (name === undefined) throw new InvalidCall(`"${address}" is not the address of a node: write nats:name~life`)
    const line = this.#add(name, life!, events)
    line.ask()
    return line
  }
  #add(name: string, life: string, events: ConnectionEvents, theirs?: string): NatsLine {
    const id = (++this.#names).toString(36)
    const [to, own] = [
      this.#to(token(name), life),
      `${this.#cluster}.n.${this.#name}.${token(name)}.${this.#life}.${id}`,
    ]
    const way: Way = {
      send: (connection, kind, at, received, bytes) => {
        if (this.#isThere && !this.#nc.isClosed())
          this.#nc.publish(`${to}.${connection}`, bytes, { reply: `${own}.${kind}.${at}.${received}` })
      },
      gone: () => void this.#lines.delete(id),
      most: Math.min(LARGEST, this.#nc.info?.max_payload ?? LARGEST),
      isThere: () => this.#isThere,
      room: () => Math.max(LEAST, SHARED / this.#lines.size),
    }
    // who may speak as that node is decided by the server, as the operating system does it for a socket
    const line = new NatsLine(way, { by: 'user', names: [name] }, events, theirs)
    this.#lines.set(id, { peer: `${name}~${life}`, line })
    return line
  }
  #to(name: string, life: string): string {
    return `${this.#cluster}.n.${name}.${this.#name}.${life}`
  }

  #take({ subject, reply = '', headers, data }: Msg): void {
    const [, , , , from, , id, failed] = subject.split('.')
    if (headers?.code === 503) {
      if (id === 'hello') this.#alone++
      else this.#lines.get(id!)?.line.end(failed === 'open' ? 'absent' : 'closed', 'that node cannot be reached now')
      return
    }
    const [, , , , , life, by, kind, at, received] = reply.split('.')
    const peer = `${nameOf(from!)}~${life}`
    if (id === 'here') return this.#meet(peer, by === 'member')
    if (id === 'open') return this.#welcome(nameOf(from!), life!, by!)
    const known = this.#lines.get(id!)
    const word: Word = { by: by!, kind: kind as Kind, at: Number(at), received: Number(received), bytes: data }
    if (known?.peer === peer) known.line.take(word)
    else if (kind !== 'end') this.#refuse(from!, life!, by!) // it does not know yet that this one is over
  }
  #welcome(name: string, life: string, theirs: string): void {
    if (this.#accept === undefined || this.#lines.size >= this.#limit) return this.#refuse(token(name), life, theirs)
    const line = this.#add(name, life, NO_EVENTS, theirs)
    line.welcome()
    this.#accept(line)
  }
  #refuse(from: string, life: string, theirs: string): void {
    const reply = `${this.#cluster}.n.${this.#name}.${from}.${this.#life}.none.end.0.0`
    this.#nc.publish(`${this.#to(from, life)}.${theirs}`, undefined, { reply })
  }

  // ── the server ──────────────────────────────────────────────────────────────────────────────────────────────────

  #lost(): void {
    this.#isThere = false
    for (const { line } of [...this.#lines.values()]) {
      if (line.isOpen) line.end('closed', 'this node has lost its NATS server')
    }
  }
  #back(): void {
    this.#isThere = true
    this.#isRefused = false
    for (const { line } of [...this.#lines.values()]) line.ask()
    this.#call()
  }
  async close(): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#timer)
    // what was said last has gone out then; without a server there is nobody to hear it
    if (this.#isThere) await Promise.race([this.#nc.flush().catch(() => {}), sleep(CALL, undefined, { ref: false })])
    await this.#nc.close()
  }
}

/** Ends the thread, as what is thrown in an event of a socket does. */
function fatal(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
