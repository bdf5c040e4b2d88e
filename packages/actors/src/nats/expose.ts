// `expose(api)`: other clusters may call the doors of a gateway, over NATS.
//
//     a request (envelope.ts) ──▶ one of the nodes that expose the door ──▶ gateway.answer ──▶ the answer
//
// Invariants: what is let in, how it runs and what callers hear of it is decided by the gateway alone, as for HTTP. The
// URL of a request says which cluster asks, `nats://us/…`; no request over HTTP has such a one. Whatever goes wrong is
// an answer. It ends with the system.
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Msg, NatsConnection, Subscription } from '@nats-io/transport-node'
import type { Problem } from '../client/door-types.ts'
import { InvalidCall, SystemClosed, words } from '../core/errors.ts'
import { receiver } from '../hosting/host.ts'
import { type Answer, isStream } from '../http/answer.ts'
import { tooLarge } from '../http/body.ts'
import { Turned } from '../http/entrance.ts'
import type { Gateway, OpenGateway } from '../http/gateway.ts'
import { type Incoming, requestOf } from '../http/incoming.ts'
import { gatewaysOf } from '../system/gateways.ts'
import { ANY, type AskedHead, doorSubject, enclosed, opened } from './envelope.ts'
import type { NatsSettings } from './options.ts'
import { connectTo, identityOf, watchServer } from './server.ts'
import { nameOf, token } from './subjects.ts'

/** What `expose` resolves with. */
export interface Exposed {
  /**
   * Takes no new calls, and lets running ones finish. Resolves when all have ended, after 10 s at the latest. The
   * `close` of the system does this, too.
   */
  close(): Promise<void>
}

/** ms for calls that run to end; and for a server to hear the last of it. */
const [ENDS_WITHIN, HEARS_WITHIN] = [10_000, 1_000]

/**
 * Lets other clusters on the same NATS call the doors of a gateway: `await expose(api)`. They use `system.remote`. Needs
 * `node: { over: nats({ servers }) }` in `createSystem`. Rejects with InvalidCall, also if the server does not allow it.
 */
