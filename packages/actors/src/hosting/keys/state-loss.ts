// Tells the actor of a key whether it may replace one that was lost. A host starts such an actor like a new one, since
// the record of its keys is lost with them.
//
// Invariant: the answer errs towards a loss: any lost node or thread counts, whichever keys it had.
import type { AnyRef } from '../../api/ref.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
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

/** True if the ref leads to a key whose state is in the store. Such a state holds no open reply, and no plain actor's ref. */
export function isPersistent(ref: AnyRef): boolean {
  return ref instanceof RoutedRef && ref.protocol.isPersistent
}
