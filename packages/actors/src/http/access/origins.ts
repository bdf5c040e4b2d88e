// Which web pages may call a gateway, and the CORS headers that they get.
//
// Invariant: a page of another origin is refused before `identify` runs, unless the gateway names that origin, because
// the browser would send the user's cookies with it.
import { forwardedParameter } from './address.ts'
import type { Incoming } from '../incoming.ts'
import { Denied } from '../problem.ts'

/** Matches the names of this machine, with or without a port. */
export const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/i
const EXPOSED_HEADERS = 'etag, retry-after, troupe-caller, troupe-closing, troupe-feeds, troupe-offer, troupe-session'

/** Returns true if the text is an origin as browsers send it. Apps have their own schemes: `capacitor://localhost`. */
export function isOrigin(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, host } = new URL(text)
  return host !== '' && text === `${protocol}//${host}`
}

/** Returns the CORS headers of the response. Throws Denied if the page must not call. */
export function checkOrigin(incoming: Incoming, allowed: ReadonlySet<string>): Record<string, string> {
  const origin = incoming.header('origin')
  if (origin !== undefined && allowed.has(origin)) {
    return {
      'access-control-allow-origin': origin,
      'access-control-allow-credentials': 'true',
      'access-control-expose-headers': EXPOSED_HEADERS,
      vary: 'origin',
    }
  }
  const site = incoming.header('sec-fetch-site')
  if (origin === undefined) {
    // another site may link here, but must not load this as an image or a script
    const isLink = incoming.header('sec-fetch-mode') === 'navigate' && incoming.method === 'GET'
    if (site !== undefined && site !== 'same-origin' && site !== 'none' && !isLink)
      throw new Denied(403, 'forbidden', 'pages of other sites may not call')
  } else if (site !== 'same-origin' && !isOwnOrigin(origin, incoming)) {
    const detail = `pages from ${origin} may not call; the gateway's option 'origins' says which may`
    throw new Denied(403, 'forbidden', detail)
  }
  // a cache must not give a response without CORS headers to a page that needs them
  return allowed.size === 0 ? {} : { vary: 'origin' }
}

/** Returns the headers of the response to a CORS preflight request. */
export function preflightHeaders(incoming: Incoming): Record<string, string> {
  const headers = incoming.header('access-control-request-headers')
  return {
    'access-control-allow-methods': 'GET, POST',
    'access-control-max-age': '600',
    ...(headers !== undefined && { 'access-control-allow-headers': headers }),
  }
}

/**
 * Returns true if the origin's host is the host of the request. A proxy may change `Host`, and report the browser's in
 * a header. That header needs no trusted sender: a page of another origin can set it neither on a WebSocket nor without
 * a preflight, which is refused.
 */
function isOwnOrigin(origin: string, incoming: Incoming): boolean {
  if (!URL.canParse(origin)) return false
  const { protocol, host } = new URL(origin)
  const direct = incoming.header('host')
  if (host === direct) return true
  const first = (name: string): string | undefined => incoming.header(name)?.split(',', 1)[0]!.trim()
  const reported = first('x-forwarded-host') ?? forwardedParameter(first('forwarded') ?? '', 'host') ?? direct
  if (reported === undefined) return false
  const port = first('x-forwarded-port')
  const candidates = port === undefined ? [reported] : [reported, `${reported}:${port}`]
  return candidates.some(candidate => URL.parse(`${protocol}//${candidate}`)?.host === host)
}
