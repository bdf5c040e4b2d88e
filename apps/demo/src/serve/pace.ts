// Throttles flights to a given rate for a viewer, by forwarding the reader's batches in parts.
//
// Invariants:
// - A backlog is made up for, so the rate holds over time, but only one second of it, so a machine that slept sends no
//   burst.
// - The throttle ends when either channel does.
import type { Receiver, Sender } from '@troupe/actors'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Batch } from '../batch.ts'

/** The interval at which a throttled replay releases the next few flights of a batch. */
const PART_INTERVAL_MS = 100

/** The settings of a throttled replay. */
export interface Pace {
  /** The rate, which may change at any time. */
  perSecond: number
  /** Called with the codes of new airports before their first flight. */
  readonly meet: (codes: readonly string[]) => Promise<void>
  /** Waits until flights may depart, and returns how many of the wanted ones. Without it, all may. */
  readonly admit?: (wanted: number) => Promise<number>
}

/** Forwards `batches` to `parts` at the given rate. `now` is a clock in ms. */
export async function paced(
  batches: Receiver<Batch>,
  parts: Sender<Batch>,
  pace: Pace,
  now: () => number = () => performance.now(),
): Promise<void> {
  let owed = 0
  let last = now()
  for await (const batch of batches) {
    if (batch.newcomers.length > 0) await pace.meet(batch.newcomers)
    for (let at = 0; at < batch.origins.length;) {
      await sleep(PART_INTERVAL_MS)
      const time = now()
      const { perSecond } = pace
      owed = Math.min(owed + ((time - last) * perSecond) / 1_000, perSecond)
      last = time
      if (owed < 1) continue
      const wanted = Math.min(Math.floor(owed), batch.origins.length - at)
      const part = partOf(batch, at, (await pace.admit?.(wanted)) ?? wanted)
      at += part.origins.length
      owed -= part.origins.length
      await parts.send(part)
    }
  }
  parts.close()
}

/** Returns `count` flights of a batch, starting at `at`. The first part lists all new airports of the batch. */
function partOf(batch: Batch, at: number, count: number): Batch {
  const cut = <T extends Uint32Array | Uint8Array | Int32Array>(column: T): T => column.slice(at, at + count) as T
  return {
    newcomers: at === 0 ? batch.newcomers : [],
    origins: cut(batch.origins),
    destinations: cut(batch.destinations),
    hours: cut(batch.hours),
    delays: cut(batch.delays),
    read: batch.read,
  }
}
