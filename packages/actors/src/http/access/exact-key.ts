// The key of a request that may have passed a proxy which normalizes paths. nginx merges the slashes of `a//b` if
// `proxy_pass` has a path, and URLs resolve `..`. Queries stay as they are, so `?troupe-key=` names the exact key.
//
// Invariants:
// - The parameter never leads to an unrelated actor: the path has no key, or one that differs only in its slashes.
// - The gateway goes on with the path that has the exact key, so that middleware and `identify` see that one.
import type { Incoming } from '../incoming.ts'
import { Denied, notFound } from '../problem.ts'
import { decodeSegment } from './access-control.ts'
import { canonicalPath } from './canonical-path.ts'

export const EXACT_KEY_PARAMETER = 'troupe-key'
const EXACT_KEY_IN_QUERY = /(?:^|&)troupe-key=([^&]*)/
/** Matches a path that has nothing in the place of its key, as after `/cart/${id}/items` with an empty id. */
const PATH_WITH_EMPTY_KEY = /^[^/]*\/\/[^/]*$/
/** Matches a path whose key contains `:/`, which is what remains of a URL's `://` after a proxy has merged slashes. */
const KEY_WITH_MERGED_SLASHES = /:\/[^/]+\//

const withoutExtraSlashes = (key: string): string => key.split(/[/\\]/).filter(Boolean).join('/')

/** Returns `path` with the key from `?troupe-key=`, which proxies leave intact. Throws Denied if the keys disagree. */
export function pathWithActorKeyFromQuery(path: string, query: string | undefined): string {
  const named = query === undefined ? undefined : EXACT_KEY_IN_QUERY.exec(query)?.[1]
  if (named === undefined) {
    if (path.includes('//') && PATH_WITH_EMPTY_KEY.test(path)) throw notFound()
    return path
  }
  const [door, ...inPath] = path.split('/')
  const name = inPath.pop()
  if (name === undefined) throw notFound()
  const key = decodeSegment(named.replaceAll('+', ' ')).toWellFormed()
  const exact = `${door}/${encodeURIComponent(key)}/${name}`
  const isRelated =
    inPath.length === 0 || withoutExtraSlashes(decodeSegment(inPath.join('/'))) === withoutExtraSlashes(key)
  if (isRelated || path === canonicalPath(exact)) return exact
  throw new Denied(400, 'bad-request', `the path has another key than ${EXACT_KEY_PARAMETER}`)
}

/**
 * Throws Denied if a proxy has turned `%3A//` in a key into `:/`, for a 0.8.0 client, which sends no `?troupe-key=`.
 * Troupe's clients, recognized by `Prefer: resumable`, never send a plain `:` in a key.
 */
export function refuseAmbiguousKey(incoming: Incoming, path: string): void {
  if (incoming.header('prefer')?.includes('resumable') === true && KEY_WITH_MERGED_SLASHES.test(path))
    throw new Denied(
      400,
      'bad-request',
      `a proxy may have changed this key: update the client, or add ?${EXACT_KEY_PARAMETER}=`,
    )
}
