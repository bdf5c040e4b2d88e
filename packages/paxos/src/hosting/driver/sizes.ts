// The sizes of snapshots and log entries, and the limits that apply to them.
//
// Invariant: a size counts only sealed values, so each limit leaves room for the fields around them.
import type { Sealed } from '@troupe/actors/hosting'
import type { Entry } from '../../log/messages.ts'
import type { Snapshot } from '../../log/state-machine.ts'
import type { Stored } from '../../log/storage.ts'

export const MIB: number = 2 ** 20
/** A snapshot above this size is large: it is sent in pieces, and replicas keep their logs to avoid sending it. */
export const LARGE_BYTES: number = 4 * MIB
/** The most that is sent in one message. A node drops a connection that sends more than 64 MiB at once. */
export const MAX_MESSAGE_BYTES: number = 60 * MIB
/** A snapshot goes to the store in one message, and the mailbox of the node's replica registry holds this much. */
const MAX_STATE_BYTES = 1024 * MIB

export function bytesOf({ snapshot, votes = [] }: Partial<Pick<Stored<Sealed>, 'snapshot' | 'votes'>>): number {
  return votes.reduce((sum, { value }) => sum + entryBytes(value), snapshot === undefined ? 0 : snapshotBytes(snapshot))
}
export function entryBytes(entry: Entry<Sealed> | undefined): number {
  return entry?.kind === 'command' ? entry.command.bytes.length : 0
}
function snapshotBytes({ state, sessions }: Snapshot): number {
  const replies = sessions.flatMap(session => session.replies.map(([, reply]) => reply as Sealed))
  return replies.reduce((sum, { bytes }) => sum + bytes.length, (state as Sealed).bytes.length)
}

/** Returns a warning for each limit of which a state of this size has used more than half. */
export function sizeWarnings(bytes: number, isBesideDisk: boolean): string[] {
  const limits: [applies: boolean, maxBytes: number, consequence: string][] = [
    [true, MAX_STATE_BYTES, 'its replicas may fail to store it: split the state over several groups'],
    [!isBesideDisk, MAX_MESSAGE_BYTES, 'its replicas cannot move to other nodes: use replicas(ref).replace instead'],
  ]
  return limits
    .filter(([applies, maxBytes]) => applies && bytes > maxBytes / 2)
    .map(([, max, consequence]) => `its state has passed ${max / 2 / MIB} MiB. Above ${max / MIB} MiB, ${consequence}`)
}
