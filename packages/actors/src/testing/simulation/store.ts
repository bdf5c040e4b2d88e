// The store of a simulation: one database in memory for all its processes, with the faults that a test can inject.
//
// Invariants:
// - The store outlives crashes, and takes time and ids only from the simulation, so a seed replays a run.
// - A call passes two layers of faults: those of its node's connection, and those of the database.
import { InvalidCall, describeValue } from '../../core/errors.ts'
import type { BatchResult, MessageId, StateStore, StoreBatch } from '../../store/contract.ts'
import { StoreUnavailable } from '../../store/errors.ts'
import { FaultyStore } from '../../store/faulty.ts'
import { expulsionOf } from '../../store/fencing.ts'
import { MemoryStore } from '../../store/memory.ts'
import type { SimScheduler } from './scheduler.ts'
import { trackWait } from './waiting.ts'

/**
 * The store in which a simulation keeps its persistent actors. It outlives crashes. `sim.store` and `cluster.store` make
 * the database fail for everybody. `cluster.system(name).store` affects only that node's connection.
 */
export interface SimulatedStore {
  /** While true, every call fails. A commit that is under way may be stored, and its answer is lost. */
  isDown: boolean
  /** While true, writes fail and reads work, as with a full disk or a read-only database. */
  isFull: boolean
  /** How much longer each call takes, in ms of virtual time. */
  delay: number
  /** How many transactions with commits have been stored. One may hold the turns of several actors. */
  readonly commits: number
  /** The next `count` batches take effect, but their connection breaks before the answer. */
  loseAnswers(count?: number): void
  /** The next batch fails for its sender, yet reaches the database `ms` later, even if the sender has crashed. */
  deliverLate(ms: number): void
  /** Takes a backup. The function that it returns restores it under the running system, which loses later commits. */
  backup(): () => void
  /**
   * Crashes the process that sends the `nth` transaction with commits from now on: `'before'` it is stored, or `'after'`
   * it is stored and before the answer. Resolves at the crash, with the node's name, which is empty in `simulate`.
   */
  crashAt(nth: number, when: 'before' | 'after'): Promise<string>
}

/** A simulated process that writes to the store. */
export interface StoreUser {
  readonly name: string
  readonly hasCrashed: boolean
  crash(): void
}

interface PlannedCrash {
  /** The number of transactions until the crash, including the one at which it happens. */
  remaining: number
  readonly when: 'before' | 'after'
  /** The only process whose transactions count, if the crash was planned on a node's connection. */
  readonly of: StoreUser | undefined
  readonly done: (name: string) => void
}

/** The database: a store in memory that counts transactions, and crashes their senders as planned. */
export class SimDatabase extends MemoryStore {
  commits = 0
  /** False if processes that form no cluster use it. They then poll it all the time, so virtual days are costly. */
  isExclusive = true
  /** The faults that affect all processes. */
  readonly faults: SimStore
  /** Called once, at the next change that may concern a sweep: of messages, of faults or of a clock. */
  readonly onChange = new Set<() => void>()
  readonly #scheduler: SimScheduler
  readonly #writers = new Map<string, { readonly user: StoreUser; lastCounted: number }>()
  readonly #crashes = new Set<PlannedCrash>()

