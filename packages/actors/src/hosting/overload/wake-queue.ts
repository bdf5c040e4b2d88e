// Paces how fast one thread wakes the keys of one group. Each look at the heap grants a credit of keys. Beyond it,
// messages stay parked at their routers (key-gate.ts), which takes a fraction of the memory of an actor.
//
// Invariants:
// - Work that has begun goes first, as it holds memory meanwhile. Other asks and tells take turns.
// - In a full heap, keys that can leave again still wake a few at a time. All other new keys wait: their asks
//   are refused, and their tells stay parked.
// - Keys that stay because they have work do not keep others out, as that work may be waiting for those.
// - An ask that waits is refused only by the rule of all queues. So it outwaits a store that is down.
// - Without a heap to measure, as in a simulation, nothing waits.
import type { Asker } from '../../core/actors/ask.ts'
import { HEAP_MARKS } from '../../core/heap-marks.ts'
import { Congestion } from '../../core/turns/overload/congestion.ts'
import { RingQueue } from '../../core/turns/queues/ring-queue.ts'
import { FEW_KEYS } from './awake-keys.ts'
import type { KeyGate, ParkedMessage } from './key-gate.ts'
import type { KeyMemory, Pressure } from './key-memory.ts'

/** How often a queue looks at its waiters while nothing else prompts it. */
export const POLL_MS = 20

/** How many keys may wake: in all, and for work that has not begun. */
interface Room {
  readonly total: number
  readonly forNew: number
}
type Line = 'begun' | 'asks' | 'tells'
const emptyLines = (): Record<Line, RingQueue<ParkedMessage>> => ({
  begun: new RingQueue(1),
  asks: new RingQueue(1),
  tells: new RingQueue(1),
})

export class WakeQueue {
  readonly memory: KeyMemory
  readonly group: string
  /** True if the group's keys may leave memory early. */
  isEvictable = false
  /** For a persistent group: how many of its keys are in this thread's memory. */
  awake = 0
  pressure: Pressure = 'none'
  /** The keys that have been admitted, and whose state is yet to come. */
  readonly #loading = new Set<object>()
  #lines = emptyLines()
  readonly #congestion: Congestion
  #served = 0
  #credit = 0
  /** The credit at which it is renewed, so that steady traffic never uses it up. */
  #renewsAt = 0
  #fewestAwake = Infinity
  #prefersTells = false
  /** The routers that have been let wake a key. Until it has started, it takes no memory that could be measured. */
  readonly #spawning = new Set<KeyGate>()
  #isScheduled = false
  #cancelPoll: (() => void) | undefined = undefined

  constructor(memory: KeyMemory, group: string) {
    this.memory = memory
    this.group = group
    this.#congestion = new Congestion(memory.core)
    if (memory.core.platform.heapGauge !== undefined) this.#renew()
  }

