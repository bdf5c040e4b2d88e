// Sends the ended transactions of one key to the store, and runs their effects once they are stored.
//
//   transaction ─▶ pending ─▶ in flight ─▶ stored: effects run, in order
//
// Invariants:
// - One commit is in flight at a time. It holds all transactions that have ended since the last one was sent.
// - If a commit fails, all later transactions fail with it, as they have built on it.
// - Each effect runs exactly once.
import type { ActorId } from '../core/errors.ts'
import type { StoreClient } from '../store/client.ts'
import type { ActorKey, Commit, Committed, Fenced } from '../store/contract.ts'
import type { Failed } from '../store/group-commit.ts'
import { Changes, type Effect } from './changes.ts'
import { NotStored, ranOf } from './errors.ts'
import type { Ownership } from './ownership.ts'

/** How many turns of a key may wait for the store. */
const MAX_TURNS_AHEAD = 1_000
/** No turn starts while the pending changes are larger, so that a commit stays below the store's limit. */
const MAX_PENDING_CHARS = 4 * 2 ** 20

export interface CommitOwner extends ActorKey {
  readonly id: ActorId
  readonly ownership: Pick<Ownership, 'epoch'>
  /** Calls `submit`, at once unless the store is behind. */
  whenStoreHasRoom(submit: () => void): void
  /** Called for each stored commit, before its effects run. */
  onStored(changes: Changes): void
  /** Called after the effects of a stored commit, as more turns may start now. */
  proceed(): void
  /** Called before `onLost` if the fault lies with the changes, so that they would fail again. */
  onRejected(changes: Changes, why: string): void
  /** Called if the store has refused a commit, before the effects fail. */
  onLost(why: string): void
}

export class CommitQueue {
  /** How many of the next commits hold a single turn, so that a rejection shows which turn has caused it. */
  singleTurnCommits = 0
  readonly #owner: CommitOwner
  readonly #store: Pick<StoreClient, 'submit' | 'latestBatches'>
  #pending: Changes | undefined = undefined
  #inFlight: Changes | undefined = undefined
  /** Who has sent the latest commit. The loss of one from this queue would not show in the epoch. */
  #lastSender: 'queue' | 'coordinator' | undefined = undefined
  /** Why the queue takes no more changes. */
  #failure: string | undefined = undefined

  constructor(owner: CommitOwner, store: Pick<StoreClient, 'submit' | 'latestBatches'>) {
    this.#owner = owner
    this.#store = store
  }