  constructor(scheduler: SimScheduler) {
    super()
    this.#scheduler = scheduler
    this.faults = new SimStore(this, this.#faulty(this), undefined)
  }

  /** Returns a new connection for one process, with faults of its own. */
  connect(user: StoreUser): SimStore {
    return new SimStore(this, this.#faulty(this.faults.connection), user)
  }
  newWriter(user: StoreUser): string {
    const id = `writer ${this.#writers.size + 1}`
    this.#writers.set(id, { user, lastCounted: 0 })
    return id
  }
  /** Refuses the node's batches from now on. */
  expel(node: string, now: number): void {
    void super.exchange(expulsionOf(node, now))
  }
  plan(crash: PlannedCrash): void {
    this.#crashes.add(crash)
  }

  changed(): void {
    const listeners = [...this.onChange]
    this.onChange.clear()
    for (const listener of listeners) listener()
  }

  override retry(id: MessageId, now: number): Promise<boolean> {
    this.changed()
    return super.retry(id, now)
  }
  override async exchange(batch: StoreBatch): Promise<BatchResult> {
    this.changed()
    const writer = this.#writers.get(batch.writer)!
    const isNew = batch.operations.some(({ kind }) => kind === 'commit') && batch.number > writer.lastCounted
    if (!isNew) return await super.exchange(batch)
    writer.lastCounted = batch.number
    const due = this.#crashesDue(writer.user)
    const result = due.some(({ when }) => when === 'before') ? undefined : await super.exchange(batch)
    if (result?.kind === 'applied' && result.answers.some(({ kind }) => kind === 'committed')) this.commits++
    if (due.length > 0) writer.user.crash()
    for (const { done } of due) done(writer.user.name)
    if (result === undefined) throw new StoreUnavailable('the process has crashed')
    return result
  }

  /** Counts a transaction of `user`, and takes the planned crashes that it triggers. */
  #crashesDue(user: StoreUser): PlannedCrash[] {
    if (user.hasCrashed) return []
    const due = [...this.#crashes].filter(crash => (crash.of ?? user) === user && --crash.remaining === 0)
    for (const crash of due) this.#crashes.delete(crash)
    return due
  }

  #faulty(store: StateStore): FaultyStore {
    return new FaultyStore(store, (ms, run) => void this.#scheduler.after(ms, undefined).then(run))
  }
}

/** One layer of faults, as a test sees it. */
export class SimStore implements SimulatedStore {
  readonly connection: FaultyStore
  readonly #database: SimDatabase
  readonly #user: StoreUser | undefined

  constructor(database: SimDatabase, connection: FaultyStore, user: StoreUser | undefined) {
    this.#database = database
    this.connection = connection
    this.#user = user
  }

  get isDown(): boolean {
    return this.connection.isDown
  }
  set isDown(value: boolean) {
    this.connection.isDown = value
    this.#database.changed()
  }
  get isFull(): boolean {
    return this.connection.isFull
  }
  set isFull(value: boolean) {
    this.connection.isFull = value
    this.#database.changed()
  }
  get delay(): number {
    return this.connection.delayMs
  }
  set delay(ms: number) {
    this.connection.delayMs = checkMs('delay', ms)
  }
  get commits(): number {
    return this.#database.commits
  }

  loseAnswers(count = 1): void {
    this.connection.loseAnswers(checkCount('loseAnswers', count))
  }
  deliverLate(ms: number): void {
    this.connection.deliverLate(checkMs('deliverLate', ms))
  }
  backup(): () => void {
    const restore = this.#database.backup()
    return () => {
      restore()
      this.#database.changed()
    }
  }
  crashAt(nth: number, when: 'before' | 'after'): Promise<string> {
    const remaining = checkCount('crashAt', nth)
    if (when !== 'before' && when !== 'after')
      throw new InvalidCall(`store.crashAt: the second argument is 'before' or 'after', not ${describeValue(when)}`)
    const crashed = new Promise<string>(done => this.#database.plan({ remaining, when, of: this.#user, done }))
    return trackWait(`a crash at commit ${nth}`, crashed)
  }
}

function checkMs(name: string, ms: number): number {
  if (typeof ms === 'number' && ms >= 0 && ms < Infinity) return ms
  throw new InvalidCall(`store.${name} takes a number of ms, 0 or more, not ${describeValue(ms)}`)
}

function checkCount(name: string, count: number): number {
  if (Number.isSafeInteger(count) && count >= 1) return count
  throw new InvalidCall(`store.${name} takes a whole number, 1 or more, not ${describeValue(count)}`)
}
