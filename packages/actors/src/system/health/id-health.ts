// Warns in `system.health()` long before the ids of threads or actors run out.
import type { TurnThread } from '../../core/turns/thread.ts'
import { incarnationLimit } from '../../runtime/lanes/thread-table.ts'
import type { Health } from '../cluster/cluster.ts'

const REPORTED_SHARE = 0.5

export function idHealth({ platform: { threadIdCount, node }, directory }: TurnThread): Pick<Health, 'idsUsed'> {
  const used = Math.max(
    directory.serialsUsed,
    threadIdCount / incarnationLimit(node),
    node === undefined ? 0 : node.places.taken / node.places.capacity,
  )
  return used < REPORTED_SHARE ? {} : { idsUsed: Math.min(1, used) }
}
