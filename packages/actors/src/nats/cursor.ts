// Pulls the messages of a stream in order, through its own consumer. The client's `consume` cannot do this: it stalls
// silently at a message that exceeds its buffer. Without a byte limit it would fetch any message, and one that exceeds
// `max_payload` closes the link to a leaf node.
//
// Invariants:
// - One pull request is open at a time, and none asks for more than `maxBytes`.
// - Any failure ends the cursor with an error, once the messages before it are taken.
// - A message that NATS has lost is detected at the next message or heartbeat.
import { randomUUID } from 'node:crypto'
import type { ConsumerConfig, ConsumerInfo, JetStreamManager, StreamInfo } from '@nats-io/jetstream'
import type { Msg, MsgHdrs, NatsConnection, Subscription } from '@nats-io/transport-node'

/** The bytes that one pull request asks for. The next pull waits until at most a quarter of that is buffered. */
const PULL_BYTES = 4 * 2 ** 20
const PULL_MESSAGES = 4_096
const PULL_EXPIRES_MS = 30_000
/** The maximum bytes that `take` returns at once, unless a single message is larger. */
const TAKE_BYTES = 512 * 1024
const TAKE_MESSAGES = 256
const HEARTBEAT_MS = 2_000
/**
 * The JetStream heartbeats that may be missed before the cursor fails. A remote stream gets more, because its
 * heartbeats may queue behind a large message on a slow link.
 */
const MAX_MISSED_HEARTBEATS = { local: 2, remote: 60 } as const
/** The server removes a consumer that has had no pull request for this long. */
const INACTIVE_MS = 300_000
const NANOS_PER_MS = 1_000_000

/** The JetStream API that holds a stream, and the connection to it. */
export interface JetStreamEndpoint {
  readonly nc: NatsConnection
  readonly manager: JetStreamManager
  /** The prefix of the API's subjects: `$JS.API`, or `$JS.<domain>.API`. */
  readonly apiPrefix: string
  readonly inboxPrefix: string
  /** Whether messages come through a leaf node's link. */
  readonly isRemote: boolean
  ask<T>(ask: () => Promise<T>): Promise<T>
  /** The open cursors, which are closed with an error as soon as this node loses its server. */
  readonly cursors: Set<Cursor>
}
export interface CursorOptions {
  /** The sequence of the first message. */
  readonly from: number
  /** The size of the largest message that may be delivered here, with its headers and subjects. */
  readonly maxBytes: number
  /** If set, only messages with this subject are delivered. */
  readonly subject?: string
  /** If true, only the headers of the first message are delivered. */
  readonly isPeek?: boolean
}
export interface Delivery {
  readonly seq: number
  /** When the message was stored, in ms since 1970. */
  readonly time: number
  readonly subject: string
  readonly headers: MsgHdrs | undefined
  readonly bytes: Uint8Array
}

/** Thrown when the next message is larger than `maxBytes`. */
export class TooLarge extends Error {}
/** Thrown when a message or a heartbeat did not arrive. */
export class Interrupted extends Error {}

/** The bytes that a message counts against a pull: its subjects, headers and body. The client's types lack `size`. */
const sizeOf = (message: Msg): number => (message as Msg & { size(): number }).size()

export class Cursor {
  /** The next expected stream sequence. All messages before it have arrived. */
  nextSeq: number
  readonly #endpoint: JetStreamEndpoint
  readonly #consumer: ConsumerInfo
  readonly #options: CursorOptions
  readonly #inbox: string
  readonly #subscription: Subscription
  readonly #watchdog: NodeJS.Timeout
  readonly #ready: Delivery[] = []
  #readyBytes = 0
  #received = 0
  #pulls = 0
  /** The open pull request, and how many messages and bytes it has delivered. */
  #pull: { readonly batch: number; readonly bytes: number; delivered: number; deliveredBytes: number } | undefined
  #silentTicks = 0
  #hasHeartbeat = false
  #error: Error | undefined
  #wake: (() => void) | undefined

