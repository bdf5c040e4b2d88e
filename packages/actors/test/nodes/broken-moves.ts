// Rules of moves between nodes, broken on purpose: the exploration and the random programs must both find out.
import { Arrivals } from '../../src/core/moving/arrivals.ts'
import { Departure } from '../../src/core/moving/departure.ts'
import * as say from '../../src/core/frames/move-frame.ts'
import type { HandoffFrame } from '../../src/core/moving/moves.ts'
import { Route } from '../../src/core/moving/route.ts'
import { Routes } from '../../src/core/moving/routes.ts'
import type { LiveRoute } from '../../src/core/moving/live-route.ts'
import type { Core } from '../../src/core/thread/core.ts'
import { breaks } from '../fixtures/breaking.ts'

/** A copy lives as soon as its commit has come. */
export function liveAtCommit(): void {
  breaks(Arrivals.prototype, 'committed', old => {
    return function (this: Arrivals, message: HandoffFrame) {
      old.call(this, message)
      this.confirmed(message.address, message.from, message.ticket)
    }
  })
}
/** A commit is taken back while its target cannot be reached. */
export function takenBackInDoubt(): void {
  breaks(Routes.prototype, 'doubted', () => {
    return ({ address }: LiveRoute) => {
      const { departures } = (address.core as Core).handoffs
      for (let ticket = 1; ticket < 100; ticket++) departures.returned(address, say.COMMIT, ticket)
    }
  })
}
/** A commit is confirmed before it is known to have come. */
export function confirmedTooEarly(): void {
  breaks(Departure.prototype, 'commit', old => {
    return function (this: Departure, route: LiveRoute) {
      old.call(this, route)
      const { address } = this.cell
      const core = address.core as Core
      core.outbound.handoff(this.request.to, address, say.CONFIRMED, this.ticket, 0, core.platform.thread)
    }
  })
}
/** Frames follow a commit that is not confirmed. */
export function sentBeforeConfirmation(): void {
  breaks(Route.prototype, 'send', old => {
    return function (this: Route) {
      if (this.phase !== 'given' || this.doubted) return old.call(this)
      this.phase = 'away'
      const to: unknown = old.call(this)
      this.phase = 'given'
      return to
    }
  })
}
