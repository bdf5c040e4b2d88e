// Lets an actor try again when its `started` hook has met overload after a move, a revival or a restart.
//
// Invariants:
// - An actor that has brought a state keeps it. Both of its hooks run again, as after a move that has failed.
// - No attempt counts as a restart, so overload alone never stops an actor.
import { identify } from '../actors/keys.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { isCausedByOverload } from '../turns/overload/shedder.ts'
import * as turns from '../turns/turns.ts'
import { cutContext } from './cuts.ts'

export const START_PAUSE_MS = 1_000

/** Troupe's own actors are left to their supervision, by which their hosts replace them. */
export const hasMetOverload = ({ status, address }: Cell, error: unknown): boolean =>
  status === 'starting' && isCausedByOverload(error) && traitsOf(address.protocol)?.internal !== true

export function reportOverloadedStart(cell: Cell, error: unknown, decision: 'resume' | 'restart'): void {
  const { core, address } = cell
  core.emit('fault', { ...identify(address, cell), method: 'started', error: core.failures.portable(error), decision })
}

/** Ends what a failed `started` has begun, so that it can run again. `then` gets what `stopping` has thrown. */
export function undoStartedHook(cell: Cell, then: (thrown: unknown) => void): void {
  const { stopping } = cell.loaded!.behavior
  turns.hook(
    cell,
    'stopping',
    ctx => stopping?.(ctx, 'moved'),
    thrown => {
      if (cell.status !== 'starting') return
      if (cell.extra?.underWay?.isBegunByStarted === true) cutContext(cell)
      then(thrown)
    },
  )
}
