// A wake note records when the replica of a key must run even if it is not called. A node may have thousands of
// replicas on disk, and starts only those that have a timer due, owe a tell, watch an actor or lack a replica.
//
// Invariant: a note describes the state after one slot, and is valid only while the log ends there. Without a valid
// note, as after a crash in the middle of work, the replica is started to find out.
import type { Store } from '../../disk/store.ts'
import type { GroupMachine } from '../machine/machine.ts'
import type { ReplicaSpec } from '../replica-spec.ts'

/**
 * When a stopped replica must be started even without a call, as for a timer. Valid only while its log ends at `slot`.
 * Stored and sent to other nodes, so the names are fixed.
 */
export interface WakeNote {
  readonly slot: number
  /** When to start the stopped replica, in ms since 1970. 0 means at once, and Infinity means only when called. */
  readonly at: number
  /** The voters, if they are not the founders. Releases before 0.6 leave them out. */
  readonly voters?: readonly string[]
  /** How often the voters have changed. Releases before 0.7 leave it out. */
  readonly epoch?: number
}
/** A stopped replica is started this long before its timer is due, so that the group has a leader by then. */
export const WAKE_AHEAD_MS = 1_000

interface Progress {
  readonly epoch: number
  readonly decided: number
  readonly voters: readonly string[]
  readonly growsTo?: number
}

/** Returns the store name of a member's wake note, which records when its stopped replica must next start. */
export const wakeName = (member: string): string => `wake of ${member}`

/**
 * Computes when a keyed actor's replica must next start: at once if it has pending work, otherwise at its next timer.
 * Undefined for an actor without a key. `skewMs` is clock minus log time.
 */
export function wakeNoteOf(
  { options, vacancies, founders }: ReplicaSpec,
  machine: Pick<GroupMachine, 'due' | 'outgoing' | 'watched'>,
  { epoch, decided, voters, growsTo }: Progress,
  skewMs: number,
): WakeNote | undefined {
  if (options.isKeyed !== true) return undefined
  const lacksReplica = growsTo !== undefined || vacancies?.some(member => voters.includes(member)) === true
  const hasWork = lacksReplica || machine.outgoing.length > 0 || machine.watched.length > 0
  const hasChanged = String(voters.toSorted()) !== String(founders.toSorted())
  return { slot: decided, at: hasWork ? 0 : machine.due + skewMs, epoch, ...(hasChanged && { voters }) }
}

export function writeWakeNote(store: Store, member: string, note: WakeNote): void {
  store.setNote(wakeName(member), note)
}
export function storedWakeNote(store: Store, member: string): WakeNote | undefined {
  return store.note(wakeName(member)) as WakeNote | undefined
}
/** When a stored replica has to start, in ms since 1970. */
export function wakeTime(store: Store, { member, options }: ReplicaSpec): number {
  const note = options.isKeyed === true ? storedWakeNote(store, member) : undefined
  const log = store.outline(member)
  return note !== undefined && log !== undefined && note.slot >= log.last ? note.at : 0
}
