// One key's turns beside other processes: it queues for the key's lock in the store, holds it while the key has work,
// and has the state read again if another process has claimed the key meanwhile.
//
//   free ─▶ waiting ─▶ held ─▶ yielding (no further turn starts) ─▶ free
//              └─▶ visiting, while a workflow's step runs elsewhere (visit.ts)
//
// Invariants:
// - A turn starts only under the lock, after an answer that has shown the epoch of the state in memory.
// - The lock is given up only when no turn is open and all is stored. A key that is kept awake never yields.
// - It outlives activations, so a key that restarts keeps its place.
import { LOCK_MS, type LockAnswer, type LockRequest } from '../store/process-tables.ts'
import type { Activation } from './activation.ts'
import type { Sharing } from './sharing.ts'

/** How long after a request its lock still starts turns. The rest of LOCK_MS is for their commits. */
const LEASE_MS = LOCK_MS - 1_000
/** How long a key with further messages keeps a lock that others wait for. */
const SLICE_MS = 100
/** Polls slow down from the first to the second as a phase lasts. As powers of two, those of many keys coincide. */
const MIN_POLL_MS = 8
const MAX_POLL_MS = 256
/** The pause between two polls of a key that only has subscribers, or callers that wait for a deferred reply. */
const WATCH_POLL_MS = 512

type Phase = 'free' | 'waiting' | 'visiting' | 'held' | 'yielding'

export class KeyLock {
  activation: Activation
  /** When the next request is due. Infinity if the key needs none. */
  dueAt = 0
  readonly #sharing: Sharing
  #phase: Phase = 'free'
  #phaseSince = 0
  #leaseEnd = 0
  /** True if a turn has asked for the lock since the last request. */
  #isInDemand = false
  /** The request in flight, with the key's epoch at that time. */
  #sent = { at: 0, epoch: 0, action: 'unlock' as LockRequest['action'] }

  constructor(sharing: Sharing, activation: Activation) {
    this.#sharing = sharing
    this.activation = activation
  }

  /** True if the key must be locked or polled even before its next message. */
  static isNeededBy(activation: Activation): boolean {
    return isBusy(activation) || activation.isKeptAwake || isWatched(activation)
  }

  /** True if the lock is held, and another process waits for it. */
  get isWanted(): boolean {
    return this.#phase === 'yielding'
  }

