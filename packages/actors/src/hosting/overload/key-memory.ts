// Judges whether a thread's heap has room for more keys, and for the messages that wait for them.
//
// Invariants:
// - Garbage never makes a heap count as full: only a collection that has just been forced can.
// - Forced collections take at most a tenth of the thread's time, and none happens in a heap that is evidently roomy.
import type { HeapGauge } from '../../core/platform.ts'
import type { GroupThread } from '../../core/groups/thread.ts'
import { HEAP_MARKS, PAUSE_FACTOR } from '../../core/heap-marks.ts'
import { AwakeKeys, FEW_KEYS } from './awake-keys.ts'
import { WakeQueue } from './wake-queue.ts'
import { WriteBudget } from './write-budget.ts'

/** Parked messages get this share of the heap, unless they would fill it beyond its ceiling. */
const PARKED_SHARE = 0.3
/** The keys of one group that wake at once may take this share of the heap. */
const WAKING_SHARE = 0.1
/** What a key is assumed to take if nothing is known of its group, and at least. */
const UNKNOWN_KEY_BYTES = 4 * 2 ** 20
const MIN_KEY_BYTES = 32 * 1_024

/** `tight`: there is no room now, but keys are leaving, or a collection may find some. */
export type Pressure = 'none' | 'tight' | 'full'

/** By thread. A thread has an entry once it has woken a key, or opened a persistent group. */
export const keyMemories: WeakMap<object, KeyMemory> = new WeakMap()

export class KeyMemory {
  readonly core: GroupThread
  readonly awake: AwakeKeys = new AwakeKeys()
  readonly writes: WriteBudget = new WriteBudget(this)
  parkedBytes = 0
  readonly #queues = new Map<string, WakeQueue>()
  #pressure: Pressure = 'none'
  #nextCollectionAt = -Infinity
  /** Under pressure: the most that `parkedBytes` may reach. */
  #parkingRoom = Infinity

  private constructor(core: GroupThread) {
    this.core = core
    core.platform.heapGauge?.watch(this)
  }
  static of(core: GroupThread): KeyMemory {
    let memory = keyMemories.get(core)
    if (memory === undefined) keyMemories.set(core, (memory = new KeyMemory(core)))
    return memory
  }

  queueOf(group: string): WakeQueue {
    let queue = this.#queues.get(group)
    if (queue === undefined) this.#queues.set(group, (queue = new WakeQueue(this, group)))
    return queue
  }
  get maxParkedBytes(): number {
    const { bytes } = this.core.platform.heapGauge ?? {}
    if (bytes === undefined) return Infinity
    return Math.max(FEW_KEYS * MIN_KEY_BYTES, Math.min(PARKED_SHARE * bytes, this.#parkingRoom))
  }

  onCollected(heap: number): void {
    this.awake.onCollected(heap)
    if (heap <= HEAP_MARKS.full) return
    if (this.#pressure === 'none') this.#pressure = 'tight'
    for (const queue of this.#queues.values()) queue.revokeCredit()
  }

  /**
   * Returns the pressure, the share of the heap in use, and how many keys of a group may wake at once. Each is assumed to
   * be so large that the group's `awake` keys alone account for all that the heap holds.
   */
  measure(awake: number): { readonly pressure: Pressure; readonly heap: number; readonly window: number } {
    const gauge = this.core.platform.heapGauge!
    const { old, young } = gauge.use()
    if (old <= HEAP_MARKS.full) this.#pressure = 'none'
    // Below the ceiling, what has been added since the latest collection is taken for garbage.
    else if (old > HEAP_MARKS.ceiling && this.#pressure === 'none') this.#pressure = 'tight'
    if (this.#pressure === 'none') this.#parkingRoom = Infinity
    else if (this.core.platform.now() >= this.#nextCollectionAt) this.#collect(gauge)
    const blind = ((HEAP_MARKS.ceiling - old) * gauge.bytes) / UNKNOWN_KEY_BYTES
    const informed = WAKING_SHARE * Math.min(awake / (old + young), gauge.bytes / MIN_KEY_BYTES)
    return { pressure: this.#pressure, heap: old, window: Math.floor(Math.max(FEW_KEYS / 2, blind, informed)) }
  }

  #collect(gauge: HeapGauge): void {
    const { platform } = this.core
    const startedAt = platform.now()
    gauge.collect()
    const ms = platform.now() - startedAt
    const { old, young } = gauge.use()
    if (old + young <= HEAP_MARKS.full) this.#pressure = 'none'
    else this.#pressure = this.awake.size > FEW_KEYS && this.awake.evictIdle() ? 'tight' : 'full'
    this.#nextCollectionAt = startedAt + ms + PAUSE_FACTOR * ms
    this.#parkingRoom = this.parkedBytes + (HEAP_MARKS.ceiling - old - young) * gauge.bytes
  }
}
