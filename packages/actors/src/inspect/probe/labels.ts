// Names a thread's actors for operators, and finds them again by those names.
//
// Invariants:
// - A replica stands for the actor that it drives: it has that actor's name, and shows that actor's state.
// - Looking for an actor never starts one, and adds nothing to the thread's tables.
import { displayActor, displayBehavior } from '../../core/actors/display-names.ts'
import type { RoutedRef } from '../../core/actors/keyed-ref.ts'
import { source } from '../../core/behaviors/definition.ts'
import { type Named, traitsOf } from '../../core/behaviors/traits.ts'
import { type Cell, NO_STATE } from '../../core/turns/cell.ts'
import { inspectionOf } from '../../hosting/inspectable.ts'
import { recordingOf } from '../../hosting/recording/recorded-actor.ts'
import type { Recording } from '../../hosting/recording/recording.ts'
import { matchesSearch } from '../format.ts'
import { clip } from '../value-text.ts'
import type { ActorLabel } from '../views.ts'
import type { ProbedThread } from './thread.ts'

/** An actor with a longer name or key is addressed by its id, so that lists stay small. */
const MAX_NAME_CHARS = 1_000

export const isInternal = (behavior: Named): boolean => traitsOf(behavior)?.internal === true

/** Returns the actor that a replica drives. */
export function insideOf({ address, state }: Cell): Recording | undefined {
  if (state === NO_STATE) return undefined
  return inspectionOf(address.protocol)?.inside?.(state)?.[recordingOf]
}
/** Returns the ref of a group by which others reach the actor, if it has one. */
export function groupRefOf(cell: Cell): RoutedRef | undefined {
  return cell.extra?.as ?? insideOf(cell)?.cell.extra!.as
}

export function labelOf(cell: Cell): ActorLabel {
  const { id, protocol, serial } = cell.address
  const behavior = displayBehavior(protocol)
  const routed = groupRefOf(cell)
  const name = routed?.id ?? nameOf(cell)
  if (name === undefined)
    return {
      target: { actor: id },
      label: isInternal(protocol) ? `${behavior}, actor #${serial}` : displayActor(id),
      behavior,
    }
  if (routed?.key === '' && hasOtherKeys(cell))
    return { target: { group: name, key: '' }, label: `${name}/""`, behavior }
  // A name with a slash could be that of a key too.
  if (name.length > MAX_NAME_CHARS || (routed === undefined && name.includes('/')))
    return { target: { actor: id }, label: clip(name, MAX_NAME_CHARS), behavior }
  return {
    target: routed?.key ? { group: routed.group.name, key: routed.key } : { actor: name },
    label: name,
    behavior,
  }
}
/** True for a key of a sharded group. A singleton and a replicated actor have the empty key too, and no other. */
function hasOtherKeys({ parent }: Cell): boolean {
  const shard = parent?.cell?.loaded?.behavior[source] as { options?: readonly unknown[] } | undefined
  return shard !== undefined && inspectionOf(parent!.protocol)?.isSingleton?.(shard.options?.[0]) === false
}
/** Returns the name that a user has given an actor. Troupe's own may be those of groups, as that of a coordinator is. */
function nameOf({ address, extra }: Cell): string | undefined {
  const name = extra?.name
  return name === undefined || isInternal(address.protocol) ? undefined : name
}
/** Labels an actor of which only the id is known. */
export function labelOfId(id: string, key?: string): ActorLabel {
  return { target: { actor: id }, label: displayActor(id, key), behavior: displayBehavior(id.replace(ACTOR_ID, '')) }
}

/** Reads the id of an event's actor: `behavior#numbers`, or `group/key` for a hosted one, whose key may have a `#`. */
export function parseActorId(id: string, key?: string): { readonly behavior: string } | { readonly group: string } {
  const name = key !== undefined && id.endsWith(`/${key}`) ? id.slice(0, -key.length - 1) : id
  const at = name.lastIndexOf('#')
  return at < 0 ? { group: name.split('/', 1)[0]! } : { behavior: name.slice(0, at) }
}

/** True if `name` is the actor's own name, or that of its key: `group/key`. It builds no string, as it scans millions. */
export function hasName(cell: Cell, name: string): boolean {
  const routed = groupRefOf(cell)
  if (routed === undefined) return nameOf(cell) === name
  const { group, key } = routed
  if (key === '' && group.name === name) return true
  const at = group.name.length
  return name.length === at + 1 + key.length && name.endsWith(key) && name[at] === '/' && name.startsWith(group.name)
}
/** True if `text` is part of the actor's name or key. */
export function mentions(cell: Cell, text: string): boolean {
  const routed = groupRefOf(cell)
  if (routed === undefined) return matchesSearch(nameOf(cell) ?? '', text)
  if (text.includes('/')) return matchesSearch(routed.id, text)
  return matchesSearch(routed.key, text) || matchesSearch(routed.group.name, text)
}

const ACTOR_ID = /#((?:[^~/#]+~[^~/]+\/)?\d+)\.((?:[^~/#]+~[^~/]+\/)?\d+)\.(\d+)$/

/** Returns the actor with this id, if this thread hosts it. */
export function cellWithId(core: ProbedThread, id: string): Cell | undefined {
  const parts = ACTOR_ID.exec(id)
  if (parts === null) return undefined
  const [home, birth, serial] = [threadOf(core, parts[1]!), threadOf(core, parts[2]!), Number(parts[3])]
  if (home === undefined || birth === undefined) return undefined
  const address =
    core.routes.find(home, birth, serial) ??
    (home === core.platform.thread ? core.directory.find(birth, serial) : undefined)
  const cell = address && core.directory.at(address)
  return cell?.address.id === id ? cell : undefined
}
function threadOf({ threadIds }: ProbedThread, text: string): number | undefined {
  const node = text.slice(0, Math.max(0, text.lastIndexOf('/')))
  if (node === threadIds.self) return Number(text.slice(text.lastIndexOf('/') + 1))
  return threadIds.self === '' ? undefined : threadIds.of(node).find(thread => threadIds.text(thread) === text)
}

/** False once the actor has stopped, or has moved away. */
export const isHere = ({ status }: Cell): boolean => status !== 'stopped' && status !== 'moved'
