// What one thread's core asks of another's, about that thread as a whole: spawns, names, runs, channels, its end. A row
// is a call: who may make it, with which arguments where other nodes may, and what it does.
//
// Invariants: these go to the thread that they name, and end with it; what is for an actor is in actor-calls.ts. In
// frames they go by their place in this list, so a new one comes last, behind those of actor-calls.ts.
import { ActorRef } from '../actors/ref.ts'
import type { NamedSource, Source } from '../behaviors/definition.ts'
import type { ChannelState, Formerly } from '../channels/relocation.ts'
import { behaviorForm, byAll, byHub, byNode, endingCall, list, spawnForms } from './call-forms.ts'
import type { CloseRequest } from '../supervision/close-stages.ts'
import { Drain } from '../cluster/drain.ts'
import { Evacuation, type EvacuationLimits, leave } from '../upgrade/evacuation.ts'
import { rejectAsks } from '../supervision/shutdown.ts'
import { type FarBehavior, isFar, nearSource, protocolOf, sourceHere } from '../behaviors/by-name.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import type { Job } from '../offload/job.ts'
import { endChildren } from '../supervision/dependents.ts'
import { sample } from '../balance/sampling.ts'
import type { SpawnCall } from '../context/spawn.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'

export const threadCalls = {
  spawn: byAll(spawnForms, (core, call: SpawnCall, from) => core.spawning.receive('spawn', call, from)),
  go: endingCall(byAll(spawnForms, (core, call: SpawnCall, from) => core.spawning.receive('go', call, from))),
  /** Whether a behavior can be loaded there, so that an actor can move there. */
  knows: byAll([behaviorForm, 'whole'], async (core, [from, protocol]: [Source | FarBehavior, number]) => {
    const known = isFar(from) ? protocolOf(core, from[1]) : core.behaviors.protocol(protocol)
    const found = isFar(from) ? await nearSource(core, from[0]) : from
    await (isFar(from) ? core.upgrades.take(found, known) : core.upgrades.load(found, known))
    core.handoffs.arrivals.sources.set(known, found)
  }),
  /** Where this process has the behavior that another node has named. */
  sourceOf: byNode((core, [from]: [NamedSource]) => sourceHere(core, from)),
  claim: byAll(['text', 'ref', 'flag'], (core, [name, ref, isNew]: [string, ActorRef, boolean], from) =>
    core.names.claimBy(name, ref.address, isNew, from),
  ),
  /** By a process, to the keeper of names: it has claimed all that its actors had before. */
  claimed: byAll([], (core, _, from) => core.names.claimedBy(from)),
  release: byAll(['text', 'ref'], (core, [name, ref]: [string, ActorRef], from) =>
    core.names.releaseBy(name, ref.address, from),
  ),
  nameMoved: byNode((core, [name, ref, to]: [string, ActorRef, number]) => core.names.movedBy(name, ref.address, to)),
  /** By a process, to the keeper of names: an actor of its own goes to another node. */
  namePassed: byAll(['text', 'ref', 'thread'], (core, [name, ref, to]: [string, ActorRef, ThreadNumber], from) =>
    core.names.passedBy(name, ref.address, from, to.number),
  ),
  find: byAll(['text'], async (core, [key]: [string], from) => {
    const address = await core.names.findBy(key, from)
    return address && new ActorRef(address, undefined)
  }),
  /** Ends what actors that have ended have left behind here; resolves when that is done. */
  bereft: byAll([list('ref')], (core, [parents]: [ActorRef[]]) => endChildren(core, parents)),
  run: byNode((core, [number, job]: [number, Job], from) => core.offloads.receive(number, job, from)),
  cancelRun: byNode((core, [number]: [number], from) => core.offloads.cancel(number, from)),
  sample: byNode(core => sample(core)),
  adopt: byNode((core, state: ChannelState, from) => core.channels.adopt(state, from)),
  /** By one whose place this thread has taken: where homes of channels are that were there. */
  formerly: byNode((core, all: Formerly[]) => {
    for (const one of all) core.channels.entries.inherits(one)
  }),
  /** To one whose place another has taken: moves its actors there, gives how many, and ends when it can. */
  evacuate: byNode(async (core, [limits]: [EvacuationLimits]) => {
    const moved = await new Evacuation(core, limits).run()
    void leave(core)
    return moved
  }),
  /** Moves all actors to other nodes that can be moved. */
  drain: byNode((core, [until, last]: [number, boolean]) => new Drain(core, until, last).run()),
  /** Ends what is left on it. */
  empty: byNode((core, [until, noticeEnd]: [number, number]) => core.retirements.empty(until, noticeEnd)),
  /** Resolves when no other node needs this thread. */
  retire: byNode((core, [heir, until]: [number, number]) => core.retirements.retire(heir, until)),
  /**
   * By a thread of another node: it is about to end, and that one stands in for it. Resolves when nothing more is sent
   * there.
   */
  retires: byAll(
    ['thread', list('thread'), 'text'],
    (core, [heir, parted, sum]: [ThreadNumber, ThreadNumber[], string?], from) =>
      core.retirements.part(from, heir.number, numbersOf(parted), sum),
    2,
  ),
  /** By a node that leaves: this thread is to stand in for those. Throws NodeRefused. */
  standIn: byAll([list('thread')], (core, [threads]: [ThreadNumber[]]) => core.retirements.agree(numbersOf(threads))),
  /** Resolves when the code is there that upgrades have brought. */
  upgraded: byNode(core => core.upgrades.ready),
  emit: byNode((core, [event, data]: [string, unknown]) => core.platform.emit(event, data)),
  /**
   * To the heir of a lost thread: all that this thread knows of where actors live has been told, and which lost ones
   * are done with.
   */
  spoken: byAll([list('thread'), list('thread')], (core, [lost, done]: [ThreadNumber[], ThreadNumber[]], from) =>
    core.takeover.spoken(from, numbersOf(lost), numbersOf(done)),
  ),
  /** By an heir: it has revived what it can of those threads; these have a name. */
  revived: byAll([list('thread'), list('text')], (core, [lost, names]: [ThreadNumber[], string[]], from) => {
    core.takeover.revived(numbersOf(lost))
    core.names.revived(from, names)
  }),
  close: byNode((core, request: CloseRequest) => core.closeStages.run(request)),
  end: byNode(core => {
    rejectAsks(core)
    core.onEnd(false)
  }),
  node: byHub((core, [node]: [NodeInfo]) => core.nodes.told(node)),
  nodeDown: byHub((core, [id, why]: [string, string]) => core.nodes.down(id, why)),
  /**
   * By a thread that has heard that a node is down, as others of its node will; and who stands in for threads that have
   * ended in order.
   */
  downHeard: byAll(
    ['text', list('thread'), list('thread'), list('thread')],
    (core, [id, ...told]: [string, ThreadNumber[], ThreadNumber[], ThreadNumber[]], from) => {
      const [others, threads, standIns] = told.map(numbersOf) as [number[], number[], number[]]
      core.nodes.losses.standIns(threads, standIns)
      core.nodes.losses.heard(id, others, from)
    },
  ),
  /** By a thread of another node: what was gone before. */
  goneBefore: byAll(
    [list('text'), list('thread'), list('thread')],
    (core, [ids, threads, heirs]: [string[], ThreadNumber[], ThreadNumber[]]) =>
      core.nodes.losses.goneBefore(ids, numbersOf(threads), numbersOf(heirs)),
  ),
  senior: byHub((core, [id]: [string]) => core.nodes.ledBy(id)),
  room: byHub(core => core.platform.room?.()),
  farLost: byHub((core, [thread, inOrder]: [number, boolean]) => core.nodes.threadLost(thread, inOrder)),
  farHeir: byHub((core, [thread, heir]: [number, number]) => core.nodes.threadFollowed(thread, heir)),
}
