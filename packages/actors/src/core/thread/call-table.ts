// The table of all control calls between threads. The files in calls/ define them, by subject.
//
// Invariant: a call's position in NAMES is its number on the wire, in every release. Add new names at the end.
import type { CallSchema, CoreCall } from './call-schemas.ts'
import { channelCalls } from './calls/channel-calls.ts'
import { clusterCalls } from './calls/cluster-calls.ts'
import { messageCalls } from './calls/message-calls.ts'
import { moveCalls } from './calls/move-calls.ts'
import { nameCalls } from './calls/name-calls.ts'
import { runCalls } from './calls/run-calls.ts'
import { spawnCalls } from './calls/spawn-calls.ts'
import { stallCalls } from './calls/stall-calls.ts'
import { storeCalls } from './calls/store-calls.ts'
import { supervisionCalls } from './calls/supervision-calls.ts'
import { threadCalls } from './calls/thread-calls.ts'

/** Holds the number of a call that no admitted release makes. */
const UNUSED = ''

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
  'runPatience', 'queryIndex', 'runOutcomes', 'leaveChannels', 'takeChannel', UNUSED, 'findChannel',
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
export type CallName = Exclude<(typeof NAMES)[number], typeof UNUSED>
export const callNames: readonly string[] = NAMES

export const calls: Readonly<Record<CallName, CoreCall>> = {
  ...channelCalls,
  ...clusterCalls,
  ...messageCalls,
  ...moveCalls,
  ...nameCalls,
  ...runCalls,
  ...spawnCalls,
  ...stallCalls,
  ...storeCalls,
  ...supervisionCalls,
  ...threadCalls,
}
/** The argument schema of each call, by call number. Undefined for a call that other nodes may not make. */
export const callSchemas: readonly (CallSchema | undefined)[] = NAMES.map(name =>
  name === UNUSED ? undefined : calls[name].schema,
)
