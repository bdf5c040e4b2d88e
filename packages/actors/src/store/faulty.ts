// One node's connection to a store, with the faults of a real one: down, full, slow, lost answers and late batches.
//
// Invariants: a fault happens only when it is asked for, and time passes only through the timer that is given, so a seed
// replays a run. Closing the connection leaves the store open for other nodes, and for this node's next start.
import type { StoreBatch, BatchResult, StateStore, StoreInfo } from './contract.ts'
import { StoreUnavailable } from './errors.ts'

export class FaultyStore implements StateStore {
  readonly info: StoreInfo
  /** Every call fails. One that has reached the store takes effect, and its answer is lost. */
  isDown = false
  /** Calls that would write fail, and reads work: a full disk, or a database that only reads. */
  isFull = false
  /** How long a call takes, half on the way there and half on the way back. */
  delayMs = 0

  readonly #store: StateStore
  readonly #setTimer: (ms: number, run: () => void) => unknown
  #answersToLose = 0
  /** For each of the next batches, how late it arrives. */
  readonly #lateMs: number[] = []
  #isClosed = false

  constructor(store: StateStore, setTimer: (ms: number, run: () => void) => unknown) {
    this.info = store.info
    this.#store = store
    this.#setTimer = setTimer
  }

  /** The next `count` batches take effect, and their sender gets an error. */
  loseAnswers(count = 1): void {
    this.#answersToLose += count
  }

  /** The next batch fails for its sender, and still reaches the store `ms` later, even if this is closed by then. */
  deliverLate(ms: number): void {
    this.#lateMs.push(ms)
  }

  exchange(batch: StoreBatch): Promise<BatchResult> {
    const writes = batch.operations.some(({ kind }) => kind === 'commit' || kind === 'claim')
    return this.#call(writes, async () => {
      const lateMs = this.#lateMs.shift()
      if (lateMs !== undefined) {
        // nobody waits for this copy, and the store refuses it if a later batch has come first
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

  readonly sweep: StateStore['sweep'] = (...args) => this.#call(true, () => this.#store.sweep(...args))
  readonly expire: StateStore['expire'] = (...args) => this.#call(true, () => this.#store.expire(...args))
  readonly retry: StateStore['retry'] = (...args) => this.#call(true, () => this.#store.retry(...args))
  readonly discard: StateStore['discard'] = id => this.#call(true, () => this.#store.discard(id))
  readonly rows: StateStore['rows'] = query => this.#call(false, () => this.#store.rows(query))
  readonly keys: StateStore['keys'] = query => this.#call(false, () => this.#store.keys(query))
  readonly peek: StateStore['peek'] = key => this.#call(false, () => this.#store.peek(key))
  readonly counts: StateStore['counts'] = group => this.#call(false, () => this.#store.counts(group))
  readonly statistics: StateStore['statistics'] = (...args) => this.#call(false, () => this.#store.statistics(...args))
  readonly messages: StateStore['messages'] = query => this.#call(false, () => this.#store.messages(query))

  async close(): Promise<void> {
    this.#isClosed = true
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
