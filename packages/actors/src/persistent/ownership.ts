// The pure state machine by which one activation gains, keeps and gives up its key. key-lifecycle.ts performs its actions.
//
//   awaitingLease ⇄ awaitingLock ─▶ claiming ─▶ loading ─▶ starting ─▶ ready | visiting ─▶ stopping ─▶ ended
//
// A ready key goes back to `awaitingLease` for a recheck, which skips `loading` and `starting`, and for a reload, which
// skips `starting`. A visit skips `claiming` and `loading`. Under overload, `claiming` may lead back through `putOff`.
//
// Invariants:
// - A claim counts only if this node still has its lease after it. Any later owner's claim is then later, too.
// - Only `#enterReady` lets turns run on a claimed key.
// - An answer that arrives after the stop has begun changes nothing. Any other event out of place throws.
import { VOID_EPOCH } from '../store/contract.ts'

export type OwnershipPhase =
  | 'awaitingLease'
  | 'awaitingLock'
  | 'claiming'
  /** The first claim was not sent, as the store is behind. The store's gate, or the next message, begins it again. */
  | 'putOff'
  | 'loading'
  | 'starting'
  | 'ready'
  | 'visiting'
  | 'stopping'
  | 'ended'

/**
 * Why the key is read from the store.
 * - first: the activation is new.
 * - recheck: the key was not stored, so it has no epoch that would fence a lost owner's first commit.
 * - reload: another process has used the key.
 * - visit: another process keeps the key, which is read without a claim.
 */
type Purpose = 'first' | 'recheck' | 'reload' | 'visit'

/** What holds at the time of an event. */
export interface Conditions {
  /** True if the other nodes cannot have declared this one down. */
  readonly isLeased: boolean
  /** How often an operator's `down` has restored this node's lease. The other side may have written the key before. */
  readonly quorumOverrides: number | undefined
  /** True if the store has all changes that a handler can see. */
  readonly areTurnsStored: boolean
}

/** Why the state in memory cannot be trusted any more. */
export const LOSSES = {
  storedElsewhere: 'another owner has stored the key',
  usedElsewhere: 'another process has used the key',
  overridden: 'nodes were declared down while this one had no majority',
} as const
/** The end of a claim: the key serves turns, or is lost. */
export type Verdict = 'serve' | keyof typeof LOSSES

/** The phases in which each event may happen. `stop` and `end` may happen in all. */
const EXPECTED_IN = {
  leaseChecked: ['awaitingLease', 'awaitingLock', 'putOff'],
  locked: ['awaitingLock'],
  visit: ['awaitingLock'],
  putOff: ['claiming'],
  claimed: ['claiming'],
  loaded: ['loading'],
  started: ['starting'],
  recheck: ['ready'],
  reload: ['ready', 'visiting'],
} satisfies Record<string, OwnershipPhase[]>

/** Each event is a method. It returns the action to perform, or undefined for none. */
export class Ownership {
  /** Only the events change it. It is no getter, as each turn reads it. */
  phase: OwnershipPhase = 'awaitingLease'
  /** The fencing token that commits carry, and that their answers renew. It is 0 while the key is not stored. */
  epoch = 0
  /** The thread's term (sharing.ts) in which the state was last known to be the stored one. */
  term = -1
  /** True once the key has entered `starting`, so that the user's `stopping` hook is owed. */
  hasStarted = false
  /** The node's `quorumOverrides` at the first claim. */
  quorumOverrides: number | undefined = undefined
  readonly #reloadsInPlace: boolean
  #purpose: Purpose = 'first'
  #claimedEpoch = 0

  constructor(reloadsInPlace: boolean) {
    this.#reloadsInPlace = reloadsInPlace
  }

  /** True while the key's claim waits for other processes, so that it has no state that could be old. */
  get isUnclaimed(): boolean {
    return this.phase === 'awaitingLock'
  }

