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
import { segmentsOf, MAYBE_NON_CANONICAL_URL } from './canonical-path.ts'

/** The header by which a gateway finds the node:http request behind a Request. Each copy of this module adds an id. */
const NODE_REQUEST_ID_HEADER = 'troupe-carrier'

/** The open node:http requests that were given an id header, by that id. */
const openNodeRequestsByIdHeader = new Map<string, IncomingMessage>()
const originalUrls = new WeakMap<IncomingMessage, string>()
/** The path segments that show that a URL may be for a gateway: exposed actors' names, and each base path's end. */
const gatewayUrlPathSegments = new Set<string>()

/** Tags later requests for feeds, or with non-canonical gateway URLs, with an id that finds their node:http request. */
export function startAddingRequestIdHeaders(feedsPath: string, base: string, doors: readonly string[]): void {
  const isWatching = gatewayUrlPathSegments.size > 0
  for (const name of [base, ...doors]) gatewayUrlPathSegments.add(segmentsOf(name).at(-1)!)
  if (isWatching) return
  subscribe('http.server.request.start', message => {
    const { request, response } = message as { request: IncomingMessage; response: ServerResponse }
    const { url = '/' } = request
    const isUnusual =
      MAYBE_NON_CANONICAL_URL.test(url) && segmentsOf(url).some(segment => gatewayUrlPathSegments.has(segment))
    if (!isUnusual && !url.includes(feedsPath)) return
    const id = randomUUID()
    const before = request.headers[NODE_REQUEST_ID_HEADER]
    request.headers[NODE_REQUEST_ID_HEADER] = before === undefined ? id : `${String(before)}, ${id}`
    request.rawHeaders.push(NODE_REQUEST_ID_HEADER, id)
    originalUrls.set(request, url)
    openNodeRequestsByIdHeader.set(id, request)
    response.once('close', () => openNodeRequestsByIdHeader.delete(id))
  })
}

/** Returns the node:http request behind `incoming`, if the framework has passed it or its id header leads to it. */
export function nodeRequestOf(incoming: Incoming): IncomingMessage | undefined {
  if (incoming.carrier !== undefined) return incoming.carrier
  const ids = incoming.header(NODE_REQUEST_ID_HEADER)?.split(/,\s*/)
  return ids?.map(id => openNodeRequestsByIdHeader.get(id)).findLast(request => request !== undefined)
}
/** True if the request has the id header that a node:http server adds, even if its client has disconnected since. */
export const hasNodeRequestId = (incoming: Incoming): boolean => incoming.header(NODE_REQUEST_ID_HEADER) !== undefined

/** Returns the request's URL as it arrived, before any middleware has rewritten it. */
export const originalUrlOf = (request: IncomingMessage): string =>
  originalUrls.get(request) ?? (request as { originalUrl?: string }).originalUrl ?? request.url ?? '/'
