// The status of an actor, and the one function that changes it.
//
// Invariant: a change that NEXT_STATUSES does not list is a bug in Troupe, and throws.
import type { Cell } from './cell.ts'

/**
 * The lifecycle phase of an actor.
 * - `expected`: messages arrived before the spawn did.
 * - `placed`: the actor is spawned, but has not started.
 * - `starting`: its `started` hook has not settled.
 * - `waiting`: it waits for its restart.
 * - `leaving`: it is moving to another thread, and starts no turn.
 * - `arriving`: it is moving here, and does not run yet.
 * - `moved`: it runs on another thread.
 * - `stopping`: it accepts no more messages.
 * - `stopped`: it has ended.
 */
export type Status =
  | 'expected'
  | 'placed'
  | 'starting'
  | 'running'
  | 'waiting'
  | 'leaving'
  | 'arriving'
  | 'moved'
  | 'stopping'
  | 'stopped'

const NEXT_STATUSES: Readonly<Record<Status, readonly Status[]>> = {
  expected: ['placed', 'stopping'],
  placed: ['starting', 'stopping'],
  starting: ['running', 'waiting', 'stopping'],
  running: ['stopping', 'leaving', 'waiting'],
  waiting: ['starting', 'stopping'],
  // After an aborted move the actor starts again. If its `stopping` hook throws, it runs until supervision has decided.
  leaving: ['moved', 'starting', 'running', 'waiting', 'stopping'],
  arriving: ['starting'],
  // A move is undone if its target is lost before it can have started the actor.
  moved: ['starting'],
  stopping: ['stopped'],
  stopped: [],
}

/** Changes the actor's status, and wakes the code that awaits `statusChange`. */
export function setStatus(cell: Cell, to: Status): void {
  const { status, extra } = cell
  if (!NEXT_STATUSES[status].includes(to)) throw new Error(`${cell.address.id} cannot go from ${status} to ${to}`)
  ;(cell as { status: Status }).status = to
  if (extra === undefined) return
  extra.owed?.onChange()
  if (extra.statusChange === undefined) return
  extra.statusChange.resolve()
  extra.statusChange = undefined
}

/** Resolves after the next change of the actor's status. Read the status again then, as more changes may have followed. */
export function statusChange(cell: Cell): Promise<void> {
  return (cell.ensureExtra().statusChange ??= Promise.withResolvers()).promise
}
