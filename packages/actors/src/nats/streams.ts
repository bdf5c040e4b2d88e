// JetStream as a thread speaks with it: the streams of durable events, over a connection of its own.
//
//     stream troupe+<cluster>+<event>               subjects troupe.<cluster>.e.<event>.<sender>
//     stream troupe+<cluster>+<event>+unhandled     subjects troupe.<cluster>.e.<event>+unhandled.<sender>
//
// Invariants: a stream that is missing is made by its own cluster, and by no other one: two streams with one subject, on
// two servers that are connected, would both store what comes. One that is there stays as its owner has set it. What a
// server refuses for good is an InvalidCall that says what to switch on, or to allow; all else is tried again by whoever
// wanted it.
import { createHash } from 'node:crypto'
import type { ConsumerMessages, JetStreamClient, JetStreamManager } from '@nats-io/jetstream'
import type { NatsConnection } from '@nats-io/transport-node'
import { InvalidCall } from '../core/errors.ts'
import type { NodeIdentity } from '../core/links/errors.ts'
import type { NatsSettings } from './options.ts'
import { connectTo, optional, Unusable, watchServer } from './server.ts'
import { type Site, Source } from './source.ts'
import { token } from './subjects.ts'

/** ms that a server has to answer: then it is asked again. */
const ANSWER_WITHIN = 2_000
/** Bytes of a message that are not the events in it: headers, and how msgpack lists them. */
const ROOM = 16 * 1024

/**
 * Whether the replicas of a stream may part on a server of that version. Each of them decides for itself whether a
 * message follows the one that it names, and counts those that it has refused: one that was away counts wrong, and then
 * passes over a message that was confirmed (nats-io/nats-server, pull requests 4365 and 6194).
 */
export function mayPart(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  return major === 2 && minor < 11
}

export interface StreamName {
  readonly name: string
  /** Behind it comes who has sent a message. */
  readonly subject: string
  /** That of another cluster: the JetStream domain in which it is, if it is not here. */
  readonly domain?: string
}
/** The events of that name in a cluster; or those of them that no reader could handle. */
export function streamOf(cluster: string, event: string, unhandled = false): StreamName {
  const [own, name] = [token(cluster), `${token(event)}${unhandled ? '+unhandled' : ''}`]
  return { name: `troupe+${own}+${name}`, subject: `troupe.${own}.e.${name}` }
}
/** The same, to be read in another cluster. */
export const streamAt = (cluster: string, event: string, domain = token(cluster)): StreamName => ({
  ...streamOf(cluster, event),
  domain,
})
/** Whatever somebody is called, as the last part of a subject. */
export const senderOf = (name: string): string => createHash('sha256').update(name).digest('base64url').slice(0, 22)

/** A message of a stream. */
export interface Stored {
  readonly seq: number
  readonly bytes: Uint8Array
  /** When it was stored, in ms since 1970; undefined: an earlier release has read it. */
  readonly time?: number
}
/** Nobody answers for another cluster. */
export class Unreachable extends Error {}

export class Streams {
  readonly #nc: NatsConnection
  readonly #manager: JetStreamManager
  readonly #client: JetStreamClient
  readonly #managerIn: (domain: string) => Promise<JetStreamManager>
  readonly #warn: (text: string) => void
  readonly #warned = new Set<string>()
  /** Streams that are there. */
  readonly #known = new Set<string>()
  /** Resolves when the server is back; undefined: it is there. */
  #back: PromiseWithResolvers<void> | undefined
  readonly #reading = new Set<ConsumerMessages>()
  /** Who waits for an answer of it. */
  readonly #asking = new Set<(error: Error) => void>()

