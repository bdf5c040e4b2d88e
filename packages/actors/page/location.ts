// The address of a view: `#/actors/cart%2Fann?behavior=cart`. It stands behind the `#`, so the page works under any
// path, and keys never reach the log of a proxy.
//
// Invariant: every string survives the trip through an address, also one with half of a surrogate pair.

export interface Route {
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string | undefined>>
}

export function hrefOf(path: Route['path'], query: Route['query'] = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encode(value)}`,
  )
  return `#/${path.map(encode).join('/')}${pairs.length > 0 ? '?' : ''}${pairs.join('&')}`
}

export function routeOf(hash: string): Route {
  const [, path = '', query = ''] = /^#\/([^?]*)\??(.*)$/s.exec(hash) ?? []
  const pairs = query.matchAll(/([^&=]+)=([^&]*)/g)
  return {
    path: path === '' ? [] : path.split('/').map(decode),
    query: Object.fromEntries(Array.from(pairs, ([, name, value]) => [name!, decode(value!)])),
  }
}

const encode = (text: string): string =>
  text.replaceAll(/(\p{Cs})|\P{Cs}+/gu, (part, lone?: string) =>
    lone === undefined ? encodeURIComponent(part) : `%u${lone.charCodeAt(0).toString(16)}`,
  )

function decode(text: string): string {
  return text.replaceAll(/%u([\da-f]{4})|(?:%[\da-f]{2})+/gi, (part, unit?: string) => {
    try {
      return unit === undefined ? decodeURIComponent(part) : String.fromCharCode(Number.parseInt(unit, 16))
    } catch {
      return part // somebody has typed or cut the address
    }
  })
}
