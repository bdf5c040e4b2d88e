// Finds the request of node:http behind a request that needs a middleware check, and the URL with which it arrived.
// Next.js hides that request from `api.fetch`, and Koa changes its URL. Node.js announces it before any framework sees it.
//
// Invariants:
// - An ordinary request costs one regular expression. Neither it nor one for the application's other routes is changed.
// - A caller cannot remove the header that marks its request, or name another's.
import { randomUUID } from 'node:crypto'
import { subscribe } from 'node:diagnostics_channel'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Incoming } from '../incoming.ts'
import { segmentsOf, UNUSUAL_URL } from './canonical-path.ts'

/** The header with a request's random ids. Each loaded copy of this module adds its own. */
const CARRIER_HEADER = 'troupe-carrier'

/** The marked requests whose responses are still open, by id. */
const marked = new Map<string, IncomingMessage>()
const originalUrls = new WeakMap<IncomingMessage, string>()
/** The doors of all gateways, and the last segments of their bases. An empty base is a segment of every URL. */
const gatewaySegments = new Set<string>()

/** From now on, marks the requests for feeds, and those with unusual URLs that name this base or one of these doors. */
export function watchServers(feedsPath: string, base: string, doors: readonly string[]): void {
  const isWatching = gatewaySegments.size > 0
  for (const name of [base, ...doors]) gatewaySegments.add(segmentsOf(name).at(-1)!)
  if (isWatching) return
  subscribe('http.server.request.start', message => {
    const { request, response } = message as { request: IncomingMessage; response: ServerResponse }
    const { url = '/' } = request
    const isUnusual = UNUSUAL_URL.test(url) && segmentsOf(url).some(segment => gatewaySegments.has(segment))
    if (!isUnusual && !url.includes(feedsPath)) return
    const id = randomUUID()
    const before = request.headers[CARRIER_HEADER]
    request.headers[CARRIER_HEADER] = before === undefined ? id : `${String(before)}, ${id}`
    request.rawHeaders.push(CARRIER_HEADER, id)
    originalUrls.set(request, url)
    marked.set(id, request)
    response.once('close', () => marked.delete(id))
  })
}

/** Returns the request of node:http that has brought `incoming`, if the framework has passed it or it is marked. */
export function carrierOf(incoming: Incoming): IncomingMessage | undefined {
  if (incoming.carrier !== undefined) return incoming.carrier
  const ids = incoming.header(CARRIER_HEADER)?.split(/,\s*/)
  return ids?.map(id => marked.get(id)).findLast(request => request !== undefined)
}
/** True if a server of node:http has marked the request, even if its caller has left since. */
export const isMarked = (incoming: Incoming): boolean => incoming.header(CARRIER_HEADER) !== undefined

/** Returns the URL that the first middleware has seen. */
export const originalUrlOf = (request: IncomingMessage): string =>
  originalUrls.get(request) ?? (request as { originalUrl?: string }).originalUrl ?? request.url ?? '/'
