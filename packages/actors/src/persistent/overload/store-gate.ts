// Holds work back while the store has all that it can take (store-limit.ts), and lets the most urgent go first.
//
//   mailbox ─▶ gate ─▶ claim ─▶ turn ─▶ gate ─▶ commit
//
// An ask waits before its turn, where it can expire or be refused at no cost. An operation of work that has begun, such
// as a commit, waits too, but always gets to the store.
//
// Invariants:
// - The earliest deadline goes first. Work without a deadline, or else the oldest, gets a share, so that nothing starves.
// - Once asks keep expiring, younger ones overtake transactions with little time left. The lead of the common rule limits that.
// - An ask is refused only by the rule of all queues, and never for the time of an outage.
import type { Asker } from '../../core/actors/ask.ts'
import { type ActorId, OVERLOAD, TroupeError } from '../../core/errors.ts'
import { Congestion, hasWaitedLong, type Waiter } from '../../core/turns/overload/congestion.ts'
import { RingQueue } from '../../core/turns/queues/ring-queue.ts'
import { POLL_MS } from '../../hosting/overload/wake-queue.ts'
import type { StoreClient } from '../../store/client.ts'
import type { Commit, Committed, Fenced } from '../../store/contract.ts'
import type { Failed, QueueObserver, SentBatch } from '../../store/group-commit.ts'
import type { StoringThread } from '../thread.ts'
import { DeadlineQueue, type Place } from './deadline-queue.ts'
import { QUEUE_MS, StoreLimit } from './store-limit.ts'

/** One pass in so many is not given by deadline. */
const PASSES_PER_SHARE = 4
/** Asks pass at most this much faster than the store seems to work, which leaves room to find that it is faster. */
const PACE = 2
/** Overtakers should take this share of the lead's limit. The rest is for changes of the store's pace. */
const HEAD_START_SHARE = 2 / 3
/** In an episode, the store's delay may take this share of an ask's time, or of the usual delay. Asks have little left then. */
const EPISODE_DELAY_SHARE = 1 / 4
/** The share of the usual delay that bulk work adds while nothing else waits. Other threads cannot pass it at this gate. */
const BULK_DELAY_SHARE = 1 / 2
/** After `noteHurry`: for how long bulk work is kept short, the delay that it may add, and the operations that it always gets. */
const HURRIED_FOR_MS = 3_000
const HURRIED_DELAY_MS = 5
const MIN_HURRIED_ROOM = 32
/** After `noteHurry`, adders of jobs give way for this long: in all for half of the time, and MAX_YIELD_MS in a row. */
const YIELD_MS = 50
const MAX_YIELD_MS = 250
/** Joining transactions may be waiting for a key. So for each operation at the store, at most so many count as load. */
const JOINING_PER_OPERATION = 2
/** An ask with this little time left may expire before the gate looks again, as a poll can be late. */
const LAST_MOMENT_MS = 2 * POLL_MS

/** What waits before its turn: a key with its mailbox, or a transaction. */
export interface Entrant {
  /** How many operations its pass leads to, one after another. */
  readonly trips: number
  /** True for a transaction, also at its first actor. */
  readonly isTransaction: boolean
  /** True for a transaction at the gate of its caller's thread. */
  readonly isAtCaller?: boolean
  /** True for the first actor of a transaction that has waited long at its caller's gate, and so counts there. */
  readonly hasWaited: boolean
  /** Drops its oldest asks while they have ended or are too many. Returns the next one that needs a pass. */
  oldest(isTooMany: (waiter: Waiter) => boolean): Waiter | undefined
  /** Its wait is over. It has no pass if no ask is left that needs one. */
  leave(hasPass: boolean): void
}
/** The function that submits an operation, while it waits. */
export type WaitingOperation = Place<() => void>

