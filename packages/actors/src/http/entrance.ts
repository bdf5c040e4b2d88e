// Who comes to which door, and whether they may: what calls and feeds have in common.
//
// Invariants: whoever is not let in learns nothing of what is behind. Pages of other origins are refused before anybody
// asks who calls, unless the gateway names them: their cookies would come along. Where `identify` throws, nobody is let
// in.
import type { GatewayOptions } from './gateway.ts'
import { toJson } from '../client/value.ts'
import type { Identity, IdentityKind, Knock, Rule } from '../api/identity.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { InvalidCall } from '../core/errors.ts'
import type { OpenDoor, Shown } from './door.ts'
import { addressOf, type Incoming } from './incoming.ts'
import { Denied, nothingHere } from './problem.ts'

/** Somebody at a door that opens. */
export interface Visit {
  readonly who: Identity | undefined
  /** As which the caller is counted; undefined where nothing is known. */
  readonly counted: string | undefined
  readonly name: string
  readonly door: OpenDoor
  readonly key: string | undefined
  /** A handler, or an event. */
  readonly shown: Shown | undefined
  readonly event: string | undefined
  /** In nobody's name. */
  readonly ref: ActorRef
  readonly query: URLSearchParams | undefined
}

/** A page's own answer: whoever `identify` does not want to let in. */
export class Turned extends Denied {
  readonly response: Response
  constructor(response: Response) {
    // where no response can be sent, as in a WebSocket, the caller gets this problem
    super(401, 'unauthorized', 'this caller is not let in')
    this.response = response
  }
}

export class Entrance {
  readonly #doors: ReadonlyMap<string, OpenDoor>
  readonly #options: GatewayOptions
  readonly #base: string
  readonly #origins: ReadonlySet<string>
  readonly #warn: (error: unknown) => void

  /** `warn`: `identify` has thrown. */
  constructor(doors: ReadonlyMap<string, OpenDoor>, options: GatewayOptions, warn: (error: unknown) => void) {
    this.#doors = doors
    this.#options = options
    this.#base = options.base ?? ''
    this.#origins = new Set(options.origins)
    this.#warn = warn
  }

  /** The path below the base, undecoded, and what stands behind it. Throws Denied. */
  pathOf({ target }: Incoming): [path: string, query: string | undefined] {
    const mark = target.indexOf('?')
    const path = mark < 0 ? target : target.slice(0, mark)
    const base = this.#base
    if (!path.startsWith(base) || (path.length > base.length && path[base.length] !== '/')) throw nothingHere()
    return [path.slice(base.length + 1), mark < 0 ? undefined : target.slice(mark + 1)]
  }

  /**
   * The headers that let a page of another origin read the answer; none where it has the same. Throws Denied where it
   * must not call.
   */
  origin(incoming: Incoming): Record<string, string> {
    const origin = incoming.header('origin')
    const site = incoming.header('sec-fetch-site')
    if (origin === undefined) {
      // a link may lead here; a picture or a script of another site must not
      const isLink = incoming.header('sec-fetch-mode') === 'navigate' && incoming.method === 'GET'
      if (site === undefined || site === 'same-origin' || site === 'none' || isLink) return {}
      throw new Denied(403, 'forbidden', 'pages of other sites may not call')
    }
    if (this.#origins.has(origin))
      return {
        ...{ 'access-control-allow-origin': origin, 'access-control-allow-credentials': 'true', vary: 'origin' },
        'access-control-expose-headers': 'etag, retry-after, troupe-feeds, troupe-offer, troupe-session',
      }
    if (site === 'same-origin' || hostOf(origin) === incoming.header('host')) return {}
    throw new Denied(
      403,
      'forbidden',
      `pages from ${origin} may not call; the gateway's option 'origins' says which may`,
    )
  }
  /** What a browser asks before it calls another origin. */
  preflight(incoming: Incoming, allowed: Record<string, string>): Record<string, string> {
    const headers = incoming.header('access-control-request-headers')
    return {
      ...allowed,
      'access-control-allow-methods': 'GET, POST',
      'access-control-max-age': '600',
      ...(headers !== undefined && { 'access-control-allow-headers': headers }),
    }
  }

  /** Throws Denied, or Turned. */
  async identify(incoming: Incoming): Promise<Identity | undefined> {
    const { identify } = this.#options
    if (identify === undefined) return undefined
    let who: Identity | Response | undefined
    try {
      who = await identify(incoming.request())
      // a program may give the same one to all callers, and a body can be read only once
      if (who instanceof Response) who = who.clone()
    } catch (error) {
      this.#warn(error)
      throw new Denied(401, 'unauthorized', 'the server could not find out who calls')
    }
    if (who instanceof Response) throw new Turned(who)
    return who ?? undefined
  }

  /** Throws Denied, also where a door's rule throws. */
  visit(incoming: Incoming, path: string, query: string | undefined, who: Identity | undefined): Visit {
    const [name = '', ...rest] = path.includes('%') ? path.split('/').map(decoded) : path.split('/')
    const door = this.#doors.get(name)
    const last = rest.pop()
    if (door === undefined || last === undefined) throw nothingHere()
    const shown = door.handlers.get(last)
    const event = door.events.get(last)
    if (shown === undefined && event === undefined) throw nothingHere()
    const named = door.isKeyed ? rest.join('/') : undefined
    if (named === '' || (named === undefined && rest.length > 0)) throw nothingHere()
    const key = door.key === undefined ? named : this.#own(door, who)
    const knock: Knock = { door: name, key, name: last }
    if (!door.allow.some(rule => lets(rule, who, knock)))
      throw who === undefined
        ? new Denied(401, 'unauthorized', 'say who you are')
        : new Denied(403, 'forbidden', 'this is not for you')
    return {
      who,
      counted: who === undefined ? (this.#options.address?.(incoming.request()) ?? addressOf(incoming)) : toJson(who),
      name,
      door,
      key,
      shown,
      event: event?.name,
      ref: refOf(door, key),
      query: query === undefined ? undefined : new URLSearchParams(query),
    }
  }
  #own(door: OpenDoor, who: Identity | undefined): string {
    try {
      return door.key!['~key'](who)
    } catch (error) {
      const { code, message } = error as { code?: string; message: string }
      throw new Denied(code === 'unauthorized' ? 401 : 403, code === 'unauthorized' ? code : 'forbidden', message)
    }
  }
}

function refOf(door: OpenDoor, key: string | undefined): ActorRef {
  try {
    return door.ref(key)
  } catch (error) {
    if (error instanceof InvalidCall) throw new Denied(400, 'bad-request', error.message)
    throw error
  }
}
function lets(rule: Rule | IdentityKind<unknown>, who: Identity | undefined, knock: Knock): boolean {
  return '~kind' in rule ? who?.['~identity'] === rule['~kind'] : rule(who, knock)
}
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    throw new Denied(400, 'bad-request', 'the path is not a valid URL path')
  }
}
function hostOf(origin: string): string | undefined {
  return URL.canParse(origin) ? new URL(origin).host : undefined
}
