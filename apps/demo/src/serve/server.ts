// The demo's HTTP server: the page's files, the gateway below /api, and a redirect to the dashboard.
//
// Invariants:
// - The files are served from the start. Requests that need the cluster wait until it is up, also while a new
//   one starts.
// - The page needs no build step: its scripts are TypeScript, whose types are stripped when they are served.
// - The page loads nothing from other hosts, and no other site can show it in a frame.
// - A site that points its own name at this machine (DNS rebinding) cannot press a button.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { stripTypeScriptTypes } from 'node:module'
import { type AddressInfo, isIP } from 'node:net'
import { hostname } from 'node:os'
import { extname } from 'node:path'
import { type Options, UsageError } from '../command-line.ts'
import type { Api } from './doors.ts'
import { chart } from './chart.ts'

const DEFAULT_HOST = '127.0.0.1'
const PAGE_FOLDER = new URL('../../page/', import.meta.url)
const FONT = import.meta.resolve('@fontsource-variable/inter/files/inter-latin-wght-normal.woff2')
/** The paths that are not the names of their files. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['/', 'index.html'],
  ['/page.js', 'page.ts'],
])
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css',
  '.ts': 'text/javascript',
  '.json': 'application/json',
  '.woff2': 'font/woff2',
  '.svg': 'image/svg+xml',
}
const HEADERS = {
  'cache-control': 'no-cache',
  'content-security-policy': "default-src 'self'; base-uri 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
}

/** What the page polls. It does not come from the cluster, so it is also right while that is silent or lost. */
export interface Status {
  readonly phase: 'starting' | 'running' | 'stalled' | 'lost'
  /** The id of the latest cluster that has come up. */
  readonly cluster?: string
}

export class PageServer implements Disposable {
  readonly #server: Server = createServer()
  readonly #host: string | undefined
  #api = Promise.withResolvers<Api>()
  #dashboardUrl = Promise.withResolvers<string>()
  #status: Status = { phase: 'starting' }
  #openApi: Api | undefined
  #chart: Promise<string> | undefined

  /** Throws UsageError if the port or the address cannot be had. */
  static async listen({ port, host }: Pick<Options, 'port' | 'host'>): Promise<PageServer> {
    const pages = new PageServer(host)
    try {
      await once(pages.#server.listen(port, host ?? DEFAULT_HOST), 'listening')
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EADDRINUSE') throw new UsageError(`port ${port} is taken; choose another one with --port`)
      throw new UsageError(`cannot listen at ${host ?? DEFAULT_HOST}, port ${port} (${code}); check --host and --port`)
    }
    return pages
  }

  private constructor(host: string | undefined) {
    this.#host = host
    this.#server.on('request', (request, response) => {
      this.#answer(request, response).catch((error: Error) => response.destroy(error))
    })
    this.#server.on('upgrade', (request, socket, head) => {
      if (this.#isMisdirected(request)) return void socket.destroy()
      socket.on('error', () => socket.destroy()) // the page may be closed while it waits
      void this.#api.promise.then(api => socket.destroyed || api.upgrade(request, socket, head))
    })
  }

  get url(): string {
    const name = this.#host ?? DEFAULT_HOST
    return `http://${name.includes(':') ? `[${name}]` : name}:${(this.#server.address() as AddressInfo).port}`
  }

  /** Starts to answer the requests for the gateway. */
  open(api: Api): void {
    this.#api.resolve((this.#openApi = api))
    this.#status = { phase: 'running', cluster: randomUUID() }
  }

  setStalled(isStalled: boolean): void {
    if (this.#status.phase !== 'lost') this.#status = { ...this.#status, phase: isStalled ? 'stalled' : 'running' }
  }

  /** Ends the feeds of a lost cluster, and makes all requests wait for the next gateway and dashboard. */
  suspend(): void {
    this.#status = { ...this.#status, phase: 'lost' }
    void this.#openApi?.close()
    const [api, dashboardUrl] = [this.#api, this.#dashboardUrl]
    this.#api = Promise.withResolvers()
    this.#dashboardUrl = Promise.withResolvers()
    api.resolve(this.#api.promise)
    dashboardUrl.resolve(this.#dashboardUrl.promise)
  }

  linkDashboard(url: string): void {
    this.#dashboardUrl.resolve(url)
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const plain = { ...HEADERS, 'content-type': 'text/plain' }
    if (this.#isMisdirected(request))
      return response.writeHead(421, plain).end('The demo does not answer to this name. Name it with --host.\n')
    const [path = ''] = request.url!.split('?')
    if (path.startsWith('/api/')) return (await this.#api.promise).node(request, response)
    if (path === '/dashboard') {
      // the link holds the dashboard's token, and leads to an address of this machine
      if (request.socket.remoteAddress !== request.socket.localAddress)
        return response.writeHead(403, plain).end('The dashboard opens only on the machine that runs the demo.\n')
      return response.writeHead(303, { ...HEADERS, location: await this.#dashboardUrl.promise }).end()
    }
    const name = ALIASES.get(path) ?? path.slice(1)
    const body = await this.#file(name)
    if (body === undefined) return response.writeHead(404, plain).end('Nothing is here\n')
    return response.writeHead(200, { ...HEADERS, 'content-type': TYPES[extname(name)]! }).end(body)
  }

  async #file(name: string): Promise<string | Buffer | undefined> {
    if (name === 'status.json') return JSON.stringify(this.#status)
    if (name === 'chart.json') return await (this.#chart ??= chart().then(drawn => JSON.stringify(drawn)))
    if (name === 'inter.woff2') return await readFile(new URL(FONT))
    if (!/^[a-z-]+\.(html|css|ts|svg)$/.test(name)) return undefined
    const text = await readFile(new URL(name, PAGE_FOLDER), 'utf8').catch(() => undefined)
    return text !== undefined && name.endsWith('.ts') ? stripTypeScriptTypes(text) : text
  }

  /**
   * True if the request names a host that somebody else may control. With `--host`, programs may use any name. Browsers
   * may not, and they send `Origin` with every call and WebSocket.
   */
  #isMisdirected({ headers: { host, origin } }: IncomingMessage): boolean {
    if (host === undefined || (this.#host !== undefined && origin === undefined)) return false
    const name = URL.parse(`http://${host}`)?.hostname.replace(/^\[|\]$/g, '') ?? ''
    const own = this.#host === undefined ? [] : [this.#host, hostname(), `${hostname()}.local`]
    return isIP(name) === 0 && !['localhost', ...own].some(each => each.toLowerCase() === name)
  }

  [Symbol.dispose](): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}
