// Tells the actor of a key whether it may replace one that was lost. A host starts such an actor like a new one, since
// the record of its keys is lost with them.
//
// Invariant: the answer errs towards a loss: any lost node or thread counts, whichever keys it had.
import { receiver, type Sends } from '../host.ts'

/**
 * Returns the ms since an earlier actor of the caller's key may have been lost with its node or thread, as far as this
 * thread knows. Returns Infinity if the caller has no key, or is persistent or replicated.
 */
export function sinceStateLoss(ctx: Sends): number {
  const { core, cell } = receiver(ctx)
  const extra = cell?.extra
  if (extra?.as === undefined || extra.recorded !== undefined || extra.transactions !== undefined) return Infinity
  return core.platform.now() - core.takeover.lastLossAt
}
