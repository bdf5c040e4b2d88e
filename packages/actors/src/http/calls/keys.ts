// Builds the keys by which replicated and persistent actors deduplicate a call, whichever gateway it passes.
//
// Invariants:
// - A key is derived from the caller, the handler and the Idempotency-Key.
// - A retry of a call that is older than this gateway is answered if the actor remembers it. Otherwise it does not run,
//   unless the actor is persistent, and so would still remember it.
import { createHash } from 'node:crypto'
import type { CallKey } from '../../core/actors/call.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { KEY_TTL_MS } from './idempotency.ts'
import type { GatewayThread } from '../thread.ts'
import { keyOf } from '../values.ts'

/** The longest assumed transit time of a request. It is added to the age that a retry reports for its call. */
const MAX_TRANSIT_MS = 5_000

export class CallKeys {
  readonly #core: GatewayThread
  readonly #createdAt: number
  constructor(core: GatewayThread) {
    this.#core = core
    this.#createdAt = core.platform.now()
  }

  /**
   * Builds the deduplication key of a call, or undefined if the actor does not deduplicate. `reportedAge` is the header
   * of a retry: the ms since the first attempt, or `1` if unknown. `digest` is a hash of the body.
   */
  of(
    ref: ActorRef,
    call: readonly unknown[],
    reportedAge: string | undefined,
    digest: string | undefined,
  ): CallKey | undefined {
    const { platform } = this.#core
    if (!(ref instanceof RoutedRef) || !ref.remembers) return undefined
    const key = createHash('sha256').update(keyOf(call)).digest('base64url').slice(0, 24)
    const age = Number(reportedAge) > 1 ? Number(reportedAge) + MAX_TRANSIT_MS : Infinity
    if (ref.protocol.isPersistent)
      return { key, digest, age: reportedAge === undefined ? undefined : age, keepMs: KEY_TTL_MS }
    if (reportedAge === undefined) return { key, digest, age: undefined }
    return { key, digest, age: age <= platform.now() - this.#createdAt ? age : Infinity }
  }
}
