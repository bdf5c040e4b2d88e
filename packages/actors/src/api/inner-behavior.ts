// Decides whether a behavior may stand inside a wrapper, a pool, `persistent` or a host.
//
// Invariant: the refusal comes when the two are combined, and says what to write instead.
import { type BehaviorValue, body, persistence, source } from '../core/behaviors/definition.ts'
import { isDispatcher } from '../core/behaviors/dispatcher.ts'
import { isHosted } from '../core/context/opening.ts'
import { InvalidCall } from '../core/errors.ts'

/** The kinds of behavior that a layer refuses, each with the reason, which follows the behavior's name. */
interface Refusals {
  readonly hosted?: string
  readonly persistent?: string
  readonly pool?: string
  /** Follows the name of a handler that has this option. */
  readonly cancellable?: string
}

const CANCELLABLE_ADVICE = 'leave out cancellable, or move that work to a plain, pooled or sharded actor'

/** Throws InvalidCall unless `inner` is a behavior that the layer `name` takes. */
export function checkInner(name: string, inner: BehaviorValue, refusals: Refusals = {}): void {
  const refuse = (reason: string | undefined): void => {
    if (reason !== undefined) throw new InvalidCall(`${name}(…): ${inner.name ? `'${inner.name}'` : 'this'} ${reason}`)
  }
  if (isHosted(inner)) refuse(refusals.hosted)
  if (inner?.[source] === undefined || body in inner)
    throw new InvalidCall(`${name}(…): the first argument must be a behavior, made by behavior() or another wrapper`)
  if (persistence in inner) refuse(refusals.persistent)
  if (isDispatcher(inner)) refuse(refusals.pool)
  const handler = Object.keys(inner.options ?? {}).find(name => inner.options![name]?.cancellable === true)
  if (handler !== undefined && refusals.cancellable !== undefined)
    refuse(`has the cancellable handler '${handler}', but ${refusals.cancellable}; ${CANCELLABLE_ADVICE}`)
}
