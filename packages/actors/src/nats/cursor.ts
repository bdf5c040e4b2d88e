// Pulls the messages of a stream in order, through a consumer of its own.
//
// The client's `consume` cannot do this job. It waits in silence before a message that exceeds its buffer. Without a
// limit in bytes it would fetch any message, and one that exceeds `max_payload` closes the link to a leaf node.
//
// Invariants: one pull request is open at a time, and none asks for more than `maxBytes`. Whatever goes wrong ends the
// cursor with an error, once the messages before it are taken. A message that NATS has lost is noticed with the next
// message or heartbeat.
import { randomUUID } from 'node:crypto'
import type { ConsumerConfig, ConsumerInfo, JetStreamManager, StreamInfo } from '@nats-io/jetstream'
import type { Msg, MsgHdrs, NatsConnection, Subscription } from '@nats-io/transport-node'

/** One pull request asks for so much. The next one waits until no more than a quarter of that is left to take. */
const PULL_BYTES = 4 * 2 ** 20
const PULL_MESSAGES = 4_096
const PULL_EXPIRES_MS = 30_000
/** `take` returns so much at once, or one larger message. */
const TAKE_BYTES = 512 * 1024
const TAKE_MESSAGES = 256
const HEARTBEAT_MS = 2_000
/** Heartbeats that may be missing. Behind a leaf node they may queue behind a large message on a slow line. */
const MAX_MISSED_HEARTBEATS = { local: 2, remote: 60 } as const
/** The server removes a consumer that nobody has pulled from for so long. */
const INACTIVE_MS = 300_000
const NANOS_PER_MS = 1_000_000

/** Where a stream is kept, and how to ask there. */
export interface Site {
  readonly nc: NatsConnection
  readonly manager: JetStreamManager
  /** `$JS.API`, or that of a domain. */
  readonly apiPrefix: string
  readonly inboxPrefix: string
  /** Whether messages come through a leaf node's link. */
  readonly isRemote: boolean
  ask<T>(ask: () => Promise<T>): Promise<T>
  /** They fail as soon as this node loses its server. */
  readonly cursors: Set<Cursor>
}
export interface CursorOptions {
  /** The sequence of the first message. */
  readonly from: number
  /** The largest message that may be sent here, with its headers and subjects. */
  readonly maxBytes: number
  /** Only the messages with this subject. */
  readonly subject?: string
  /** Only the headers of one message. */
  readonly isPeek?: boolean
}
export interface Delivery {
  readonly seq: number
  /** When it was stored, in ms since 1970. */
  readonly time: number
  readonly subject: string
  readonly headers: MsgHdrs | undefined
  readonly bytes: Uint8Array
}

/** The next message is larger than `maxBytes`. */
export class TooLarge extends Error {}
/** A message or a heartbeat did not arrive. */
export class Interrupted extends Error {}

export class Cursor {
  /** All messages before this sequence have arrived. */
  nextSeq: number
  readonly #site: Site
  readonly #consumer: ConsumerInfo
  readonly #options: CursorOptions
  readonly #inbox: string
  readonly #subscription: Subscription
  readonly #watchdog: NodeJS.Timeout
  readonly #ready: Delivery[] = []
  #readyBytes = 0
  #received = 0
  #pulls = 0
  /** The open request, and how many messages it has brought. */
  #pull: { readonly batch: number; readonly bytes: number; delivered: number } | undefined
  #silentTicks = 0
  #hasHeartbeat = false
  #error: Error | undefined
  #wake: (() => void) | undefined

  static async open(site: Site, { config: stream }: StreamInfo, options: CursorOptions): Promise<Cursor> {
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
    return new Cursor(site, await site.ask(() => site.manager.consumers.add(stream.name, config)), options)
  }
  private constructor(site: Site, consumer: ConsumerInfo, options: CursorOptions) {
    this.#site = site
    this.#consumer = consumer
    this.#options = options
    this.nextSeq = options.from
    this.#inbox = `${site.inboxPrefix}.${consumer.name}`
    this.#subscription = site.nc.subscribe(`${this.#inbox}.*`, {
      callback: (error, message) => (error === null ? this.#receive(message) : this.close(error)),
    })
    this.#watchdog = setInterval(() => this.#checkSilence(), HEARTBEAT_MS).unref()
    site.cursors.add(this)
    this.#refill()
  }
  /** The subject of its pull requests. */
  get pullSubject(): string {
    return this.#apiSubject('MSG.NEXT')
  }
  #apiSubject(operation: string): string {
    return `${this.#site.apiPrefix}.CONSUMER.${operation}.${this.#consumer.stream_name}.${this.#consumer.name}`
  }

  /** The next messages, or none after a heartbeat. Rejects once the cursor has ended and all are taken. */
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
  /** `take` rejects with that error. */
  close(error: Error = new Error('the cursor is closed')): void {
    if (this.#error !== undefined) return
    this.#error = error
    this.#site.cursors.delete(this)
    clearInterval(this.#watchdog)
    this.#subscription.unsubscribe()
    // if this request is lost, the server removes the consumer once it is inactive
    this.#site.manager.consumers.delete(this.#consumer.stream_name, this.#consumer.name).catch(() => {})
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
    this.#pull = { batch, bytes, delivered: 0 }
    this.#silentTicks = 0
    const [expires, heartbeat] = [PULL_EXPIRES_MS * NANOS_PER_MS, HEARTBEAT_MS * NANOS_PER_MS]
    const request = JSON.stringify({ batch, max_bytes: bytes, expires, idle_heartbeat: heartbeat })
    this.#publish(this.pullSubject, request, String(++this.#pulls))
  }
  #publish(subject: string, body: string, replyToken: string): void {
    if (this.#error !== undefined) return
    if (this.#site.nc.isClosed()) return this.close(new Error('the connection is closed'))
    this.#site.nc.publish(subject, body, { reply: `${this.#inbox}.${replyToken}` })
  }

  #receive(message: Msg): void {
    if (message.reply?.startsWith('$JS.ACK.') === true) this.#deliver(message)
    else if (message.subject === `${this.#inbox}.${this.#pulls}`) this.#handleStatus(message.headers)
    // the probe was answered, so nothing queues before it: the silence was a loss
    else if (message.subject === `${this.#inbox}.probe` && this.#silentTicks > MAX_MISSED_HEARTBEATS.local)
      this.close(new Interrupted('the line was interrupted'))
  }
  #deliver({ reply, subject, headers, data }: Msg): void {
    // $JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<stream seq>.<consumer seq>.<time in ns>.…
    const tokens = reply!.split('.')
    const at = tokens.length === 9 ? 5 : 7
    if (Number(tokens[at + 1]) !== ++this.#received) return this.close(new Interrupted('NATS has lost a message'))
    const [seq, time] = [Number(tokens[at]), Math.floor(Number(tokens[at + 2]) / NANOS_PER_MS)]
    this.#ready.push({ seq, time, subject, headers, bytes: new Uint8Array(data) }) // the client only lends its bytes
    this.#readyBytes += data.length
    this.nextSeq = seq + 1
    this.#silentTicks = 0
    if (this.#pull !== undefined && ++this.#pull.delivered === this.#pull.batch) this.#endPull()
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
    if (this.#site.isRemote && this.#silentTicks <= MAX_MISSED_HEARTBEATS.remote)
      this.#publish(this.#apiSubject('INFO'), '', 'probe')
    else this.close(new Interrupted('JetStream sends no heartbeats'))
  }
}
