// The control calls that concern the store of persistent actors.
import type { SlotRequest } from '../../failover/suspects.ts'
import { byAll, byNode } from '../call-schemas.ts'

export const storeCalls = {
  /** To a node's main thread: names its store, if it has one (store/same-store.ts). */
  identifyStore: byAll(['flag'], (core, args: [withDataDir: boolean]) => core.platform.store?.call('identify', args)),
  /** At the system's close: waits up to `ms` for the thread's commits, and returns how many are unconfirmed. */
  closeStore: byNode((core, [ms]: [number]) => core.storeClient?.close(ms)),
  /** To a node's main thread, from a worker that has other code for a group's index. */
  queryIndex: byNode((core, [group, question, version]: [string, never, number]) =>
    core.indexes?.get(group)?.answerWorker(question, version),
  ),
  /** To a node's main thread, for work that is suspected of crashes. */
  acquireSlots: byNode((core, request: SlotRequest, from) => core.suspects.acquire(from, request)),
  releaseSlots: byNode((core, [number]: [number], from) => core.suspects.release(from, number)),
}
