// What a group is opened with, on which all who open it must agree.
//
// Invariant: who gets a handle of a group has asked for the same one. Regions compare it with what they were made with,
// the coordinator with what it was begun with.
import type { AnyBehavior, Ref } from '@troupe/actors'
import { isHosted } from '@troupe/actors/hosting'
import type { TableCopy } from './shard-coordinator.ts'

/** What a group is opened with. */
export interface GroupSettings {
  readonly group: string
  readonly shards: number
  readonly init: unknown
  readonly idle: number
  readonly table: Ref<TableCopy> | undefined
}

/** The same as plain data that any thread can read, to compare. */
export interface Group {
  readonly name: string
  readonly behavior: string
  readonly shards: number
  readonly idle: number
  /** In words: the value itself may need code that is not everywhere. */
  readonly init: string
  /** Its keys' actors have a host of their own. */
  readonly isHosted?: boolean | undefined
  /** One copy more, hosted by whoever opened the group. */
  readonly table?: Ref<TableCopy> | undefined
}

export function groupOf(inner: AnyBehavior, { group, shards, idle, init, table }: GroupSettings): Group {
  return { name: group, behavior: inner.name, shards, idle, init: inWords(init), isHosted: isHosted(inner), table }
}

/** What the region of a node is found by. */
export function regionOn(node: string, { group }: Pick<GroupSettings, 'group'>): string {
  return node === '' ? group : `${group} on ${node}`
}

/** What a group has that another one has not, and what that has instead; undefined where they are one. */
export function difference(there: Group, here: Group): string | undefined {
  if (there.behavior !== here.behavior || there.shards !== here.shards)
    return `as ${there.shards} shards of '${there.behavior}'; this one has ${here.shards} of '${here.behavior}'`
  if (there.idle !== here.idle) return `with idle ${there.idle}; this one has ${here.idle}`
  if (there.init !== here.init) return `with the init ${there.init}; this one has ${here.init}`
  return undefined
}

/** How deep an init is looked into: it may lead back to itself. */
const DEPTH = 6

/** The same for equal values; of what is no plain data, as of a ref, it says only that there is something. */
export function inWords(value: unknown, depth = DEPTH): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value !== 'object' || value === null) return String(value)
  if (depth === 0) return '…'
  if (Array.isArray(value)) return `[${value.map(one => inWords(one, depth - 1)).join(', ')}]`
  if (Object.getPrototypeOf(value) !== Object.prototype) return '…'
  const parts = Object.entries(value).map(([name, part]) => `${name}: ${inWords(part, depth - 1)}`)
  return `{ ${parts.toSorted().join(', ')} }`
}
