// Refs to actors of other clusters: `await system.remote('eu').lookup(orderDesk, 'desk')`. Such a ref is a key,
// `<cluster>/<door>[/<key>]`, of a group. The group's proxy on each thread sends the request to expose.ts over there.
//
// Invariants:
// - A ref is plain data, and works on every thread and node of this cluster.
// - An ask is one request, which is never resent. Its error's `ran` tells whether it has run.
// - A tell waits for the limits of the other gateway, and for a route to it (tell-queue.ts). One that may not have run is
//   a dead letter.
// - This node reports `ran: 'no'` only if the server found no responders, or the request was not sent.
import type { NatsConnection } from '@nats-io/transport-node'
import { type AnyBehavior, behavior, type Context } from '../api/behavior.ts'
import type { AnyRef } from '../api/ref.ts'
import { type CallBody, encodeArguments, encodeKey } from '../client/call.ts'
import type { Problem } from '../client/door-types.ts'
import { fromJson } from '../client/value.ts'
import { withoutCaller } from '../core/actors/call.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { handlerIn } from '../core/behaviors/built-in.ts'
import type { Context as CoreContext } from '../core/context/context.ts'
import {
  type ActorId,
  Expired,
  InvalidCall,
  OVERLOAD,
  type Ran,
  Refusal,
  TroupeError,
  unpackError,
  messageOf,
} from '../core/errors.ts'
import { type BehaviorValue, source } from '../core/behaviors/definition.ts'
import { addTraits } from '../core/behaviors/traits.ts'
import type { HostingThread } from '../hosting/thread.ts'
import { withTimeout } from '../core/timeout.ts'
import { keyGate } from '../hosting/overload/key-gate.ts'
import { declareTraits } from '../hosting/declare-traits.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { keyed, remainingTime } from '../hosting/hosted.ts'
import { FOR_CALLERS, treeOf } from '../http/values.ts'
import {
  ANY_DOOR,
  type ResponseHeadWire,
  type RequestHeadWire,
  doorSubject,
  encodeEnvelope,
  decodeEnvelope,
} from './envelope.ts'
import type { NatsSettings } from './options.ts'
import { connectTo, identityOf, watchServer } from './server.ts'
import { token } from './subjects.ts'
import { TellQueue, type TellRefusal } from './tell-queue.ts'

/** The name of the virtual actor group whose keys stand for actors of other clusters. It prefixes their ids. */
const GROUP = 'remote'
/** The pseudo-method with which `lookup` checks that another cluster exposes a door (a named actor endpoint). */
const CHECK_DOOR = '~isThere'
/** The pseudo-method with which `ready` waits for the earlier tells. */
const READY = '~ready'
/** How long a proxy that stops waits for its tells. */
const CLOSE_TIMEOUT_MS = 1_000
/** The longest timeout of a call. No gateway lets one run for longer. */
const MAX_CALL_TIMEOUT_MS = 30_000
/** The timeout of a request that checks whether another cluster, or an endpoint that it exposes, exists. */
const LOOKUP_TIMEOUT_MS = 1_000

interface RemoteResponse {
  readonly head: ResponseHeadWire
  readonly body: Uint8Array<ArrayBuffer>
}

/** One thread's client for calls to other clusters, with its own NATS connection. */
class RemoteClusterClient {
  readonly #core: HostingThread
  readonly #from: string
  readonly #settings: NatsSettings
  #connection: Promise<NatsConnection> | undefined
  #isConnected = true
  /** The reject functions of the requests in flight, to fail them when the NATS server is lost. */
  readonly #waiting = new Set<(lost: Error) => void>()
  /** By the key of their actor: the queues that have tells. */
  readonly tells = new Map<string, TellQueue>()

