// `gateway(system, doors, options)`: the doors of a system as a standard Request → Response handler.
//
//   request ─▶ entrance (where to, from which page, who, may they) ─▶ arguments ─▶ the actor ─▶ answer
//                                                                 └─ follows ─▶ feeds ─▶ stream
//
// Invariants: all ways in (`fetch`, `node`, WebSockets) come to `answer`, so they let in the same. Every answer says
// what the gateway offers. Whatever goes wrong is an answer with a status, and nothing that a caller sends can be more.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createHash } from 'node:crypto'
import type { Server } from 'node:net'
import type { Duplex } from 'node:stream'
import type { AnyDoor, Problem } from '../client/door-types.ts'
import { toJson } from '../client/value.ts'
import type { Identity } from '../api/identity.ts'
import type { CallKey } from '../core/actors/keyed-ref.ts'
import { type FeedThread, threadOf } from '../core/feeds/thread.ts'
import { receiver } from '../extension/host.ts'
import { ActorFault, InvalidCall, inWords } from '../core/errors.ts'
import { inTrace } from '../extension/in-trace.ts'
import { type Gateways, gatewaysOf, type ObservedGateway } from '../system/gateways.ts'
import type { System } from '../system/system.ts'
import { Admission } from './admission.ts'
import { type Answer, responseOf, write } from './answer.ts'
import { argumentsOf, PIECES_OF_A_FILE } from './arguments.ts'
import { answerOf, asked, askedInSession, patienceOf, told } from './call.ts'
import { clientScript } from './client-script.ts'
import { type OpenDoor, openDoor } from './door.ts'
import { Turned, type Visit } from './entrance.ts'
import { ALL_FEEDS, FeedRoutes } from './feed-routes.ts'
import { type Incoming, NodeIncoming, WebIncoming } from './incoming.ts'
import { Counts, type Limits } from './limits.ts'
import { openapi } from './openapi.ts'
import { Denied, nothingHere, problemOf } from './problem.ts'
import { Keys } from './keys.ts'
import { inDoubt, Repeats } from './repeats.ts'
import { Upgrades } from './upgrades.ts'

/** The options of `gateway`. */
export interface GatewayOptions {
  /**
   * Finds out who calls, `request => user(…)`, and returns nothing for an anonymous caller. To refuse the request,
   * return a Response. It is called for each request, and again when a feed reconnects. If it throws, the request is
   * refused.
   * @default all callers are anonymous
   */
  identify?: (request: Request) => Identity | Response | undefined | Promise<Identity | Response | undefined>
  /** The path at which it is mounted, if the framework leaves that path in the URL: `'/api'`. @default the root */
  base?: string
  /** Other origins whose pages may call: `['https://app.example']`. @default none */
  origins?: readonly string[]
  /** How much callers may ask for. @default those of `Limits` */
  limits?: Limits
  /**
   * The address of an anonymous caller, for the limits.
   * @default that of the connection; behind a proxy with a private address, the one that the proxy reports
   */
  address?: (request: Request) => string
}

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

