// The control calls that report to the main thread, close a thread, and take over for a lost one.
import type { CloseRequest } from '../../closing/close-stages.ts'
import { rejectAsks } from '../../closing/shutdown.ts'
import type { LeaseReport } from '../../failover/lease-servers.ts'
import { numbersOf, type ThreadNumber } from '../../values/local-numbers.ts'
import { byAll, byNode, type ControlCallThread, list } from '../call-schemas.ts'

export type LostShard = [group: string, shard: number, shards: number]

/** On the main thread: emits `shardLost` and returns true, if the program listens for it and is not shutting down. */
export function emitShardLost(core: ControlCallThread, [group, shard, shards]: LostShard): boolean {
  if (core.hasListener?.('shardLost') !== true || !core.phase.isStaying) return false
  core.emit('shardLost', { group, shard, shards })
  return true
}

export const threadCalls = {
  shardLost: byAll(['text', 'whole', 'whole'], emitShardLost),
  emit: byNode((core, [event, data]: [string, unknown]) => core.platform.emit(event, data)),
  /** To a node's main thread: logs a line, unless another thread has sent the same text. */
  logOnce: byNode((core, [line]: [{ text: string }]) => core.stateChecks.logOnce(line)),
  serialsUsed: byNode((core, [share]: [number]) => core.reportSerials(share)),
  close: byNode((core, request: CloseRequest) => core.closeStages.run(request)),
  end: byNode(core => {
    rejectAsks(core)
    void core.offloads.close()
    core.onEnd()
  }),
  /**
   * To the replacement of a lost thread: the sender has reported all actor locations that it knows. The second list has
   * the lost threads whose takeover is complete.
   */
  spoken: byAll([list('thread'), list('thread')], (core, [lost, done]: [ThreadNumber[], ThreadNumber[]], from) =>
    core.takeover.onReport(from, numbersOf(lost), numbersOf(done)),
  ),
  /**
   * Sent by the thread that took over from the listed lost threads: it has restarted their actors. The second list has
   * the actor names that stay registered.
   */
  revived: byAll([list('thread'), list('text')], (core, [lost, names]: [ThreadNumber[], string[]], from) => {
    core.takeover.revived(numbersOf(lost))
    core.names.revived(from, names)
  }),
  leaseReport: byAll(['text', 'text', 'number', 'flag'], (core, report: LeaseReport) =>
    core.leaseServers.note(...report),
  ),
  earlierLeases: byNode((core, args: [name: string, successor: string, longest: number]) =>
    core.leaseServers.succeed(...args),
  ),
}