  permits(isNested: boolean): boolean {
    this.#isInDemand = true
    if (this.#phase === 'free') this.#wait()
    if (this.activation.visit !== undefined) return this.#phase === 'visiting'
    return (this.#phase === 'held' || (this.#phase === 'yielding' && isNested)) && this.#now() < this.#leaseEnd
  }

  /** In a process that is alone: lets the key go on, and returns true, if it has nothing to ask the store. */
  endIfNeedless(): boolean {
    const { activation } = this
    const isCurrent = activation.ownership.isUnclaimed || activation.ownership.term === this.#sharing.term
    if (!isCurrent || this.#sent.action !== 'unlock') return false
    activation.lifecycle.resume()
    return true
  }

  request(): LockRequest {
    const { group, key, ownership } = this.activation
    const action = this.#nextAction()
    if (action === 'unlock') this.#enter('free')
    else this.#isInDemand = false
    this.#sent = { at: this.#now(), epoch: ownership.epoch, action }
    return { group, key, action }
  }

  #nextAction(): LockRequest['action'] {
    const { activation } = this
    if (this.#sharing.mode === 'alone' || isStopped(activation)) return 'unlock'
    if (activation.isKeptAwake) return 'pin'
    if (isBusy(activation) || this.#phase === 'waiting' || this.#phase === 'visiting') return 'lock'
    if (this.#phase === 'held' && (this.#isInDemand || activation.inbox.hasWork)) return 'lock'
    // The next holder would take a count that is still stored for a crash.
    activation.probation?.pass()
    return activation.commits.isBusy ? 'lock' : 'unlock'
  }

  receive(answer: LockAnswer): void {
    const { activation } = this
    const { action } = this.#sent
    if (isStopped(activation)) return void (this.dueAt = action === 'unlock' ? Infinity : 0)
    if (this.#sharing.mode === 'alone') this.#onAlone(answer)
    else if (action === 'unlock') this.#onFree(answer)
    else if (answer.isHeld) this.#onHeld(answer)
    else this.#onRefused(answer)
    activation.lifecycle.resume()
  }

  #onAlone({ epoch }: LockAnswer): void {
    if (!this.#catchUp(epoch)) return this.#poll()
    this.activation.ownership.term = this.#sharing.term
    this.#enter('free')
    this.dueAt = Infinity
  }

  #onFree({ epoch }: LockAnswer): void {
    if (this.#phase === 'waiting') return
    if (!isWatched(this.activation)) this.dueAt = Infinity
    else if (epoch === this.activation.ownership.epoch) this.#pollEvery(WATCH_POLL_MS)
    else this.#wait()
  }

  #onHeld({ epoch, isWanted, hasMessages }: LockAnswer): void {
    const { activation } = this
    if (this.#phase !== 'yielding' || activation.isKeptAwake) this.#enter('held')
    // A slice begins when turns can start, however long the claim and the `started` hook take.
    if (!activation.isReady) this.#phaseSince = this.#now()
    if (isWanted && !activation.isKeptAwake && this.#now() - this.#phaseSince >= SLICE_MS) this.#enter('yielding')
    if (this.#catchUp(epoch)) this.#leaseEnd = this.#sent.at + LEASE_MS
    // The wake-up for a message that another process has stored stays in that process.
    if (hasMessages) activation.inbox.wake(undefined, 0)
    this.#poll()
  }

  #onRefused({ epoch, isPinned }: LockAnswer): void {
    const { activation } = this
    const mayVisit = isPinned && activation.hooks.visits !== undefined
    this.#enter(mayVisit ? 'visiting' : 'waiting')
    this.#poll()
    if (activation.visit !== undefined) activation.visit.poll()
    else if (activation.ownership.isUnclaimed) {
      if (mayVisit) void activation.lifecycle.startVisit()
    } else if (mayVisit || activation.isKeptAwake) this.#catchUp(epoch)
  }

  /** Returns true if no turn would see an old state. Has the state read again if the store's epoch is another. */
  #catchUp(epoch: number): boolean {
    const { activation } = this
    if (activation.ownership.isUnclaimed || epoch === activation.ownership.epoch) return true
    // The key's own claim or commit may have changed the epoch.
    if (isBusy(activation) || this.#sent.epoch !== activation.ownership.epoch) return false
    activation.lifecycle.reload()
    return true
  }

  #wait(): void {
    this.#enter('waiting')
    this.dueAt = 0
  }
  #enter(phase: Phase): void {
    if (phase === this.#phase) return
    this.#phase = phase
    this.#phaseSince = this.#now()
    if (phase !== 'held' && phase !== 'yielding') this.#leaseEnd = 0
  }
  #poll(): void {
    const ms = 2 ** Math.floor(Math.log2((this.#now() - this.#phaseSince) / 4))
    this.#pollEvery(Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, ms)))
  }
  #pollEvery(ms: number): void {
    this.dueAt = (Math.floor(this.#now() / ms) + 1) * ms
  }
  #now(): number {
    return this.activation.core.platform.now()
  }
}

function isBusy({ isReady, commits, cell, inbox, data }: Activation): boolean {
  const hasOpenTurn = cell.turn !== undefined || (cell.extra!.concurrentTurns?.size ?? 0) > 0
  return !isReady || commits.isBusy || hasOpenTurn || inbox.isInFlight || data.openReads > 0
}

function isWatched({ cell: { extra } }: Activation): boolean {
  return extra!.feed?.hasListeners === true || (extra!.owedReplies?.size ?? 0) > 0
}

const isStopped = ({ cell }: Activation): boolean => cell.status === 'stopped' || cell.status === 'moved'
