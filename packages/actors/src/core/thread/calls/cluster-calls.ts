// The control calls that follow nodes as they join, leave and fail. Only a node has them (cluster-part.ts).
import type { ActorRef } from '../../actors/ref.ts'
import { drainHomes, usedChannels } from '../../channels/moves/drain.ts'
import { handOver, type HandoverStep, type TakeCall, takeHome } from '../../channels/moves/handover.ts'
import { Drain } from '../../cluster/drain.ts'
import { encodeList, leftBehind, lostTree } from '../../cluster/left-behind.ts'
import type { DrainOrder } from '../../cluster/remaining-work.ts'
import type { ClusterThread } from '../../cluster/thread.ts'
import type { NodeInfo } from '../../peers/node-settings.ts'
import { numbersOf, type ThreadNumber } from '../../values/local-numbers.ts'
import { byAll, byHub, byNode, cellOf, channelSchemas, list } from '../call-schemas.ts'
import { checkEndedNodes } from '../forgetting.ts'
import type { Part } from '../part.ts'

export const clusterCalls = {
  node: byHub((core, [node]: [NodeInfo]) => core.nodes.update(node)),
  senior: byHub((core, [id]: [string]) => core.nodes.setOldest(id)),
  /** Moves all movable actors of the receiving thread to other nodes. */
  drain: byNode((core, [order]: [DrainOrder]) => new Drain(core, order).run()),
  leftBehind: byNode((core, [order]: [DrainOrder]) => leftBehind(core, order.stage === 'last').then(encodeList)),
  lostTree: byAll(['ref', 'text'], (core, [ref, why]: [ActorRef, string]) => lostTree(core, cellOf(core, ref), why)),
  leaveChannels: byNode((core, call: [HandoverStep, until: number]) => handOver(core.channels, ...call)),
  usedChannels: byNode((core, [ms]: [number]) => usedChannels(core.channels, ms)),
  drainChannels: byNode((core, call: [ms: number, used: number[] | undefined]) => drainHomes(core.channels, ...call)),
  takeChannel: byAll(channelSchemas, (core, call: TakeCall, from) => takeHome(core.channels, call, from), 2),
  bypass: byAll([list('thread')], (core, [threads]: [ThreadNumber[]], from) =>
    core.retirements.bypass(from, numbersOf(threads)),
  ),
  /** On a leaving node: stops the actors that could not be moved off the receiving thread. */
  empty: byNode((core, times: [until: number, noticeEnd: number, graceMs: number]) => core.retirements.empty(...times)),
  /** On a leaving node: has all remote threads disconnect from the receiving thread, and resolves when they have. */
  retire: byNode((core, [replacement, until]: [number, number]) => core.retirements.retire(replacement, until)),
  /**
   * Sent by a thread of a node that leaves the cluster, with the thread that replaces it. The receiver stops sending to
   * it, and replies once everything sent before has been delivered.
   */
  retires: byAll(
    ['thread', list('thread'), 'text'],
    (core, [replacement, parted, sum]: [ThreadNumber, ThreadNumber[], string?], from) =>
      core.retirements.part(from, replacement.number, numbersOf(parted), sum),
    2,
  ),
  /**
   * Sent by a node that leaves the cluster: asks this thread to answer for the actors of the listed threads from then
   * on. Throws NodeRefused if this node is leaving too.
   */
  standIn: byAll([list('thread')], (core, [threads]: [ThreadNumber[]]) => core.retirements.agree(numbersOf(threads))),
  nodeDown: byHub((core, call: [id: string, why: string, hasLeft?: boolean]) => core.nodes.down(...call)),
  /**
   * A thread's acknowledgement that a node is down. It lists the other threads of the sender's node, which will
   * acknowledge too, and the lost node's gracefully retired threads with their replacements.
   */
  downHeard: byAll(
    ['text', list('thread'), list('thread'), list('thread')],
    (core, [id, ...lists]: [string, ThreadNumber[], ThreadNumber[], ThreadNumber[]], from) => {
      const [others, threads, standIns] = lists.map(numbersOf) as [number[], number[], number[]]
      core.nodes.losses.recordReplacements(threads, standIns)
      core.nodes.losses.heard(id, others, from)
    },
  ),
  /**
   * Tells the coordinating thread that the sending thread knows of a node's loss. Once all threads have reported, the
   * coordinator sends them `allPresent` (core/cluster/roll-call.ts).
   */
  present: byAll(
    ['text', 'text', list('thread')],
    (core, [id, sum, notified]: [string, string, ThreadNumber[]], from) =>
      core.nodes.losses.rollCalls.answered(id, from, sum, numbersOf(notified)),
  ),
  allPresent: byAll(['text', list('thread')], (core, [id, tellers]: [string, ThreadNumber[]], from) =>
    core.nodes.losses.allPresent(id, numbersOf(tellers), from),
  ),
  /**
   * Sent by a remote thread: lists the nodes that left the cluster before this thread learned of them, their threads,
   * and the thread that took over from each.
   */
  goneBefore: byAll(
    [list('text'), list('thread'), list('thread')],
    (core, [ids, threads, replacements]: [string[], ThreadNumber[], ThreadNumber[]]) =>
      core.nodes.losses.goneBefore(ids, numbersOf(threads), numbersOf(replacements)),
  ),
  /** To a node that has joined: how many ms ago its cluster has last lost a node or a thread. */
  lostBefore: byAll(['whole'], (core, [agoMs]: [number]) => core.nodes.lostBefore(agoMs)),
  listCallers: byAll([list('text')], (core, [kinds]: [string[]]) => core.nodes.dismissals.listCallers(kinds)),
  dismissCallers: byAll(
    [list('text'), { either: ['none', list('text')] }],
    (core, args: [string[], string[] | undefined]) => core.nodes.dismissals.dismissCallers(...args),
  ),
  checkEndedNodes: byHub((core, [ids]: [string[]]) => checkEndedNodes(core, ids)),
  /** The sender has forgotten these nodes, and needs another answer if it asks about their loss again. */
  forgotNodes: byAll([list('text')], (core, [ids]: [string[]], from) => core.nodes.losses.forgottenBy(from, ids)),
  farLost: byHub((core, [thread, inOrder]: [number, boolean]) => core.nodes.threadLost(thread, inOrder)),
  farHeir: byHub((core, [thread, replacement]: [number, number]) => core.nodes.threadReplaced(thread, replacement)),
  /**
   * To the cluster's registry of actor names: the sending process has registered all the names that its actors already
   * had.
   */
  claimed: byAll([], (core, _, from) => core.names.claimedBy(from)),
  nameArriving: byNode((core, [name, ref, at]: [string, ActorRef, number]) =>
    core.names.registerArrivingActor(name, ref.address, at),
  ),
  /** To the name registry: a named actor of the sending process moves to another node. */
  namePassed: byAll(['text', 'ref', 'thread'], (core, [name, ref, to]: [string, ActorRef, ThreadNumber], from) =>
    core.names.passedBy(name, ref.address, from, to.number),
  ),
  /** Sent by the cluster's registry of actor names while it still waits for this process to list its named actors. */
  reportNames: byAll([], (core, _, from) => core.names.reportAgain(from)),
} satisfies Part<ClusterThread>['calls']