  static async open(
    endpoint: JetStreamEndpoint,
    { config: stream }: StreamInfo,
    options: CursorOptions,
  ): Promise<Cursor> {
    const config: Partial<ConsumerConfig> = {
      name: `troupe-${randomUUID()}`,
      deliver_policy: 'by_start_sequence',
      opt_start_seq: Math.max(1, options.from),
      ack_policy: 'none',
      inactive_threshold: Math.min(INACTIVE_MS * NANOS_PER_MS, stream.consumer_limits?.inactive_threshold || Infinity),
      num_replicas: 1,
      mem_storage: true,
      ...(options.subject !== undefined && { filter_subject: options.subject }),
      ...(options.isPeek === true && { headers_only: true }),
    }
    return new Cursor(endpoint, await endpoint.ask(() => endpoint.manager.consumers.add(stream.name, config)), options)
  }
  private constructor(endpoint: JetStreamEndpoint, consumer: ConsumerInfo, options: CursorOptions) {
    this.#endpoint = endpoint
    this.#consumer = consumer
    this.#options = options
    this.nextSeq = options.from
    this.#inbox = `${endpoint.inboxPrefix}.${consumer.name}`
    this.#subscription = endpoint.nc.subscribe(`${this.#inbox}.*`, {
      callback: (error, message) => (error === null ? this.#receive(message) : this.close(error)),
    })
    this.#watchdog = setInterval(() => this.#checkSilence(), HEARTBEAT_MS).unref()
    endpoint.cursors.add(this)
    this.#refill()
  }
  /** The subject of this cursor's pull requests. */
  get pullSubject(): string {
    return this.#apiSubject('MSG.NEXT')
  }
  #apiSubject(operation: string): string {
    return `${this.#endpoint.apiPrefix}.CONSUMER.${operation}.${this.#consumer.stream_name}.${this.#consumer.name}`
  }

  /** Resolves with the next messages, or with none after a heartbeat. Rejects once the cursor is closed and drained. */
  async take(): Promise<Delivery[]> {
    while (this.#ready.length === 0 && !this.#hasHeartbeat) {
      if (this.#error !== undefined) throw this.#error
      await new Promise<void>(resolve => (this.#wake = resolve))
    }
    this.#hasHeartbeat = false
    let [count, bytes] = [0, 0]
    for (const { bytes: body } of this.#ready) {
      if (count === TAKE_MESSAGES || (count > 0 && bytes + body.length > TAKE_BYTES)) break
      count++
      bytes += body.length
    }
    const taken = this.#ready.splice(0, count)
    this.#readyBytes -= bytes
    this.#refill()
    return taken
  }
  /** Closes the cursor. After the buffered messages, `take` rejects with `error`. */
  close(error: Error = new Error('the cursor is closed')): void {
    if (this.#error !== undefined) return
    this.#error = error
    this.#endpoint.cursors.delete(this)
    clearInterval(this.#watchdog)
    this.#subscription.unsubscribe()
    // if this request is lost, the server removes the consumer once it is inactive
    this.#endpoint.manager.consumers.delete(this.#consumer.stream_name, this.#consumer.name).catch(() => {})
    this.#wake?.()
  }

  #refill(): void {
    if (this.#pull !== undefined || this.#readyBytes > PULL_BYTES / 4 || this.#ready.length > PULL_MESSAGES / 4) return
    const { isPeek, maxBytes } = this.#options
    if (isPeek !== true)
      this.#request(
        Math.min(PULL_MESSAGES, this.#consumer.config.max_batch || Infinity),
        Math.min(PULL_BYTES, maxBytes),
      )
    else if (this.#pulls === 0) this.#request(1, maxBytes)
  }
  #request(batch: number, bytes: number): void {
    this.#pull = { batch, bytes, delivered: 0, deliveredBytes: 0 }
    this.#silentTicks = 0
    const [expires, heartbeat] = [PULL_EXPIRES_MS * NANOS_PER_MS, HEARTBEAT_MS * NANOS_PER_MS]
    const request = JSON.stringify({ batch, max_bytes: bytes, expires, idle_heartbeat: heartbeat })
    this.#publish(this.pullSubject, request, String(++this.#pulls))
  }
  #publish(subject: string, body: string, replyToken: string): void {
    if (this.#error !== undefined) return
    if (this.#endpoint.nc.isClosed()) return this.close(new Error('the connection is closed'))
    this.#endpoint.nc.publish(subject, body, { reply: `${this.#inbox}.${replyToken}` })
  }

  #receive(message: Msg): void {
    if (message.reply?.startsWith('$JS.ACK.') === true) this.#deliver(message)
    else if (message.subject === `${this.#inbox}.${this.#pulls}`) this.#handleStatus(message.headers)
    // the probe was answered, so nothing is queued before it: the missing heartbeats were lost
    else if (message.subject === `${this.#inbox}.probe` && this.#silentTicks > MAX_MISSED_HEARTBEATS.local)
      this.close(new Interrupted('the line was interrupted'))
  }
  #deliver(message: Msg): void {
    const { reply, subject, headers, data } = message
    // $JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<stream seq>.<consumer seq>.<time in ns>.…
    const tokens = reply!.split('.')
    const at = tokens.length === 9 ? 5 : 7
    if (Number(tokens[at + 1]) !== ++this.#received) return this.close(new Interrupted('NATS has lost a message'))
    const [seq, time] = [Number(tokens[at]), Math.floor(Number(tokens[at + 2]) / NANOS_PER_MS)]
    this.#ready.push({ seq, time, subject, headers, bytes: new Uint8Array(data) }) // the client reuses its buffer
    this.#readyBytes += data.length
    this.nextSeq = seq + 1
    this.#silentTicks = 0
    const pull = this.#pull
    if (pull !== undefined) {
      pull.deliveredBytes += sizeOf(message)
      // the server sends no status when a pull has used up its messages or its bytes exactly
      if (++pull.delivered === pull.batch || pull.deliveredBytes >= pull.bytes) this.#endPull()
    }
    this.#wake?.()
  }
  #endPull(): void {
    this.#pull = undefined
    this.#refill()
  }
  #handleStatus(headers: MsgHdrs | undefined): void {
    const pull = this.#pull
    if (pull === undefined || headers === undefined) return
    const { code, description } = headers
    this.#silentTicks = 0
    if (code === 100) {
      if (Number(headers.get('Nats-Last-Consumer')) > this.#received)
        return this.close(new Interrupted('NATS has lost a message'))
      this.#hasHeartbeat = true
      return this.#wake?.()
    }
    const doesNotFit = code === 409 && description.toLowerCase() === 'message size exceeds maxbytes'
    if (code === 408 || (doesNotFit && pull.delivered > 0)) return this.#endPull()
    if (!doesNotFit)
      return this.close(new Error(`JetStream ends the reading: ${code} ${description || 'No Responders'}`))
    if (pull.bytes < this.#options.maxBytes) return this.#request(1, this.#options.maxBytes)
    this.close(new TooLarge('a message is too large for the way here'))
  }
  #checkSilence(): void {
    if (this.#pull === undefined || ++this.#silentTicks <= MAX_MISSED_HEARTBEATS.local) return
    if (this.#endpoint.isRemote && this.#silentTicks <= MAX_MISSED_HEARTBEATS.remote)
      this.#publish(this.#apiSubject('INFO'), '', 'probe')
    else this.close(new Interrupted('JetStream sends no heartbeats'))
  }
}