  private constructor(
    nc: NatsConnection,
    manager: JetStreamManager,
    managerIn: (domain: string) => Promise<JetStreamManager>,
    warn: (text: string) => void,
  ) {
    this.#warn = warn
    this.#nc = nc
    this.#manager = manager
    this.#managerIn = managerIn
    this.#client = manager.jetstream()
    watchServer(nc, { lost: () => this.#lose(), back: () => this.#return(), deaf() {}, denied() {} })
    void nc.closed().then(() => this.#return())
  }
  #lose(): void {
    this.#back ??= Promise.withResolvers()
    for (const failed of this.#asking) failed(new Error('the NATS server was lost'))
    this.#asking.clear()
    this.#known.clear() // the next server may be another one
    // the client may take half a minute to go on
    for (const messages of this.#reading) void messages.close()
    this.#reading.clear()
  }
  #return(): void {
    this.#back?.resolve()
    this.#back = undefined
  }
  /** Asks once the server is there. Rejects as soon as it is lost, as the client would go on waiting. */
  async #ask<T>(ask: () => Promise<T>): Promise<T> {
    await this.#back?.promise
    const lost = Promise.withResolvers<never>()
    this.#asking.add(lost.reject)
    try {
      return await Promise.race([ask(), lost.promise])
    } catch (error) {
      this.#known.clear() // somebody may have deleted one
      throw error
    } finally {
      this.#asking.delete(lost.reject)
    }
  }
  /**
   * Waits for a server, until `waits` throws. Rejects where the server refuses this node, or has no JetStream.
   */
  static async open(
    settings: NatsSettings,
    self: NodeIdentity,
    waits: () => void,
    warn: (text: string) => void,
  ): Promise<Streams> {
    const { jetstreamManager } = await optional('jetstream', '@nats-io/jetstream', () => import('@nats-io/jetstream'))
    const nc = await connectTo(settings, self, waits)
    try {
      const timeout = ANSWER_WITHIN
      const managerIn = (domain: string): Promise<JetStreamManager> =>
        jetstreamManager(nc, { timeout, domain, checkAPI: false })
      return new Streams(nc, await jetstreamManager(nc, { timeout }), managerIn, warn)
    } catch (error) {
      await nc.close()
      throw error
    }
  }
  async close(): Promise<void> {
    await this.#nc.close()
  }
  /** Bytes that the events of one message may have. */
  get most(): number {
    return (this.#nc.info?.max_payload ?? 2 ** 20) - ROOM
  }

  /** Makes the stream, if there is none. */
  async make({ name, subject }: StreamName): Promise<void> {
    if (this.#known.has(name)) return
    const { streams } = this.#manager
    try {
      const { config } = await this.#ask(() => streams.info(name))
      if (config.num_replicas > 1) this.#checkServer(name)
    } catch (error) {
      if ((error as Error).name !== 'StreamNotFoundError') throw error
      await this.#ask(() => streams.add({ name, subjects: [`${subject}.>`] }))
    }
    this.#known.add(name)
  }
  #checkServer(stream: string): void {
    const { version = '' } = this.#nc.info ?? {}
    if (!mayPart(version) || this.#warned.has(stream)) return
    this.#warned.add(stream)
    this.#warn(
      `stream ${stream} has replicas on nats-server ${version}, which may lose an event when a server fails: update to 2.11 or later`,
    )
  }
  /** The last message of a sender, and the number that it had given to it; 0 where there is none. */
  async last({ name, subject }: StreamName, sender: string): Promise<Sent> {
    const query = { last_by_subj: `${subject}.${sender}` }
    const found = await this.#ask(() => this.#manager.streams.getMessage(name, query))
    if (found === null) return { seq: 0, number: 0 }
    return { seq: found.seq, number: Number(found.header.get('Nats-Msg-Id').split('.')[1]) || 0 }
  }
  /** Stores the message behind `last`, or rejects: also where it may have been stored. */
  async send({ subject }: StreamName, sender: string, last: Sent, number: number, bytes: Uint8Array): Promise<Sent> {
    const options = {
      msgID: `${sender}.${number}`,
      expect: { lastSubjectSequence: last.seq },
      timeout: ANSWER_WITHIN,
    }
    const { seq } = await this.#ask(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    return { seq, number }
  }
  /** Stores the only message of a sender, unless it is there. */
  async add({ subject }: StreamName, sender: string, bytes: Uint8Array): Promise<void> {
    const options = { expect: { lastSubjectSequence: 0 }, timeout: ANSWER_WITHIN }
    try {
      await this.#ask(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    } catch (error) {
      if (!(error as Error).message.startsWith('wrong last sequence')) throw error
    }
  }

  /** The first message from that number on. */
  async next({ name, subject }: StreamName, seq: number): Promise<Stored | undefined> {
    // the client does not know of it, and passes it on
    const query = { seq, next_by_subj: `${subject}.>` } as { seq: number }
    const found = await this.#manager.streams.getMessage(name, query)
    return found === null ? undefined : { seq: found.seq, bytes: found.data }
  }
  /** Also where it is not there any more. */
  async remove({ name }: StreamName, seq: number): Promise<void> {
    try {
      await this.#manager.streams.deleteMessage(name, seq)
    } catch (error) {
      if ((error as Error).message !== 'no message found') throw error
    }
  }

  /** As a reader finds it. Rejects with Unreachable. */
  async source(stream: StreamName): Promise<Source> {
    const { name, domain } = stream
    if (domain === undefined) await this.make(stream)
    const find = async (manager: JetStreamManager): Promise<Source> => {
      const site: Site = { manager, ask: ask => this.#ask(ask), reading: this.#reading }
      return new Source(site, stream, await site.ask(() => manager.streams.info(name)))
    }
    try {
      return await find(this.#manager)
    } catch (error) {
      if (domain === undefined || (error as Error).name !== 'StreamNotFoundError') throw error
    }
    try {
      return await find(await this.#managerIn(domain))
    } catch (cause) {
      if (refusalOf(cause) !== undefined || (cause as Error).name === 'StreamNotFoundError') throw cause
      throw new Unreachable(`nobody answers for the JetStream domain '${domain}'`, { cause })
    }
  }
}

/** The last message that somebody has stored, by its number in the stream and by the sender's own. */
export interface Sent {
  readonly seq: number
  readonly number: number
}

/** What a server refuses for good, or what is not installed, said so that somebody can change it. */
export function refusalOf(error: unknown): InvalidCall | undefined {
  const { name, message, cause } = error as Error
  const denied = [error, cause].find(one => (one as Error | undefined)?.name === 'PermissionViolationError')
  if (denied !== undefined) {
    const { operation, subject } = denied as { operation?: string; subject?: string }
    const [, cluster, kind, node] = subject!.split('.')
    const own = kind === 'n' ? `troupe.${cluster}.n.${node}.>` : `troupe.${cluster}.${kind}.>`
    const line = subject!.startsWith('$JS.') ? subject!.replace(/\bAPI\..*/, 'API.>') : own
    const [what, key] = operation === 'publish' ? ['publish to', 'publish'] : ['subscribe to', 'subscribe']
    return new InvalidCall(
      `NATS does not let this node ${what} ${subject}: add ${key}: { allow: ["${line}"] } to the permissions of its user`,
      { cause: error },
    )
  }
  if (name === 'JetStreamNotEnabled' && message.includes('enabled') && String(cause).includes('$JS.API.INFO')) {
    return new InvalidCall(
      'durable events need JetStream, which this NATS server does not have: start it with nats-server --jetstream, or write jetstream: enabled in its configuration',
      { cause: error },
    )
  }
  return error instanceof Unusable ? new InvalidCall(message, { cause: error }) : undefined
}