  /** Returns true if a key may wake at once. */
  admits(gate: KeyGate): boolean {
    if (this.#credit === 0) return this.memory.core.platform.heapGauge === undefined
    this.#spawning.add(gate)
    if (--this.#credit === this.#renewsAt) this.#schedule()
    return true
  }
  revokeCredit(): void {
    this.#credit = 0
  }
  add(message: ParkedMessage, line: Line): void {
    this.#lines[line].push(message)
    this.#credit = 0
    this.#schedule()
  }
  onLoading(key: object): void {
    this.#loading.add(key)
  }
  /** Also for a key that has ended, or that waits for something other than its state. */
  onLoaded(key: object): void {
    this.#loading.delete(key)
    if (this.#cancelPoll !== undefined) this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    void this.memory.core.platform.yieldToEventLoop().then(() => this.#renew())
  }
  #renew(): void {
    const { memory } = this
    this.#isScheduled = false
    this.#cancelPoll?.()
    this.#cancelPoll = undefined
    this.#shed('begun')
    this.#shed('asks')
    for (const gate of this.#spawning) if (gate.tryEndSpawning()) this.#spawning.delete(gate)
    if (this.#spawning.size > 0) return this.#retry(memory.core.scheduler.ready > 0)
    const { pressure, heap, window } = memory.measure(this.awake - this.#loading.size)
    this.pressure = pressure
    if (pressure === 'full' && (!this.isEvictable || memory.core.phase.isStopping)) this.#refuseAll()
    const room = pressure === 'none' ? this.#room(window) : this.#spareRoom(heap)
    const released = this.#release(room)
    if (this.#hasParked) {
      if (pressure === 'full') memory.core.shedder.count('memory', 0)
      return this.#retry(released > 0)
    }
    if (released > 0) this.#lines = emptyLines() // frees the buffers of a flood
    this.#credit = pressure === 'none' ? Math.max(0, room.forNew - released) : 0
    this.#renewsAt = this.#credit >> 1
  }
  get #hasParked(): boolean {
    return (this.#first('begun') ?? this.#first('asks') ?? this.#first('tells')) !== undefined
  }
  #retry(isUrgent: boolean): void {
    if (!this.#hasParked) return
    if (isUrgent) this.#schedule()
    else this.#cancelPoll = this.memory.core.later(POLL_MS, () => this.#schedule())
  }
  /**
   * A key wakes faster than it leaves, so those that are leaving take up the window, too. So do those that wait to write:
   * they look small until then, and would pile up to grow all at once.
   */
  #room(window: number): Room {
    this.#fewestAwake = Infinity
    const { awake, writes } = this.memory
    const taken = this.isEvictable ? awake.leaving + writes.countDelayed() : 0
    const total = Math.max(1, window - taken) - this.#loading.size
    return { total, forNew: total }
  }
  /** While memory is short, a key wakes in place of one that has left. Half of the places are for work that has begun. */
  #spareRoom(heap: number): Room {
    const isStuck = !this.memory.awake.evictIdle() && this.#loading.size === 0
    if (!this.isEvictable) return { total: 0, forNew: 0 }
    this.#fewestAwake = Math.min(this.#fewestAwake, this.awake)
    const spare = this.#fewestAwake + FEW_KEYS - this.awake
    // To wait would free nothing then, so only the heap itself is a limit.
    const upTo = (mark: number): number => (isStuck && heap < mark ? FEW_KEYS / 2 : 0)
    return {
      total: Math.max(spare, upTo(HEAP_MARKS.ceiling)),
      forNew: Math.max(spare - FEW_KEYS / 2, upTo(HEAP_MARKS.warning)),
    }
  }

  /** Lets keys wake, and returns their number. */
  #release({ total, forNew }: Room): number {
    const chosen: ParkedMessage[] = []
    while (chosen.length < total) {
      const message = this.#take('begun') ?? (chosen.length < forNew ? this.#takeNew() : undefined)
      if (message === undefined) break
      chosen.push(message)
    }
    // Each goes to the front of its router's queue, so the oldest must be the last.
    for (const { gate, key } of chosen.toReversed()) {
      gate.release(key)
      this.#spawning.add(gate)
    }
    this.#served = (this.#served + chosen.length) | 0
    return chosen.length
  }
  #takeNew(): ParkedMessage | undefined {
    this.#prefersTells = !this.#prefersTells
    return (this.#prefersTells ? this.#take('tells') : undefined) ?? this.#take('asks') ?? this.#take('tells')
  }
  #take(line: Line): ParkedMessage | undefined {
    return this.#first(line) && this.#lines[line].shift()
  }
  #shed(line: 'begun' | 'asks'): void {
    for (let first = this.#first(line); first !== undefined; first = this.#first(line)) {
      const asker = first.from as Asker
      const now = this.memory.core.platform.now()
      if (this.#isTooMany(asker, now)) first.gate.refuse(first)
      else if (asker.until <= now) first.gate.expire(first)
      else return
    }
  }
  #isTooMany(asker: Asker, now: number): boolean {
    const { begun, asks } = this.#lines
    return this.#congestion.refusesQueued(asker, now, begun.count + asks.count - 1, this.#served)
  }
  #refuseAll(): void {
    const lines: Line[] = this.memory.core.phase.isStopping ? ['begun', 'asks', 'tells'] : ['begun', 'asks']
    for (const line of lines)
      for (let first = this.#first(line); first !== undefined; first = this.#first(line)) first.gate.refuse(first)
  }
  /** Returns the oldest message of a line that is still parked. */
  #first(line: Line): ParkedMessage | undefined {
    const messages = this.#lines[line]
    while (messages.count > 0 && !messages.at(0).isParked) messages.shift()
    return messages.count === 0 ? undefined : messages.at(0)
  }
}
