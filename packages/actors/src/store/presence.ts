// Renews this process's row in the store, and tells its threads whether they are alone. README.md, "Other processes",
// has the protocol.
//
// Invariants:
// - The process is alone only after a renewal that has said so in its row, and has then found no other row.
// - The row stops saying so only when each thread has locked its busy keys, or has been silent for PIN_MS.
// - A newcomer uses no key until no other row says so.
// - Time in which this process could not reach the store counts against no other row.
import { StoreUnavailable } from './errors.ts'
import type { StoreClock } from './health.ts'
import {
  type Beat,
  type OtherProcess,
  PIN_MS,
  type ProcessIdentity,
  type ProcessTables,
  type Renewal,
  type Renewed,
} from './process-tables.ts'

const RENEW_INTERVAL_MS = 1_000
/** The interval of a process that waits for the others to notice it, or whose last renewal has failed. */
const RETRY_INTERVAL_MS = 200
/** The row of a lone process is deleted after this long without a renewal. Any other may have pinned keys, and gets PIN_MS. */
const LAPSE_MS = 3_000
const lapseMs = (isAlone: boolean): number => (isAlone ? LAPSE_MS : PIN_MS)
/** The share of that time for which a renewal's view holds. The rest is for the turns that have started by then. */
const LEASE_SHARE = 0.75
const CLOSE_TIMEOUT_MS = 300

export interface PresenceView {
  /** `alone`: keys need no locks. `shared`: they do. `waiting`: another process may still use keys without locks. */
  readonly mode: 'alone' | 'shared' | 'waiting'
  /** Changes whenever another process may have used keys since the last view of the mode `alone`. */
  readonly term: number
  readonly beat: number
  /** Changes when this process's row has been deleted, as another process has taken it for dead. */
  readonly firstBeat?: number | undefined
  /** The beat at which this process has last noticed the end of another, or 0. */
  readonly departedAt: number
  /** How long the view holds, from the time at which the thread has asked for it. */
  readonly leaseMs: number
}

export interface LocalProcess extends ProcessIdentity {
  readonly pid: string
  /** True if the process with this `pid` has certainly ended. */
  hasEnded(pid: string): boolean
}

export interface PresenceDeps {
  readonly process: LocalProcess
  readonly clock: StoreClock
  readonly renew: ProcessTables['renew']
  /** Called after each lease renewal with whether this process is alone on the store. The next renewal waits for it. */
  onMode?(mode: PresenceView['mode']): Promise<void>
  /** Gets the number of other processes after each renewal, unless this process is waiting. */
  onOthers(count: number): void
}

export class Presence {
  readonly #deps: PresenceDeps
  #view: Omit<PresenceView, 'leaseMs'> = { mode: 'waiting', term: 0, beat: 0, departedAt: 0 }
  #leaseEnd = 0
  #nextView = Promise.withResolvers<void>()
  #beat: number
  /** The other rows by id, whose ages are as this process has measured them. Undefined before the first answer. */
  #others: Map<string, OtherProcess> | undefined = undefined
  #answeredAt = 0
  #departedAt = 0
  /** The threads that may use keys without locks, each with the time of its last view. */
  readonly #loneThreads = new Map<number, number>()
  #endPause: (() => void) | undefined = undefined
  #isClosed = false
  readonly #running: Promise<void>

  constructor(deps: PresenceDeps) {
    this.#deps = deps
    // A service that replaces another one continues its row, so it must count above it.
    this.#beat = Math.floor(deps.clock.wall())
    this.#running = this.#run()
  }

  /** The latest renewal that the store has confirmed. */
  get renewal(): Beat | undefined {
    return this.#view.firstBeat === undefined ? undefined : { id: this.#deps.process.id, beat: this.#view.beat }
  }