export class StoreGate implements QueueObserver {
  /** While false, nothing waits. It is no getter, as each turn reads it. */
  isActive = false
  /** The transactions of this thread that do not hold their actors yet. The store's load does not show them. */
  joining = 0
  readonly #core: StoringThread
  readonly #store: StoreClient
  readonly #limit = new StoreLimit()
  readonly #congestion: Congestion
  readonly #asks = new DeadlineQueue<Entrant>()
  /** The transactions that others may overtake, as they have little time left. */
  readonly #lateAsks = new DeadlineQueue<Entrant>()
  /** The asks that have passed ahead of late ones, until their deadlines. They are the gate's lead. */
  readonly #overtakers = new DeadlineQueue<undefined>()
  /** When the recent asks have passed, without the late ones, which mostly end before their work is done. */
  readonly #passedAt = new RingQueue<number>(1)
  readonly #operations = new DeadlineQueue<() => void>()
  /** The operations for which no caller waits. */
  readonly #background = new DeadlineQueue<() => void>()
  /** The batches at the store, oldest first. */
  readonly #sent = new Set<SentBatch>()
  #failedAt = -Infinity
  #hurriedUntil = -Infinity
  #yieldsUntil = -Infinity
  /** When adders will have worked as long as they have given way. */
  #yieldRepaidAt = -Infinity
  #passes = 0
  /** How many of those have gone to asks. */
  #served = 0
  /** The asks that have passed since the latest release. The store does not have their operations yet. */
  #starting = 0
  /** How many more asks may pass at the store's pace. A handler may await before its commit, so room is not enough. */
  #credit = 0
  #releasedAt = 0
  #isScheduled = false
  #cancelPoll: (() => void) | undefined = undefined

  constructor(core: StoringThread, store: StoreClient) {
    this.#core = core
    this.#store = store
    this.#congestion = new Congestion(core)
    store.queue.observer = this
  }

