// Polls the store for due messages, and wakes their keys. No node leads: the store gives each due key to one sweep, and
// again 5 s later if the message is still there.
//
// Invariants:
// - All that is to happen is in the store. Wake-ups after commits, and local timers, only make it happen sooner.
// - The store sets the pace: the next sweep follows once half of the keys have read their messages, or after the usual
//   pause. So a key that does not answer holds up no other.
// - A group with too many unanswered wake-ups is left out, which bounds memory and holds up no other group.
// - A node that may have been declared down takes no keys, as it could not wake them.
import type { KeyedRefs } from '../../core/actors/keyed-ref.ts'
import { WAKE } from '../../core/behaviors/built-in.ts'
import type { StoreClient } from '../../store/client.ts'
import type { ActorKey, Page } from '../../store/contract.ts'
import type { StoringThread } from '../thread.ts'
import { retryLogOf } from '../../core/turns/overload/retry-log.ts'
import { ActorStopped } from '../../core/errors.ts'

/** The pause between two sweeps, on a thread that has spawned a persistent group. */
const SWEEP_INTERVAL_MS = 250
/** The pause on a thread that only hosts keys. Its sweeps matter when no node that has spawned the group is up. */
const STANDBY_INTERVAL_MS = 2_000
/** The maximum number of messages of one group that a sweep takes. */
const MAX_SWEPT_MESSAGES = 256
/** A sweep of fewer keys is not awaited: they are no load, and half of them may be one key that does not answer. */
const MIN_AWAITED_KEYS = 16
const MAX_OPEN_WAKES = 4 * MAX_SWEPT_MESSAGES
const WAKE_DEADLINE_MS = 20_000

export class Sweeper {
  /** Starts other regular work with the store, which thus needs no timer of its own. */
  afterSweep: () => void = () => {}
  /** True beside other processes. Pauses then vary, or one process could always come first, even for work that it cannot do. */
  isShared: () => boolean = () => false
  readonly #core: StoringThread
  readonly #store: StoreClient
  readonly #groups: ReadonlyMap<string, KeyedRefs>
  /** The number of unanswered wake-ups, by group. */
  readonly #openWakes = new Map<string, number>()
  #intervalMs = Infinity
  #cancelPause: (() => void) | undefined = undefined

  constructor(core: StoringThread, store: StoreClient, groups: ReadonlyMap<string, KeyedRefs>) {
    this.#core = core
    this.#store = store
    this.#groups = groups
  }

  /** Starts to sweep, if it has not yet. `isOpener` is true if this thread has spawned one of the groups. */
  start(isOpener: boolean): void {
    const isFirst = this.#intervalMs === Infinity
    const intervalMs = isOpener ? SWEEP_INTERVAL_MS : STANDBY_INTERVAL_MS
    if (intervalMs >= this.#intervalMs) return
    this.#intervalMs = intervalMs
    if (!isFirst && this.#cancelPause === undefined) return
    this.#pause(intervalMs)
  }

  #pause(ms: number): void {
    this.#cancelPause?.()
    if (this.#core.phase.isStoppingAll) return
    const factor = this.isShared() ? 0.5 + this.#core.platform.random() : 1
    this.#cancelPause = this.#store.scheduleSweep(ms * factor, () => {
      this.#cancelPause = undefined
      void this.#sweep()
    })
  }

  async #sweep(): Promise<void> {
    const now = Math.floor(this.#core.platform.wall())
    const due = await this.#takeDue(now)
    if (due === undefined || this.#core.phase.isStopping) return this.#pause(this.#intervalMs)
    this.afterSweep()
    const { items, more } = due
    let awaited = items.length < MIN_AWAITED_KEYS ? 0 : Math.ceil(items.length / 2)
    this.#pause(more && awaited === 0 ? 0 : this.#intervalMs)
    const onAnswer = (): void => {
      if (--awaited === 0 && more && this.#cancelPause !== undefined) this.#pause(0)
    }
    for (const key of items) void this.#wake(key, now).then(onAnswer)
  }

  async #takeDue(now: number): Promise<Page<ActorKey> | undefined> {
    const { platform, phase } = this.#core
    if (!phase.startsBackgroundWork || platform.leased?.() === false) return undefined
    if (platform.skipsStoredWork) return { items: [], more: false }
    const groups = [...this.#groups.keys()].filter(group => (this.#openWakes.get(group) ?? 0) < MAX_OPEN_WAKES)
    if (groups.length === 0) return undefined
    try {
      return await this.#store.sweep(groups, now, MAX_SWEPT_MESSAGES)
    } catch {
      return undefined // The store reports its outages itself.
    }
  }

  async #wake({ group, key }: ActorKey, now: number): Promise<void> {
    const open = this.#openWakes
    const [retries, task] = [retryLogOf(this.#core), `wake a key of '${group}' for its stored messages`]
    // A singleton (key '') may be waiting for another process to end, so its wake takes the group's whole wake limit.
    const weight = key === '' && this.isShared() ? MAX_OPEN_WAKES : 1
    open.set(group, (open.get(group) ?? 0) + weight)
    try {
      await this.#groups.get(group)!.at(key).with({ deadline: WAKE_DEADLINE_MS }).askUnknown(WAKE, [now])
      retries.succeeded(task, key)
    } catch (error) {
      // A later sweep returns the key again. One that fails to start reports its fault itself.
      if (!(error instanceof ActorStopped)) retries.failed(task, error, key)
    }
    open.set(group, open.get(group)! - weight)
  }
}
