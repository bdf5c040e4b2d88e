// JetStream as a thread speaks with it: the streams of durable events, over a connection of its own.
//
//     stream troupe+<cluster>+<event>               subjects troupe.<cluster>.e.<event>.<sender>
//     stream troupe+<cluster>+<event>+unhandled     subjects troupe.<cluster>.e.<event>+unhandled.<sender>
//
// Invariants: a stream that is missing is made by its own cluster, and by no other one: two streams with one subject, on
// two servers that are connected, would both store what comes. One that is there stays as its owner has set it. No request
// is repeated here: whoever wanted it decides that (refusals.ts).
import { createHash, randomBytes } from 'node:crypto'
import type { JetStreamClient, JetStreamManager, StoredMsg, StreamInfo } from '@nats-io/jetstream'
import type { MsgHdrs, NatsConnection } from '@nats-io/transport-node'
import type { NodeIdentity } from '../core/links/errors.ts'
import type { Cursor, Site } from './cursor.ts'
import type { Sent, SentBody } from './duplicates.ts'
import { type Labels, MAX_HEADER_BYTES, readLabels, writeLabels } from './labels.ts'
import type { NatsSettings } from './options.ts'
import { diagnose } from './refusals.ts'
import { connectTo, inboxPrefixOf, optional, Unusable, watchServer } from './server.ts'
import { MAX_MESSAGE_BYTES, Source } from './source.ts'
import { token } from './subjects.ts'

/** ms that a server has to answer: then it is asked again. */
const ANSWER_WITHIN = 2_000
/** A large message gets more time, as if the line were so slow. */
const MIN_BYTES_PER_MS = 250
/** A message leaves so much of `max_payload` free for headers and subjects, or a quarter if that is less. */
const PAYLOAD_RESERVE_BYTES = 16 * 1024
/** Of a message with several turns, or a part. Those in a JetStream domain may go to a server with a lower limit. */
const BATCH_BYTES = { local: 256 * 1024, domain: 32 * 1024 } as const

/**
 * Whether the replicas of a stream may part on a server of that version. Each of them decides for itself whether a
 * message follows the one that it names, and counts those that it has refused: one that was away counts wrong, and then
 * passes over a message that was confirmed (nats-io/nats-server, pull requests 4365 and 6194).
 */
export function mayPart(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  return major === 2 && minor < 11
}

