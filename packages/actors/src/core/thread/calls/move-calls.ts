// The control calls that move actors: on request, and for an upgrade.
import type { ActorRef } from '../../actors/ref.ts'
import { moveKeys } from '../../moving/evacuation.ts'
import type { BatchHeader } from '../../moving/key-batches.ts'
import { refExpander, type ShortRef } from '../../moving/ref-lists.ts'
import { evacuate, type EvacuationLimits } from '../../upgrade/evacuation.ts'
import type { Moment, ThreadNumber } from '../../values/local-numbers.ts'
import { behaviorSchema, byAll, byNode, cellOf, list, shortRefSchema } from '../call-schemas.ts'
import { emitMovedKeys, type MovedKeys } from '../../moving/carried-keys.ts'

export const moveCalls = {
  move: byAll(['ref', 'thread', 'moment'], (core, [ref, to, until]: [ActorRef, ThreadNumber, Moment]) =>
    core.handoffs.departures.move(ref.address, cellOf(core, ref), to.number, until.at),
  ),
  shift: byAll(['ref', 'thread', 'moment'], (core, [ref, to, until]: [ActorRef, ThreadNumber, Moment]) =>
    core.handoffs.departures.shift(ref.address, cellOf(core, ref), to.number, until.at),
  ),
  /** Moves keys to the thread of their shard, unless a drain or an upgrade is about to move them anyway. */
  moveKeys: byAll(
    [list(shortRefSchema), 'thread', 'moment'],
    (core, [refs, to, until]: [ShortRef[], ThreadNumber, Moment]) => {
      if (core.handoffs.departures.evacuations > 0) return 'evacuating'
      const cells = refs.map(refExpander()).map(ref => cellOf(core, ref))
      return moveKeys(core, cells, to.number, until.at)
    },
  ),
  keyBatch: byAll(['whole', behaviorSchema, 'ref', 'routed'], (core, header: BatchHeader, from) => {
    core.handoffs.batches.headers.set(from, header)
  }),
  movedKeys: byNode((core, report: MovedKeys) => emitMovedKeys(core, report)),
  /** To a thread that is being replaced: moves its actors to the replacement, returns their number, and then ends. */
  evacuate: byNode((core, [limits]: [EvacuationLimits]) => evacuate(core, limits)),
  /** Resolves when the receiving thread has loaded the new behavior versions of all hot code upgrades. */
  upgraded: byNode(core => core.upgrades.ready),
}
