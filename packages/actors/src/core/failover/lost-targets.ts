// Finds the asks and routers that a loss affects although this thread takes their actors to be elsewhere. An ask that
// is missed here waits until its deadline, and for ever if it has none.
import type { Ask } from '../actors/ask.ts'
import { ASK, FIRST_SENDER, kindIn, wordsOf } from '../frames/frame.ts'
import { routeOf } from '../moving/live-route.ts'
import type { FailoverThread } from './thread.ts'

/** Lists the asks that went to `thread` on their way to an actor that has moved on, and may not have arrived. */
export function asksThrough({ asks, routes, platform }: FailoverThread, thread: number): Ask[] {
  const detours = [...routes.all()].filter(({ via, clean, target }) => via === thread && !clean && target !== thread)
  const isOwnAsk = (words: Int32Array): boolean => kindIn(words[1]!) === ASK && words[FIRST_SENDER] === platform.thread
  const unsent = new Set(detours.flatMap(({ held }) => held.map(wordsOf).filter(isOwnAsk)).map(words => words[5]))
  const affected = new Set(detours)
  return [...asks].filter(({ target, number }) => affected.has(routeOf(routes.of(target))!) && !unsent.has(number))
}

/**
 * Asks the origins whether the actors that this thread waits for, or routes keys to, had moved to a thread that was just
 * lost. This thread may not know: an actor moves without telling its askers, and an idle route is deleted.
 */
export function locateTargets({ asks, groups, routes, closing }: FailoverThread): void {
  if (closing) return
  const awaited = [...asks].map(({ target }) => target).filter(({ serial }) => serial > 0)
  const targets = new Map([...awaited, ...groups.inheritedRouters()].map(address => [address.id, address]))
  for (const address of targets.values()) routes.locate(address)
}