  constructor(ctx: Context) {
    this.#core = receiver(ctx).core
    const { node } = this.#core.platform
    const { cluster, name } = identityOf(node!)
    this.#from = `${token(cluster)}.${token(name)}`
    this.#settings = node!.over!.options as NatsSettings
  }
  #open(): Promise<NatsConnection> {
    const opened = (this.#connection ??= this.#connect())
    opened.catch(() => {
      if (this.#connection === opened) this.#connection = undefined // the next call tries again
    })
    return opened
  }
  async #connect(): Promise<NatsConnection> {
    const refuse = (why: string): never => {
      throw unreachable(why)
    }
    const nc = await connectTo(this.#settings, identityOf(this.#core.platform.node!), refuse)
    // The server's errors need no listener, as a denied request rejects by itself.
    watchServer(nc, {
      onDisconnect: () => {
        this.#isConnected = false
        for (const end of this.#waiting) end(unreachable('the NATS server was lost', 'unknown'))
      },
      onReconnect: () => void (this.#isConnected = true),
    })
    return nc
  }

  async ask(actor: string, method: string, args: readonly unknown[], wait: number): Promise<unknown> {
    const { cluster, door, path } = targetOf(actor, method)
    if (method === CHECK_DOOR) return void (await this.#request(cluster, door, {}, LOOKUP_TIMEOUT_MS))
    return replyOf(await this.#prepare(actor, method, args, wait)(), `${cluster}/${door}`, path)
  }
  tell(actor: string, method: string, args: readonly unknown[]): void {
    const core = this.#core
    const lost = (error: unknown): void => {
      const { message: detail, ran = 'no' } = error as { message: string; ran?: Ran }
      if (ran !== 'yes') core.deadLetters.add(`${GROUP}/${actor}` as ActorId, method, 'lost', { detail, ran })
    }
    let request: () => Promise<RemoteResponse>
    try {
      request = this.#prepare(actor, method, args, MAX_CALL_TIMEOUT_MS)
    } catch (error) {
      return lost(error)
    }
    const send = async (): Promise<TellRefusal | undefined> => {
      let problem: Problem | undefined
      try {
        problem = problemOf(await request())
      } catch (error) {
        if (!hasReachedNobody(error)) throw error
        return { status: 503, detail: error.message }
      }
      const isTransient = problem?.ran === 'no' && (problem.status === 429 || problem.status === 503)
      if (problem === undefined || isTransient) return problem
      const { cluster, door, path } = targetOf(actor, method)
      throw errorOf(problem, `${cluster}/${door}`, path)
    }
    const deps = {
      now: () => core.platform.now(),
      later: core.later.bind(core),
      onEmpty: () => this.tells.delete(actor),
    }
    const queue = this.tells.get(actor) ?? this.tells.set(actor, new TellQueue(deps)).get(actor)!
    queue.add({ send, lost })
  }
  /** Encodes a call, and returns a function that sends it. Throws InvalidCall. */
  #prepare(actor: string, method: string, args: readonly unknown[], wait: number): () => Promise<RemoteResponse> {
    const { cluster, door, path } = targetOf(actor, method)
    // a caller's identity has no meaning in the other cluster, so it is dropped
    const [body, type] = sendable(withoutCaller(method, args))
    const head = { path, type, wait: wait / 1_000, ...this.#core.traceHeaders() }
    return () => this.#request(cluster, door, head, wait, body as string | Uint8Array)
  }

  async #request(
    cluster: string,
    door: string,
    head: RequestHeadWire,
    wait: number,
    body?: string | Uint8Array,
  ): Promise<RemoteResponse> {
    const nc = await this.#open()
    if (!this.#isConnected) throw unreachable('this node has no NATS server now')
    const bytes = encodeEnvelope(head, body)
    const maxPayload = nc.info?.max_payload ?? Infinity
    if (bytes.length > maxPayload)
      throw new InvalidCall(
        `the arguments have ${bytes.length} bytes, and NATS takes ${maxPayload} in a message (max_payload)`,
      )
    const lost = Promise.withResolvers<never>()
    this.#waiting.add(lost.reject)
    try {
      const subject = doorSubject(cluster, door, this.#from)
      const { data } = await Promise.race([nc.request(subject, bytes, { timeout: Math.max(1, wait) }), lost.promise])
      return decodeEnvelope<ResponseHeadWire>(data)
    } catch (error) {
      throw await this.#translateError(error as Error, cluster, door)
    } finally {
      this.#waiting.delete(lost.reject)
    }
  }
  async #translateError(error: Error, cluster: string, door: string): Promise<Error> {
    if (error instanceof TroupeError) return error
    const { name, subject } = [error, error.cause as Partial<Error> | undefined].findLast(
      candidate => candidate?.name,
    ) as {
      name: string
      subject?: string
    }
    switch (name) {
      case 'NoResponders':
        return door === ANY_DOOR ? error : await this.#noRespondersError(cluster, door)
      case 'TimeoutError':
        return new Expired(`cluster '${cluster}' has not answered in time`, { ran: 'unknown' })
      case 'PermissionViolationError': {
        const line = `publish: { allow: ["troupe.*.x.*.${this.#from}"] }`
        return new InvalidCall(
          `NATS does not let this node publish to ${subject}: add ${line} to the permissions of its user`,
          { cause: error },
        )
      }
      default:
        return unreachable(messageOf(error), 'unknown')
    }
  }
  /**
   * Builds the error for NATS's "no responders": the cluster is unreachable, or does not expose the endpoint `door`.
   */
  async #noRespondersError(cluster: string, door: string): Promise<Error> {
    try {
      const { body } = await this.#request(cluster, ANY_DOOR, {}, LOOKUP_TIMEOUT_MS)
      const names = (JSON.parse(Buffer.from(body).toString()) as string[]).join(', ')
      const text = `cluster '${cluster}' exposes no door '${door}' now; there is ${names}. Add it to a gateway there, and expose that`
      return new TroupeError('not-found', text)
    } catch {
      return unreachable(
        `nobody answers for cluster '${cluster}': check the name, and that one of its nodes is up, can be reached by NATS, and has called expose(api)`,
      )
    }
  }

  async close(): Promise<void> {
    const core = this.#core
    await withTimeout(core, CLOSE_TIMEOUT_MS, Promise.all(this.tells.values().map(({ drained }) => drained)))
    const why = 'this node or thread has ended before the other cluster took the tell: await ref.ready() first'
    for (const queue of this.tells.values()) queue.abandon(isSent => unreachable(why, isSent ? 'unknown' : 'no'))
    core.deadLetters.publish()
    this.#connection?.then(nc => nc.close()).catch(() => {}) // the connection was never opened
  }
}

function targetOf(actor: string, method: string): { cluster: string; door: string; path: string } {
  const [cluster, door, ...key] = actor.split('/') as [string, string, ...string[]]
  return { cluster, door, path: ['', ...key, encodeURIComponent(handlerIn(method))].join('/') }
}

/** Encodes the arguments. Throws InvalidCall for a value that works only in this cluster, such as a ref. */
function sendable(args: readonly unknown[]): CallBody {
  try {
    // The client's encoder knows no refs, and would send what their toJSON() shows.
    const data = args.map(arg => (arg instanceof Blob || arg instanceof Uint8Array ? null : arg))
    treeOf(data, 'args', FOR_CALLERS)
    return encodeArguments(args)
  } catch (cause) {
    const text = `these arguments cannot go to another cluster: send plain data, without refs, channels or streams (${messageOf(cause)})`
    throw new InvalidCall(text, { cause })
  }
}

/** Decodes the reply of the remote gateway. Throws if the response is a problem document. */
function replyOf(response: RemoteResponse, door: string, path: string): unknown {
  const [{ head, body }, problem] = [response, problemOf(response)]
  if (problem !== undefined) throw errorOf(problem, door, path)
  if (head.type === 'application/octet-stream') return body
  return head.status === 200 ? fromJson(Buffer.from(body).toString()) : undefined
}
function problemOf({ head, body }: RemoteResponse): Problem | undefined {
  return head.type === 'application/problem+json' ? (fromJson(Buffer.from(body).toString()) as Problem) : undefined
}
/** The codes by which the other cluster sheds load. Like the refusals of this one, they restart no actor. */
const REFUSAL_CODES = new Set(['mailbox-full', 'not-stored', 'group-refused', 'too-many-calls', 'too-many-requests'])
function errorOf({ code, detail, ran, refused, data }: Problem, door: string, path: string): unknown {
  if (refused) return new Refusal(code, data, { message: detail, ran, actor: door as ActorId })
  const handler = path.slice(path.lastIndexOf('/') + 1)
  const missing = `it has no handler '${handler}', or no such key: name the handler in the reads or calls of the door`
  const message = `${door}: ${code === 'not-found' ? missing : detail}`
  const cause = REFUSAL_CODES.has(code) ? OVERLOAD : undefined
  return unpackError({ kind: 'troupe', code, message, actor: '', method: '', ran, cause })
}
const unreachable = (why: string, ran: Ran = 'no'): TroupeError => new TroupeError('unreachable', why, { ran })
/** True if this node had no NATS server, or the door had no subscriber, as while either side switches servers. */
const hasReachedNobody = (error: unknown): error is TroupeError =>
  error instanceof TroupeError && error.ran === 'no' && (error.code === 'unreachable' || error.code === 'not-found')

const clusters = behavior(import.meta, {
  name: 'other clusters',
  state: (_group: string) => ({ way: undefined as RemoteClusterClient | undefined }),
  handlers: {
    route(ctx, actor: string, method: string, ...args: unknown[]) {
      const client = (ctx.state.way ??= new RemoteClusterClient(ctx as unknown as Context))
      const { asked } = ctx as unknown as CoreContext
      if ((!asked || method === READY) && deferMessageIfSendQueueFull(ctx, actor, client.tells.get(actor)))
        return undefined
      if (!asked) return client.tell(actor, method, args)
      const reply = ctx.later<unknown>()
      const answer =
        method === READY
          ? Promise.resolve(client.tells.get(actor)?.drained)
          : client.ask(actor, method, args, Math.min(remainingTime(ctx), MAX_CALL_TIMEOUT_MS))
      answer.then(
        value => reply.resolve(value),
        (error: TroupeError) => reply.reject(error),
      )
      return reply
    },
    stopKey(ctx, actor: string) {
      const reply = ctx.later<void>()
      reply.reject(new InvalidCall(`${actor}: only its own cluster can stop it`))
      return reply
    },
  },
  stopping: ctx => ctx.state.way?.close(),
})
/** Parks the current message while the queue of tells to its remote actor is full. Returns true if it has done so. */
function deferMessageIfSendQueueFull(ctx: Sends, actor: string, queue: TellQueue | undefined): boolean {
  const gate = keyGate(ctx, GROUP)
  if (gate.tryAppendToKeyOverflow(ctx, actor)) return true
  const isHeld = gate.has(actor)
  if (!isHeld && queue?.isFull !== true) return false
  if (!isHeld) void queue!.drained.then(() => gate.release(actor))
  gate.hold(ctx, actor)
  return true
}
declareTraits(clusters, { label: 'remote cluster proxy', internal: true, userKey: () => undefined })
addTraits({ ...(clusters as unknown as BehaviorValue)[source], handlers: [], traits: { readyMethod: READY } })

/** Returns a ref to the actor that another cluster exposes under the name `door`. Rejects if it is not exposed now. */
export async function lookup(by: Sends, cluster: string, b: AnyBehavior, door: string, key?: string): Promise<AnyRef> {
  if (!/^[\w-]+$/.test(door)) throw new InvalidCall(`remote: '${door}' is not the name of a door`)
  if (key !== undefined && /^$|(^|\/)\.\.?(\/|$)|\p{Cs}/u.test(key))
    throw new InvalidCall(`remote: the key '${key}' cannot be part of a URL`)
  const actor = [cluster, door, ...(key === undefined ? [] : [encodeKey(key)])].join('/')
  const ref = keyed(by, b, clusters, GROUP).at(actor)
  await (ref as unknown as ActorRef).askUnknown(CHECK_DOOR, [])
  return ref
}
