// Turns behavior names and actor ids into text for people: logs, error messages, spans and metric labels. Pure.
//
// Nodes compare the names of Troupe's own behaviors, so those names never change. The tables here translate them.
//
// Invariants:
// - The names that a user has given to behaviors and wrappers are shown as they are.
// - No program reads this text. Ids, and the `actor` fields of events and errors, keep the names of the wire.
import { escapeControls, quoteKey } from './keys.ts'

/** The display name of each of Troupe's own behaviors, by its name on the wire. */
export const BEHAVIOR_NAMES: ReadonlyMap<string, string> = new Map([
  ['~listener', 'event listener'],
  ['copies of keyed actors', 'read cache'],
  ['decisions', 'decisions'],
  ['detour to a leader', 'leader relay'],
  ['event store', 'event store'],
  ['executor of copies', 'replica handoff task'],
  ['host of copies', 'available replica host'],
  ['keeper of replicas', 'replica registry'],
  ['lock server', 'lock server'],
  ['other clusters', 'remote cluster proxy'],
  ['reader of a data folder', 'data folder reader'],
  ['regrowth watch', 'replica recovery monitor'],
  ['shard gateway', 'shard proxy'],
  ['shard steward', 'shard coordinator'],
  ['shard table', 'shard table'],
  ['starter of replicas', 'replica starter'],
  ['troupe meter', 'metrics collector'],
  ['way to copies', 'available group proxy'],
  ['way to replicas', 'replicated group proxy'],
  ['way to the host of a key', 'key host proxy'],
])

/**
 * The label that logs show for each wrapper that Troupe puts around a user's behavior, as in `replica(cart)`. An empty
 * label hides the wrapper, because the actor is the user's own.
 */
export const LAYER_ROLES: ReadonlyMap<string, string> = new Map([
  ['attended', ''],
  ['copied', 'available replica'],
  ['persistent', ''],
  ['pool', 'pool router'],
  ['pooled', 'pool member'],
  ['reader', 'event reader'],
  ['replica', 'replica'],
  ['shard', 'shard'],
  ['shard keeper', 'shard region'],
  ['warden', 'replica supervisor'],
])

/**
 * Matches the part of an actor id after `#`: the thread it was spawned on, the thread that spawned it, and a serial
 * number. In a cluster each thread has a node prefix.
 */
const ADDRESS = /^(?:([^~/]+)~[^~/]+\/)?(\d+)\.(?:([^~/]+)~[^~/]+\/)?(\d+)\.(\d+)$/

/** Returns a behavior's display name: `warden(replica(lock server))` is `lock server (replica supervisor)`. */
export function displayBehavior(name: string): string {
  const { subject, role } = splitLayers(name)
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
  const at = id.lastIndexOf('#')
  const name = id.slice(0, at)
  if (at >= 0 && (id.includes('~', at) || displayBehavior(name) !== name)) return displayCall(id, method)
  return method === '' ? id : `${id}.${method}`
}

/** Strips Troupe's wrappers from a behavior's name, and returns the role of the outermost wrapper that has one. */
function splitLayers(name: string): { subject: string; role: string } {
  const open = name.indexOf('(')
  if (open < 0 || !name.endsWith(')')) return { subject: BEHAVIOR_NAMES.get(name) ?? name, role: '' }
  const layer = name.slice(0, open)
  const inner = splitLayers(name.slice(open + 1, -1))
  const role = LAYER_ROLES.get(layer)
  if (role === undefined) return { subject: `${layer}(${inner.subject})`, role: inner.role }
  return { subject: inner.subject, role: role || inner.role }
}

function displayThread(node: string | undefined, thread: string): string {
  return node === undefined ? `thread ${thread}` : `node ${node}, thread ${thread}`
}
