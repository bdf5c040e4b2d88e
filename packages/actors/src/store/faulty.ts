// One node's simulated connection to a store, with injectable faults: down, full, slow, lost answers and late batches.
//
// Invariants:
// - A fault happens only on request, and time passes only through the injected timer, so a seed replays a run.
// - Closing the connection leaves the store open for other nodes, and for this node's next start.
import type { StoreBatch, BatchResult, StateStore, StoreInfo } from './contract.ts'
import { StoreUnavailable } from './errors.ts'
import { isWrite, QueryForwarder, runQuery, type StoreQuery } from './forwarding.ts'

export class FaultyStore extends QueryForwarder implements StateStore {
  readonly info: StoreInfo
  /** While true, every call fails. A call that has already reached the store takes effect, but its answer is lost. */
  isDown = false
  /** While true, writes fail and reads work, as with a full disk or a read-only database. */
  isFull = false
  /** The simulated latency of a call: half before it reaches the store, and half after. */
  delayMs = 0

  readonly #store: StateStore
  readonly #setTimer: (ms: number, run: () => void) => unknown
  #answersToLose = 0
  /** The delays with which the next batches reach the store, as queued by `deliverLate`. */
  readonly #lateMs: number[] = []
  #isClosed = false

  constructor(store: StateStore, setTimer: (ms: number, run: () => void) => unknown) {
    super()
    this.info = store.info
    this.#store = store
    this.#setTimer = setTimer
  }

  /** Makes the next `count` batches take effect but fail for their sender, as if the answers were lost. */
  loseAnswers(count = 1): void {
    this.#answersToLose += count
  }

  /**
   * Makes the next batch fail for its sender, yet reach the store `ms` later, even if this connection is closed by
   * then.
   */
  deliverLate(ms: number): void {
    this.#lateMs.push(ms)
  }

  exchange(batch: StoreBatch): Promise<BatchResult> {
    const writes = batch.operations.some(({ kind }) => kind === 'commit' || kind === 'claim')
    return this.#call(writes, async () => {
      const lateMs = this.#lateMs.shift()
      if (lateMs !== undefined) {
        // no caller awaits this delayed copy, and the store refuses it if a later batch has arrived first
        this.#setTimer(lateMs, () => void this.#store.exchange(batch).catch(() => {}))
        throw new StoreUnavailable('the connection to the store is silent')
      }
      const isLost = this.#answersToLose > 0
      if (isLost) this.#answersToLose--
      const result = await this.#store.exchange(batch)
      if (isLost) throw new StoreUnavailable('the connection to the store broke before it answered')
      return result
    })
  }

  readonly processes: StateStore['processes'] = {
    renew: renewal => this.#call(true, () => this.#store.processes.renew(renewal)),
    beats: cluster => this.#call(false, () => this.#store.processes.beats(cluster)),
    lock: batch => this.#call(true, () => this.#store.processes.lock(batch)),
  }
  readonly sweep: StateStore['sweep'] = (...args) => this.#call(true, () => this.#store.sweep(...args))
  readonly expire: StateStore['expire'] = (...args) => this.#call(true, () => this.#store.expire(...args))

  async close(): Promise<void> {
    this.#isClosed = true
  }

  protected forward<T>(name: StoreQuery, args: readonly unknown[]): Promise<T> {
    return this.#call(isWrite(name, args), () => runQuery(this.#store, name, args))
  }

  async #call<T>(writes: boolean, call: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    if (this.delayMs > 0) await this.#travel()
    if (this.isDown) throw new StoreUnavailable('the store is down')
    if (writes && this.isFull) throw new StoreUnavailable('the store is full')
    const result = await call()
    if (this.delayMs > 0) await this.#travel()
    if (this.isDown) throw new StoreUnavailable('the store is down')
    return result
  }

  #travel(): Promise<void> {
    return new Promise(resolve => this.#setTimer(this.delayMs / 2, resolve))
  }
}
