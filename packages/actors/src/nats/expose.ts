// `expose(api)`: lets other clusters call the doors of a gateway over NATS. One of the nodes that expose a door
// receives each request (envelope.ts), and passes it to `gateway.answer`.
//
// Invariants:
// - The gateway alone decides what is admitted, how it runs and what callers learn, as for HTTP.
// - The URL of a request names the calling cluster, `nats://us/…`. No HTTP request can have such a URL.
// - Every failure becomes a response.
// - The subscriptions end with the system.
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Msg, NatsConnection, Subscription } from '@nats-io/transport-node'
import type { Problem } from '../client/door-types.ts'
import { InvalidCall, SystemClosed, messageOf } from '../core/errors.ts'
import { receiver } from '../hosting/host.ts'
import { discardBody, type HttpAnswer, isStream } from '../http/answer.ts'
import { tooLarge } from '../http/calls/body.ts'
import { IdentifyRefusal } from '../http/access/access-control.ts'
import type { Gateway, OpenGateway } from '../http/gateway.ts'
import { type Incoming, requestOf } from '../http/incoming.ts'
import { within } from '../runtime/offload/time-limit.ts'
import { gatewaysOf } from '../system/gateways.ts'
import { ANY_DOOR, type RequestHeadWire, doorSubject, encodeEnvelope, decodeEnvelope } from './envelope.ts'
import type { NatsSettings } from './options.ts'
import { connectTo, identityOf, watchServer } from './server.ts'
import { nameOf, token } from './subjects.ts'

/** The handle that `expose` resolves with. */
export interface Exposed {
  /**
   * Takes no new calls, and lets running ones finish. Resolves when all have ended, after 10 s at the latest. The
   * `close` of the system does this, too.
   */
  close(): Promise<void>
}

/** How long `close` waits for running calls. */
const CLOSE_TIMEOUT_MS = 10_000
/** How long `close` waits for the server to confirm a drain or a flush. */
const FLUSH_TIMEOUT_MS = 1_000

/**
 * Lets other clusters on the same NATS call the doors of a gateway: `await expose(api)`. They use `system.remote`.
 * Needs `node: { over: nats({ servers }) }` in `createSystem`. Rejects with InvalidCall, also if the server does not
 * allow it. If several nodes expose a door, each call goes to one of them. The gateway's limits count each calling
 * node as one caller.
 */
export async function expose(api: Gateway<unknown>): Promise<Exposed> {
  const gateway = api as unknown as OpenGateway
  const { system, names } = gateway as Partial<OpenGateway>
  if (system === undefined || names === undefined)
    throw new InvalidCall('expose: pass what gateway(system, { … }) has returned')
  const { core } = receiver(system)
  const { node } = core.platform
  if (node?.over === undefined)
    throw new InvalidCall(
      'expose needs a NATS server: createSystem({ node: { name, over: nats({ servers }), expect } })',
    )
  const self = identityOf(node)
  const refuse = (why: string): never => {
    throw new InvalidCall(`expose: ${why}`)
  }
  const nc = await connectTo(node.over.options as NatsSettings, self, refuse).catch((error: Error) => {
    throw error instanceof InvalidCall ? error : new InvalidCall(`expose: ${error.message}`, { cause: error })
  })
  const doors = new Doors(nc, gateway, self.cluster)
  const { closers, endpoints } = gatewaysOf(system)
  const close = (): Promise<void> =>
    doors.close().finally(() => {
      endpoints.delete(doors)
      closers.delete(close)
    })
  endpoints.add(doors)
  closers.add(close)
  try {
    if (core.phase.isStoppingAll) throw new SystemClosed('expose: the system is closed')
    await doors.open(names)
  } catch (error) {
    await close()
    throw error
  }
  return { close }
}

class Doors {
  readonly #nc: NatsConnection
  readonly #api: OpenGateway
  readonly #cluster: string
  readonly #running = new Set<Promise<void>>()
  #subscriptions: readonly Subscription[] = []
  #denied: InvalidCall | undefined
  #isOpen = false
  #closing: Promise<void> | undefined

