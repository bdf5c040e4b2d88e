// The reader: a goroutine that reads a file of flights, once or repeatedly, and sends them on in batches. It also
// computes the plain reduce, which is its result.
//
// Invariants:
// - The file is streamed: each batch is read, validated and reduced, and then waits for room in the channel. So a pipe
//   works, and the file is never in memory.
// - Later passes resend the columns of the first. A file too long to cache is read again.
// - The channel is closed after the last batch, however the reader ends. A bad file causes a refusal that explains why.
import { goroutine, type Sender } from '@troupe/actors'
import { type Batch, BATCH_SIZE, Batcher, type Columns } from './batch.ts'
import { FlightFile } from './input/flight-file.ts'
import type { FormatHints } from './input/flights.ts'
import { type AllFigures, Reference } from './reference.ts'

/** The most batches that are cached for later passes: 8 million flights. */
const MAX_CACHED_BATCHES = 2_000

export const reader = goroutine(
  import.meta,
  'reader',
  async (
    ctx,
    path: string,
    repeat: number,
    batches: Sender<Batch>,
    spelling: FormatHints = {},
  ): Promise<AllFigures> => {
    const reference = new Reference()
    try {
      const passes = batchesOf(new FlightFile(path, spelling), reference, repeat, { signal: ctx.signal })
      for await (const batch of passes) await batches.send(batch, { signal: ctx.signal })
    } finally {
      batches.close()
    }
    return reference.figures(repeat)
  },
)

/** Yields the file's flights `repeat` times, and adds each to `reference` once. Throws the signal's reason on abort. */
export async function* batchesOf(
  file: FlightFile,
  reference: Reference,
  repeat: number,
  { signal, keep = MAX_CACHED_BATCHES }: { signal?: AbortSignal; keep?: number } = {},
): AsyncGenerator<Batch, void, undefined> {
  const batcher = new Batcher()
  let kept: Columns[] | undefined = repeat > 1 ? [] : undefined
  for (let pass = 0; pass < repeat; pass++) {
    const read = (part: number | undefined) => (part === undefined ? undefined : (pass + part) / repeat)
    if (pass > 0 && kept !== undefined) {
      for (const [at, columns] of kept.entries()) {
        yield { ...columns, newcomers: [], read: read((at + 1) / kept.length) }
      }
      continue
    }
    for await (const columns of onePass(file, batcher, pass === 0 ? reference : undefined, signal)) {
      yield { ...columns, read: read(file.fraction) }
      if (kept !== undefined && kept.push(columns) > keep) kept = undefined
    }
  }
}

async function* onePass(
  file: FlightFile,
  batcher: Batcher,
  reference: Reference | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<Columns, void, undefined> {
  for await (const flight of file.flights(signal)) {
    reference?.add(flight)
    batcher.add(flight)
    if (batcher.length === BATCH_SIZE) yield batcher.take()
  }
  if (batcher.length > 0) yield batcher.take()
}
