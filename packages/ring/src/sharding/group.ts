// The settings of a sharded group, on which all nodes that open it must agree, except for `idle` (local-idle.ts).
//
// Invariant: a caller gets a handle to a group only if it asked for the same settings. Regions and the coordinator each
// compare the requested settings with those that they were spawned with.
import type { AnyBehavior, Context, Ref } from '@troupe/actors'
import { isHosted } from '@troupe/actors/hosting'
import type { TableCopy } from './shard-coordinator.ts'

/** The settings that a sharded group is opened with. */
export interface GroupSettings {
  readonly group: string
  readonly shards: number
  readonly init: unknown
  readonly idle: number
  readonly table: Ref<TableCopy> | undefined
  /** Set if the group has one key, whose actor its shard keeps running (singleton.ts). */
  readonly isSingleton?: true
}

/**
 * A group's settings as plain data that any thread can read and compare. Sent between nodes: the field names are fixed.
 */
export interface GroupWire {
  readonly name: string
  readonly behavior: string
  readonly shards: number
  readonly idle: number
  /**
   * The initial argument of the keys' actors as text, for comparing settings. The value itself may need code that some
   * nodes lack.
   */
  readonly init: string
  /** True if each key's actor is run by a wrapper such as `replicated`, and not as a child of its shard. */
  readonly isHosted?: boolean | undefined
  /** An additional copy of the shard table, in an actor that the user provides. */
  readonly table?: Ref<TableCopy> | undefined
  readonly isSingleton?: true
}

export function groupOf(inner: AnyBehavior, settings: GroupSettings): GroupWire {
  const { group, shards, idle, init, table, isSingleton } = settings
  return {
    name: group,
    behavior: inner.name,
    shards,
    idle,
    init: describeValue(init),
    isHosted: isHosted(inner),
    table,
    ...(isSingleton && { isSingleton }),
  }
}

/** Returns the registered name of a group's actor on the node with this id: its region, or its replica host. */
export function nameOnNode(node: string, group: string): string {
  return node === '' ? group : `${group} on ${node}`
}

/** Resolves with true if the node with this id has a region of the group. It needs no code of the group's behavior. */
export async function hasRegion(
  by: Pick<Context, 'lookup'>,
  node: string,
  { name, behavior }: Pick<GroupWire, 'name' | 'behavior'>,
): Promise<boolean> {
  return (await by.lookup({ name: `shard keeper(${behavior})` } as never, nameOnNode(node, name))) !== undefined
}

/** Describes how two groups' settings differ, for an error message. Returns undefined if they agree. */
export function describeDifference(existing: GroupWire, requested: GroupWire): string | undefined {
  if (existing.behavior !== requested.behavior || existing.shards !== requested.shards)
    return `as ${existing.shards} shards of '${existing.behavior}'; this one has ${requested.shards} of '${requested.behavior}'`
  if (existing.init !== requested.init) return `with the init ${existing.init}; this one has ${requested.init}`
  return undefined
}

/**
 * Like `describeDifference`, for a program that opens the group: a singleton also differs from a sharded group.
 */
export function describeConflict(existing: GroupWire, requested: GroupWire): string | undefined {
  if (existing.isSingleton === requested.isSingleton) return describeDifference(existing, requested)
  return `as ${existing.isSingleton ? 'a singleton' : 'a sharded group'} of '${existing.behavior}'`
}

/** How many nesting levels of an init value `describeValue` prints. The limit also stops it on cyclic values. */
const MAX_DESCRIBE_DEPTH = 6

/**
 * Describes a value as text, which is equal for equal values. Anything but plain data, such as a ref, appears as '…'.
 */
export function describeValue(value: unknown, depth = MAX_DESCRIBE_DEPTH): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value !== 'object' || value === null) return String(value)
  if (depth === 0) return '…'
  if (Array.isArray(value)) return `[${value.map(item => describeValue(item, depth - 1)).join(', ')}]`
  if (Object.getPrototypeOf(value) !== Object.prototype) return '…'
  const parts = Object.entries(value).map(([name, part]) => `${name}: ${describeValue(part, depth - 1)}`)
  return `{ ${parts.toSorted().join(', ')} }`
}
