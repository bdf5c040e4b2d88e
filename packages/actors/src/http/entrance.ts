// Finds the door, the key and the handler that a path names, and applies the door's rules to the caller.
//
// Invariant: a caller who is not let in learns nothing about the actor behind the door.
import type { Identity, IdentityKind, Knock, Rule } from '../api/identity.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { InvalidCall, Refusal } from '../core/errors.ts'
import type { OpenDoor, Shown } from './door.ts'
import { Denied, nothingHere } from './problem.ts'

/** What a caller may use of a door. */
export interface Route {
  readonly name: string
  readonly door: OpenDoor
  readonly key: string | undefined
  /** A handler, or an event. */
  readonly shown: Shown | undefined
  readonly event: string | undefined
  /** In nobody's name. */
  readonly ref: ActorRef
}

/** An admitted request. */
export interface Visit extends Route {
  readonly who: Identity | undefined
  /** As which the caller is counted; undefined where nothing is known. */
  readonly counted: string | undefined
  /** When `identify` was asked, by `performance.now()`. */
  readonly identifiedAt: number
  readonly query: URLSearchParams | undefined
}

/** The program's `identify` has refused the caller with a Response of its own. */
export class Turned extends Denied {
  readonly response: Response
  constructor(response: Response) {
    // where no response can be sent, as in a WebSocket, the caller gets this problem
    const isOutage = response.status >= 500
    if (isOutage) super(503, 'service-unavailable', 'the server could not find out who calls', { retryAfter: 1 })
    else super(401, 'unauthorized', 'this caller is not let in')
    this.response = response
  }
}

/** `path` is below the base, and not yet decoded. Throws Denied, or what a rule of the door throws. */
export function route(doors: ReadonlyMap<string, OpenDoor>, path: string, who: Identity | undefined): Route {
  const [name = '', ...rest] = path.includes('%') ? path.split('/').map(decoded) : path.split('/')
  const door = doors.get(name)
  const last = rest.pop()
  if (door === undefined || last === undefined) throw nothingHere()
  const shown = door.handlers.get(last)
  const event = door.events.get(last)
  if (shown === undefined && event === undefined) throw nothingHere()
  const named = door.isKeyed ? rest.join('/') : undefined
  if (named === '' || (named === undefined && rest.length > 0)) throw nothingHere()
  const key = door.key === undefined ? named : ownKey(door, who)
  const knock: Knock = { door: name, key, name: last }
  if (!door.allow.some(rule => lets(rule, who, knock)))
    throw who === undefined
      ? new Denied(401, 'unauthorized', 'say who you are')
      : new Denied(403, 'forbidden', 'this is not for you')
  return { name, door, key, shown, event: event?.name, ref: refOf(door, key) }
}

function ownKey(door: OpenDoor, who: Identity | undefined): string {
  try {
    return door.key!['~key'](who)
  } catch (error) {
    if (!(error instanceof Refusal)) throw new Denied(403, 'forbidden', 'this is not for you')
    if (error.code === 'unauthorized') throw new Denied(401, 'unauthorized', error.message)
    throw new Denied(403, 'forbidden', error.message)
  }
}
function refOf(door: OpenDoor, key: string | undefined): ActorRef {
  try {
    return door.ref(key)
  } catch (error) {
    if (error instanceof InvalidCall) throw new Denied(400, 'bad-request', 'the key is not a well-formed string')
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