  /** True if an operation need not even be compared with others. */
  isOpen(): boolean {
    return !this.isActive && this.#store.queue.size < this.#limit.operations
  }
  /** True while work with several commits in a row is under way, so that bulk work should keep its batches short. */
  get isHurried(): boolean {
    return this.#core.platform.now() < this.#hurriedUntil
  }
  /** How many operations bulk work may have at the store. */
  get bulkRoom(): number {
    if (!this.isHurried) return this.#limit.fitting(BULK_DELAY_SHARE * QUEUE_MS)
    return Math.max(MIN_HURRIED_ROOM, Math.min(this.#limit.operations, this.#limit.fitting(HURRIED_DELAY_MS)))
  }
  /** For how much longer those who add jobs in bulk should give way. It is 0 or less if they need not. */
  get yieldMs(): number {
    return this.#yieldsUntil - this.#core.platform.now()
  }
  /** Keeps bulk work short for the next seconds, and makes adders give way now. */
  noteHurry(): void {
    const now = this.#core.platform.now()
    this.#hurriedUntil = now + HURRIED_FOR_MS
    const addedMs = YIELD_MS - Math.max(0, this.#yieldsUntil - now)
    const repaidAt = Math.max(now, this.#yieldRepaidAt) + 2 * addedMs
    if (repaidAt > now + MAX_YIELD_MS + YIELD_MS) return
    this.#yieldsUntil = now + YIELD_MS
    this.#yieldRepaidAt = repaidAt
  }
  /** Makes an ask wait for its `leave`. Call it only while the gate is active. */
  enter(entrant: Entrant, until: number): void {
    this.#asks.add(entrant, until)
    this.#schedule()
  }
  /** Calls `submit` when the store has room for an operation that is needed by `until`. Returns its place if it waits. */
  admit(until: number, submit: () => void): WaitingOperation | undefined {
    const hasRoom = this.#store.queue.size < this.#limit.operations
    if (hasRoom && (!this.isActive || until < (this.#mostUrgent?.until ?? Infinity))) {
      submit()
      return undefined
    }
    if (!this.isActive) this.#releasedAt = this.#core.platform.now()
    this.isActive = true
    if (this.#cancelPoll === undefined) this.#schedule()
    return (until === Infinity ? this.#background : this.#operations).add(submit, until)
  }
  /** Moves an operation ahead if it is needed earlier now. Returns its place if it still waits. */
  hurry(place: WaitingOperation, until: number): WaitingOperation | undefined {
    if (place.isRemoved) return undefined
    if (until >= place.until) return place
    place.queue.remove(place)
    return this.admit(until, place.value)
  }
  /** Sends a commit that belongs to no actor. */
  send(commit: Commit, until: number): Promise<Committed | Fenced | Failed> {
    return new Promise(resolve => this.admit(until, () => resolve(this.#store.send(commit))))
  }
  refuse(asker: Asker, actor: ActorId): void {
    const text = `${actor}: the call is not stored: the store is overloaded; try again later`
    this.#core.shedder.refuse(asker, 'store', () => new TroupeError('not-stored', text, { actor, cause: OVERLOAD }))
  }

  onSent(count: number): SentBatch {
    const load = this.#sent.values().reduce((sum, batch) => sum + batch.count, count)
    const batch = { at: this.#core.platform.now(), count, load, size: this.#store.queue.size }
    this.#sent.add(batch)
    return batch
  }
  onEnded(batch: SentBatch, isApplied: boolean): void {
    const now = this.#core.platform.now()
    const [oldest] = this.#sent
    this.#sent.delete(batch)
    const isMeasured = isApplied && oldest!.at > this.#failedAt
    if (isMeasured) this.#limit.measure(batch, now - batch.at, now - oldest!.at)
    if (this.isActive) this.#schedule()
    else if (isMeasured && batch.size === 1) this.#limit.reset(now - batch.at)
  }
  onFailed(): void {
    this.#failedAt = this.#core.platform.now()
  }

  /** How many entrants wait behind the first. */
  get #size(): number {
    return this.#asks.size + this.#lateAsks.size - 1
  }
  get #firstAsk(): Place<Entrant> | undefined {
    const [ask, late] = [this.#asks.earliest, this.#lateAsks.earliest]
    if (ask === undefined || !this.#overtakes(ask)) return ask ?? late
    return this.#overtakers.size + 1 <= this.#congestion.maxLead(this.#releasedAt, this.#size) ? ask : late
  }
  #overtakes(place: Place<Entrant>): boolean {
    const late = this.#lateAsks.earliest
    return late !== undefined && late.until < place.until && place === this.#asks.earliest && !place.value.hasWaited
  }
  get #mostUrgent(): Place<Entrant> | WaitingOperation | undefined {
    const [ask, operation] = [this.#firstAsk, this.#operations.earliest]
    if (ask === undefined || operation === undefined) return operation ?? ask
    // Work that has begun goes first, unless it is bulk work with an unusually long deadline.
    return operation.until <= Math.max(ask.until, this.#releasedAt + this.#core.limits.askDeadline) ? operation : ask
  }
  get #next(): Place<Entrant> | WaitingOperation | undefined {
    if (this.#passes % PASSES_PER_SHARE === 0) {
      const { oldest, earliest } = this.#asks
      const share = this.#background.oldest ?? this.#operations.oldest ?? (oldest === earliest ? undefined : oldest)
      if (share !== undefined) return share
    }
    return this.#mostUrgent ?? this.#background.oldest
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    void this.#core.platform.yieldToEventLoop().then(() => this.#release())
  }
  #release(): void {
    const limit = this.#limit
    const now = this.#core.platform.now()
    const elapsedMs = now - this.#releasedAt
    this.#releasedAt = now
    this.#cancelPoll?.()
    this.#cancelPoll = undefined
    this.#starting = 0
    const [overtakers, passedAt] = [this.#overtakers, this.#passedAt]
    while (overtakers.size > 0 && overtakers.earliest!.until <= now) overtakers.remove(overtakers.earliest!)
    while (passedAt.count > 0 && passedAt.at(0) < now - this.#core.limits.askDeadline) passedAt.shift()
    if (this.#sent.size === 0) limit.noteIdle(elapsedMs)
    this.#credit = Math.min(limit.operations, this.#credit + (PACE * limit.rate * elapsedMs || 0))
    while (this.#tryPass(now));
    this.#isScheduled = false
    if (this.#starting > 0) this.#schedule()
    else if (this.#next !== undefined) this.#cancelPoll = this.#core.later(POLL_MS, () => this.#schedule())
    else if (this.#store.queue.size === 0) this.isActive = false
  }

  /** Returns false if the next in turn must wait. */
  #tryPass(now: number): boolean {
    for (const asks of [this.#asks, this.#lateAsks])
      while (asks.earliest !== undefined && !this.#keepsPlace(asks.earliest, now));
    const next = this.#next
    if (next === undefined) return false
    const { isStopping } = this.#core.phase
    if (this.#store.queue.size + this.#starting >= this.#limit.operations && !isStopping) return false
    if (typeof next.value === 'function') {
      const { queue, value: submit } = next as WaitingOperation
      const isBulk = queue === this.#background && this.#mostUrgent === undefined
      if (isBulk && this.#store.queue.size > this.bulkRoom && !isStopping) return false
      queue.remove(next as WaitingOperation)
      submit()
    } else {
      const place = next as Place<Entrant>
      if (!this.#keepsPlace(place, now)) return true
      const { trips, isAtCaller, hasWaited } = place.value
      // Work of several trips meets the store's delay at each, so it starts only while that is a fraction of the usual.
      const delayMs = this.#congestion.isOn(now)
        ? (EPISODE_DELAY_SHARE * Math.min(QUEUE_MS, place.until - now)) / trips
        : QUEUE_MS
      const room = this.#limit.fitting(delayMs)
      const { size } = this.#store.queue
      const load =
        size + this.#starting + (isAtCaller === true ? Math.min(this.joining, JOINING_PER_OPERATION * size) : 0)
      const isTooSlow = load * trips > room
      if ((this.#credit <= 0 || isTooSlow) && !isStopping) return false
      if (this.#overtakes(place)) this.#overtakers.add(undefined, place.until)
      else if (!this.#keepsPlace(place, now, true)) return true
      if (place.queue === this.#asks && !hasWaited) this.#passedAt.push(now)
      this.#credit -= trips
      this.#starting++
      this.#served = (this.#served + 1) | 0
      place.queue.remove(place)
      place.value.leave(true)
    }
    this.#passes++
    return true
  }
  /** The time left with which all may pass as overtakers: what as many passes as the lead allows have taken lately. */
  #headStartMs(now: number): number {
    const { count } = this.#passedAt
    const passes = HEAD_START_SHARE * this.#congestion.maxLead(now, this.#size)
    return count === 0 ? 0 : ((now - this.#passedAt.at(0)) * passes) / count
  }
  /**
   * Drops the entrant's asks that have expired or are refused, and moves it to where its next ask belongs. Unless its turn
   * has come, an ask is refused only at the last moment, since the store may yet become quick.
   */
  #keepsPlace(place: Place<Entrant>, now: number, isItsTurn = false): boolean {
    const entrant = place.value
    const waiter = entrant.oldest(one => {
      if (one.startedAt <= this.#failedAt) return false // The outage has taken its time, not this queue.
      if (one.until > now + LAST_MOMENT_MS && !isItsTurn) return false
      // It has overtaken the late asks, so its recent arrival does not show that the episode is over.
      if (entrant.hasWaited && this.#lateAsks.size > 0) return false
      return this.#congestion.refusesQueued(one, now, this.#size, this.#served, this.#overtakers.size)
    })
    const mayBeLate = waiter !== undefined && entrant.isTransaction && hasWaitedLong(waiter, now)
    const isLate = mayBeLate && waiter.until - now < this.#headStartMs(now)
    if (waiter?.until === place.until && (!isLate || place.queue === this.#lateAsks)) return true
    place.queue.remove(place)
    if (waiter === undefined) entrant.leave(false)
    else (isLate ? this.#lateAsks : this.#asks).add(entrant, waiter.until)
    return false
  }
}
