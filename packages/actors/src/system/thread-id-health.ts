// Warns in `system.health()` long before a table of thread ids runs out, as only a restart empties it.
import { MAX_REMOTE_THREADS } from '../core/peers/thread-ids.ts'
import type { Platform } from '../core/platform.ts'
import { MAX_INCARNATIONS } from '../runtime/lanes/thread-table.ts'
import type { Health } from './cluster.ts'

const REPORTED_SHARE = 0.5

export function threadIdHealth({ threadIdCount, node }: Platform): Pick<Health, 'threadIdsUsed'> {
  const used = Math.max(threadIdCount / MAX_INCARNATIONS, (node?.places.length ?? 0) / MAX_REMOTE_THREADS)
  return used < REPORTED_SHARE ? {} : { threadIdsUsed: Math.min(1, used) }
}