const OPTIONS = new Set(['identify', 'base', 'origins', 'limits', 'address'])
/** What a gateway has besides doors: names with a dot are its own. */
const [CLIENT, OFFER] = ['client.js', 'openapi.json']
/** The header with what a caller has seen; and its characters, as servers and proxies take no endless headers. */
const [SESSION, LONGEST_SESSION] = ['troupe-session', 4_096]
/** ms that callers wait, where they say nothing; that they may wait; and for a file on its way. */
const [USUAL, LONGEST, FILE] = [5_000, 30_000, 600_000]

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
  readonly #repeats = new Repeats()
  readonly #keys: Keys
  #upgrades: Upgrades | undefined
  #offer = { text: '', hash: '' }
  #offerAt = Number.NEGATIVE_INFINITY
  #warnedAt = Number.NEGATIVE_INFINITY

  constructor(system: System, doors: Readonly<Record<string, AnyDoor>>, options: GatewayOptions) {
    const { base = '' } = options
    const strange = Object.keys(options).find(name => !OPTIONS.has(name))
    if (strange !== undefined) throw wrong(`there is no option '${strange}'; there are ${[...OPTIONS].join(', ')}`)
    if (typeof base !== 'string' || (base !== '' && !/^\/.*[^/]$/.test(base)))
      throw wrong(`base is ${inWords(base)}; it is a path such as '/api', without a slash at its end`)
    for (const origin of options.origins ?? []) {
      if (!URL.canParse(origin) || new URL(origin).origin !== origin)
        throw wrong(`'${origin}' is not an origin; write 'https://app.example'`)
    }
    this['~base'] = base
    this.system = system
    this.#core = threadOf(receiver(system))
    this.#keys = new Keys(receiver(system).core)
    this.#doors = new Map(Object.entries(doors).map(([name, door]) => [name, openDoor(checkedName(name), door)]))
    this.#counts = new Counts(options.limits ?? {})
    this.#admission = new Admission(this.#doors, options, this.#counts, error => this.#warn(error))
    this.#feeds = new FeedRoutes({
      admission: this.#admission,
      counts: this.#counts,
      feeds: this.#core.feeds,
      base,
      offer: () => this.offer,
      answer: incoming => this.answer(incoming),
      problem: error => this.#problem(error),
      observe: (incoming, startedAt, problem) => this.#tell(incoming, startedAt, problem),
    })
    this.#offered()
    const { all, listeners } = gatewaysOf(system)
    all.add(this)
    this.#observers = listeners
  }

  readonly fetch = async (request: Request, more?: unknown): Promise<Response> => {
    try {
      return responseOf(await this.answer(new WebIncoming(request, addressIn(more))), request.signal)
    } catch (error) {
      if (error instanceof Turned) return error.response
      throw error
    }
  }
  readonly node = (request: IncomingMessage, response: ServerResponse): void => {
    this.answer(new NodeIncoming(request, response)).then(
      answer => write(answer, response),
      (error: unknown) => {
        if (!(error instanceof Turned)) return response.destroy(error as Error)
        void turnedAnswer(error).then(answer => write(answer, response))
      },
    )
  }
  /** Of its doors. */
  get names(): readonly string[] {
    return [...this.#doors.keys()]
  }
  get upgrade(): Gateway<unknown>['upgrade'] {
    const upgrades = (this.#upgrades ??= new Upgrades(this.#admission, this.#feeds, this.#counts.limits.body))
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

  /** Rejects with Turned alone. */
  async answer(incoming: Incoming): Promise<Answer> {
    const began = this.#observers.size === 0 ? 0 : performance.now()
    let own: Record<string, string> = {}
    let answer: Answer
    try {
      const [path, query] = this.#admission.pathOf(incoming)
      own = this.#admission.checkOrigin(incoming)
      answer = await this.#answer(incoming, path, query, own)
    } catch (error) {
      if (error instanceof Turned) {
        this.#tell(incoming, began, String(error.response.status))
        throw new Turned(this.#own(error.response, own))
      }
      answer = this.#failed(error)
    }
    this.#tell(incoming, began, answer.problem)
    const { headers } = answer
    for (const name in own) headers[name] = own[name]!
    headers['troupe-offer'] = this.offer
    if (this.#upgrades?.isReady === true) headers['troupe-feeds'] = 'websocket'
    return answer
  }
  /** Tells those who observe the system, if there were any when it began. */
  #tell({ method, target }: Incoming, began: number, problem: string | undefined): void {
    if (began === 0 || method === 'OPTIONS') return
    const [name = ''] = target.slice(this['~base'].length + 1).split(/[/?]/, 1)
    const door = this.#doors.has(name) ? name : ''
    if (door === '' && problem === undefined) return // a file, or a stream of feeds, which are counted by themselves
    const answered = { door, ms: performance.now() - began, problem }
    for (const listener of this.#observers) listener(answered)
  }
  /** A response of the program's own: clients see that it has come from here. */
  #own({ status, headers, body }: Response, own: Record<string, string>): Response {
    const all = new Headers(headers)
    for (const name in own) all.set(name, own[name]!)
    all.set('troupe-offer', this.offer)
    return new Response(body, { status, headers: all })
  }
  #failed(error: unknown): Answer {
    return this.#told(this.#problem(error))
  }
  #told(problem: Problem): Answer {
    const { status, retryAfter } = problem
    const headers: Record<string, string> = { 'content-type': 'application/problem+json' }
    if (retryAfter !== undefined) headers['retry-after'] = String(Math.ceil(retryAfter))
    // nobody here can show as much as the caller has seen: the next call may begin anew
    if (problem.code === 'behind') headers[SESSION] = ''
    return { status, headers, body: toJson(problem), problem: problem.code }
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

  async #answer(
    incoming: Incoming,
    path: string,
    query: string | undefined,
    own: Record<string, string>,
  ): Promise<Answer> {
    const { method } = incoming
    if (method === 'OPTIONS') return { status: 204, headers: this.#admission.preflight(incoming, own) }
    if (path.includes('.') && !path.includes('/')) return await this.#file(incoming, path, query)
    return await this.#visit(incoming, this.#admission.admit(incoming, await this.#admission.identify(incoming)))
  }
  /** What is no door's. */
  async #file(incoming: Incoming, path: string, query: string | undefined): Promise<Answer> {
    const headers = { 'cache-control': 'no-cache' }
    if (path === ALL_FEEDS && incoming.method === 'POST') return await this.#feeds.multiplexed(incoming)
    if (path === OFFER)
      return { status: 200, headers: { ...headers, 'content-type': 'application/json' }, body: this.#offered().text }
    const script = path === CLIENT ? clientScript(new URLSearchParams(query).get('part') ?? undefined) : undefined
    if (script === undefined) throw nothingHere()
    return { status: 200, headers: { ...headers, 'content-type': 'text/javascript' }, body: script }
  }

  async #visit(incoming: Incoming, visit: Visit): Promise<Answer> {
    const { method } = incoming
    const { shown, event } = visit
    const isGet = method === 'GET' || method === 'HEAD'
    if (!isGet && method !== 'POST')
      throw new Denied(405, 'method-not-allowed', `${method} is not supported: use GET or POST`)
    const isFeed = event !== undefined || incoming.header('accept')?.includes('text/event-stream') === true
    if (isGet && isFeed) return await this.#feeds.single(incoming, visit)
    if (shown === undefined || (isGet && !shown.isRead))
      throw new Denied(405, 'method-not-allowed', isGet ? 'use POST here' : 'use GET here')
    const once = isGet ? undefined : incoming.header('idempotency-key')
    return await (once === undefined ? this.#call(incoming, visit) : this.#once(incoming, visit, once))
  }
  /** What has run under its key is answered as before, whatever came of it. */
  async #once(incoming: Incoming, visit: Visit, once: string): Promise<Answer> {
    const { ref, shown, who, query } = visit
    const { idempotent } = (ref as { protocol?: typeof ref.address.protocol }).protocol ?? ref.address.protocol
    const isSafe = idempotent.has(shown!.name)
    const again = incoming.header('troupe-again')
    const isTold = query?.has('tell') === true
    const key = this.#keys.of(ref, [who, shown!.name, isTold, once], isSafe ? undefined : again)
    const settled = async (): Promise<Answer> => {
      try {
        return await this.#call(incoming, visit, key)
      } catch (error) {
        const problem = this.#problem(error)
        if (problem.ran === 'no') throw error
        // an actor that remembers the call can say more the next time
        if (problem.ran === 'unknown' && key !== undefined) throw problem.code === 'in-doubt' ? inDoubt() : error
        return this.#told(problem)
      }
    }
    const name = `${who === undefined ? '' : toJson(who)} ${incoming.target.split('?')[0]} ${isTold} ${once}`
    return await this.#repeats.once(name, again !== undefined, isSafe || key !== undefined, settled)
  }
  async #call(incoming: Incoming, { ref, shown, who, query }: Visit, key?: CallKey): Promise<Answer> {
    const { schemas, limit = 0 } = shown!
    const channel = () => this.system.channel<unknown>(PIECES_OF_A_FILE)
    const args = await argumentsOf(incoming, query, schemas, this.#counts.limits.body, channel)
    const trace = incoming.header('traceparent')
    if (query?.has('tell') === true) {
      if (key?.age === undefined) inTrace(this.system, trace, () => told(ref, shown!, args, who, key))
      // of one that comes again the caller hears whether it has run, and nothing else
      else await asked(ref, shown!, args, { deadline: USUAL, caller: who }, key).catch(unlessRun)
      return { status: 202, headers: {} }
    }
    const isFile = args.length === 1 && typeof args[0] === 'object' && args[0] !== null && 'receiving' in args[0]
    const most = Math.max(limit, isFile ? FILE : LONGEST)
    const deadline = patienceOf(incoming, isFile ? most : USUAL, most)
    const done = this.#counts.waits()
    try {
      // a short wait ends by itself soon after the caller has gone
      const signal = deadline > USUAL ? incoming.signal() : undefined
      const limits = { deadline, signal, caller: who }
      const before = incoming.header(SESSION)
      const { reply, seen } = await inTrace(this.system, trace, () =>
        askedInSession(ref, shown!, args, limits, { before, key }),
      )
      const answer = answerOf(incoming, reply, error => toJson(this.#problem(error)))
      if (seen !== undefined && seen.length <= LONGEST_SESSION) answer.headers[SESSION] = seen
      return answer
    } finally {
      done()
    }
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

  /** Takes calls, also where it has been closed before. */
  open(): void {
    this.#admission.isClosing = false
  }
  /** Takes no new calls, and tells all who follow to come again. */
  close(): void {
    this.#admission.isClosing = true
    this.#feeds.close()
  }
}

function wrong(why: string): InvalidCall {
  return new InvalidCall(`gateway: ${why}`)
}
function checkedName(name: string): string {
  if (/^[\w-]+$/.test(name)) return name
  throw wrong(`a door cannot be called '${name}': its name is part of a URL, and has letters, digits, _ and - alone`)
}
function unlessRun(error: unknown): void {
  if ((error as { ran?: string }).ran !== 'yes') throw error
}
/** Hono passes the connection on, Deno the address. */
function addressIn(more: unknown): string | undefined {
  const { incoming, remoteAddr } = Object(more) as {
    readonly incoming?: { readonly socket?: { readonly remoteAddress?: string } }
    readonly remoteAddr?: { readonly hostname?: string }
  }
  return incoming?.socket?.remoteAddress ?? remoteAddr?.hostname
}
async function turnedAnswer({ response }: Turned): Promise<Answer> {
  return { status: response.status, headers: Object.fromEntries(response.headers), body: await response.bytes() }
}
