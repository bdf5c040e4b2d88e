// Turns behavior names and actor ids into text for people: logs, error messages, spans and metric labels. Pure.
//
// Nodes compare the names of Troupe's own behaviors, so those names never change. Their labels are shown instead.
//
// Invariants:
// - The names that a user has given to behaviors and wrappers are shown as they are.
// - No program reads this text. Ids, and the `actor` fields of events and errors, keep the names of the wire.
import { joinLayers, layersIn, type Named } from '../behaviors/traits.ts'
import { escapeControls, quoteKey } from './keys.ts'

/**
 * Matches the part of an actor id after `#`: the thread it was spawned on, the thread that spawned it, and a serial
 * number. In a cluster each thread has a node prefix.
 */
const ADDRESS = /^(?:([^~/]+)~[^~/]+\/)?(\d+)\.(?:([^~/]+)~[^~/]+\/)?(\d+)\.(\d+)$/

/** Returns a behavior's display name: `warden(replica(lock server))` is `lock server (replica supervisor)`. */
export function displayBehavior(behavior: Named): string {
  const { subject, role } = splitLayers(behavior)
  return role === '' ? subject : `${subject} (${role})`
}

/**
 * Returns an actor's display name: `cart #52 (from node c, thread 1)`, or `cart 'ann' (from node c, thread 1)` if it
 * has a key. An id tells where its actor was spawned, and not where it runs, hence "from".
 */
export function displayActor(id: string, key?: string): string {
  const keyLabel = key === undefined ? '' : ` ${quoteKey(key)}`
  const group = key !== undefined && id.endsWith(`/${key}`) ? id.slice(0, -key.length - 1) : undefined
  const at = id.lastIndexOf('#')
  // The id of a keyed ref is `group/key`, and a key may look like the end of an address.
  const address = at < 0 || (group !== undefined && at > group.length) ? null : ADDRESS.exec(id.slice(at + 1))
  if (address === null) return `${escapeControls(group ?? id)}${keyLabel}`

  const [, node, thread, spawningNode, spawningThread, serial] = address
  const { subject, role } = splitLayers(id.slice(0, at))
  const details = [...(role === '' ? [] : [role]), `from ${displayThread(node, thread!)}`]
  // Hide serial 0: no spawn has it, and it marks the user's behavior running inside a replica.
  const isNumbered = key === undefined && serial !== '0'
  // Serial numbers are unique only per spawning thread, so name that thread too, or two actors could look the same.
  if (isNumbered && (spawningNode !== node || spawningThread !== '0'))
    details.push(`spawned by ${displayThread(spawningNode === node ? undefined : spawningNode, spawningThread!)}`)
  return `${escapeControls(subject)}${isNumbered ? ` #${serial}` : keyLabel} (${escapeControls(details.join(', '))})`
}

/** Returns the display name of an actor and one of its methods. */
export function displayCall(id: string, method: string, key?: string): string {
  return method === '' ? displayActor(id, key) : `${displayActor(id, key)}, method ${escapeControls(method)}`
}

/**
 * Names an actor, or a call of it, in an error message. A short id such as `cart#1.0.2`, with no node and only the
 * user's own names, is readable as it is.
 */
export function inMessage(id: string, method = ''): string {
  if (id !== latest.id || method !== latest.method) latest = { id, method, text: nameInMessage(id, method) }
  return latest.text
}
/** Like `inMessage`, for the result of `identify`. It names the actor of a key by that key. */
export function nameWithKey({ actor, key }: { readonly actor: string; readonly key?: string }): string {
  return key === undefined ? inMessage(actor) : displayActor(actor, key)
}
/** In a flood, each error names the same call, and a name costs more than the call would have. */
let latest = { id: '', method: '', text: '' }

function nameInMessage(id: string, method: string): string {
  const at = id.lastIndexOf('#')
  const name = id.slice(0, at)
  if (at >= 0 && (id.includes('~', at) || displayBehavior(name) !== name)) return displayCall(id, method)
  return method === '' ? id : `${id}.${method}`
}

/** Strips the wrappers that have a label from a behavior's name. The role is the outermost label that is not empty. */
function splitLayers(behavior: Named): { subject: string; role: string } {
  const wrappers = [...layersIn(behavior)]
  const { name, traits } = wrappers.pop()!
  const shown = [...wrappers.filter(one => one.traits?.label === undefined), { name: traits?.label || name, traits }]
  return { subject: joinLayers(shown), role: wrappers.find(one => one.traits?.label)?.traits!.label ?? '' }
}

function displayThread(node: string | undefined, thread: string): string {
  return node === undefined ? `thread ${thread}` : `node ${node}, thread ${thread}`
}
