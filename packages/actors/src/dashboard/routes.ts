// Answers the dashboard's HTTP requests: the page's files, views, actions and the log. inspect/client.ts has the protocol.
//
// Invariants:
// - A request with a foreign Host or Origin gets nothing. Without the token it gets only the page's files, which hold no
//   data. The token is read from a header alone, so no other site can make a browser send it.
// - A body is read only after the token has been checked, and only up to MAX_BODY_BYTES.
// - Every failure becomes a response. An unexpected one says nothing of its cause.
import { hash, timingSafeEqual } from 'node:crypto'
import { isIP } from 'node:net'
import { parseJson } from '../client/parse-json.ts'
import type { HttpAnswer } from '../http/answer.ts'
import { eventText, HEARTBEAT, HEARTBEAT_INTERVAL_MS } from '../http/feeds/event-sink.ts'
import type { Incoming } from '../http/incoming.ts'
import { Denied } from '../http/problem.ts'
import { STREAM_HEADERS } from '../http/calls/streamed-reply.ts'
import { type ActionName, InspectError, STATUS_OF_ERROR, type ViewName } from '../inspect/api.ts'
import type { ClusterInspector } from '../inspect/inspector.ts'
import { pageFiles } from './page-files.ts'
import { within } from '../runtime/offload/time-limit.ts'
import { printLine } from '../system/events/printer.ts'
import type { ServerSettings } from './options.ts'

const MAX_BODY_BYTES = 2 ** 20
const MAX_LOG_STREAMS = 64

const SAFETY_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
    "font-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
  'cache-control': 'no-store',
}

export class Routes {
  readonly #inspector: ClusterInspector
  readonly #allowedHosts: readonly string[]
  readonly #tokenHash: Buffer
  #files: ReturnType<typeof pageFiles> | undefined
  #logStreams = 0

  constructor(inspector: ClusterInspector, { token, allowedHosts }: ServerSettings) {
    this.#inspector = inspector
    this.#allowedHosts = allowedHosts
    this.#tokenHash = hash('sha256', `Bearer ${token}`, 'buffer')
  }

  /** `path` is below the dashboard's root, and has no leading slash. A followed log ends when `closing` aborts. */
  async answer(request: Incoming, path: string, query: string | undefined, closing?: AbortSignal): Promise<HttpAnswer> {
    try {
      this.#checkSite(request)
      if (!path.startsWith('api/')) return await this.#file(request, path)
      this.#checkToken(request)
      if (request.method !== 'GET' || path !== 'api/logs') return await this.#api(request, path)
      return this.#logs(query, closing === undefined ? [request.signal()] : [request.signal(), closing])
    } catch (error) {
      const { code, message } = error instanceof InspectError ? error : unexpected(error)
      const response = json({ code, message }, STATUS_OF_ERROR[code])
      if (code === 'unauthorized') response.headers['www-authenticate'] = 'Bearer'
      return response
    }
  }

  /** Refuses a page of another site, and a name that an attacker has pointed at this machine (DNS rebinding). */
  #checkSite(request: Incoming): void {
    const host = URL.parse(`http://${request.header('host') ?? ''}`)
    const name = host?.hostname ?? ''
    if (name !== 'localhost' && isIP(name.replace(/^\[(.*)\]$/, '$1')) === 0 && !this.#allowedHosts.includes(name))
      throw new InspectError('forbidden', 'the dashboard does not answer to this host name: add it to allowedHosts')
    const origin = request.header('origin')
    if (origin === undefined) return
    const from = URL.parse(origin)
    if (from === null || (from.host !== host!.host && !this.#allowedHosts.includes(from.hostname)))
      throw new InspectError('forbidden', 'pages of other sites may not use the dashboard')
  }
  #checkToken(request: Incoming): void {
    const given = hash('sha256', request.header('authorization') ?? '', 'buffer')
    if (!timingSafeEqual(given, this.#tokenHash))
      throw new InspectError('unauthorized', 'the token is missing or wrong')
  }

  async #file({ method }: Incoming, path: string): Promise<HttpAnswer> {
    const file = method === 'GET' || method === 'HEAD' ? (await (this.#files ??= pageFiles())).get(path) : undefined
    if (file === undefined) throw new InspectError('not-found', 'there is no such page')
    return { status: 200, headers: { ...SAFETY_HEADERS, 'content-type': file.type }, body: file.body }
  }

  async #api(request: Incoming, path: string): Promise<HttpAnswer> {
    const { method, address = 'a caller of the gateway' } = request
    const [, kind, name] = /^api\/(views|actions)\/(\w+)$/.exec(path) ?? []
    if (method !== 'POST' || kind === undefined)
      throw new InspectError('not-found', 'there are POST api/views/NAME, POST api/actions/NAME and GET api/logs')
    const input = (await inputOf(request)) as never
    if (kind === 'views') return json(await this.#inspector.view(name as ViewName, input))
    return json(await this.#inspector.act(name as ActionName, input, address))
  }

  #logs(query: string | undefined, ends: readonly AbortSignal[]): HttpAnswer {
    if (this.#logStreams >= MAX_LOG_STREAMS)
      throw new InspectError('failed', `${MAX_LOG_STREAMS} clients follow the log already`)
    const follow = new URLSearchParams(query).get('follow') !== 'false'
    return { status: 200, headers: { ...SAFETY_HEADERS, ...STREAM_HEADERS }, body: this.#logEvents(follow, ends) }
  }
  async *#logEvents(follow: boolean, ends: readonly AbortSignal[]): AsyncGenerator<string, void, undefined> {
    const ending = new AbortController()
    const lines = this.#inspector
      .logs({ follow, signal: AbortSignal.any([...ends, ending.signal]) })
      [Symbol.asyncIterator]()
    this.#logStreams++
    try {
      yield HEARTBEAT
      for (let next = lines.next(); ;) {
        const result = await within(HEARTBEAT_INTERVAL_MS, next)
        if (result?.done === true) return
        yield result === undefined ? HEARTBEAT : eventText({ data: JSON.stringify(result.value) })
        if (result !== undefined) next = lines.next()
      }
    } finally {
      this.#logStreams--
      ending.abort()
    }
  }
}

async function inputOf(request: Incoming): Promise<unknown> {
  const read = async (): Promise<Buffer> => await request.read(MAX_BODY_BYTES)
  const text = await read().then(String, (error: unknown) => {
    if (!(error instanceof Denied)) throw error
    if (error.status !== 413) throw new InspectError('bad-request', error.message)
    throw new InspectError('too-large', `a request may have ${MAX_BODY_BYTES} bytes`)
  })
  try {
    return text === '' ? {} : parseJson(text)
  } catch {
    throw new InspectError('bad-request', 'the body is not JSON')
  }
}

function json(value: unknown, status = 200): HttpAnswer {
  return { status, headers: { ...SAFETY_HEADERS, 'content-type': 'application/json' }, body: JSON.stringify(value) }
}

function unexpected(error: unknown): InspectError {
  printLine('the dashboard has failed to answer a request:', error)
  return new InspectError('failed', 'the dashboard has failed: the standard error of its process has the cause')
}
