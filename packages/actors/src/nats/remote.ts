// Actors of other clusters, as refs: `await system.remote('eu').lookup(orderDesk, 'desk')`.
//
//     ref ──▶ this thread's gateway of a group whose keys are <cluster>/<door>[/<key>] ── a request ──▶ expose.ts, there
//
// Invariants: a ref is plain data, and works on every thread and node of this cluster. A call is one request, which is
// never sent again: an error says whether it has run. `no` is said only where the server knows that nobody was there to
// hear it, or this node has not sent it.
import type { NatsConnection } from '@nats-io/transport-node'
import { type AnyBehavior, behavior, type Context } from '../api/behavior.ts'
import type { AnyRef } from '../api/ref.ts'
import { type Body, bodyOf, segmentOf } from '../client/call.ts'
import type { Problem } from '../client/door-types.ts'
import { fromJson } from '../client/value.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { handlerIn, hasCaller } from '../core/behaviors/built-in.ts'
import {
  type ActorId,
  Expired,
  InvalidCall,
  type Ran,
  Refusal,
  TroupeError,
  unpackError,
  words,
} from '../core/errors.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { keyed, patience } from '../hosting/hosted.ts'
import { routesOwnKeys } from '../hosting/served-key.ts'
import { ANY, type AnswerHead, type AskedHead, doorSubject, enclosed, opened } from './envelope.ts'
import type { NatsSettings } from './options.ts'
import { connectTo, identityOf, watchServer } from './server.ts'
import { token } from './subjects.ts'

/** What ids of these refs begin with. */
const GROUP = 'remote'
/** Asks whether the door is there. */
const IS_THERE = '~isThere'
/** ms that a call may take: no gateway lets one run for longer. And that it takes to ask who is there. */
const [LONGEST, LOOK] = [30_000, 1_000]

interface Answer {
  readonly head: AnswerHead
  readonly body: Uint8Array<ArrayBuffer>
}

/** This thread's connection. */
class Way {
  readonly #ctx: Context
  readonly #from: string
  readonly #settings: NatsSettings
  #connection: Promise<NatsConnection> | undefined
  #isThere = true
  /** What ends the calls that wait. */
  readonly #waiting = new Set<(lost: Error) => void>()

