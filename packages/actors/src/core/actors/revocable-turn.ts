// The turn of a persistent actor, as the core sees it wherever work begins or is cancelled (persistent/origin.ts).
//
// Invariant: the core gets it from `ownTurn` or a TurnTracker, and never from the actor's open turn. A socket's listener
// may run while another turn awaits.
import type { Address } from './address.ts'
import type { HeldActors } from './held-actors.ts'

export interface RevocableTurn {
  /** Set while the turn is part of a transaction over several actors. */
  readonly held: HeldActors | undefined
  /** Aborted when the turn is taken back. */
  readonly signal: AbortSignal
  /** Calls `run` when the turn has succeeded, before the next one starts. */
  onCommit(run: () => void): void
  /** Calls `undo` if the turn is taken back. The latest comes first. */
  onRollback(undo: () => void): void
  /** Notes an effect that a rollback must report, as it cannot take it back. */
  cannotUndo(effect: LastingEffect): void
  /** Notes a child or a goroutine, which ends with a rollback. */
  started(child: Address, task?: { readonly isObserved: boolean }): void
  /** Notes that the turn stops another actor. */
  stops(actor: string): void
}

/** Finds the turn behind the use of any ref or channel, also of one in a module variable. */
export interface TurnTracker {
  /** The turn that has started the running code, unless it has succeeded. */
  readonly running: RevocableTurn | undefined
}

export type LastingEffect = 'channel' | 'child' | 'stop' | 'unknownSender' | 'lentRef'
