// @troupe/actors/internal: what only Troupe's own packages need. Any release may change or remove these names.
//
// Invariant: a name that @troupe/actors/hosting has released stays there too.
export { backoffMs } from './client/backoff.ts'
export { unsealReceived } from './hosting/large-values.ts'
export { ownCodec } from './core/values/sendable.ts'
export { foldersIn } from './disk/folders-in.ts'
export { type LockHolder, lockHolderOf, unowned } from './hosting/detached.ts'
export {
  isDrained,
  isMember,
  isStoppingAll,
  nodesWithCode,
  plannedNodes,
  zoneOfNode,
} from './hosting/nodes/node-facts.ts'
export {
  carriedKeys,
  fetchKeys,
  type FetchOutcome,
  isCarried,
  isPackedForBatches,
  MAX_BATCH_KEYS,
} from './hosting/keys/key-moves.ts'
export { openTurnOf } from './hosting/keys/local-actor.ts'
export { type Permit, Semaphore } from './hosting/overload/semaphore.ts'
export { refExpander, refShortener } from './core/moving/ref-lists.ts'
export { behaviorOfProxy, chooseDrainTarget, sitesWithCode } from './hosting/routing/routing.ts'
export {
  cachedLookup,
  forwardsToKey,
  keyForwarderOf,
  type KeyHostOptions,
  noteKeyHost,
  spawnedHostOptions,
  threadIdOf,
} from './hosting/keys/key-hosts.ts'
export {
  type DataHost,
  declareDataHost,
  type ReplicaHealth,
  type ReplicaMoveOptions,
  type ReplicatedKey,
  reportReplicas,
} from './hosting/nodes/data-hosts.ts'
