// A thread's JetStream client, with its own connection. The stream `troupe+<cluster>+<event>` has the subjects
// `troupe.<cluster>.e.<event>.<sender>`. For unhandled events, `<event>+unhandled` replaces `<event>` in both.
//
// Invariants:
// - Only a stream's own cluster creates it. Two streams with one subject on connected servers would both store each
//   event.
// - An existing stream keeps the configuration that its owner has set.
// - No request is retried here. The caller decides that (refusals.ts).
import { createHash, randomBytes } from 'node:crypto'
import type { JetStreamClient, JetStreamManager, StoredMsg, StreamInfo } from '@nats-io/jetstream'
import type { MsgHdrs, NatsConnection } from '@nats-io/transport-node'
import type { NodeIdentity } from '../runtime/links/errors.ts'
import type { Cursor, JetStreamEndpoint } from './cursor.ts'
import type { SentMessage, SentBody } from './duplicates.ts'
import { type Labels, MAX_HEADER_BYTES, readLabels, writeLabels } from './labels.ts'
import type { NatsSettings } from './options.ts'
import { diagnose, isGone, isStoredAlready } from './refusals.ts'
import { connectTo, inboxPrefixOf, importOptional, Unusable, watchServer } from './server.ts'
import { MAX_MESSAGE_BYTES, EventSource } from './source.ts'
import { token } from './subjects.ts'

/** How long the server may take to answer a request. */
const REQUEST_TIMEOUT_MS = 2_000
/** The slowest assumed transfer rate. It extends the timeout of a large message. */
const MIN_BYTES_PER_MS = 250
/** The part of `max_payload` that is reserved for headers and subjects, or a quarter if that is less. */
const PAYLOAD_RESERVE_BYTES = 16 * 1024
/**
 * The maximum size of a message that batches turns, or of one part of a split message. The limit is lower in a
 * JetStream domain, where a message may pass through a server with a smaller `max_payload`.
 */
const BATCH_BYTES = { local: 256 * 1024, domain: 32 * 1024 } as const
/** How many replicas a new JetStream stream gets on a cluster of NATS servers. */
const STREAM_REPLICA_COUNT = 3
/** JetStream's error codes for "no suitable peers", "insufficient resources" and "not clustered". */
const TOO_FEW_SERVERS_CODES: ReadonlySet<unknown> = new Set([10_005, 10_023, 10_074])

/**
 * Returns true if the replicas of a stream may diverge on this server version. There, each replica checks the expected
 * sequence by itself, and counts the messages that it has refused. A replica that was offline counts wrong, and then
 * skips a confirmed message (nats-io/nats-server, pull requests 4365 and 6194).
 */
export function replicasMayDiverge(version: string): boolean {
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
  /** The subject prefix. The id of the sender follows it. */
  readonly subject: string
  /** For another cluster's stream: the JetStream domain in which to look if the stream is not found locally. */
  readonly domain?: string
}
/** Names the JetStream stream that holds a cluster's `event` events, or with `unhandled` their dead-letter stream. */
export function streamOf(cluster: string, event: string, unhandled = false): StreamName {
  const [clusterToken, name] = [token(cluster), `${token(event)}${unhandled ? '+unhandled' : ''}`]
  return { name: `troupe+${clusterToken}+${name}`, subject: `troupe.${clusterToken}.e.${name}` }
}
/** Names the stream of another cluster's events, with the domain in which to find it. */
export const streamAt = (cluster: string, event: string, domain = token(cluster)): StreamName => ({
  ...streamOf(cluster, event),
  domain,
})
/** Hashes any name into a sender id that is valid as the last token of a subject. */
export const senderOf = (name: string): string => createHash('sha256').update(name).digest('base64url').slice(0, 22)

/** A message read from JetStream. It is forwarded to subscribing actors on other nodes, so the names are fixed. */
export interface StoredMessageWire {
  readonly seq: number
  readonly bytes: Uint8Array
  /** When the message was stored, in ms since 1970. Undefined if the time was not read. */
  readonly time?: number
}
/** The maximum bytes of events in one message, and the setting that imposes the limit. */
export interface SizeLimit {
  readonly bytes: number
  readonly setting: 'max_payload' | 'max_msg_size'
}

/** The parts of the optional NATS packages, and of the node, that `Streams` needs. */
interface Deps {
  readonly nc: NatsConnection
  readonly manager: JetStreamManager
  readonly managerIn: (domain: string) => Promise<JetStreamManager>
  readonly newHeaders: () => MsgHdrs
  /** Opens another connection. Rejects at once if no server can be reached. */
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
  /** The streams that are known to exist, with their `max_msg_size`. */
  readonly #known = new Map<string, number>()
  /** A random prefix that, with `#attempts`, makes each message id unique. */
  readonly #nonce = randomBytes(6).toString('base64url')
  #attempts = 0
  /** Resolves when the server is reachable again. Undefined while connected. */
  #reconnected: PromiseWithResolvers<void> | undefined
  readonly #cursors = new Set<Cursor>()
  /** The reject functions of the requests in flight, to fail them when the NATS server is lost. */
  readonly #inFlight = new Set<(error: Error) => void>()

