// Names the key of an actor in errors and events. An id alone tells users nothing: no call turns it into a key.
//
// Invariants: all of this runs only when something is reported. A key is users' text, so messages have it quoted, without
// anything that a terminal would take for a command.
import { type ActorId, Refusal, type TroupeError } from '../errors.ts'
import type { Address } from './address.ts'
import type { LiveActor } from './live-actor.ts'

const MAX_QUOTED_KEY_LENGTH = 200

/** By the name of a gateway's behavior: part of its definition. */
const ownKeys = new Map<string, (group: string) => string | undefined>()
/** Actors that work for the actor of a key without being it. */
const servedKeys = new WeakMap<LiveActor, () => string>()

/**
 * At module level: the keys that gateways of this name route by are the host's own, so errors and dead letters do not name
 * them. `keyOf` gives the users' key that a whole group stands for, unless the group is called `GROUP/KEY`.
 */
export function routesOwnKeys(gateway: string, keyOf: (group: string) => string | undefined = () => undefined): void {
  ownKeys.set(gateway, keyOf)
}
export function ownKeysOf(gateway: string): ((group: string) => string | undefined) | undefined {
  return ownKeys.get(gateway)
}
export function serveKey(actor: LiveActor, key: () => string): void {
  servedKeys.set(actor, key)
}

/** The key that an actor of this thread has, or works for. */
export function keyOf(address: Address, present = address.present): string | undefined {
  if (present === undefined) return undefined
  const { as, group } = present.extra ?? {}
  return as?.userKey ?? group?.userKey('') ?? (servedKeys.get(present)?.() || undefined)
}
/** The fields by which an event says whom it is about. `actor`: for one that has just left this thread. */
export function identify(address: Address, actor?: LiveActor): { actor: ActorId; key?: string } {
  const key = keyOf(address, actor)
  return key === undefined ? { actor: address.id } : { actor: address.id, key }
}

/** Adds the key that was asked to the error of that ask. `id`: of the ref, which has the key in it. */
export function addKey(error: TroupeError, key: string | undefined, id: string): void {
  if (key === undefined || error.key !== undefined) return
  Object.assign(error, { key })
  // the text of a refusal is the handler's own
  if (error instanceof Refusal || error.message.includes(id)) return
  const { message, stack } = error
  error.message = `${message} (key ${quoteKey(key)})`
  if (typeof stack === 'string') error.stack = stack.replace(message, () => error.message)
}

export function quoteKey(key: string): string {
  const shown = key.length > MAX_QUOTED_KEY_LENGTH ? `${key.slice(0, MAX_QUOTED_KEY_LENGTH)}…` : key
  return `'${escapeControls(shown.replaceAll(/['\\]/g, '\\$&'))}'`
}
/** Shows line breaks, escape sequences and marks that reorder text as `\u{…}`. */
export function escapeControls(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu,
    one => `\\u{${one.codePointAt(0)!.toString(16)}}`,
  )
}
