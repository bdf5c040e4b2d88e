// The one way to a door. Requests, event streams, WebSockets and NATS all pass these steps, in this order:
//
//   checkOrigin (once a connection) ─▶ identify (who calls) ─▶ admit (which door, may they, within the limits)
//
// Invariants: only `admit` makes a Visit, and it takes only a caller that `identify` has returned. So no transport can
// skip a step. If the program's `identify` throws, nobody is let in. The program sees the path that is routed.
import { hash } from 'node:crypto'
import type { Identity } from '../api/identity.ts'
import { toJson } from '../client/value.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import { ActorQuota } from './actor-quota.ts'
import { callerAddress, networkOf } from './address.ts'
import type { OpenDoor } from './door.ts'
import { route, Turned, type Visit } from './entrance.ts'
import type { GatewayOptions } from './gateway-options.ts'
import type { Incoming } from './incoming.ts'
import type { Counts } from './limits.ts'
import { checkOrigin } from './origins.ts'
import { closingDown, Denied, nothingHere, notRun } from './problem.ts'

/** What Node.js takes in the head of a request. Other transports must not take more. */
const MAX_PATH_LENGTH = 16_384
/** A part of a string keeps all of it in memory, and keys live long. So the path of a longer target is copied. */
const MAX_SHARED_TARGET_LENGTH = 512
/** `.` or `..` as a segment. A URL resolves these, so `identify` would see another path than the one that is routed. */
const DOT_SEGMENT = /[/\\](?:\.|%2e){1,2}(?:[/\\]|$)/i
/** What a URL drops, or takes for the end of its path. No request line has these, but a message could. */
const NOT_IN_PATH = /[\t\n\r#]/

/** A caller that `identify` has not refused. */
class IdentifiedCaller {
  /** Undefined for an anonymous caller. */
  readonly identity: Identity | undefined
  /** When `identify` was asked, by `performance.now()`. */
  readonly identifiedAt: number
  readonly #json: string | undefined
  constructor(identity: Identity | undefined, identifiedAt: number) {
    this.identifiedAt = identifiedAt
    this.identity = identity
    this.#json = identity === undefined ? undefined : toJson(identity)
  }
  /** The identity as text. */
  get json(): string | undefined {
    return this.#json
  }
}
export type { IdentifiedCaller }
const ANONYMOUS = new IdentifiedCaller(undefined, Infinity)

export class Admission {
  /** While the gateway closes, it admits nobody. */
  isClosing = false
  readonly #doors: ReadonlyMap<string, OpenDoor>
  readonly #options: GatewayOptions
  readonly #base: string
  readonly #origins: ReadonlySet<string>
  readonly #counts: Counts
  readonly #quota: ActorQuota
  readonly #onIdentifyError: (error: unknown) => void

  constructor(
    doors: ReadonlyMap<string, OpenDoor>,
    options: GatewayOptions,
    counts: Counts,
    onIdentifyError: (error: unknown) => void,
  ) {
    this.#doors = doors
    this.#options = options
    this.#base = options.base ?? ''
    this.#origins = new Set(options.origins)
    this.#counts = counts
    this.#quota = new ActorQuota(counts.limits.actors)
    this.#onIdentifyError = onIdentifyError
  }

  /** The path below the base, not yet decoded, and the query. Throws Denied. */
  pathOf({ target }: Incoming): [path: string, query: string | undefined] {
    const mark = target.indexOf('?')
    const path = mark < 0 ? target : target.slice(0, mark)
    const base = this.#base
    if (!path.startsWith(base) || (path.length > base.length && path[base.length] !== '/')) throw nothingHere()
    if (path.length > MAX_PATH_LENGTH)
      throw new Denied(414, 'uri-too-long', `the path has more than ${MAX_PATH_LENGTH} characters`)
    if (DOT_SEGMENT.test(path) || NOT_IN_PATH.test(path))
      throw new Denied(400, 'bad-request', 'the path is not a valid URL path')
    const below = path.slice(base.length + 1)
    const query = mark < 0 ? undefined : target.slice(mark + 1)
    return [target.length > MAX_SHARED_TARGET_LENGTH ? structuredClone(below) : below, query]
  }

  /** Returns the CORS headers of the response. Throws Denied. */
  checkOrigin(incoming: Incoming): Record<string, string> {
    return checkOrigin(incoming, this.#origins)
  }

  /** Rejects with Denied, which is Turned if the program's `identify` returns a Response. */
  async identify(incoming: Incoming): Promise<IdentifiedCaller> {
    if (this.isClosing) throw closingDown()
    const { identify } = this.#options
    if (identify === undefined) return ANONYMOUS
    const request = incoming.request()
    const askedAt = performance.now()
    const address = (): string | undefined => this.#addressOf(incoming)
    let who: Identity | Response | undefined
    try {
      who = await identify(request, {
        get address() {
          return address()
        },
      })
      // a program may give the same one to all callers, and a body can be read only once
      if (who instanceof Response) who = who.clone()
    } catch (error) {
      this.#onIdentifyError(error)
      throw new Denied(401, 'unauthorized', 'the server could not find out who calls', { retryAfter: 1 })
    }
    if (who instanceof Response) throw new Turned(who)
    const caller = new IdentifiedCaller(who ?? undefined, askedAt)
    incoming.callerTag = hash('sha256', caller.json ?? '', 'base64url').slice(0, 12)
    return caller
  }

  /** Finds the door, applies its rules, and counts the call. Rejects with Denied, or with what a rule throws. */
  async admit(incoming: Incoming, caller: IdentifiedCaller): Promise<Visit> {
    try {
      return await this.#admit(incoming, caller)
    } catch (error) {
      throw notRun(error)
    }
  }
  async #admit(incoming: Incoming, caller: IdentifiedCaller): Promise<Visit> {
    if (this.isClosing) throw closingDown()
    const [path, query] = this.pathOf(incoming)
    const who = caller.identity
    const { name, door, key, shown, event, ref } = route(this.#doors, path, who)
    const counted = caller.json ?? this.#networkOf(incoming)
    this.#counts.call(counted, key)
    if (key !== undefined && ref instanceof RoutedRef && !this.#quota.knows(ref)) {
      if (counted === undefined && incoming.isLocal !== true) this.#counts.newKeyOfUnknownCaller(key)
      await this.#quota.admit(ref)
    }
    const parsed = query === undefined ? undefined : new URLSearchParams(query)
    return { name, door, key, shown, event, ref, who, counted, identifiedAt: caller.identifiedAt, query: parsed }
  }

  #addressOf(incoming: Incoming): string | undefined {
    return this.#options.address?.(incoming.request()) ?? callerAddress(incoming, this.#options.proxies)
  }
  #networkOf(incoming: Incoming): string | undefined {
    const address = this.#addressOf(incoming)
    return address === undefined ? undefined : networkOf(address)
  }
}
