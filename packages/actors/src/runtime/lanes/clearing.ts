// Takes out the frames that a dead (ended or lost) thread has not read, so that each is reported once.
//
// Invariants:
// - Each survivor clears its own lane to the dead thread. Exactly one survivor clears the lane of a dead sender.
// - A lane's claim word names the clearing thread and the consumer's incarnation. If the clearing thread dies too, the
//   next one continues at the position that it stored.
// - A cleared lane records the consumer's incarnation. Only then can the slot be reused (`SharedMemory.vacate`).

import { CLAIM } from './lane.ts'
import type { Receive } from './lane.ts'
import { LaneReader } from './reader.ts'
import { CLEARED } from './shared-memory.ts'
import type { SharedMemory } from './shared-memory.ts'

const EVERYTHING = 0x3fff_ffff
/**
 * A shared word records who drains a dead thread's queue. These low bits hold that thread's id + 1; the rest, the dead
 * thread's.
 */
const CLAIMER_BITS = 13
const CLAIMER_MASK = (1 << CLAIMER_BITS) - 1

/**
 * Lets thread `self` drain the queue of frames that `from` sent to the dead thread. Returns the reader that it used, or
 * undefined if the queue is already drained or another thread is draining it.
 */
export function clearLane(
  memory: SharedMemory,
  self: number,
  from: number,
  gone: number,
  report: Receive,
): LaneReader | undefined {
  const { threadTable } = memory
  const { header } = memory.lane(threadTable.slotOf(from), threadTable.slotOf(gone))
  const incarnation = gone + 1
  if (Atomics.load(header, CLEARED) === incarnation) return undefined
  const claim = Atomics.load(header, CLAIM)
  const claimer = (claim & CLAIMER_MASK) - 1
  if (claim >>> CLAIMER_BITS === incarnation && claimer !== self && !threadTable.gone(claimer)) return undefined
  if (Atomics.compareExchange(header, CLAIM, claim, (incarnation << CLAIMER_BITS) | (self + 1)) !== claim)
    return undefined
  const reader = new LaneReader(memory, from, gone)
  while (!reader.read(report, EVERYTHING));
  Atomics.store(header, CLEARED, incarnation)
  threadTable.notifyFirst() // it may now vacate the slot
  return reader
}

/**
 * Passes to `report` the unread frames between a dead thread and all other dead threads. Call it for each dead thread.
 * Any survivor may, and only one gets the frames. Returns the number of fragmented frames that were lost.
 */
export function salvage(memory: SharedMemory, self: number, gone: number, report: Receive): number {
  const { threadTable } = memory
  let broken = 0
  for (let slot = 0; slot < memory.slots; slot++) {
    const other = threadTable.incarnationIn(slot)
    if (threadTable.slotOf(other) !== slot || other === gone || !threadTable.gone(other)) continue
    const pairs =
      threadTable.stateIn(slot) === 'empty'
        ? [[other, gone]]
        : [
            [other, gone],
            [gone, other],
          ]
    for (const [from, to] of pairs as [number, number][]) {
      const reader = clearLane(memory, self, from, to, report)
      reader?.dropParts()
      broken += reader?.broken ?? 0
    }
  }
  return broken
}
