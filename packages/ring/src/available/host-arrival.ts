// In an upgrade the actors of keys change their thread before their host does, and wait for it there.
import { after, type Context, select, settled } from '@troupe/actors'
import { clock, type LastingScope, perThread } from '@troupe/actors/internal'

/** A host that has not come by then has stayed behind, or was lost. */
const ARRIVAL_TIMEOUT_MS = 20_000

/** One promise for all who wait on a thread, as they may be too many to poll. */
const arrivals = perThread(() => ({ next: Promise.withResolvers<void>() }))

export function announceArrival(host: LastingScope): void {
  const here = arrivals(host)
  here.next.resolve()
  here.next = Promise.withResolvers()
}

/** Resolves once `hasArrived` returns true, or the time is up. */
export async function awaitArrival(ctx: Context, hasArrived: () => boolean): Promise<void> {
  const until = clock(ctx) + ARRIVAL_TIMEOUT_MS
  while (!hasArrived() && clock(ctx) < until)
    await select(
      { arrived: settled(arrivals(ctx).next.promise), late: after(Math.max(1, until - clock(ctx))) },
      { signal: ctx.signal },
    )
}
