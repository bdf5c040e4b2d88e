// @troupe/actors/hosting: the API for writing hosts such as `sharded` and `replicated`. docs/actors/extending.md is the guide.
//
// Invariant: a program that only uses existing hosts needs nothing from this entry.
export {
  announceGroup,
  composed,
  direct,
  hosted,
  hostedAs,
  intake,
  keyed,
  openHosted,
  maintainIndex,
  openStoreFor,
  persistentName,
  remainingTime,
  /** @deprecated Use `remainingTime`. */
  remainingTime as patience,
  rulesOf,
  slotOf,
  withKey,
} from './hosted.ts'
export type { HandleOf, Hosted, HostOptions, Keyed, Opener, Router } from './hosted.ts'
export { isHosted } from '../core/context/opening.ts'
export { type Layer, layersOf } from '../api/wrapper.ts'
export {
  allSupport,
  type Holder,
  type KeepingState,
  holderOf,
  clockOf,
  detached,
  /** @deprecated Use `detached`. */
  detached as lasting,
  lifeOf,
  localNodeOf,
  simulatedTime,
  stateOf,
  trackLock,
} from './detached.ts'
export { ownCodec } from '../core/values/sendable.ts'
export { isPersistent, sinceStateLoss } from './keys/state-loss.ts'
export {
  FLUSH,
  isWorking,
  PASSIVATE_IF_IDLE,
  stopAsIdle,
  stopIfIdle,
  stopIfRenewable,
  stopsLast,
  watchAs,
} from './lifetime.ts'
export { keyGate, type RouterGate } from './overload/key-gate.ts'
export { congestion, countRefusal, type SheddingRule, isEssentialHandler } from './overload/proxy-refusals.ts'
// oxlint-disable-next-line typescript/no-deprecated -- released programs import it
export { shedIfOverloaded } from './overload/proxy-refusals.ts'
export { joinLine, type PlaceInLine } from './overload/waiting-line.ts'
export type { SimulatedTime } from '../core/platform.ts'
export {
  announce,
  behaviorNamed,
  clock,
  namesIn,
  seal,
  sealedFrom,
  spawnRoot,
  environmentOf,
  /** @deprecated Use `environmentOf`. */
  environmentOf as surroundings,
  tellAlike,
  tellOnce,
  unseal,
} from './recording/recorded.ts'
export type { NamedSource as BehaviorNames } from '../core/behaviors/definition.ts'
export type { Sends } from './host.ts'
export type { Sealed, Surroundings } from './recording/recorded.ts'
export {
  RecordedActor,
  /** @deprecated Use `RecordedActor`. */
  RecordedActor as Enactment,
  recoveredAt,
  restoredAt,
} from './recording/recorded-actor.ts'
export type { Call, Moment, Outcome } from './recording/recorded-actor.ts'
export type { Answered, Wanted } from './recording/recording.ts'
export {
  stopOrphans,
  /** @deprecated Use `stopOrphans`. */
  stopOrphans as bereft,
  closing,
  goneNodes,
  handlerOf,
  isFromGoneNode,
  isGone,
  isPlaceGone,
  keepChildrenAvailable,
  /** @deprecated Use `keepChildrenAvailable`. */
  keepChildrenAvailable as merges,
  ONCE,
  pinToNode,
  /** @deprecated Use `pinToNode`. */
  pinToNode as resides,
  registerRouter,
  /** @deprecated Use `registerRouter`. */
  registerRouter as routes,
  sites,
  stateOfParent,
  unpipe,
} from './routing/routing.ts'
// oxlint-disable-next-line typescript/no-deprecated -- released programs import them
export { replicasKnowKeys, replicasKnowSenders, replicasTakeRuns } from './routing/routing.ts'
export type { Site } from './routing/routing.ts'
export { supports } from '../core/peers/release.ts'
export { backsUpWith, writeBackup } from './backup.ts'
export { copyDataDirs, type DataCopy } from './data-copy.ts'
export { handOver } from './routing/hand-over.ts'
export { turnAway } from './routing/turn-away.ts'
export { deadLetter } from './routing/dead-letter.ts'
export { servesKey } from './keys/served-key.ts'
export { registeredName } from './nodes/registered-name.ts'
export { perThread } from './per-thread.ts'
export { CENSUS, type CensusQuestion } from './keys/census.ts'
export { RecentKeys, type StoredRecentKeys } from './keys/recent-keys.ts'
export { declareTraits, type HostTraits } from './declare-traits.ts'
// oxlint-disable-next-line typescript/no-deprecated -- released programs import them
export { answersCensus, expendable, inspectable, keepsSessions } from './declare-traits.ts'
// oxlint-disable-next-line typescript/no-deprecated -- released programs import them
export { remembersCalls, routesOwnKeys } from './declare-traits.ts'
export { type CallKey, HOST_KEY, readCall, type RoutedCall, writeCall } from '../core/actors/call.ts'
export { decideRepeat, type KeyHistory, type RepeatDecision } from '../core/actors/repeat.ts'
export {
  spawnOnWorker,
  /** @deprecated Use `spawnOnWorker`. */
  spawnOnWorker as spawnSheltered,
} from './nodes/spawn-on-worker.ts'
export { type NumberedTell, type Target, targetOf, TELL_BATCH } from './routing/targets.ts'
export { packStored } from '../disk/batch.ts'
export { dataPath } from '../disk/data-path.ts'
export type { Disk, DiskFile } from '../disk/disk.ts'
export { namedFolder } from '../disk/named-folder.ts'
export { makeDirectory, syncDirectory } from '../disk/node-disk.ts'
export { openStore, type StoreKind } from '../disk/open-store.ts'
export { type PendingRecovery, pendingRecovery } from '../disk/pending-recovery.ts'
export { type RecoveryRole, recoveryRole } from '../disk/recovery-record.ts'
export { renameWithRetry } from '../disk/rename.ts'
export { reportMajority } from './nodes/group-majority.ts'
export { StoreError, type StoreErrorCode } from '../disk/store-error.ts'
export { type Life, Store, type StoreOptions } from '../disk/store.ts'
export type { LogEffect, LogRemains } from '../disk/stored-log.ts'
export { whenExpelled } from './nodes/when-expelled.ts'
export { startsWithNode } from './nodes/with-node.ts'
export { interceptReply, type Reply, type ReplyInterceptor } from './routing/intercept-reply.ts'
export { holdMessage, isEnding, type LastingScope, lastingScope, refreshLiveAnswers } from './keys/local-actor.ts'
export { keyCheckpoints } from './keys/key-checkpoints.ts'
export { copyValue, isEqualValue } from './values.ts'
export type { InspectedActor, Inspection } from './inspectable.ts'
export type {
  InspectedCopies,
  InspectedLocks,
  InspectedReader,
  InspectedReplica,
  InspectedShardTable,
} from './inspectable.ts'
export { findOrSpawn } from './nodes/find-or-spawn.ts'
export type { RetryLog } from '../core/turns/overload/retry-log.ts'
export { retry, retryLog, type RetryOptions } from './retry.ts'
export { describeUnknownOption } from './unknown-option.ts'
export { type OuterGroup, ownGroup } from './keys/own-group.ts'
export type { StoredActor, StoredTimer } from './keys/stored-actor.ts'
export { warnOfOptions } from '../client/option-warnings.ts'