  /** True if the store has all changes so far. It stays false after a failure. */
  get isStored(): boolean {
    return !this.isBusy && this.#failure === undefined
  }
  get isBusy(): boolean {
    return this.#pending !== undefined || this.#inFlight !== undefined
  }
  /** True if the store has all changes that a handler can see. */
  get areTurnsStored(): boolean {
    return (
      this.#failure === undefined && this.#pending?.isBookkeeping !== false && this.#inFlight?.isBookkeeping !== false
    )
  }
  get isFull(): boolean {
    if (this.singleTurnCommits > 0) return this.isBusy
    const pending = this.#pending
    const turns = (pending?.turns ?? 0) + (this.#inFlight?.turns ?? 0)
    return turns >= MAX_TURNS_AHEAD || (pending !== undefined && pending.chars >= MAX_PENDING_CHARS)
  }
  /** The changes that have not been sent yet. */
  get pending(): Changes | undefined {
    return this.#pending
  }
  /** The changes that a read which is sent now may not see. It follows a commit in flight only in the same lane. */
  get unordered(): Changes[] {
    const handedOver = this.#lastSender === 'coordinator' ? this.#inFlight : undefined
    return [handedOver, this.#pending].filter(changes => changes !== undefined)
  }

  add(changes: Changes): void {
    if (this.#failure !== undefined) return this.#drop(changes, this.#failure, 'no')
    const last = this.#pending ?? this.#inFlight
    if (changes.isEmpty) {
      if (last === undefined) for (const effect of changes.effects) effect()
      else last.absorb(changes)
    } else if (this.#pending !== undefined) this.#pending.absorb(changes)
    else {
      this.#pending = changes
      if (this.#inFlight === undefined) this.#submit()
    }
  }
  /** Runs the effect once all changes so far are stored. `turns` counts towards MAX_TURNS_AHEAD. */
  after(effect: Effect, turns = 0): void {
    if (this.#failure !== undefined) return effect(new NotStored(this.#owner.id, this.#failure))
    const last = this.#pending ?? this.#inFlight
    if (last === undefined) return effect()
    last.effects.push(effect)
    last.turns += turns
  }

  /** Gathers all changes from here on into one commit, until `resume`. The queue must not be busy. */
  pause(): void {
    if (this.isBusy) throw new Error('a busy commit queue cannot pause')
    this.#pending = new Changes()
  }
  resume(): void {
    const changes = this.#pending
    this.#pending = undefined
    if (changes !== undefined) this.add(changes)
  }

  /** A joint commit must not pass one of this queue, and a claim can fence it only for a key that is stored. */
  get canHandOver(): boolean {
    return this.isStored && this.#owner.ownership.epoch !== 0
  }
  /** Sends an empty commit, unless another is under way, so that the key gets an epoch. */
  createKey(): void {
    if (!this.isStored) return
    this.pause()
    this.#submit()
  }
  /** Returns what `end` adds as a part of a joint commit. It counts as in flight until `confirmHandOver` or `fail`. */
  handOver(end: () => void): Commit {
    this.pause()
    try {
      end()
    } catch (error) {
      this.resume()
      throw error
    }
    const follows = this.#lastSender === 'queue' ? this.#store.latestBatches(this.#owner) : []
    this.#lastSender = 'coordinator'
    return { ...this.#make()!, follows }
  }
  confirmHandOver(epoch: number): void {
    this.#done({ kind: 'committed', epoch })
  }

  /** Gives up all changes that are not stored yet. One that is in flight may still reach the store. */
  fail(why: string, inFlight: 'no' | 'unknown' = 'unknown'): void {
    const [first, second] = [this.#inFlight, this.#pending]
    this.#failure ??= why
    this.#inFlight = this.#pending = undefined
    if (first !== undefined) this.#drop(first, why, inFlight)
    if (second !== undefined) this.#drop(second, why, 'no')
  }
  #drop({ effects }: Changes, why: string, ran: 'no' | 'unknown'): void {
    const error = new NotStored(this.#owner.id, why, ran)
    for (const effect of effects) effect(error)
  }

  #submit(): void {
    this.#lastSender = 'queue'
    this.#owner.whenStoreHasRoom(this.#enqueue)
  }
  readonly #enqueue = (): void => this.#store.submit(this.#owner, this.#make, this.#done)
  readonly #make = (): Commit | undefined => {
    this.#inFlight = this.#pending
    this.#pending = undefined
    return this.#inFlight?.toCommit(this.#owner, this.#owner.ownership.epoch)
  }
  readonly #done = (outcome: Committed | Fenced | Failed): void => {
    const changes = this.#inFlight
    if (changes === undefined) return
    if (outcome.kind !== 'committed') {
      const why = outcome.kind === 'fenced' ? 'the key has another owner' : outcome.reason
      if (outcome.kind === 'failed' && outcome.why === 'rejected') this.#owner.onRejected(changes, why)
      this.#owner.onLost(why)
      return this.fail(why, ranOf(outcome))
    }
    this.#owner.ownership.epoch = outcome.epoch
    if (this.singleTurnCommits > 0) this.singleTurnCommits--
    this.#inFlight = undefined
    if (this.#pending !== undefined) this.#submit()
    this.#owner.onStored(changes)
    for (const effect of changes.effects) effect()
    this.#owner.proceed()
  }
}
