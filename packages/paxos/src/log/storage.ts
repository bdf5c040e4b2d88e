// A replica's data on disk, and how its effects change that data. disk/store.ts implements this; a host with its own
// store must do the same.
//
// Invariants:
// - Effects are stored atomically and in order.
// - Votes have no gap, and begin no later than the slot after the snapshot.
// - If some votes are unreadable, `votes` ends before them, and `damage` has those after them.
import type { Ballot } from '../ballot.ts'
import type { StoredRecord } from './acceptor.ts'
import type { Entry } from './messages.ts'
import type { Damage } from './log.ts'
import type { Vote } from '../decree/messages.ts'
import type { Snapshot } from './state-machine.ts'

/** The contents of a replica's disk, as plain data: its promise, snapshot and votes. */
export interface Stored<Command> {
  readonly promised?: Ballot
  readonly snapshot?: Snapshot
  /** The slot of the first vote. */
  readonly first: number
  readonly votes: readonly Vote<Entry<Command>>[]
  /** The last slot known to be decided. */
  readonly decided: number
  /** The disk has lost votes: the replica makes no promise until it has learned what was there. */
  readonly damage?: Damage<Entry<Command>>
  /**
   * Set if the disk is a copy or a restored backup, and so may lack what the replica has promised or accepted. The
   * replica takes no part until the others have reported what it lacks.
   */
  readonly isCopy?: true
}
/** An effect that the host must store on disk. */
export type StoreEffect<Command> =
  | { readonly do: 'persist'; readonly record: StoredRecord<Entry<Command>> }
  /** Replaces the stored snapshot. Votes for slots below `first` may be deleted. */
  | { readonly do: 'snapshot'; readonly snapshot: Snapshot; readonly first: number }

/** The disk contents of a new replica: no promise, snapshot or votes. */
export const emptyStore: Stored<never> = { first: 1, votes: [], decided: 0 }

/** Returns the contents of a replica's disk after `effect` is stored on top of `before`. */
export function stored<Command>(before: Stored<Command>, effect: StoreEffect<Command>): Stored<Command> {
  if (effect.do === 'snapshot') {
    const { snapshot, first } = effect
    const votes = before.votes.slice(first - before.first)
    return joined({ ...before, snapshot, first, votes, decided: Math.max(before.decided, snapshot.slot) })
  }
  const { promised = before.promised, from, votes = [], decided, isSure } = effect.record
  const { isCopy, ...known } = before
  const at = from === undefined ? 0 : from - before.first
  const all = votes.length === 0 ? before.votes : before.votes.toSpliced(at, votes.length, ...votes)
  return joined({
    ...known,
    ...(isCopy === true && isSure !== true ? { isCopy } : {}),
    ...(promised === undefined ? {} : { promised }),
    votes: all,
    decided: Math.max(before.decided, decided),
  })
}
function joined<Command>(now: Stored<Command>): Stored<Command> {
  const { damage, ...whole } = now
  const end = now.first + now.votes.length - 1
  if (damage === undefined || end < damage.upTo) return now
  const votes = [...now.votes, ...damage.rest.slice(end - damage.upTo)]
  return { ...whole, votes, decided: Math.max(now.decided, damage.decided) }
}

/** The parts of a replica's data that can still be read from a damaged disk. A lost vote is undefined. */
export interface Remains<Command> {
  readonly promised: Ballot | undefined
  readonly snapshot: Snapshot | undefined
  readonly first: number
  readonly votes: readonly (Vote<Entry<Command>> | undefined)[]
  readonly decided: number
}

/**
 * Builds a `Stored` from the readable remains of a damaged disk. A replica whose promise is lost cannot be salvaged,
 * and must not restart under the same name.
 */
export function salvaged<Command>({ promised, snapshot, first, votes, decided }: Remains<Command>): Stored<Command> {
  const known = { ...(promised === undefined ? {} : { promised }), ...(snapshot === undefined ? {} : { snapshot }) }
  const upTo = lastLost(votes) + first
  // the usable log begins after the last lost vote that the snapshot covers; without a snapshot it must begin at slot 1
  const begin = snapshot === undefined ? 1 : lastLost(votes.slice(0, snapshot.slot + 1 - first)) + first + 1
  const there = begin < first ? [] : (votes.slice(begin - first) as Vote<Entry<Command>>[])
  if (upTo < begin) return { ...known, first: begin, votes: there, decided }
  const whole = there.slice(0, Math.max(0, there.indexOf(undefined as never)))
  const rest = votes.slice(upTo + 1 - first) as Vote<Entry<Command>>[]
  const end = begin + whole.length - 1
  return { ...known, first: begin, votes: whole, decided: Math.min(decided, end), damage: { upTo, rest, decided } }
}
const lastLost = (votes: readonly unknown[]): number => votes.lastIndexOf(undefined)
