// Keys by which actors know a call again, whichever gateway it comes through: replicated ones do (`remembersCalls`).
//
// Invariants: a key belongs to who calls, to one handler, and to the Idempotency-Key. Actors remember keys only while all
// nodes know of them. So a call that was first made while some did not, or before this gateway could have heard of one,
// is answered if it is known, and else not run.
import { createHash } from 'node:crypto'
import { toJson } from '../client/value.ts'
import { type CallKey, RoutedRef } from '../core/actors/keyed-ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { Core } from '../core/thread/core.ts'

/** ms that a request may take to come here, and news of a node to get around. */
const WAY = 5_000

export class Keys {
  readonly #core: Core
  readonly #since: number
  constructor(core: Core) {
    this.#core = core
    this.#since = core.platform.now()
  }

  /**
   * Undefined where nobody but this gateway remembers calls. `again`: what a repeat says of itself: how many ms ago it
   * was made first, or `1` if it does not know. `digest` is a hash of the body.
   */
  of(
    ref: ActorRef,
    call: readonly unknown[],
    again: string | undefined,
    digest: string | undefined,
  ): CallKey | undefined {
    const { sites, platform } = this.#core
    if (!(ref instanceof RoutedRef) || !ref.remembers || sites.keyedFor === 0) return undefined
    const key = createHash('sha256').update(toJson(call)).digest('base64url').slice(0, 24)
    if (again === undefined) return { key, digest, age: undefined }
    const age = Number(again) > 1 ? Number(again) + WAY : Infinity
    return { key, digest, age: age <= Math.min(sites.keyedFor, platform.now() - this.#since) ? age : Infinity }
  }
}