export async function expose(api: Gateway<unknown>): Promise<Exposed> {
  const gateway = api as unknown as OpenGateway
  const { system, names } = gateway as Partial<OpenGateway>
  if (system === undefined || names === undefined)
    throw new InvalidCall('expose: pass what gateway(system, { … }) has returned')
  const { core } = receiver(system)
  const { node } = core.platform
  if (node?.over === undefined)
    throw new InvalidCall('expose needs a NATS server: createSystem({ node: { name, over: nats({ servers }) } })')
  const self = identityOf(node)
  const refuse = (why: string): never => {
    throw new InvalidCall(`expose: ${why}`)
  }
  const nc = await connectTo(node.over.options as NatsSettings, self, refuse).catch((error: Error) => {
    throw error instanceof InvalidCall ? error : new InvalidCall(`expose: ${error.message}`, { cause: error })
  })
  const doors = new Doors(nc, gateway, self.cluster)
  const { ways } = gatewaysOf(system)
  const close = (): Promise<void> => doors.close().finally(() => ways.delete(doors))
  ways.add(doors)
  try {
    if (core.closing) throw new SystemClosed('expose: the system is closed')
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
    const nothing = (): void => {}
    watchServer(nc, { lost: nothing, back: nothing, deaf: nothing, denied: error => this.#deny(error) })
  }

  /** Rejects where the server does not let this node hear what is asked. */
  async open(names: readonly string[]): Promise<void> {
    const offered = enclosed({ status: 200, type: 'application/json' }, JSON.stringify(names))
    this.#subscriptions = [
      this.#subscribe(ANY, message => respond(message, offered)),
      ...names.map(name => this.#subscribe(name, message => this.#take(name, message))),
    ]
    await this.#nc.flush()
    await sleep(0) // for what the server said before
    if (this.#denied !== undefined) throw this.#denied
    this.#isOpen = true
  }
  /** One of all nodes that have the door gets it. */
  #subscribe(door: string, take: (message: Msg) => void): Subscription {
    const callback = (error: Error | null, message: Msg): void => void (error === null && take(message))
    return this.#nc.subscribe(doorSubject(this.#cluster, door, '*.*'), { queue: 'x', callback })
  }
  #deny(error: Error): void {
    const { operation, subject } = error as Partial<{ operation: string; subject: string }>
    if (subject === undefined || this.#denied !== undefined) return
    const [what, line] =
      operation === 'publish'
        ? ['answer other clusters', 'allow_responses: true']
        : [`subscribe to ${subject}`, `subscribe: { allow: ["troupe.${token(this.#cluster)}.x.>"] }`]
    const text = `NATS does not let this node ${what}: add ${line} to the permissions of its user`
    this.#denied = new InvalidCall(text, { cause: error })
    if (this.#isOpen) process.emitWarning(text, 'TroupeWarning')
  }

  #take(door: string, message: Msg): void {
    const running = this.#answer(door, message)
      .catch(() => problem(500, 'fault', 'this has failed', 'unknown'))
      .then(answer => respond(message, answer))
    this.#running.add(running)
    void running.finally(() => this.#running.delete(running))
  }
  async #answer(door: string, { subject, data }: Msg): Promise<Uint8Array> {
    let incoming: NatsIncoming
    try {
      const { head, body } = opened<AskedHead>(data)
      checkHead(head)
      if (head.path === undefined) return enclosed({ status: 204 })
      const [cluster, node] = subject.split('.').slice(-2).map(nameOf) as [string, string]
      incoming = new NatsIncoming(cluster, node, `${this.#api['~base']}/${door}${head.path}`, head, body)
    } catch (error) {
      return problem(400, 'bad-request', `the request cannot be read: ${words(error)}`, 'no')
    }
    try {
      return await this.#whole(await this.#api.answer(incoming))
    } catch (error) {
      if (!(error instanceof Turned)) throw error
      const { response } = error // `identify` does not let it in; a page would be sent elsewhere
      const isUnknown = response.status === 401
      const text = (await response.text()) || 'the gateway does not let this cluster in'
      return problem(isUnknown ? 401 : 403, isUnknown ? 'unauthorized' : 'forbidden', text, 'no')
    }
  }
  /** An answer is one message. */
  async #whole({ status, headers, body }: Answer): Promise<Uint8Array> {
    if (isStream(body)) {
      await body[Symbol.asyncIterator]().return?.()
      return problem(501, 'not-supported', 'the reply is a stream, which cannot go to another cluster', 'yes')
    }
    const answer = enclosed({ status, type: headers['content-type'] }, body)
    const most = this.#nc.info?.max_payload ?? Infinity
    if (answer.length <= most) return answer
    const text = `the reply has ${answer.length} bytes, and NATS takes ${most} in a message (max_payload)`
    return problem(501, 'reply-too-large', text, 'yes')
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }
  async #close(): Promise<void> {
    const within = (ms: number, work: Promise<unknown>): Promise<unknown> =>
      Promise.race([work.catch(() => {}), sleep(ms, undefined, { ref: false })])
    // a server that is away sends nothing, and hears nothing
    await within(HEARS_WITHIN, Promise.all(this.#subscriptions.map(one => one.drain())))
    await within(ENDS_WITHIN, Promise.all(this.#running))
    await within(HEARS_WITHIN, this.#nc.flush())
    await this.#nc.close()
  }
}

/** A path without its slash would lengthen the name of the door, and reach one that NATS has not permitted. */
function checkHead({ path, type, wait }: AskedHead): void {
  if (path !== undefined && (typeof path !== 'string' || !path.startsWith('/')))
    throw new TypeError('path must begin with a slash')
  if (type !== undefined && typeof type !== 'string') throw new TypeError('type must be a string')
  if (wait !== undefined && typeof wait !== 'number') throw new TypeError('wait must be a number')
}
/** A trace header that is not well formed is ignored. */
function traceHeadersOf({ traceparent, tracestate, baggage }: AskedHead): Record<string, string> {
  const isHeader = (value: unknown): boolean => typeof value === 'string' && /^[ -~]+$/.test(value)
  const all = Object.entries({ traceparent, tracestate, baggage })
  return Object.fromEntries(all.filter(([, value]) => isHeader(value))) as Record<string, string>
}
function respond(message: Msg, answer: Uint8Array): void {
  try {
    message.respond(answer)
  } catch {
    // the connection has closed, or the caller has named a subject that takes no answer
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

  constructor(cluster: string, node: string, target: string, head: AskedHead, body: Uint8Array) {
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
  read(most: number): Promise<Buffer> {
    const { buffer, byteOffset, length } = this.#body
    return length > most ? Promise.reject(tooLarge(most)) : Promise.resolve(Buffer.from(buffer, byteOffset, length))
  }
  header(name: string): string | undefined {
    return this.#headers[name]
  }
  /** Nobody tells that a caller has gone. */
  signal(): AbortSignal {
    return new AbortController().signal
  }
  request(): Request {
    return requestOf(`nats://${this.#cluster}${this.target}`, { method: this.method, headers: this.#headers })
  }
}

function problem(status: number, code: string, detail: string, ran: Problem['ran']): Uint8Array {
  const text = JSON.stringify({ status, code, detail, ran } satisfies Problem)
  return enclosed({ status, type: 'application/problem+json' }, text)
}
