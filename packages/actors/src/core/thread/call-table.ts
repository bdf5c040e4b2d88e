// The table of all control calls between threads. The files in calls/ define them, by subject.
//
// Invariant: a call's position in NAMES is its number on the wire, in every release. Add new names at the end.
import type { balancePart } from './balance-part.ts'
import type { CoreCall } from './call-schemas.ts'
import { channelCalls } from './calls/channel-calls.ts'
import type { clusterCalls } from './calls/cluster-calls.ts'
import { messageCalls } from './calls/message-calls.ts'
import { moveCalls } from './calls/move-calls.ts'
import { nameCalls } from './calls/name-calls.ts'
import { runCalls } from './calls/run-calls.ts'
import { spawnCalls } from './calls/spawn-calls.ts'
import type { stallCalls } from './calls/stall-calls.ts'
import { storeCalls } from './calls/store-calls.ts'
import { supervisionCalls } from './calls/supervision-calls.ts'
import { threadCalls } from './calls/thread-calls.ts'

/** A placeholder for a call that no supported release makes any more, so that the later calls keep their numbers. */
const REMOVED_CALL_PLACEHOLDER = ''

// oxfmt-ignore
const NAMES = [
  'spawn', 'go', 'knows', 'sourceOf', 'claim', 'claimed', 'release', 'nameMoved', 'namePassed', 'find', 'bereft',
  'run', 'cancelRun', 'sample', 'adopt', 'formerly', 'evacuate', 'drain', 'empty', 'retire', 'retires', 'standIn',
  'upgraded', 'emit', 'spoken', 'revived', 'close', 'end', 'node', 'nodeDown', 'downHeard', 'goneBefore', 'senior',
  'room', 'farLost', 'farHeir', 'stop', 'ready', 'move', 'shift', 'watch', 'unwatch', 'ended', 'childAdopted',
  'parented', 'orphaned', 'named', 'childGone', 'childFault', 'piped', 'once', 'pipeFailed', 'path', 'present',
  'allPresent', 'hasWork', 'stopIfIdle', 'openAsks', 'flushKey', 'balance', 'vouch', 'vouched', 'hubNotice',
  'sendBarrier', 'barrier', 'reportNames', 'sourceIndex', 'hasEnded', 'identifyStore', 'closeStore', 'logOnce',
  'acquireSlots', 'releaseSlots', 'runProgress', 'lostBefore', 'checkEndedNodes', 'forgotNodes', 'serialsUsed',
  'runPatience', 'queryIndex', 'runOutcomes', 'leaveChannels', 'takeChannel', REMOVED_CALL_PLACEHOLDER, 'findChannel',
  'adoptGoroutine', 'followAsk', 'cancelAsk', 'followGoroutine', 'backlog',
  'supervise', 'markUnfinished', 'askToEnd', 'channelSides',
  'leftBehind', 'lostTree', 'usedChannels', 'drainChannels',
  'moveKeys', 'keyBatch', 'bypass', 'movedKeys',
  'stageInputs', 'stageAtWork', 'stageStalled', 'endService',
  'probeCycle', 'breakCycle', 'passOver',
  'channelSenders',
  'leaseReport', 'earlierLeases',
  'returnReply', 'nameArriving',
  'listCallers', 'dismissCallers',
  'shardLost',
] as const
export type CallName = Exclude<(typeof NAMES)[number], typeof REMOVED_CALL_PLACEHOLDER>
export const callNames: readonly string[] = NAMES

/** The calls that a thread knows only once it has installed an optional part (part.ts). */
type OptionalModuleCallName = keyof typeof balancePart.calls | keyof typeof clusterCalls | keyof typeof stallCalls
/** The calls that every thread knows. */
export const calls: Readonly<Record<Exclude<CallName, OptionalModuleCallName>, CoreCall>> = {
  ...channelCalls,
  ...messageCalls,
  ...moveCalls,
  ...nameCalls,
  ...runCalls,
  ...spawnCalls,
  ...storeCalls,
  ...supervisionCalls,
  ...threadCalls,
}