  constructor(nc: NatsConnection, api: OpenGateway, cluster: string) {
    this.#nc = nc
    this.#api = api
    this.#cluster = cluster
    watchServer(nc, { onError: error => this.#deny(error) })
  }

  /** Subscribes to the NATS subjects of these exposed endpoints. Rejects if the server denies the subscription. */
  async open(names: readonly string[]): Promise<void> {
    const offered = encodeEnvelope({ status: 200, type: 'application/json' }, JSON.stringify(names))
    this.#subscriptions = [
      this.#subscribe(ANY_DOOR, message => respond(message, offered)),
      ...names.map(name => this.#subscribe(name, message => this.#receive(name, message))),
    ]
    await this.#nc.flush()
    await sleep(0) // lets earlier permission errors be dispatched
    if (this.#denied !== undefined) throw this.#denied
    this.#isOpen = true
  }
  /** Subscribes in a queue group, so that only one of the nodes that expose the door gets each request. */
  #subscribe(door: string, take: (message: Msg) => void): Subscription {
    const callback = (error: Error | null, message: Msg): void => void (error === null && take(message))
    return this.#nc.subscribe(doorSubject(this.#cluster, door, '*.*'), { queue: 'x', callback })
  }
  #deny(error: Error): void {
    const { operation, subject } = error as Partial<{ operation: string; subject: string }>
    if (subject === undefined || this.#denied !== undefined) return
    const [what, permission] =
      operation === 'publish'
        ? ['answer other clusters', 'allow_responses: true']
        : [`subscribe to ${subject}`, `subscribe: { allow: ["troupe.${token(this.#cluster)}.x.>"] }`]
    const text = `NATS does not let this node ${what}: add ${permission} to the permissions of its user`
    this.#denied = new InvalidCall(text, { cause: error })
    if (this.#isOpen) process.emitWarning(text, 'TroupeWarning')
  }

  #receive(door: string, message: Msg): void {
    const running = this.#answer(door, message)
      .catch(() => problem(500, 'fault', 'this has failed', 'unknown'))
      .then(answer => respond(message, answer))
    this.#running.add(running)
    void running.finally(() => this.#running.delete(running))
  }
  async #answer(door: string, { subject, data }: Msg): Promise<Uint8Array> {
    let incoming: NatsIncoming
    try {
      const { head, body } = decodeEnvelope<RequestHeadWire>(data)
      checkHead(head)
      if (head.path === undefined) return encodeEnvelope({ status: 204 })
      const [cluster, node] = subject.split('.').slice(-2).map(nameOf) as [string, string]
      incoming = new NatsIncoming(cluster, node, `${this.#api['~base']}/${door}${head.path}`, head, body)
    } catch (error) {
      return problem(400, 'bad-request', `the request cannot be read: ${messageOf(error)}`, 'no')
    }
    try {
      return this.#encodeAnswer(await this.#api.answer(incoming))
    } catch (error) {
      if (!(error instanceof IdentifyRefusal)) throw error
      if (error.status === 503) return problem(error.status, error.code, error.message, 'no') // the caller may try again
      const { response } = error // `identify` has refused the caller; its Response may be a redirect for pages
      const isUnknown = response.status === 401
      const text = (await response.text()) || 'the gateway does not let this cluster in'
      return problem(isUnknown ? 401 : 403, isUnknown ? 'unauthorized' : 'forbidden', text, 'no')
    }
  }
  /** Encodes a response as one message. A stream, or a reply above `max_payload`, becomes a problem. */
  #encodeAnswer({ status, headers, body }: HttpAnswer): Uint8Array {
    if (isStream(body)) {
      discardBody(body)
      return problem(501, 'not-supported', 'the reply is a stream, which cannot go to another cluster', 'yes')
    }
    const answer = encodeEnvelope({ status, type: headers['content-type'] }, body)
    const maxBytes = this.#nc.info?.max_payload ?? Infinity
    if (answer.length <= maxBytes) return answer
    const text = `the reply has ${answer.length} bytes, and NATS takes ${maxBytes} in a message (max_payload)`
    return problem(501, 'reply-too-large', text, 'yes')
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }
  async #close(): Promise<void> {
    // each step has a timeout, because the server may be down
    await within(FLUSH_TIMEOUT_MS, Promise.allSettled(this.#subscriptions.map(subscription => subscription.drain())))
    await within(CLOSE_TIMEOUT_MS, Promise.allSettled(this.#running))
    await within(FLUSH_TIMEOUT_MS, this.#nc.flush()).catch(() => {})
    await this.#nc.close()
  }
}

/**
 * Validates the header of a call from another cluster. The path is appended to the endpoint's name, so without a
 * leading slash it could name another endpoint, and bypass NATS permissions.
 */
function checkHead({ path, type, wait }: RequestHeadWire): void {
  if (path !== undefined && (typeof path !== 'string' || !path.startsWith('/')))
    throw new TypeError('path must begin with a slash')
  if (type !== undefined && typeof type !== 'string') throw new TypeError('type must be a string')
  if (wait !== undefined && typeof wait !== 'number') throw new TypeError('wait must be a number')
}
/** Returns the well-formed trace headers of a request. */
function traceHeadersOf({ traceparent, tracestate, baggage }: RequestHeadWire): Record<string, string> {
  const isHeader = (value: unknown): boolean => typeof value === 'string' && /^[ -~]+$/.test(value)
  const all = Object.entries({ traceparent, tracestate, baggage })
  return Object.fromEntries(all.filter(([, value]) => isHeader(value))) as Record<string, string>
}
function respond(message: Msg, answer: Uint8Array): void {
  try {
    message.respond(answer)
  } catch {
    // the connection has closed, or the caller's reply subject is invalid
  }
}

/** A request of another cluster, as the gateway sees it. */
class NatsIncoming implements Incoming {
  readonly isMessage = true
  readonly method = 'POST'
  readonly target: string
  readonly address: string
  readonly #cluster: string
  readonly #headers: Readonly<Record<string, string>>
  readonly #body: Uint8Array

  constructor(cluster: string, node: string, target: string, head: RequestHeadWire, body: Uint8Array) {
    const { type, wait = 1 } = head
    this.target = target
    this.address = `${cluster}/${node}`
    this.#cluster = cluster
    this.#headers = { 'content-type': type ?? 'application/json', prefer: `wait=${wait}`, ...traceHeadersOf(head) }
    this.#body = body
  }
  get body(): AsyncIterable<Uint8Array> {
    return Readable.from([this.#body])
  }
  read(maxBytes: number): Promise<Buffer> {
    const { buffer, byteOffset, length } = this.#body
    return length > maxBytes
      ? Promise.reject(tooLarge(maxBytes))
      : Promise.resolve(Buffer.from(buffer, byteOffset, length))
  }
  header(name: string): string | undefined {
    return this.#headers[name]
  }
  get hasHungUp(): boolean {
    return false
  }
  /** Returns a signal that never aborts, because NATS does not report that a caller has left. */
  signal(): AbortSignal {
    return new AbortController().signal
  }
  request(): Request {
    return requestOf(`nats://${this.#cluster}${this.target}`, { method: this.method, headers: this.#headers })
  }
}

function problem(status: number, code: string, detail: string, ran: Problem['ran']): Uint8Array {
  const text = JSON.stringify({ status, code, detail, ran } satisfies Problem)
  return encodeEnvelope({ status, type: 'application/problem+json' }, text)
}
