// `gateway(system, doors, options)`: the doors of a system as a standard Request → Response handler.
//
//   request ─▶ admission.ts ─▶ calls.ts ─▶ the actor ─▶ answer
//                         └─▶ feed-routes.ts ─▶ stream
//
// Invariants: all ways in (`fetch`, `node`, WebSockets, NATS) pass the same admission. Every answer says
// what the gateway offers. Whatever goes wrong is an answer with a status, and nothing that a caller sends can be more.
import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Server } from 'node:net'
import type { Duplex } from 'node:stream'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import type { IdentityKind } from '../api/identity.ts'
import type { AnyDoor, Problem } from '../client/door-types.ts'
import { toJson } from '../client/value.ts'
import { ActorFault } from '../core/errors.ts'
import { type FeedThread, threadOf } from '../core/feeds/thread.ts'
import { receiver } from '../hosting/host.ts'
import { type Gateways, gatewaysOf, type ObservedGateway } from '../system/gateways.ts'
import type { System } from '../system/system.ts'
import { Admission } from './admission.ts'
import { type Answer, isStream, responseOf, write } from './answer.ts'
import { Calls } from './calls.ts'
import { clientScript } from './client-script.ts'
import { type OpenDoor, openDoor } from './door.ts'
import { Turned, type Visit } from './entrance.ts'
import { ALL_FEEDS, FeedRoutes } from './feed-routes.ts'
import { checkOptions, type GatewayOptions } from './gateway-options.ts'
import { type Incoming, NodeIncoming, nodeRequestIn, WebIncoming } from './incoming.ts'
import { Counts } from './limits.ts'
import { MountedServers } from './mounted-servers.ts'
import { openapi } from './openapi.ts'
import { preflightHeaders } from './origins.ts'
import { closingDown, Denied, nothingHere, problemAnswer, problemOf } from './problem.ts'
import { STREAM } from './streamed-reply.ts'
import { closeIfBodyPending, isBodyPending } from './unread-body.ts'
import { Upgrades } from './upgrades.ts'

/** What `gateway` returns. */
export interface Gateway<Doors> {
  /** For Hono, Next.js, Bun, Deno and others: takes a Request and gives a Response. */
  readonly fetch: (request: Request, more?: unknown) => Promise<Response>
  /** For node:http, Express and Fastify. */
  readonly node: (request: IncomingMessage, response: ServerResponse) => void
  /**
   * For feeds and calls over WebSockets: `server.on('upgrade', api.upgrade)`. It needs the package `ws`. Without it
   * feeds are event streams.
   */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void
  /**
   * Describes what it offers, as `/openapi.json` does. Keep a snapshot in a test, to see changes that affect callers.
   */
  openapi(): object
  /**
   * Ends the feeds and streamed replies that these callers have at this gateway, of all actors:
   * `api.dismiss(user, u => u.id === id)`. Their clients reconnect, and `identify` decides again. Call it after you
   * have revoked a session.
   */
  dismiss<Who>(kind: IdentityKind<Who>, test: (who: Who) => boolean): void
  /**
   * Takes no new calls, and tells clients with feeds to reconnect. Resolves when the running calls have ended, after
   * 10 s at the latest. For a gateway that is mounted in a framework: `serve` calls it by itself.
   */
  close(): Promise<void>
  readonly '~doors': Doors
  readonly '~base': string
}

/**
 * Lets other programs call actors, only through doors:
 * `export const api = gateway(system, { shop: door(ref, { … }) })`. Mount it as `api.fetch` or `api.node`, or pass it
 * to `serve`. Throws InvalidCall if a door or an option can never work.
 */
export function gateway<D extends Readonly<Record<string, AnyDoor>>>(
  system: System,
  doors: D,
  options: GatewayOptions = {},
): Gateway<D> {
  return new OpenGateway(system, doors, options) as unknown as Gateway<D>
}

/** What a gateway has besides doors: names with a dot are its own. */
const [CLIENT, OFFER] = ['client.js', 'openapi.json']
const CLOSE_TIMEOUT_MS = 10_000
const CLOSE_POLL_MS = 10

