// The dashboard's token. It arrives in the link, as `#token=…` or `#/nodes?token=…`, or the user types it.
//
// Invariant: it leaves the address bar at once, and stays in this tab only. So a copied address gives nobody access.
import { hrefOf, routeOf } from './location.ts'

/** One origin may serve several dashboards. */
const STORAGE_KEY = `troupe-token ${location.pathname}`

/** Returns the token that the address has, and removes it there. */
export function takeTokenFromAddress(): string | undefined {
  const { path, query } = routeOf(location.hash.replace(/^#(?=token=)/, '#/?'))
  const { token, ...rest } = query
  if (token === undefined) return undefined
  history.replaceState(null, '', hrefOf(path, rest))
  storeToken(token)
  return token
}

export function storeToken(token: string): void {
  try {
    sessionStorage.setItem(STORAGE_KEY, token)
  } catch {
    // the browser forbids storage, so the page asks again after a reload
  }
}

export function storedToken(): string | undefined {
  try {
    return sessionStorage.getItem(STORAGE_KEY) ?? undefined
  } catch {
    return undefined
  }
}