  leaseChecked(isLeased: boolean): 'lock' | 'pollLease' | undefined {
    if (!this.#accepts('leaseChecked')) return undefined
    this.phase = isLeased ? 'awaitingLock' : 'awaitingLease'
    return isLeased ? 'lock' : 'pollLease'
  }
  /** No other process may use the key in this term. */
  locked(term: number): 'claim' | undefined {
    if (!this.#accepts('locked')) return undefined
    this.phase = 'claiming'
    this.term = term
    return 'claim'
  }
  /** Another process keeps the key awake, and its state has been read. */
  visit(): 'start' | 'restart' | undefined {
    if (!this.#accepts('visit')) return undefined
    if (this.hasStarted) return this.#giveUp('restart')
    this.#purpose = 'visit'
    this.epoch = VOID_EPOCH
    return this.#enterStarting()
  }
  putOff(): void {
    if (this.#accepts('putOff')) this.phase = 'putOff'
  }
  /** The store has answered the claim. */
  claimed(epoch: number, now: Conditions): 'retry' | 'load' | 'reload' | Verdict | undefined {
    if (!this.#accepts('claimed')) return undefined
    if (!now.isLeased) return this.#retry(this.#purpose)
    this.#claimedEpoch = epoch
    if (this.#purpose === 'recheck') return this.#enterReady(now)
    this.phase = 'loading'
    if (this.#purpose === 'reload') return 'reload'
    // A probation and the `started` hook commit before the key is ready.
    this.epoch = epoch
    this.quorumOverrides = now.quorumOverrides
    return 'load'
  }
  /** The actor has the state that the claim has read. */
  loaded(now: Conditions): 'start' | Verdict | undefined {
    if (!this.#accepts('loaded')) return undefined
    return this.#purpose === 'reload' ? this.#enterReady(now) : this.#enterStarting()
  }
  /** The user's `started` hook has ended. */
  started(now: Conditions): Verdict | undefined {
    if (!this.#accepts('started')) return undefined
    if (this.#purpose !== 'visit') return this.#enterReady(now)
    this.phase = 'visiting'
    return 'serve'
  }
  /** A message has come for a key that is not stored. */
  recheck(): 'retry' | undefined {
    return this.#accepts('recheck') ? this.#retry('recheck') : undefined
  }
  /** The store has shown another epoch than this one. */
  reload(): 'retry' | 'restart' | undefined {
    if (!this.#accepts('reload')) return undefined
    return this.#reloadsInPlace && this.phase === 'ready' ? this.#retry('reload') : this.#giveUp('restart')
  }
  /** No further turn may start, but hooks can still commit. */
  stop(): 'stop' | undefined {
    return this.phase === 'stopping' || this.phase === 'ended' ? undefined : this.#giveUp('stop')
  }
  /** Nothing more may be stored or sent. */
  end(): 'release' | undefined {
    if (this.phase === 'ended') return undefined
    this.phase = 'ended'
    return 'release'
  }

  /** Returns false for an event that comes too late to matter. Throws for one that cannot happen in this phase. */
  #accepts(event: keyof typeof EXPECTED_IN): boolean {
    const { phase } = this
    if (phase === 'stopping' || phase === 'ended') return false
    if ((EXPECTED_IN[event] as OwnershipPhase[]).includes(phase)) return true
    throw new Error(`a key cannot handle '${event}' in the phase '${phase}'`)
  }
  #retry(purpose: Purpose): 'retry' {
    this.phase = 'awaitingLease'
    this.#purpose = purpose
    return 'retry'
  }
  #enterStarting(): 'start' {
    this.phase = 'starting'
    this.hasStarted = true
    return 'start'
  }
  #enterReady({ quorumOverrides, areTurnsStored }: Conditions): Verdict {
    if (quorumOverrides !== this.quorumOverrides) return this.#giveUp('overridden')
    if (this.#purpose === 'recheck' && this.#claimedEpoch !== 0) return this.#giveUp('storedElsewhere')
    if (this.#purpose === 'reload') {
      // What a callback has made of the old state must not be stored under the new epoch.
      if (!areTurnsStored) return this.#giveUp('usedElsewhere')
      this.epoch = this.#claimedEpoch
    }
    this.phase = 'ready'
    return 'serve'
  }
  #giveUp<Action extends string>(action: Action): Action {
    this.phase = 'stopping'
    return action
  }
}
