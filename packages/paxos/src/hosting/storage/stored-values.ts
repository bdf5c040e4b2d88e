// Stores the specs of replicas, and converts loaded logs back into sealed values.
//
// Invariants:
// - A spec is written before its replica sends anything, and never changes.
// - A spec is stored under its own name, as the state of a snapshot.
// - Sealed values are plain bytes on disk. They are trusted when loaded, as only this node writes its store.
import type { AnyBehavior, Context } from '@troupe/actors'
import { type BehaviorNames, namesIn, type Sealed } from '@troupe/actors/hosting'
import { perThread, seal, sealedFrom, unseal } from '@troupe/actors/internal'
import type { Store } from '../../disk/store.ts'
import type { Entry } from '../../log/messages.ts'
import type { Vote } from '../../decree/messages.ts'
import { founders } from '../../membership.ts'
import type { Snapshot } from '../../log/state-machine.ts'
import type { Stored, StoreEffect } from '../../log/storage.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { wakeName } from './wake-notes.ts'

const SPEC_PREFIX = 'seat of '
export const specName = (member: string): string => `${SPEC_PREFIX}${member}`

/**
 * Returns the records of a whole replica, for `writeAll`: its spec and its log. A spec without a log would mean that
 * the log was lost, so even an empty log has a record.
 */
export function recordsOf(spec: ReplicaSpec, log: Stored<Sealed>): ReadonlyMap<string, readonly StoreEffect<Sealed>[]> {
  const { promised, snapshot, first, votes, decided } = log
  const effects: StoreEffect<Sealed>[] = snapshot === undefined ? [] : [{ do: 'snapshot', snapshot, first }]
  effects.push({ do: 'persist', record: { ...(promised && { promised }), from: first, votes, decided } })
  return new Map([
    [specName(spec.member), [specRecord(spec)]],
    [spec.member, effects],
  ])
}
/** Deletes a replica. Its spec goes first, as a spec without a log would count as a replica that has lost its data. */
export function forgetReplica(store: Store, member: string): void {
  for (const name of [specName(member), member, wakeName(member)]) store.forget(name)
}
export function specRecord(spec: ReplicaSpec): StoreEffect<never> {
  const members = founders(spec.founders)
  const snapshot = { slot: 1, time: 0, members, sessions: [], state: { ...spec, isNew: false } }
  return { do: 'snapshot', snapshot, first: 2 }
}
/** Returns the names of all specs in a store, including the unreadable ones. */
export const specNames = (store: Store): string[] => store.replicas.filter(name => name.startsWith(SPEC_PREFIX))
export function storedSpecs(store: Store): ReplicaSpec[] {
  return specNames(store).flatMap(name => {
    // a replica's configuration (spec) is never rewritten, so it is valid even if the disk has lost later writes
    const spec = store.snapshot(name)?.state as ReplicaSpec | undefined
    return spec === undefined ? [] : [spec]
  })
}

type Votes = readonly Vote<Entry<Sealed>>[]
function resealed(plain: unknown): Sealed {
  // view the bytes as a plain Uint8Array: the store returns a Buffer, which would be serialized differently
  const { buffer, byteOffset, length } = (plain as Sealed).bytes
  return sealedFrom(new Uint8Array(buffer as ArrayBuffer, byteOffset, length))
}

export function resealedLog({ snapshot, votes, damage, ...rest }: Stored<Sealed>): Stored<Sealed> {
  return {
    ...rest,
    votes: resealedVotes(votes),
    ...(snapshot && { snapshot: resealedSnapshot(snapshot) }),
    ...(damage && { damage: { ...damage, rest: resealedVotes(damage.rest) } }),
  }
}
function resealedVotes(votes: Votes): Votes {
  return votes.map(({ ballot, value }) => ({
    ballot,
    value: value.kind === 'command' ? { ...value, command: resealed(value.command) } : value,
  }))
}
function resealedSnapshot(snapshot: Snapshot): Snapshot {
  const sessions = snapshot.sessions.map(session => ({
    ...session,
    replies: session.replies.map(([number, reply]) => [number, resealed(reply)] as const),
  }))
  return { ...snapshot, sessions, state: resealed(snapshot.state) }
}

/**
 * Encodes a behavior's names (`namesIn`) as base64 for a replica's spec. The result is text, because older releases
 * forward specs unchanged and cannot send bytes in them.
 */
export function namesOf(by: Pick<Context, 'lookup'>, behavior: AnyBehavior): string {
  return Buffer.from(seal(by, namesIn(behavior)).bytes).toString('base64')
}
export function namesFrom(by: Pick<Context, 'lookup'>, text: string): BehaviorNames {
  return unseal(by, sealedFrom(new Uint8Array(Buffer.from(text, 'base64')))) as BehaviorNames
}

const behaviorNamesOf = perThread(() => new Map<string, string>())
/** Returns the name of the user's behavior in a spec, without its wrappers. Thousands of keys share one, so it is cached. */
export function behaviorNameIn(by: Pick<Context, 'lookup'>, { of }: ReplicaSpec): string | undefined {
  if (of === undefined) return undefined
  const innermost = (names: BehaviorNames): string => ('inner' in names ? innermost(names.inner) : names.name)
  const cache = behaviorNamesOf(by)
  if (!cache.has(of)) cache.set(of, innermost(namesFrom(by, of)))
  return cache.get(of)
}