  private constructor(deps: Deps) {
    const { nc, manager } = deps
    this.#deps = deps
    this.#nc = nc
    this.#manager = manager
    this.#client = manager.jetstream()
    watchServer(nc, {
      onDisconnect: () => this.#onDisconnect(),
      onReconnect: () => this.#onReconnect(),
      onError: error => this.#deny(error),
    })
    void nc.closed().then(() => this.#onReconnect())
  }
  #onDisconnect(): void {
    this.#reconnected ??= Promise.withResolvers()
    for (const failed of this.#inFlight) failed(new Error('the NATS server was lost'))
    this.#inFlight.clear()
    this.#known.clear() // the client may reconnect to a different server
    for (const cursor of this.#cursors) cursor.close(new Error('the NATS server was lost'))
  }
  /**
   * Closes the stream cursor whose pull request the NATS server has denied for lack of permission. A pull is a plain
   * publish, so its denial arrives as a connection status event.
   */
  #deny(error: Error & { readonly subject?: string }): void {
    for (const cursor of this.#cursors) if (cursor.pullSubject === error.subject) cursor.close(error)
  }
  #onReconnect(): void {
    this.#reconnected?.resolve()
    this.#reconnected = undefined
  }
  /** Sends a request once connected. Rejects as soon as the server is lost, because the client would keep waiting. */
  async #request<T>(ask: () => Promise<T>): Promise<T> {
    await this.#reconnected?.promise
    const lost = Promise.withResolvers<never>()
    this.#inFlight.add(lost.reject)
    try {
      return await Promise.race([ask(), lost.promise])
    } catch (error) {
      this.#known.clear() // a stream may have been deleted
      throw error
    } finally {
      this.#inFlight.delete(lost.reject)
    }
  }
  /** Connects, and retries until `onWait` throws. Rejects if the server refuses this node, or has no JetStream. */
  static async open(
    settings: NatsSettings,
    self: NodeIdentity,
    onWait: (why: string) => void,
    warn: (text: string) => void,
  ): Promise<Streams> {
    const { jetstreamManager } = await importOptional(
      'jetstream',
      '@nats-io/jetstream',
      () => import('@nats-io/jetstream'),
    )
    const nc = await connectTo(settings, self, onWait)
    try {
      const timeout = REQUEST_TIMEOUT_MS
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
  /**
   * Reads the current `max_payload` over a temporary connection, because a server that has reloaded its configuration
   * reports the new value only to new connections.
   */
  async #probeMaxPayload(): Promise<number> {
    const fresh = await this.#deps.connect().catch(() => undefined) // then the known limit stays in force
    const maxPayload = fresh?.info?.max_payload
    await fresh?.close()
    return maxPayload ?? this.#maxPayload
  }

  /** Creates the stream if it is missing. Returns its size limit, as far as it is known. */
  async ensure(stream: StreamName): Promise<SizeLimit> {
    const maxMessage = this.#known.get(stream.name) ?? (await this.#findOrCreate(stream))
    const ofServer = this.#maxPayload - Math.min(PAYLOAD_RESERVE_BYTES, Math.ceil(this.#maxPayload / 4))
    const ofStream = Math.max(0, maxMessage - MAX_HEADER_BYTES)
    return ofStream < ofServer
      ? { bytes: ofStream, setting: 'max_msg_size' }
      : { bytes: ofServer, setting: 'max_payload' }
  }
  /** Like `ensure`, but reads the limits again. If `max_payload` was raised, it reconnects and rejects, for a retry. */
  async refreshLimit(stream: StreamName): Promise<SizeLimit> {
    this.#known.delete(stream.name)
    if ((await this.#probeMaxPayload()) <= this.#maxPayload) return await this.ensure(stream)
    await this.#nc.reconnect()
    throw new Error('max_payload of the NATS server has changed')
  }
  async #findOrCreate({ name, subject }: StreamName): Promise<number> {
    const { streams } = this.#manager
    const { config } = await this.#request(() => streams.info(name)).catch((error: Error) => {
      if (error.name !== 'StreamNotFoundError') throw error
      return this.#create(name, [`${subject}.>`])
    })
    if (config.num_replicas > 1) this.#checkServer(name)
    const maxMessage = config.max_msg_size > 0 ? config.max_msg_size : Infinity
    this.#known.set(name, maxMessage)
    return maxMessage
  }
  /** Creates a JetStream stream. If the NATS cluster has too few servers for its replicas, it gets a single copy. */
  async #create(name: string, subjects: string[]): Promise<StreamInfo> {
    const add = (num_replicas: number): Promise<StreamInfo> =>
      this.#request(() => this.#manager.streams.add({ name, subjects, num_replicas }))
    const { cluster, version = '' } = this.#nc.info ?? {}
    if (cluster === undefined || replicasMayDiverge(version)) return await add(1)
    return await add(STREAM_REPLICA_COUNT).catch(async (error: Error & { code?: number }) => {
      if (!TOO_FEW_SERVERS_CODES.has(error.code)) throw error
      const info = await add(1)
      this.#deps.warn(
        `stream ${name} is kept on one server, as NATS has refused ${STREAM_REPLICA_COUNT} replicas: ${error.message}`,
      )
      return info
    })
  }
  #checkServer(stream: string): void {
    const { version = '' } = this.#nc.info ?? {}
    if (!replicasMayDiverge(version) || this.#warned.has(stream)) return
    this.#warned.add(stream)
    this.#deps.warn(
      `stream ${stream} has replicas on nats-server ${version}, which may lose an event when a server fails: update to 2.11 or later`,
    )
  }
  /** Returns the last message of a sender, or `seq` 0 if there is none. */
  async last({ name, subject }: StreamName, sender: string): Promise<SentMessage> {
    const query = { last_by_subj: `${subject}.${sender}` }
    const found = await this.#request(() => this.#manager.streams.getMessage(name, query))
    return found === null ? { seq: 0, number: 0 } : { seq: found.seq, ...readLabels(found.header) }
  }
  /** Returns the first message of a sender at or after that sequence. */
  async sentFrom({ name, subject }: StreamName, sender: string, seq: number): Promise<SentBody | undefined> {
    const found = await this.#request(() => this.#firstFrom(name, `${subject}.${sender}`, seq))
    if (found === null) return undefined
    return { seq: found.seq, ...readLabels(found.header), bytes: found.data, storedAt: found.time.getTime() }
  }
  #firstFrom(name: string, subject: string, seq: number): Promise<StoredMsg | null> {
    // the client's types lack `next_by_subj`, but it passes the field on
    return this.#manager.streams.getMessage(name, { seq, next_by_subj: subject } as { seq: number })
  }
  /**
   * Stores a message only if `last` is still the sender's last one. If this rejects, the message may still have been
   * stored.
   */
  async send(
    { subject }: StreamName,
    sender: string,
    last: SentMessage,
    labels: Labels,
    bytes: Uint8Array,
  ): Promise<SentMessage> {
    const attempt = `${this.#nonce}${(this.#attempts++).toString(36)}`
    const headers = writeLabels(this.#deps.newHeaders(), sender, attempt, labels)
    const options = { headers, expect: { lastSubjectSequence: last.seq }, timeout: timeoutFor(bytes) }
    const { seq } = await this.#request(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    return { seq, ...labels }
  }
  /** Stores a message unless this sender has one already, so repeating the call is safe. */
  async add({ subject }: StreamName, sender: string, bytes: Uint8Array): Promise<void> {
    const options = { expect: { lastSubjectSequence: 0 }, timeout: timeoutFor(bytes) }
    try {
      await this.#request(() => this.#client.publish(`${subject}.${sender}`, bytes, options))
    } catch (error) {
      if (!isStoredAlready(error)) throw error
    }
  }

  /** Returns the first message at or after that sequence. */
  async next({ name, subject }: StreamName, seq: number): Promise<StoredMessageWire | undefined> {
    const found = await this.#firstFrom(name, `${subject}.>`, seq)
    return found === null ? undefined : { seq: found.seq, bytes: found.data }
  }
  /** Deletes a message. Succeeds if it is already deleted. */
  async remove({ name }: StreamName, seq: number): Promise<void> {
    try {
      await this.#manager.streams.deleteMessage(name, seq)
    } catch (error) {
      if (!isGone(error)) throw error
    }
  }

  /** Opens a stream for reading. Another cluster's stream is looked up locally first, then in its JetStream domain. */
  async source(stream: StreamName): Promise<EventSource> {
    const { name, domain } = stream
    if (domain === undefined) await this.ensure(stream)
    const infoAt = (manager: JetStreamManager): Promise<StreamInfo> => this.#request(() => manager.streams.info(name))
    try {
      return new EventSource(this.#endpointOf(this.#manager), stream, await infoAt(this.#manager), MAX_MESSAGE_BYTES)
    } catch (error) {
      if (domain === undefined || (error as Error).name !== 'StreamNotFoundError') throw error
    }
    const manager = await this.#deps.managerIn(domain)
    const info = await infoAt(manager).catch((cause: Error) => {
      if (diagnose(cause).kind !== 'unanswered' || cause.name === 'StreamNotFoundError') throw cause
      throw new Error(`nobody answers for the JetStream domain '${domain}'`)
    })
    const maxBytes = limitsLeafMessages(this.#nc.info?.version ?? '') ? await this.#probeMaxPayload() : Infinity
    return new EventSource(this.#endpointOf(manager, domain), stream, info, Math.min(maxBytes, MAX_MESSAGE_BYTES))
  }
  #endpointOf(manager: JetStreamManager, domain?: string): JetStreamEndpoint {
    return {
      nc: this.#nc,
      manager,
      apiPrefix: domain === undefined ? '$JS.API' : `$JS.${domain}.API`,
      inboxPrefix: this.#deps.inboxPrefix,
      isRemote: domain !== undefined,
      ask: ask => this.#request(ask),
      cursors: this.#cursors,
    }
  }
}

const timeoutFor = ({ length }: Uint8Array): number => REQUEST_TIMEOUT_MS + Math.floor(length / MIN_BYTES_PER_MS)

function giveUp(why: string): never {
  throw new Error(why)
}