export class OpenGateway implements ObservedGateway {
  readonly '~base': string
  /** Those that `serve` has started for it. */
  readonly servers = new Set<Server>()
  readonly #observers: Gateways['listeners']
  readonly #core: FeedThread
  readonly system: System
  readonly #doors: ReadonlyMap<string, OpenDoor>
  readonly #admission: Admission
  readonly #counts: Counts
  readonly #feeds: FeedRoutes
  readonly #calls: Calls
  readonly #mounts = new MountedServers(() => this.#feeds.close())
  /** Requests that have no answer yet. */
  #running = 0
  #upgrades: Upgrades | undefined
  #offer = { text: '', hash: '' }
  #offerAt = Number.NEGATIVE_INFINITY
  #warnedAt = Number.NEGATIVE_INFINITY

  constructor(system: System, doors: Readonly<Record<string, AnyDoor>>, options: GatewayOptions) {
    const { base = '' } = options
    checkOptions(options, Object.keys(doors))
    this['~base'] = base
    this.system = system
    this.#core = threadOf(receiver(system))
    this.#doors = new Map(Object.entries(doors).map(([name, door]) => [name, openDoor(name, door)]))
    this.#counts = new Counts(options.limits ?? {})
    this.#admission = new Admission(this.#doors, options, this.#counts, error => this.#warn(error))
    this.#calls = new Calls(system, this.#counts, error => this.#problem(error))
    this.#feeds = new FeedRoutes({
      admission: this.#admission,
      counts: this.#counts,
      feeds: this.#core.feeds,
      base,
      feedLifetimeMs: options.feedLifetime,
      offer: () => this.offer,
      answer: incoming => this.answer(incoming),
      problem: error => this.#problem(error),
      observe: (incoming, startedAt, problem) => this.#tell(incoming, startedAt, problem),
    })
    this.#offered()
    const { all, ways, listeners } = gatewaysOf(system)
    all.add(this)
    ways.add({ close: async () => this.#stopAdmitting() })
    this.#observers = listeners
  }

  readonly fetch = async (request: Request, context?: unknown): Promise<Response> => {
    const [incoming, nodeRequest] = [new WebIncoming(request, context), nodeRequestIn(context)]
    const socket = nodeRequest?.socket
    const answer = await this.#respondVia(nodeRequest, incoming)
    if (socket) closeIfBodyPending(nodeRequest, socket, answer)
    // a server skips a body that nobody has touched, but not the rest of one
    else if (incoming.isPartlyRead) answer.headers['connection'] = 'close'
    if (request.method !== 'HEAD') return responseOf(answer, request.signal)
    if (isStream(answer.body)) void answer.body[Symbol.asyncIterator]().return?.()
    return responseOf({ ...answer, body: undefined }, request.signal)
  }
  readonly node = (request: IncomingMessage, response: ServerResponse): void => {
    this.#respondVia(request, new NodeIncoming(request, response)).then(
      answer => write(answer, response),
      () => response.destroy(),
    )
  }
  /** Of its doors. */
  get names(): readonly string[] {
    return [...this.#doors.keys()]
  }
  get upgrade(): Gateway<unknown>['upgrade'] {
    const upgrades = (this.#upgrades ??= new Upgrades({
      admission: this.#admission,
      feeds: this.#feeds,
      maxMessageBytes: this.#counts.limits.body,
      serves: path => [ALL_FEEDS, CLIENT, OFFER].includes(path) || this.#doors.has(path.split('/', 1)[0]!),
      isClosing: request => this.#isClosing(request),
    }))
    return (request, socket, head) => upgrades.handle(request, socket, head)
  }
  openapi(): object {
    return openapi(this.#doors, this['~base'])
  }
  /** A hash of that: pages notice when it changes. */
  get offer(): string {
    return this.#offered().hash
  }
  /** An upgrade of the system can change it, which is looked at now and then. */
  #offered(): { readonly text: string; readonly hash: string } {
    const now = performance.now()
    if (now - this.#offerAt > 10_000) {
      const text = JSON.stringify(this.openapi())
      this.#offerAt = now
      this.#offer = { text, hash: createHash('sha256').update(text).digest('hex').slice(0, 12) }
    }
    return this.#offer
  }

  // ── one request ───────────────────────────────────────────────────────────────────────────────────────────────

  /** For transports that cannot carry a Response of `identify`. Rejects with Turned alone. */
  answer(incoming: Incoming): Promise<Answer> {
    return this.#respond(incoming, false, error => Promise.reject(error))
  }
  /** `request` shows which server of Node.js has brought it. */
  async #respondVia(request: IncomingMessage | undefined, incoming: Incoming): Promise<Answer> {
    if (request === undefined) return await this.#respond(incoming, false)
    const answer = await this.#respond(incoming, this.#mounts.isClosing(request))
    if (isBodyPending(request)) await nextTurn() // a short body is there by then, and its connection can stay
    // a server that closes waits for each connection that is kept alive
    if (request.httpVersionMajor === 1 && this.#isClosing(request)) answer.headers['connection'] = 'close'
    return answer
  }
  async #respond(incoming: Incoming, isServerClosing: boolean, onTurned = turnedAnswer): Promise<Answer> {
    const began = this.#observers.size === 0 ? 0 : performance.now()
    let cors: Record<string, string> | undefined
    let answer: Answer
    this.#running++
    try {
      const [path, query] = this.#admission.pathOf(incoming)
      cors = this.#admission.checkOrigin(incoming)
      if (isServerClosing && incoming.method !== 'OPTIONS') throw closingDown()
      answer = await this.#answer(incoming, path, query)
      this.#tell(incoming, began, answer.problem)
    } catch (error) {
      if (error instanceof Turned) {
        this.#tell(incoming, began, String(error.response.status))
        answer = await onTurned(error)
      } else {
        answer = problemAnswer(this.#problem(error), error instanceof Denied ? error.allow : undefined)
        this.#tell(incoming, began, answer.problem)
      }
    } finally {
      this.#running--
    }
    const { headers } = answer
    for (const name in cors) {
      headers[name] = name === 'vary' && name in headers ? `${headers[name]}, ${cors[name]}` : cors[name]!
    }
    headers['troupe-offer'] = this.offer
    if (incoming.callerTag !== undefined) headers['troupe-caller'] = incoming.callerTag
    if (this.#upgrades?.isReady === true) headers['troupe-feeds'] = 'websocket'
    return answer
  }
  /** Tells those who observe the system, if there were any when it began. */
  #tell({ method, target }: Incoming, began: number, problem: string | undefined): void {
    if (began === 0 || method === 'OPTIONS') return
    const [name = ''] = target.slice(this['~base'].length + 1).split(/[/?]/, 1)
    const door = this.#doors.has(name) ? name : ''
    if (name === ALL_FEEDS && method === 'GET') return // a client asks whether the gateway is there
    if (door === '' && problem === undefined) return // a file, or a stream of feeds, which are counted by themselves
    const answered = { door, ms: performance.now() - began, problem }
    for (const listener of this.#observers) listener(answered)
  }
  #problem(error: unknown): Problem {
    const problem = problemOf(error, (number, why) => {
      const text = `${number}: a call from outside has failed`
      // an actor's fault is an event of its own already
      if (why instanceof ActorFault) this.#log('error', `${text}: ${why.message}`, undefined)
      else this.#log('error', text, why)
    })
    try {
      toJson(problem.data)
      return problem
    } catch {
      const { data: _, ...rest } = problem // a ref, say, stays inside
      return rest
    }
  }
  #log(level: string, text: string, error: unknown): void {
    const core = this.#core
    core.emit('log', { actor: 'gateway', level, text, data: core.failures.portable(error) })
  }
  #warn(error: unknown): void {
    const now = performance.now()
    if (now - this.#warnedAt < 60_000) return // whoever has no valid token can do that as often as he likes
    this.#warnedAt = now
    this.#log('warn', 'identify has thrown an error, so a caller was refused (reported once a minute)', error)
  }

  async #answer(incoming: Incoming, path: string, query: string | undefined): Promise<Answer> {
    if (incoming.method === 'OPTIONS') return { status: 204, headers: preflightHeaders(incoming) }
    if (path.includes('.') && !path.includes('/')) return await this.#file(incoming, path, query)
    const visit = await this.#admission.admit(incoming, await this.#admission.identify(incoming))
    const answer = await this.#visit(incoming, visit)
    this.#feeds.track(answer, incoming, visit)
    return answer
  }
  /** What the gateway serves besides its doors. */
  async #file(incoming: Incoming, path: string, query: string | undefined): Promise<Answer> {
    if (path === ALL_FEEDS) {
      if (incoming.method === 'POST') return await this.#feeds.multiplexed(incoming)
      await this.#admission.identify(incoming)
      return { status: 204, headers: { 'cache-control': 'no-store' } }
    }
    const headers = { 'cache-control': 'no-cache' }
    if (path === OFFER)
      return { status: 200, headers: { ...headers, 'content-type': 'application/json' }, body: this.#offered().text }
    const script = path === CLIENT ? clientScript(new URLSearchParams(query).get('part') ?? undefined) : undefined
    if (script === undefined) throw nothingHere()
    return { status: 200, headers: { ...headers, 'content-type': 'text/javascript' }, body: script }
  }
  #visit(incoming: Incoming, visit: Visit): Answer | Promise<Answer> {
    const { method } = incoming
    const { shown } = visit
    const isGet = method === 'GET' || method === 'HEAD'
    if (isGet ? shown?.isRead === false : method !== 'POST' || shown === undefined) {
      const allow = shown === undefined ? 'GET, HEAD' : shown.isRead ? 'GET, HEAD, POST' : 'POST'
      throw new Denied(405, 'method-not-allowed', `use ${shown === undefined ? 'GET' : 'POST'} here`, { allow })
    }
    const isFeed = isGet && (shown === undefined || incoming.header('accept')?.includes('text/event-stream') === true)
    if (!isFeed) return this.#calls.answer(incoming, visit)
    return method === 'HEAD' ? { status: 200, headers: { ...STREAM } } : this.#feeds.single(incoming, visit)
  }

  get waiting(): number {
    return this.#counts.waiting
  }
  get followed(): readonly string[] {
    return this.#feeds.followed
  }
  async connections(): Promise<number> {
    const count = (server: Server): Promise<number> =>
      new Promise(done => server.getConnections((_, open) => done(open)))
    const each = await Promise.all(Array.from(this.servers, count))
    return each.reduce((sum, open) => sum + open, 0)
  }

  dismiss<Who>(kind: IdentityKind<Who>, test: (who: Who) => boolean): void {
    this.#feeds.dismiss(caller => caller['~identity'] === kind['~kind'] && test(caller.who as Who))
  }

  /** Takes calls, also where it has been closed before. */
  open(): void {
    this.#admission.isClosing = false
  }
  readonly close = async (): Promise<void> => {
    this.#stopAdmitting()
    const until = performance.now() + CLOSE_TIMEOUT_MS
    while (this.#running > 0 && performance.now() < until) await sleep(CLOSE_POLL_MS)
  }
  #stopAdmitting(): void {
    this.#admission.isClosing = true
    this.#feeds.close()
  }
  #isClosing(request: IncomingMessage): boolean {
    return this.#mounts.isClosing(request) || this.#admission.isClosing
  }
}

/** The Response with which the program's `identify` has refused a caller. */
async function turnedAnswer({ response }: Turned): Promise<Answer> {
  const { 'set-cookie': _, ...headers } = Object.fromEntries(response.headers)
  const body = response.body === null ? undefined : await response.bytes()
  return { status: response.status, headers, cookies: response.headers.getSetCookie(), body }
}
