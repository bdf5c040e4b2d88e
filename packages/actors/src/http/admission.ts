// The one way to a door. Requests, event streams, WebSockets and NATS all pass these steps, in this order:
//
//   checkOrigin (once a connection) ─▶ identify (who calls) ─▶ admit (which door, may they, within the limits)
//
// Invariant: only `admit` makes a Visit, and it takes only a caller that `identify` has returned. So no transport can
// skip a step.
import type { Identity } from '../api/identity.ts'
import { SystemClosed } from '../core/errors.ts'
import type { OpenDoor } from './door.ts'
import { Entrance, type Visit } from './entrance.ts'
import type { GatewayOptions } from './gateway.ts'
import type { Incoming } from './incoming.ts'
import type { Counts } from './limits.ts'

/** A caller that `identify` has not refused. */
class IdentifiedCaller {
  readonly #identity: Identity | undefined
  constructor(identity: Identity | undefined) {
    this.#identity = identity
  }
  /** Undefined for an anonymous caller. */
  get identity(): Identity | undefined {
    return this.#identity
  }
}
export type { IdentifiedCaller }

export class Admission {
  /** While the gateway closes, it admits nobody. */
  isClosing = false
  readonly #entrance: Entrance
  readonly #counts: Counts

  constructor(
    doors: ReadonlyMap<string, OpenDoor>,
    options: GatewayOptions,
    counts: Counts,
    onIdentifyError: (error: unknown) => void,
  ) {
    this.#entrance = new Entrance(doors, options, onIdentifyError)
    this.#counts = counts
  }

  pathOf(incoming: Incoming): [path: string, query: string | undefined] {
    return this.#entrance.pathOf(incoming)
  }
  /** Returns the CORS headers of the response. Throws Denied. */
  checkOrigin(incoming: Incoming): Record<string, string> {
    return this.#entrance.origin(incoming)
  }
  preflight(incoming: Incoming, allowed: Record<string, string>): Record<string, string> {
    return this.#entrance.preflight(incoming, allowed)
  }
  /** Rejects with Denied (Turned, if the program's `identify` returns a Response) or SystemClosed. */
  async identify(incoming: Incoming): Promise<IdentifiedCaller> {
    this.#checkOpen()
    return new IdentifiedCaller(await this.#entrance.identify(incoming))
  }
  /** Finds the door, applies its rules, and counts the call. Throws Denied or SystemClosed. */
  admit(incoming: Incoming, caller: IdentifiedCaller): Visit {
    this.#checkOpen()
    const visit = this.#entrance.visit(incoming, ...this.pathOf(incoming), caller.identity)
    this.#counts.call(visit.counted, visit.key)
    return visit
  }
  #checkOpen(): void {
    if (this.isClosing) throw new SystemClosed('this server is about to end: ask again')
  }
}
