// The control calls that target a thread rather than an actor: spawns, names, runs, channels and shutdown. Each entry
// gives the permitted senders, the argument schema for remote senders, and the handler.
//
// Invariants:
// - A call goes only to the thread that it names, and fails if that thread is lost.
// - A call's name and position are part of the wire protocol. Add new calls at the end of the list in actor-calls.ts.
import { ActorRef } from '../actors/ref.ts'
import type { NamedSource, Source } from '../behaviors/definition.ts'
import type { ChannelState, ForwardingRecord } from '../channels/relocation.ts'
import { behaviorSchema, byAll, byHub, byNode, endingCall, goSchemas, list, spawnSchemas } from './call-schemas.ts'
import type { CloseRequest } from '../supervision/close-stages.ts'
import { Drain } from '../cluster/drain.ts'
import { evacuate, type EvacuationLimits } from '../upgrade/evacuation.ts'
import { rejectAsks } from '../supervision/shutdown.ts'
import {
  type RemoteBehavior,
  isRemoteBehavior,
  findSourceToHost,
  protocolOf,
  findSourceOnMain,
} from '../behaviors/by-name.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import type { RunBatch } from '../offload/thread.ts'
import { endChildren } from '../supervision/dependents.ts'
import { sample } from '../balance/sampling.ts'
import type { SpawnCall } from '../context/spawn.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import type { DrainOrder } from '../cluster/remaining-work.ts'

export const threadCalls = {
  spawn: byAll(spawnSchemas, (core, call: SpawnCall, from) => core.spawning.receive('spawn', call, from)),
  go: endingCall(
    byAll(goSchemas, (core, call: SpawnCall, from) => core.spawning.receive('go', call, from), spawnSchemas.length),
  ),
  /** Loads a behavior on the receiving thread, so that an actor can move there. Rejects if it is unavailable. */
  knows: byAll([behaviorSchema, 'whole'], async (core, [from, protocol]: [Source | RemoteBehavior, number]) => {
    const known = isRemoteBehavior(from) ? protocolOf(core, from[1]) : core.behaviors.protocol(protocol)
    const found = isRemoteBehavior(from) ? await findSourceToHost(core, from[0], known) : from
    await (isRemoteBehavior(from) ? core.upgrades.take(found, known) : core.upgrades.load(found, known))
    core.handoffs.arrivals.sources.set(known, found)
  }),
  /**
   * Asks the main thread for the URL of this node's module that defines a behavior, which another node knows only by
   * name.
   */
  sourceOf: byNode((core, call: [NamedSource, protocol: number | undefined]) => findSourceOnMain(core, ...call)),
  claim: byAll(['text', 'ref', 'flag'], (core, [name, ref, isNew]: [string, ActorRef, boolean], from) =>
    core.names.claimBy(name, ref.address, isNew, from),
  ),
  /**
   * To the cluster's registry of actor names: the sending process has registered all the names that its actors already
   * had.
   */
  claimed: byAll([], (core, _, from) => core.names.claimedBy(from)),
  release: byAll(['text', 'ref'], (core, [name, ref]: [string, ActorRef], from) =>
    core.names.releaseBy(name, ref.address, from),
  ),
  nameMoved: byNode((core, [name, ref, to]: [string, ActorRef, number]) => core.names.movedBy(name, ref.address, to)),
  /** To the name registry: a named actor of the sending process moves to another node. */
  namePassed: byAll(['text', 'ref', 'thread'], (core, [name, ref, to]: [string, ActorRef, ThreadNumber], from) =>
    core.names.passedBy(name, ref.address, from, to.number),
  ),
  find: byAll(['text'], async (core, [key]: [string], from) => {
    const address = await core.names.findBy(key, from)
    return address && new ActorRef(address, undefined)
  }),
  /** Stops the local children of the given ended actors. Resolves when they have stopped. */
  bereft: byAll([list('ref')], (core, [parents]: [ActorRef[]]) => endChildren(core, parents)),
  run: byNode((core, call: [string, string, RunBatch], from) => core.offloads.receive(...call, from)),
  cancelRun: byNode((core, call: [number, boolean], from) => core.offloads.receivedFrom(from).cancel(...call)),
  sample: byNode(core => sample(core)),
  adopt: byNode((core, state: ChannelState, from) => core.channels.adopt(state, from)),
  /**
   * Sent by the thread that this one replaces: for each Go-style channel whose buffer has moved away from it, the
   * thread that now holds the buffer.
   */
  formerly: byNode((core, all: ForwardingRecord[]) => {
    for (const entry of all) core.channels.entries.takeOverForwarding(entry)
  }),
  /** To a thread that is being replaced: moves its actors to the replacement, returns their number, and then ends. */
  evacuate: byNode((core, [limits]: [EvacuationLimits]) => evacuate(core, limits)),
  /** Moves all movable actors of the receiving thread to other nodes. */
  drain: byNode((core, [order]: [DrainOrder]) => new Drain(core, order).run()),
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
  /** Resolves when the receiving thread has loaded the new behavior versions of all hot code upgrades. */
  upgraded: byNode(core => core.upgrades.ready),
  emit: byNode((core, [event, data]: [string, unknown]) => core.platform.emit(event, data)),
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
  close: byNode((core, request: CloseRequest) => core.closeStages.run(request)),
  end: byNode(core => {
    rejectAsks(core)
    void core.offloads.close()
    core.onEnd()
  }),
  node: byHub((core, [node]: [NodeInfo]) => core.nodes.update(node)),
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
   * Sent by a remote thread: lists the nodes that left the cluster before this thread learned of them, their threads,
   * and the thread that took over from each.
   */
  goneBefore: byAll(
    [list('text'), list('thread'), list('thread')],
    (core, [ids, threads, replacements]: [string[], ThreadNumber[], ThreadNumber[]]) =>
      core.nodes.losses.goneBefore(ids, numbersOf(threads), numbersOf(replacements)),
  ),
  senior: byHub((core, [id]: [string]) => core.nodes.setOldest(id)),
  room: byHub(core => core.platform.room?.()),
  farLost: byHub((core, [thread, inOrder]: [number, boolean]) => core.nodes.threadLost(thread, inOrder)),
  farHeir: byHub((core, [thread, replacement]: [number, number]) => core.nodes.threadReplaced(thread, replacement)),
}
