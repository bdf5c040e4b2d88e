// Lets an actor try again when its `started` hook has met overload, and giving up would cost a state or stop a pool.
//
// Invariants:
// - An actor that has brought a state keeps it. Both of its hooks run again, as after a move that has failed.
// - No attempt counts as a restart, so overload alone never stops an actor that has run.
// - Other new actors fail, as a flood of them would otherwise pile up.
import { identify } from '../actors/keys.ts'
import type { Started } from '../behaviors/definition.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { isCausedByOverload } from '../turns/overload/shedder.ts'
import * as turns from '../turns/turns.ts'
import { cutContext } from './cuts.ts'
import { unwatch } from './death-watch.ts'
import { childrenOf, isStartedGoroutine } from './started-goroutines.ts'

export const START_PAUSE_MS = 1_000

/** Troupe's own actors are left to their supervision, by which their hosts replace them. */
export function mayTryAgain({ status, address, init }: Cell, why: Started, error: unknown): boolean {
  if (status !== 'starting' || !isCausedByOverload(error)) return false
  const traits = traitsOf(address.protocol)
  return why === 'spawned' ? traits?.retriesStart?.(init as never) === true : traits?.internal !== true
}

export function reportOverloadedStart(cell: Cell, error: unknown, decision: 'resume' | 'restart'): void {
  const { core, address } = cell
  core.emit('fault', { ...identify(address, cell), method: 'started', error: core.failures.portable(error), decision })
}

/** Returns a function that ends an actor's later timers, watches and children, except goroutines of `started`. */
export function markStandingWork(cell: Cell): () => void {
  const extra = cell.ensureExtra()
  const [timers, watches] = [new Set(extra.timers?.values()), new Set(extra.watching?.keys())]
  const children = new Set(childrenOf(cell).map(({ id }) => id))
  return () => {
    for (const timer of extra.timers?.values() ?? []) if (!timers.has(timer)) timer.cancel()
    for (const [id, { address }] of extra.watching ?? []) if (!watches.has(id)) unwatch(cell, address)
    for (const child of childrenOf(cell))
      if (!children.has(child.id) && !isStartedGoroutine(cell, child)) cell.core.stop(child, false).catch(() => {})
  }
}

/** How a pause ends: the actor may start again, it has been asked to stop, or its `stopping` hook has thrown. */
interface AfterPause {
  start(): void
  stop(): void
  fail(error: unknown): void
}

/** Waits, and then runs the `stopping` hook that pairs with the failed `started`. */
export function pauseStart(cell: Cell, error: unknown, next: AfterPause): void {
  const extra = cell.ensureExtra()
  const incarnation = extra.endedIncarnations
  const isCurrent = (): boolean => cell.status === 'starting' && extra.endedIncarnations === incarnation
  const afterHook = (thrown: unknown): void => {
    if (!isCurrent()) return
    if (thrown !== undefined) return isCausedByOverload(thrown) ? pauseStart(cell, thrown, next) : next.fail(thrown)
    if (extra.underWay?.isBegunByStarted === true) cutContext(cell)
    next.start()
  }
  cell.core.later(START_PAUSE_MS, () => {
    if (!isCurrent()) return
    if (extra.stop?.isImmediate) return next.stop()
    turns.hook(cell, 'stopping', ctx => cell.loaded!.behavior.stopping?.(ctx, 'moved'), afterHook)
  })
  reportOverloadedStart(cell, error, 'resume')
}
