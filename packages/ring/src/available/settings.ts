// The settings of an available group, on which all nodes must agree, and the name by which they find its hosts.
// The field names are fixed.
//
// Invariant: the settings are plain data, except for the init, which may hold any sendable value.
import type { Ref } from '@troupe/actors'
import type { BehaviorNames, Opener } from '@troupe/actors/hosting'
import { describeValue, nameOnNode } from '../sharding/group.ts'

export interface AvailableSettings {
  readonly group: string
  readonly behavior: BehaviorNames
  readonly shards: number
  readonly init: unknown
  /** The replication factor: how many nodes (owners) store each shard; Infinity if every node does. */
  readonly copies: number
  readonly write: number
  readonly least: number
  /**
   * How many replicas are consulted before a handler runs. Left undefined for 1, so that the settings equal those of
   * nodes that do not set the field.
   */
  readonly read?: number | undefined
  /**
   * The maximum bytes that a node stores for unreachable owners, in shards that it does not own; undefined for the
   * default.
   */
  readonly standIn?: number | undefined
  readonly isDurable: boolean
  readonly merged: string | undefined
  /** A key's actor stops after this many ms without a message. Its state remains. */
  readonly idle: number
}

/** Describes how two groups' settings differ, for an error message. Returns undefined if they agree. */
export function describeDifference(existing: AvailableSettings, requested: AvailableSettings): string | undefined {
  const describeSetting = (of: AvailableSettings, name: keyof AvailableSettings): string =>
    name === 'behavior' ? describeBehavior(of.behavior) : describeValue(of[name])
  const names = Object.keys({ ...existing, ...requested }) as (keyof AvailableSettings)[]
  const name = names.find(one => describeSetting(existing, one) !== describeSetting(requested, one))
  if (name === undefined) return undefined
  const theirs = existing[name] === undefined ? `without ${name}` : `with ${name} ${describeSetting(existing, name)}`
  return `${theirs}; this one has ${requested[name] === undefined ? 'none' : describeSetting(requested, name)}`
}
function describeBehavior(behavior: BehaviorNames): string {
  if (!('inner' in behavior)) return behavior.name
  return `${behavior.name}(${[describeBehavior(behavior.inner), ...behavior.options.map(one => describeValue(one))].join(', ')})`
}

/**
 * The behavior name of the actor that holds a group's replicas on each node. Proxies and other nodes look it up by this
 * name.
 */
export const HOST = 'host of copies'

/**
 * Finds a group's replica host on the node with this id. A failed lookup counts as no host. It goes by the behavior's
 * name, as replica-host.ts imports the modules that call it.
 */
export function findHostOn<P>(by: Pick<Opener, 'lookup'>, node: string, group: string): Promise<Ref<P> | undefined> {
  return by.lookup({ name: HOST } as never, nameOnNode(node, group)).catch(() => undefined)
}