  /** Resolves with a newer view than that of `beat`. A thread that is not alone asks once it has locked its busy keys. */
  async next(thread: number, beat: number, isAlone: boolean): Promise<PresenceView> {
    const { clock } = this.#deps
    const askedAt = clock.now()
    if (!isAlone && this.#loneThreads.delete(thread)) this.#endPause?.()
    if (this.#view.beat === beat || this.#view.beat === 0) await this.#nextView.promise
    if (this.#view.mode === 'alone') this.#loneThreads.set(thread, clock.now())
    return { ...this.#view, leaseMs: this.#leaseEnd - askedAt }
  }

  /** Deletes the row and the locks of this process. If that fails, they lapse. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#nextView.promise.catch(() => {})
    this.#nextView.reject(new StoreUnavailable('the store is closed'))
    this.#endPause?.()
    const { promise: timedOut, resolve } = Promise.withResolvers<void>()
    await Promise.race([this.#running, timedOut]).finally(this.#deps.clock.setTimer(CLOSE_TIMEOUT_MS, resolve))
  }

  async #run(): Promise<void> {
    const { clock, process: self } = this.#deps
    while (!this.#isClosed) {
      const pauseMs = await this.#renew().catch(() => this.#failed())
      if (this.#isClosed) break
      const { promise, resolve } = Promise.withResolvers<void>()
      await promise.finally(clock.setTimer(pauseMs, (this.#endPause = resolve)))
    }
    await this.#write(false, [{ id: self.id, beat: this.#beat + 1 }]).catch(() => {})
  }

  /** Resolves with the pause before the next renewal. */
  async #renew(): Promise<number> {
    const { clock } = this.#deps
    const sentAt = clock.now()
    const lapsed = this.#lapsed()
    const hasLoneThread = this.#loneThreads.values().some(at => sentAt - at < PIN_MS)
    const isAlone = hasLoneThread || lapsed.length === (this.#others?.size ?? 0)
    const { firstBeat, others } = (await this.#write(isAlone, lapsed)) ?? { firstBeat: undefined, others: [] }
    this.#observe(others, sentAt)
    // A restart after a kill finds the old row, and is alone as soon as that is deleted.
    if (this.#lapsed().length > 0 || (others.length === 0 && !isAlone)) return 0
    const hasNewRow = firstBeat !== this.#view.firstBeat
    const mustWait = (hasNewRow || this.#view.mode === 'waiting') && others.some(other => other.isAlone)
    const mode = others.length === 0 ? 'alone' : mustWait ? 'waiting' : 'shared'
    const term = hasNewRow || mode !== this.#view.mode ? this.#beat : this.#view.term
    this.#view = { mode, term, beat: this.#beat, firstBeat, departedAt: this.#departedAt }
    this.#leaseEnd = sentAt + LEASE_SHARE * lapseMs(isAlone)
    this.#nextView.resolve()
    this.#nextView = Promise.withResolvers()
    await this.#deps.onMode?.(mode)
    if (mustWait) return RETRY_INTERVAL_MS
    this.#deps.onOthers(others.length)
    // A process that is alone on its store has a short lease, so count the time of a slow renewal towards the interval.
    return mode === 'alone' ? Math.max(0, sentAt + RENEW_INTERVAL_MS - clock.now()) : RENEW_INTERVAL_MS
  }

  #write(isAlone: boolean, remove: Renewal['remove']): Promise<Renewed | undefined> {
    const { renew, clock } = this.#deps
    const { id, cluster, pid } = this.#deps.process
    return renew({ id, cluster, pid, beat: ++this.#beat, isAlone, now: Math.floor(clock.wall()), remove })
  }

  /** Only the first answer's ages count. Later, a row may be old because the store was down for everybody. */
  #observe(others: readonly OtherProcess[], sentAt: number): void {
    const earlier = this.#others
    const pauseMs = Math.min(sentAt - this.#answeredAt, RENEW_INTERVAL_MS)
    const ageOf = ({ id, beat, ageMs }: OtherProcess): number => {
      if (earlier === undefined) return Math.max(ageMs, 0)
      const known = earlier.get(id)
      return known?.beat === beat ? known.ageMs + pauseMs : 0
    }
    this.#others = new Map(others.map(other => [other.id, { ...other, ageMs: ageOf(other) }]))
    if (earlier?.keys().some(id => !this.#others!.has(id))) this.#departedAt = this.#beat
    this.#answeredAt = this.#deps.clock.now()
  }

  #failed(): number {
    for (const [id, other] of this.#others ?? []) this.#others!.set(id, { ...other, ageMs: 0 })
    return RETRY_INTERVAL_MS
  }

  #lapsed(): OtherProcess[] {
    return [...(this.#others?.values() ?? [])].filter(
      ({ ageMs, isAlone, pid }) => ageMs >= lapseMs(isAlone) || this.#deps.process.hasEnded(pid),
    )
  }
}
