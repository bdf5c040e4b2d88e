// One node's access to its store, which all its threads share. It opens the store on the first call, watches its health,
// measures commits, and deletes what has expired. It runs on the store's thread, or in a simulation.
//
// Invariants:
// - Each call tries once. Its caller retries, so a failed attempt to open is repeated by the next call.
// - When the store has lost commits, all threads of the node are notified. A writer finds that out, or else a renewal.
// - The service holds nothing that a writer needs, so a new one can replace it at any time.
import { InvalidCall } from '../core/errors.ts'
import type { StoreIdentity } from '../core/platform.ts'
import { ConfirmedBatches } from './confirmed-batches.ts'
import {
  type BatchResult,
  type GroupStatistics,
  type StateStore,
  type StoreBatch,
  type StoreInfo,
  VOID_EPOCH,
} from './contract.ts'
import { reasonOf, storeError, StoreUnavailable, StoreUnusable } from './errors.ts'
import { isQuery, mayTakeLong, runQuery, type StoreQuery } from './forwarding.ts'
import { HealthMonitor, PROBE_KEY, type StoreClock, type StoreHealth } from './health.ts'
import { type LocalProcess, Presence } from './presence.ts'
import type { LockAnswer, LockBatch, Renewal, Renewed } from './process-tables.ts'
import { SingletonLocks } from './singleton-locks.ts'

const EXPIRE_INTERVAL_MS = 60_000
/** How many rows of each kind one call of `expire` deletes. It holds the write lock meanwhile. */
const EXPIRE_LIMIT = 1_000
/** How long a measurement waits for the backlog. After that it has the last known one. */
const BACKLOG_TIMEOUT_MS = 500
/** How often a lease renewal also checks whether the store has lost commits. After a failure it checks at once. */
const LOST_COMMIT_CHECK_INTERVAL_MS = 5_000

/** The names of the calls that `StoreService.call` takes. */
export type ServiceCall =
  | StoreQuery
  | 'exchange'
  | 'expel'
  | 'sweep'
  | 'open'
  | 'use'
  | 'identify'
  | 'health'
  | 'diagnose'
  | 'measure'
  | 'presence'
  | 'beats'
  | 'lock'
  | 'singleton'

export interface OpenedStore {
  readonly info: StoreInfo
  /** True once a thread of this node has found that the other nodes have the same store. */
  readonly isInUse: boolean
}

export interface StoreDiagnosis {
  readonly health: StoreHealth
  /** When a call has last failed, in ms since 1970. */
  readonly failedAt: number | undefined
}

/** The totals of one node since its service started. */
export interface StoreTotals {
  /** The transactions that held commits. */
  transactions: number
  /** The sum of their durations. */
  transactionMs: number
  commits: number
  /** The commits that the store has refused, because their key had another owner. */
  fenced: number
  /** The calls that have failed. */
  failures: number
}

export interface StoreMeasurement {
  readonly totals: Readonly<StoreTotals>
  /** The backlog of each group that this node sweeps. While the store is down, it is the last known one. */
  readonly groups: readonly GroupStatistics[]
  /** The time of the measurement, in ms since 1970. */
  readonly at: number
}

export interface StoreServiceDeps {
  /** The health to begin with: that of a store which is opening, or the last one of the service that this replaces. */
  readonly health: StoreHealth
  readonly clock: StoreClock
  readonly process: LocalProcess
  open(): Promise<StateStore>
  onHealth(health: StoreHealth): void
  onRewound(): void
}

type Applied = Extract<BatchResult, { kind: 'applied' }>

export class StoreService {
  readonly #deps: StoreServiceDeps
  readonly #monitor: HealthMonitor
  readonly #groups = new Set<string>()
  readonly #totals: StoreTotals = { transactions: 0, transactionMs: 0, commits: 0, fenced: 0, failures: 0 }
  readonly #confirmedBatches = new ConfirmedBatches()
  readonly #singletonLocks = new SingletonLocks()
  /** When the next check for lost commits is due, and the total of failures at the last check. */
  #nextLostCommitCheck = { at: -Infinity, failures: 0 }
  #backlog: readonly GroupStatistics[] = []
  #readingBacklog: Promise<void> | undefined
  #store: StateStore | undefined
  #opening: Promise<StateStore> | undefined
  /** Undefined until a thread has a persistent group. */
  #presence: Presence | undefined
  #isInUse = false
  #isClosed = false
  /** When `expire` is next due, on the monotonic clock. Infinity while it runs. */
  #expireAt = -Infinity

