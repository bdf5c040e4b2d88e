// Lets so many flights a second depart, where somebody watches: batches from the reader go on in parts, each as soon as
// it is due.
//
// Invariant: what is late is made up for, so the rate holds over time; but no more than a second of it, so that a
// machine which has slept does not send all at once. It ends with either channel.
import type { Receiver, Sender } from '@troupe/actors'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Batch } from '../batch.ts'

/** ms between two parts. */
const EVERY = 50

/** How flights are replayed that somebody watches. */
export interface Pace {
  readonly perSecond: number
  /** Hears of airports before their first flight. */
  readonly meet: (codes: readonly string[]) => Promise<void>
}

/** `now` counts ms. */
export async function paced(
  batches: Receiver<Batch>,
  parts: Sender<Batch>,
  { perSecond, meet }: Pace,
  now: () => number = () => performance.now(),
): Promise<void> {
  let owed = 0
  let last = now()
  for await (const batch of batches) {
    if (batch.newcomers.length > 0) await meet(batch.newcomers)
    for (let at = 0; at < batch.origins.length;) {
      await sleep(EVERY)
      const time = now()
      owed = Math.min(owed + ((time - last) * perSecond) / 1_000, perSecond)
      last = time
      if (owed < 1) continue
      const part = partOf(batch, at, Math.floor(owed))
      at += part.origins.length
      owed -= part.origins.length
      await parts.send(part)
    }
  }
  parts.close()
}

/** So many of its flights, from there on. The first part mentions all airports of the batch. */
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
