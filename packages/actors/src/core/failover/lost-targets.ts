// Finds the asks and routers that a loss affects although this thread takes their actors to be elsewhere. An ask that
// is missed here waits until its deadline, and for ever if it has none.
import type { Address } from '../actors/address.ts'
import type { Ask } from '../actors/ask.ts'
import { ASK, FIRST_SENDER, kindIn, wordsOf } from '../frames/frame.ts'
import { failOriginalAsk } from '../messaging/remote-ask.ts'
import { type LiveRoute, routeOf } from '../moving/live-route.ts'
import { failAsks } from '../closing/shutdown.ts'
import type { FailoverThread } from './thread.ts'

/** Long enough for the sweeps to have checked an idle route (moving/routes.ts). */
const RECHECK_DELAY_MS = 3_000

/** Lists the asks that went to `thread` on their way to an actor that has moved on, and may not have arrived. */
export function asksThrough({ asks, routes, platform }: FailoverThread, thread: number): Ask[] {
  const detours = [...routes.all()].filter(({ via, clean, target }) => via === thread && !clean && target !== thread)
  const isOwnAsk = (words: Int32Array): boolean => kindIn(words[1]!) === ASK && words[FIRST_SENDER] === platform.thread
  const unsent = new Set(
    detours.flatMap(({ frames }) => [...frames.values().map(wordsOf).filter(isOwnAsk)]).map(words => words[5]),
  )
  const affected = new Set(detours)
  return [...asks].filter(({ target, number }) => affected.has(routeOf(routes.of(target))!) && !unsent.has(number))
}

/** Fails the asks that this thread has forwarded for other threads, once the node of the route's next hop is down. */
export function failForwardedAsks(core: FailoverThread, route: LiveRoute): void {
  const asks = route.forwardedAsks.splice(0)
  if (core.peers.hasEnded(route.via) || !core.nodes.isDown(route.via)) return
  for (const header of asks) failOriginalAsk(core, header, 0, route.address)
}

/**
 * Asks the origins whether the actors that this thread waits for, or routes keys to, had moved to a thread that was
 * just lost. This thread may not know: an actor moves without telling its askers, and an idle route is deleted.
 */
export function locateTargets(core: FailoverThread): void {
  if (core.phase.isStoppingAll) return
  const open = [...core.asks].filter(({ target }) => target.serial > 0 && target.present === undefined)
  locate(core, [...open.map(({ target }) => target), ...core.groups.inheritedRouters()])
  if (open.length > 0) core.later(RECHECK_DELAY_MS, () => recheck(core, open))
}

/** Finds the actors that moved just before the loss, of which no origin knew at first. */
function recheck(core: FailoverThread, asks: readonly Ask[]): void {
  const { routes, phase } = core
  const open = phase.isStoppingAll ? [] : asks.filter(({ settled }) => !settled)
  const targets = open.map(({ target }) => routes.of(target))
  for (const [at, target] of targets.entries()) {
    if (target.present === undefined && core.unreachable(target) === 'lost')
      failAsks(core, [open[at]!], routes.lostThreadOf(target))
  }
  locate(core, targets)
  // An orphan has no origin to ask, and sweeps check its route only while that is idle.
  const unconfirmed = open.filter((_, at) => routeOf(targets[at]!)?.confirmOrphan() === true)
  if (unconfirmed.length > 0) core.later(RECHECK_DELAY_MS, () => recheck(core, unconfirmed))
}

function locate({ routes }: FailoverThread, actors: readonly Address[]): void {
  for (const address of new Map(actors.map(actor => [actor.id, actor])).values()) routes.locate(address)
}