  constructor(ctx: Context) {
    this.#ctx = ctx
    const { node } = receiver(ctx).core.platform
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
    const nc = await connectTo(this.#settings, identityOf(receiver(this.#ctx).core.platform.node!), refuse)
    watchServer(nc, {
      lost: () => {
        this.#isThere = false
        for (const end of this.#waiting) end(unreachable('the NATS server was lost', 'unknown'))
      },
      back: () => void (this.#isThere = true),
      deaf() {},
      denied() {}, // whoever has asked hears of it
    })
    return nc
  }

  async call(cluster: string, door: string, path: string, args: readonly unknown[], wait: number): Promise<unknown> {
    const [body, type] = sendable(args)
    const head = { path, type, wait: wait / 1_000, ...receiver(this.#ctx).core.traceHeaders() }
    return replyOf(
      await this.#request(cluster, door, head, wait, body as string | Uint8Array),
      `${cluster}/${door}`,
      path,
    )
  }
  async look(cluster: string, door: string): Promise<void> {
    await this.#request(cluster, door, {}, LOOK)
  }

  async #request(
    cluster: string,
    door: string,
    head: AskedHead,
    wait: number,
    body?: string | Uint8Array,
  ): Promise<Answer> {
    const nc = await this.#open()
    if (!this.#isThere) throw unreachable('this node has no NATS server now')
    const bytes = enclosed(head, body)
    const most = nc.info?.max_payload ?? Infinity
    if (bytes.length > most)
      throw new InvalidCall(
        `the arguments have ${bytes.length} bytes, and NATS takes ${most} in a message (max_payload)`,
      )
    const lost = Promise.withResolvers<never>()
    this.#waiting.add(lost.reject)
    try {
      const subject = doorSubject(cluster, door, this.#from)
      const { data } = await Promise.race([nc.request(subject, bytes, { timeout: Math.max(1, wait) }), lost.promise])
      return opened<AnswerHead>(data)
    } catch (error) {
      throw await this.#explained(error as Error, cluster, door)
    } finally {
      this.#waiting.delete(lost.reject)
    }
  }
  async #explained(error: Error, cluster: string, door: string): Promise<Error> {
    if (error instanceof TroupeError) return error
    const { name, subject } = [error, error.cause as Partial<Error> | undefined].findLast(one => one?.name) as {
      name: string
      subject?: string
    }
    switch (name) {
      case 'NoResponders':
        return door === ANY ? error : await this.#nobody(cluster, door)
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
        return unreachable(words(error), 'unknown')
    }
  }
  /** Says whether the cluster is there, and what it has. */
  async #nobody(cluster: string, door: string): Promise<Error> {
    try {
      const { body } = await this.#request(cluster, ANY, {}, LOOK)
      const names = (JSON.parse(Buffer.from(body).toString()) as string[]).join(', ')
      const text = `cluster '${cluster}' exposes no door '${door}' now; there is ${names}. Add it to a gateway there, and expose that`
      return new TroupeError('not-found', text)
    } catch {
      return unreachable(
        `nobody answers for cluster '${cluster}': check the name, and that one of its nodes is up, can be reached by NATS, and has called expose(api)`,
      )
    }
  }

  close(): void {
    this.#connection?.then(nc => nc.close()).catch(() => {}) // it was never opened
  }
}

/** Throws InvalidCall where something is of use in this cluster only. */
function sendable(args: readonly unknown[]): Body {
  try {
    return bodyOf(args)
  } catch (cause) {
    const text = `these arguments cannot go to another cluster: send plain data, without refs, channels or streams (${words(cause)})`
    throw new InvalidCall(text, { cause })
  }
}

/** What the gateway there has answered. Throws what it says has gone wrong. */
function replyOf({ head: { status, type }, body }: Answer, door: string, path: string): unknown {
  if (type === 'application/octet-stream') return body
  const text = Buffer.from(body).toString()
  if (type === 'application/problem+json') throw errorOf(fromJson(text) as Problem, door, path)
  return status === 200 ? fromJson(text) : undefined
}
function errorOf({ code, detail, ran, refused, data }: Problem, door: string, path: string): unknown {
  if (refused) return new Refusal(code, data, { message: detail, ran })
  const handler = path.slice(path.lastIndexOf('/') + 1)
  const missing = `it has no handler '${handler}', or no such key: name the handler in the reads or calls of the door`
  const message = `${door}: ${code === 'not-found' ? missing : detail}`
  return unpackError({ kind: 'troupe', code, message, actor: '', method: '', ran })
}
const unreachable = (why: string, ran: Ran = 'no'): TroupeError => new TroupeError('unreachable', why, { ran })

const clusters = behavior(import.meta, {
  name: 'other clusters',
  state: (_group: string) => ({ way: undefined as Way | undefined }),
  handlers: {
    route(ctx, actor: string, method: string, ...args: unknown[]) {
      const [cluster, door, ...key] = actor.split('/') as [string, string, ...string[]]
      const reply = ctx.later<unknown>()
      const way = (ctx.state.way ??= new Way(ctx as unknown as Context))
      const wait = patience(ctx)
      const path = ['', ...key, encodeURIComponent(handlerIn(method))].join('/')
      // who calls is somebody of this cluster, and nobody to the other one
      const given = hasCaller(method) ? args.slice(1) : args
      const asked =
        method === IS_THERE ? way.look(cluster, door) : way.call(cluster, door, path, given, Math.min(wait, LONGEST))
      const { deadLetters } = receiver(ctx).core
      asked.then(
        value => reply.resolve(value),
        (error: TroupeError) => {
          reply.reject(error)
          if (wait === Infinity && error.ran !== 'yes') deadLetters.add(`${GROUP}/${actor}` as ActorId, method, 'lost')
        },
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

routesOwnKeys(clusters.name)

/** Gives the ref of an actor behind a door, or rejects where there is no such door now. */
export async function lookup(by: Sends, cluster: string, b: AnyBehavior, door: string, key?: string): Promise<AnyRef> {
  if (!/^[\w-]+$/.test(door)) throw new InvalidCall(`remote: '${door}' is not the name of a door`)
  const actor = [cluster, door, ...(key === undefined ? [] : [segmentOf(key)])].join('/')
  const ref = keyed(by, b, clusters, GROUP).at(actor)
  await (ref as unknown as ActorRef).askUnknown(IS_THERE, [])
  return ref
}
