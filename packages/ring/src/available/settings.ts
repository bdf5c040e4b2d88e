// What a group of copies is opened with, on which all nodes must agree.
//
// Invariant: it is plain data, but for the init, which may hold whatever can travel.
import type { BehaviorNames } from '@troupe/actors/hosting'
import { inWords } from '../sharding/group.ts'

export interface CopySettings {
  readonly group: string
  readonly behavior: BehaviorNames
  readonly shards: number
  readonly init: unknown
  /** Infinity: every node has one. */
  readonly copies: number
  readonly write: number
  readonly least: number
  /** Undefined: 1, as nodes of earlier commits have it. */
  readonly read?: number | undefined
  /** Bytes that a node keeps of shards that it does not own; undefined: STAND_IN. */
  readonly standIn?: number | undefined
  readonly isDurable: boolean
  readonly merged: string | undefined
  /** ms without a message after which the actor of a key ends; its state stays. */
  readonly idle: number
}

/** What the host of a group is found by, on a node. */
export function hostOn(node: string, group: string): string {
  return node === '' ? group : `${group} on ${node}`
}
/** What is different, in words; undefined where they are the same. */
export function difference(there: CopySettings, here: CopySettings): string | undefined {
  const said = (of: CopySettings, name: keyof CopySettings): string =>
    name === 'behavior' ? called(of.behavior) : inWords(of[name])
  const names = Object.keys({ ...there, ...here }) as (keyof CopySettings)[]
  const name = names.find(one => said(there, one) !== said(here, one))
  if (name === undefined) return undefined
  const theirs = there[name] === undefined ? `without ${name}` : `with ${name} ${said(there, name)}`
  return `${theirs}; this one has ${here[name] === undefined ? 'none' : said(here, name)}`
}
function called(behavior: BehaviorNames): string {
  if (!('inner' in behavior)) return behavior.name
  return `${behavior.name}(${[called(behavior.inner), ...behavior.options.map(one => inWords(one))].join(', ')})`
}

/** The behavior of hosts, by which each thread's way to a group finds one. */
export const HOST = 'host of copies'