/** Whether a server of that version closes a leaf node's link when a message on it exceeds its `max_payload`. */
export function limitsLeafMessages(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(part => parseInt(part, 10))
  if (major !== 2) return major > 2
  return minor > 12 || (minor === 12 && patch >= 7) || (minor === 11 && patch >= 16)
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
/** How many bytes the events of one message may have, and which setting says so. */
export interface SizeLimit {
  readonly bytes: number
  readonly setting: 'max_payload' | 'max_msg_size'
}

/** What `Streams` needs of the optional packages, and of its node. */
interface Deps {
  readonly nc: NatsConnection
  readonly manager: JetStreamManager
  readonly managerIn: (domain: string) => Promise<JetStreamManager>
  readonly newHeaders: () => MsgHdrs
  /** Makes another connection, or rejects at once. */
  readonly connect: () => Promise<NatsConnection>
  readonly inboxPrefix: string
  readonly warn: (text: string) => void
}

export class Streams {
  readonly #deps: Deps
  readonly #nc: NatsConnection
  readonly #manager: JetStreamManager
  readonly #client: JetStreamClient
  readonly #warned = new Set<string>()
  /** Streams that are there, with their `max_msg_size`. */
  readonly #known = new Map<string, number>()
  /** Make the id of each message differ from all others. */
  readonly #nonce = randomBytes(6).toString('base64url')
  #attempts = 0
  /** Resolves when the server is back; undefined: it is there. */
  #back: PromiseWithResolvers<void> | undefined
  readonly #cursors = new Set<Cursor>()
  /** Who waits for an answer of it. */
  readonly #asking = new Set<(error: Error) => void>()

  private constructor(deps: Deps) {
    const { nc, manager } = deps
    this.#deps = deps
    this.#nc = nc
    this.#manager = manager
    this.#client = manager.jetstream()
    const denied = (error: Error): void => this.#deny(error)
    watchServer(nc, { lost: () => this.#lose(), back: () => this.#return(), deaf() {}, denied })
    void nc.closed().then(() => this.#return())
  }
  #lose(): void {
    this.#back ??= Promise.withResolvers()
    for (const failed of this.#asking) failed(new Error('the NATS server was lost'))
    this.#asking.clear()
    this.#known.clear() // the next server may be another one
    for (const cursor of this.#cursors) cursor.close(new Error('the NATS server was lost'))
  }
  /** A pull request is a plain publish, so its refusal comes this way. */
  #deny(error: Error & { readonly subject?: string }): void {
    for (const cursor of this.#cursors) if (cursor.pullSubject === error.subject) cursor.close(error)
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
  /** Waits for a server, until `waits` throws. Rejects where the server refuses this node, or has no JetStream. */
  static async open(
    settings: NatsSettings,
    self: NodeIdentity,
    waits: (why: string) => void,
    warn: (text: string) => void,
  ): Promise<Streams> {
    const { jetstreamManager } = await optional('jetstream', '@nats-io/jetstream', () => import('@nats-io/jetstream'))
    const nc = await connectTo(settings, self, waits)
    try {
      const timeout = ANSWER_WITHIN
      return new Streams({
        nc,
        manager: await jetstreamManager(nc, { timeout }),
        managerIn: domain => jetstreamManager(nc, { timeout, domain, checkAPI: false }),
        newHeaders: (await import('@nats-io/transport-node')).headers,
        connect: () => connectTo(settings, self, giveUp),
        inboxPrefix: inboxPrefixOf(self),
        warn,
      })
    } catch (cause) {
      await nc.close()
      if ((cause as Error).name !== 'JetStreamNotEnabled') throw cause
      throw new Unusable(
        'durable events need JetStream, which this NATS server does not have: start it with nats-server --jetstream, or write jetstream: enabled in its configuration, or in that of the account',
        { cause },
      )
    }
  }
  async close(): Promise<void> {
    for (const cursor of this.#cursors) cursor.close()
    await this.#nc.close()
  }
  get batchBytes(): number {
    return (this.#nc.info as { domain?: string } | undefined)?.domain ? BATCH_BYTES.domain : BATCH_BYTES.local
  }
  get #maxPayload(): number {
    return this.#nc.info?.max_payload ?? 2 ** 20
  }
  /** A server that reloads its configuration tells only new connections. */
  async #probeMaxPayload(): Promise<number> {
    const fresh = await this.#deps.connect().catch(() => undefined) // then the known limit stays in force
    const maxPayload = fresh?.info?.max_payload
    await fresh?.close()
    return maxPayload ?? this.#maxPayload
  }

  /** Makes the stream, if there is none. Returns what it takes, as far as is known. */
  async make(stream: StreamName): Promise<SizeLimit> {
    const maxMessage = this.#known.get(stream.name) ?? (await this.#findOrCreate(stream))
    const ofServer = this.#maxPayload - Math.min(PAYLOAD_RESERVE_BYTES, Math.ceil(this.#maxPayload / 4))
    const ofStream = Math.max(0, maxMessage - MAX_HEADER_BYTES)
    return ofStream < ofServer
      ? { bytes: ofStream, setting: 'max_msg_size' }
      : { bytes: ofServer, setting: 'max_payload' }
  }
  /** The same, with limits that were raised meanwhile. Rejects while it connects again to make use of one. */
  async refreshLimit(stream: StreamName): Promise<SizeLimit> {
    this.#known.delete(stream.name)
    if ((await this.#probeMaxPayload()) <= this.#maxPayload) return await this.make(stream)
    await this.#nc.reconnect()
    throw new Error('max_payload of the NATS server has changed')
  }
  async #findOrCreate({ name, subject }: StreamName): Promise<number> {
    const { streams } = this.#manager
    const { config } = await this.#ask(() => streams.info(name)).catch((error: Error) => {
      if (error.name !== 'StreamNotFoundError') throw error
      return this.#ask(() => streams.add({ name, subjects: [`${subject}.>`] }))
    })
    if (config.num_replicas > 1) this.#checkServer(name)
    const maxMessage = config.max_msg_size > 0 ? config.max_msg_size : Infinity
    this.#known.set(name, maxMessage)
    return maxMessage
  }
  #checkServer(stream: string): void {
    const { version = '' } = this.#nc.info ?? {}
    if (!mayPart(version) || this.#warned.has(stream)) return
    this.#warned.add(stream)
    this.#deps.warn(
      `stream ${stream} has replicas on nats-server ${version}, which may lose an event when a server fails: update to 2.11 or later`,
    )
  }
  /** The last message of a sender. */
  async last({ name, subject }: StreamName, sender: string): Promise<Sent> {
    const query = { last_by_subj: `${subject}.${sender}` }
    const found = await this.#ask(() => this.#manager.streams.getMessage(name, query))
    return found === null ? { seq: 0, number: 0 } : { seq: found.seq, ...readLabels(found.header) }
  }
  /** The first message of a sender from that sequence on. */
  async sentFrom({ name, subject }: StreamName, sender: string, seq: number): Promise<SentBody | undefined> {
    const found = await this.#ask(() => this.#firstFrom(name, `${subject}.${sender}`, seq))
    if (found === null) return undefined
    return { seq: found.seq, ...readLabels(found.header), bytes: found.data, storedAt: found.time.getTime() }
  }
  #firstFrom(name: string, subject: string, seq: number): Promise<StoredMsg | null> {
    // the client does not know of it, and passes it on
    return this.#manager.streams.getMessage(name, { seq, next_by_subj: subject } as { seq: number })
  }
  /** Stores the message behind `last`, or rejects: also where it may have been stored. */
  async send({ subject }: StreamName, sender: string, last: Sent, labels: Labels, bytes: Uint8Array): Promise<Sent> {
    const attempt = `${this.#nonce}${(this.#attempts++).toString(36)}`
    const headers = writeLabels(this.#deps.newHeaders(), sender, attempt, labels)
    const options = { headers, expect: { lastSubjectSequence: last.seq }, timeout: timeoutFor(bytes) }
    const { seq } = await this.#ask(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    return { seq, ...labels }
  }
  /** Stores the only message of a sender, unless it is there. */
  async add({ subject }: StreamName, sender: string, bytes: Uint8Array): Promise<void> {
    const options = { expect: { lastSubjectSequence: 0 }, timeout: timeoutFor(bytes) }
    try {
      await this.#ask(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    } catch (error) {
      if (!(error as Error).message.startsWith('wrong last sequence')) throw error
    }
  }

  /** The first message from that number on. */
  async next({ name, subject }: StreamName, seq: number): Promise<Stored | undefined> {
    const found = await this.#firstFrom(name, `${subject}.>`, seq)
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

  /** As a reader finds it. */
  async source(stream: StreamName): Promise<Source> {
    const { name, domain } = stream
    if (domain === undefined) await this.make(stream)
    const infoAt = (manager: JetStreamManager): Promise<StreamInfo> => this.#ask(() => manager.streams.info(name))
    try {
      return new Source(this.#siteOf(this.#manager), stream, await infoAt(this.#manager), MAX_MESSAGE_BYTES)
    } catch (error) {
      if (domain === undefined || (error as Error).name !== 'StreamNotFoundError') throw error
    }
    const manager = await this.#deps.managerIn(domain)
    const info = await infoAt(manager).catch((cause: Error) => {
      if (diagnose(cause).kind !== 'unanswered' || cause.name === 'StreamNotFoundError') throw cause
      throw new Error(`nobody answers for the JetStream domain '${domain}'`)
    })
    const maxBytes = limitsLeafMessages(this.#nc.info?.version ?? '') ? await this.#probeMaxPayload() : Infinity
    return new Source(this.#siteOf(manager, domain), stream, info, Math.min(maxBytes, MAX_MESSAGE_BYTES))
  }
  #siteOf(manager: JetStreamManager, domain?: string): Site {
    return {
      nc: this.#nc,
      manager,
      apiPrefix: domain === undefined ? '$JS.API' : `$JS.${domain}.API`,
      inboxPrefix: this.#deps.inboxPrefix,
      isRemote: domain !== undefined,
      ask: ask => this.#ask(ask),
      cursors: this.#cursors,
    }
  }
}

const timeoutFor = ({ length }: Uint8Array): number => ANSWER_WITHIN + Math.floor(length / MIN_BYTES_PER_MS)

function giveUp(why: string): never {
  throw new Error(why)
}
