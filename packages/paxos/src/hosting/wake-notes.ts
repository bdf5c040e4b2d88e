// When the replica of a key has to run, although nobody calls it. A node may have thousands of them on disk, and starts
// only those that have a timer due, owe a tell, watch an actor or lack a replica.
//
// Invariant: a note speaks of the state after one slot. It counts only while the log ends there. Without a note that
// counts, as after a crash in the middle of work, the replica is started to find out.
import type { Store } from '../disk/store.ts'
import type { GroupMachine } from './machine.ts'
import type { ReplicaSpec } from './replica-spec.ts'

/** Stored, and sent to other nodes. */
export interface WakeNote {
  readonly slot: number
  /** ms since 1970; 0: at once; Infinity: only for a call. */
  readonly at: number
}
interface Progress {
  readonly decided: number
  readonly voters: readonly string[]
  readonly growsTo?: number
}

/** The name under which a store has the note of a member. */
export const wakeName = (member: string): string => `wake of ${member}`

/** The note for a replica's present state; undefined unless it is that of a key. `skewMs`: clock minus log time. */
export function wakeNoteOf(
  { options, vacancies }: ReplicaSpec,
  machine: Pick<GroupMachine, 'due' | 'outgoing' | 'watched'>,
  { decided, voters, growsTo }: Progress,
  skewMs: number,
): WakeNote | undefined {
  if (options.isKeyed !== true) return undefined
  const lacksReplica = growsTo !== undefined || vacancies?.some(member => voters.includes(member)) === true
  const hasWork = lacksReplica || machine.outgoing.length > 0 || machine.watched.length > 0
  return { slot: decided, at: hasWork ? 0 : machine.due + skewMs }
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