  constructor(deps: StoreServiceDeps) {
    this.#deps = deps
    const probe = (): void => void this.call('peek', [PROBE_KEY]).catch(() => {})
    this.#monitor = new HealthMonitor(deps.health, deps.clock, health => deps.onHealth(health), probe)
    // The service that this one replaces has left the store down, and no actor may call it for a while.
    if (deps.health.state === 'down') probe()
  }

  /** Rejects only with the codes `store-unavailable`, `store-unusable` and `invalid-call`. */
  async call(name: ServiceCall, args: readonly unknown[]): Promise<unknown> {
    if (isQuery(name))
      return await this.#watched(undefined, store => runQuery(store, name, args), mayTakeLong(name), [
        name,
        args[0],
        args[1],
      ])
    switch (name) {
      case 'exchange':
        return await this.#exchange(args[0] as StoreBatch)
      case 'expel':
        // Not watched: all nodes send this batch at once, and their collisions say nothing about the store's health.
        return await this.#store?.exchange(args[0] as StoreBatch)
      case 'sweep':
        return await this.#sweep(...(args as Parameters<StateStore['sweep']>))
      case 'open':
        return { info: await this.#info(), isInUse: this.#isInUse } satisfies OpenedStore
      case 'use':
        return void (this.#isInUse = true)
      case 'identify': {
        const { id, location } = await this.#info()
        const renewal = this.#presence?.renewal
        return { id, location, isInUse: this.#isInUse, ...(renewal && { renewal }) } satisfies StoreIdentity
      }
      case 'health':
        return this.#monitor.health
      case 'diagnose':
        return { health: this.#monitor.health, failedAt: this.#monitor.failedAt } satisfies StoreDiagnosis
      case 'measure':
        return await this.#measure()
      case 'presence':
        await this.#info()
        return await (this.#presence ??= this.#startPresence()).next(...(args as Parameters<Presence['next']>))
      case 'beats':
        return await this.#watched(undefined, store => store.processes.beats(this.#deps.process.cluster))
      case 'lock':
        return await this.#lock(args[0] as LockBatch)
      case 'singleton':
        await this.#info()
        this.#presence ??= this.#startPresence()
        return await this.#singletonLocks.lockStatusOf(args[0] as string, this.#deps.clock.now())
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#monitor.close()
    await this.#presence?.close()
    await this.#store?.close()
  }

  #startPresence(): Presence {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    const { clock } = this.#deps
    const { processes } = this.#store!
    return new Presence({
      process: this.#deps.process,
      clock,
      // The last renewal, which deletes the row, follows the close.
      renew: renewal =>
        this.#isClosed ? processes.renew(renewal) : this.#watched('renew', store => this.#renew(store, renewal)),
      onMode: mode =>
        this.#singletonLocks.update(mode, clock.now(), requests => this.#lock({ thread: 0, evicts: false, requests })),
      onOthers: count => this.#monitor.sharedWith(count),
    })
  }

  /**
   * Renews the process's lease. After an outage it checks for lost commits, or a read-only node would serve lost state.
   */
  async #renew(store: StateStore, renewal: Renewal): Promise<Renewed | undefined> {
    const [now, { failures }] = [this.#deps.clock.now(), this.#totals]
    if (now < this.#nextLostCommitCheck.at && failures === this.#nextLostCommitCheck.failures)
      return await store.processes.renew(renewal)
    const [renewed, hasLost] = await Promise.all([
      store.processes.renew(renewal),
      this.#confirmedBatches.hasStoreLostBatch(store, renewal.now),
    ])
    this.#nextLostCommitCheck = { at: now + LOST_COMMIT_CHECK_INTERVAL_MS, failures }
    if (hasLost) this.#onCommitsLost()
    return renewed
  }

  #onCommitsLost(): void {
    this.#confirmedBatches.clear()
    this.#monitor.rewound()
    this.#deps.onRewound()
  }

  #lock(batch: Omit<LockBatch, 'process' | 'now'>): Promise<LockAnswer[]> {
    const sender = { process: this.#deps.process.id, now: Math.floor(this.#deps.clock.wall()) }
    return this.#watched(undefined, store => store.processes.lock({ ...batch, ...sender }))
  }

  async #info(): Promise<StoreInfo> {
    return this.#store?.info ?? (await this.#watched(undefined, async store => store.info))
  }

  async #exchange(batch: StoreBatch): Promise<BatchResult> {
    const { clock } = this.#deps
    const startedAt = clock.now()
    this.#isInUse = true
    const result = await this.#watched(batch.writer, store => store.exchange(batch))
    if (result.kind === 'applied') this.#count(batch, result, clock.now() - startedAt)
    if (result.kind === 'applied' && result.recorded) this.#confirmedBatches.add(batch)
    if (result.kind === 'applied' && batch.isAside) this.#reportBlocked(batch, result)
    if (result.kind === 'slow' || (result.kind === 'rejected' && result.isDamage)) {
      this.#totals.failures++
      this.#monitor.delayed(result.reason)
    }
    if (result.kind === 'rewound') this.#onCommitsLost()
    return result
  }

  #reportBlocked({ operations }: StoreBatch, { answers }: Applied): void {
    const blocked = operations.find((_, at) => answers[at]!.kind === 'blocked')
    if (blocked === undefined) return
    this.#monitor.delayed(`a key of '${blocked.group}' waits for a lock that another transaction holds`)
  }

  #count({ operations: [first] }: StoreBatch, { answers }: Applied, ms: number): void {
    const isWithdrawal = first?.kind === 'commit' && first.epoch === VOID_EPOCH
    const totals = this.#totals
    const before = totals.commits + totals.fenced
    for (const { kind } of answers) {
      if (kind === 'committed') totals.commits++
      else if (kind === 'fenced' && !isWithdrawal) totals.fenced++
    }
    if (totals.commits + totals.fenced === before) return
    totals.transactions++
    totals.transactionMs += ms
  }

  async #sweep(groups: readonly string[], now: number, limit: number): ReturnType<StateStore['sweep']> {
    this.#isInUse = true
    for (const group of groups) this.#groups.add(group)
    const page = await this.#watched('sweep', store => store.sweep(groups, now, limit))
    // Each node with persistent actors sweeps regularly, so expiry needs no timer of its own.
    if (this.#deps.clock.now() >= this.#expireAt) void this.#expire()
    return page
  }

  async #expire(): Promise<void> {
    const { clock } = this.#deps
    this.#expireAt = Infinity
    const expireSome = async (store: StateStore): Promise<number> => {
      const now = Math.floor(clock.earliestWall?.() ?? clock.wall())
      return (await store.expire(now, EXPIRE_LIMIT)) + (await store.index.expire(now, EXPIRE_LIMIT))
    }
    const some = (): Promise<number> => this.#watched(undefined, expireSome, true, ['expire'])
    try {
      // The timer lets waiting batches pass between two calls.
      while ((await some()) >= EXPIRE_LIMIT) await new Promise<void>(done => clock.setTimer(0, done))
    } catch {
      // The health has the error, and the next round deletes the rest.
    }
    this.#expireAt = clock.now() + EXPIRE_INTERVAL_MS
  }

  async #measure(): Promise<StoreMeasurement> {
    const { clock } = this.#deps
    if (this.#groups.size > 0) {
      const { promise: timedOut, resolve } = Promise.withResolvers<void>()
      this.#readingBacklog ??= this.#readBacklog().finally(() => (this.#readingBacklog = undefined))
      await Promise.race([this.#readingBacklog, timedOut]).finally(clock.setTimer(BACKLOG_TIMEOUT_MS, resolve))
    }
    return { totals: { ...this.#totals }, groups: this.#backlog, at: clock.wall() }
  }

  async #readBacklog(): Promise<void> {
    const read = this.call('statistics', [[...this.#groups], Math.floor(this.#deps.clock.wall())])
    this.#backlog = (await read.catch(() => this.#backlog)) as GroupStatistics[]
  }

  /** Runs a call on the store, which it opens first if need be, and reports the outcome to the health monitor. */
  async #watched<T>(
    writer: string | undefined,
    run: (store: StateStore) => Promise<T>,
    isLong = false,
    query?: readonly unknown[],
  ): Promise<T> {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    const call = this.#monitor.started(writer, isLong, query)
    try {
      const result = await run(this.#store ?? (await this.#open()))
      this.#monitor.succeeded(call)
      return result
    } catch (thrown) {
      const error = storeError((thrown as { code?: unknown } | null)?.code, reasonOf(thrown))
      if (error instanceof InvalidCall) this.#monitor.ignore(call)
      else {
        this.#totals.failures++
        // A query on an open store may have hit the only damaged page, so its error does not make the store unusable.
        const isLasting = error instanceof StoreUnusable && (query === undefined || this.#store === undefined)
        this.#monitor.failed(call, error.message, isLasting)
      }
      throw error
    }
  }

  #open(): Promise<StateStore> {
    return (this.#opening ??= this.#deps
      .open()
      .then(store => this.#adopt(store))
      .finally(() => (this.#opening = undefined)))
  }

  async #adopt(store: StateStore): Promise<StateStore> {
    const { id, location } = store.info
    if (this.#isClosed || (this.#monitor.health.id ?? id) !== id) {
      await store.close()
      if (this.#isClosed) throw new StoreUnavailable('the store is closed')
      throw new StoreUnusable(`another store has taken the place of the one at ${location}; restart this node`)
    }
    this.#monitor.opened(store.info)
    return (this.#store = store)
  }
}
