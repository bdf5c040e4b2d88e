// What routers need that share the keys of a group among nodes: who is there, who has ended, and whose the keys are
// when nodes lose sight of each other. For packages; programs use what these make.
//
// Invariant: all of it is as this thread knows it; what others know may be newer, but never contradicts what has ended.
import type { AnyBehavior } from '../api/behavior.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { receiver, type Sends } from './host.ts'
import { endChildren } from '../core/supervision/dependents.ts'
import type { KeyedRefs } from '../core/actors/keyed-ref.ts'
import { groupOf } from '../core/groups/groups.ts'
import { handlerIn } from '../core/behaviors/built-in.ts'
import { Refusal } from '../core/errors.ts'
import { nameOf } from '../core/peers/places.ts'
import { BUILT_IN, ENTRY_RUNS, KEYED_REPLICAS, RELEASE_9 } from '../core/peers/release.ts'
import type { Site } from '../core/peers/sites.ts'
import type { Keyed } from './hosted.ts'
import type { AnyRef } from '../api/ref.ts'

export type { Site }
export { type CallKey, remembersCalls } from '../core/actors/keyed-ref.ts'
export { ONCE } from '../core/behaviors/built-in.ts'

/**
 * Where actors can be: all nodes that are not gone, this one first. `then`, a handler of the actor's, is called
 * whenever that has changed, until the actor moves.
 */
export function sites(ctx: Sends, then?: string): Site[] {
  const { core, cell } = receiver(ctx)
  if (then !== undefined) core.sites.watch(cell!, cell!.methodNamed(then))
  return core.sites.all
}
/**
 * The names of the nodes that this process has seen leave or go down, and that have not come back; the latest to have
 * joined first. `state`: only those that have ended in this way.
 */
export function goneNodes(ctx: Sends, state?: 'down' | 'left'): string[] {
  const { nodes, places } = receiver(ctx).core
  const there = new Set([places.self, ...nodes.others.map(({ id }) => id)].map(nameOf))
  const last = new Map(nodes.all.map(one => [nameOf(one.id), one.state]))
  return [...last].flatMap(([name, is]) => (there.has(name) || (state ?? is) !== is ? [] : [name])).toReversed()
}
/**
 * Whether replicas on these nodes can know the key that they are the actor of: some may be of an earlier release.
 * `nodes`: their names; all where nothing is said.
 */
export function replicasKnowKeys(ctx: Sends, nodes?: readonly string[]): boolean {
  return sites(ctx).every(({ name, release }) => release >= KEYED_REPLICAS || nodes?.includes(name) === false)
}
/** Whether all replicas give a `NumberedTell`'s sender to its handler. One that did not would make another state. */
export function replicasKnowSenders(ctx: Sends): boolean {
  return sites(ctx).every(({ release }) => release >= RELEASE_9)
}
/**
 * Whether all of these replicas are on other nodes, of a release that takes entries in runs. One that has just moved to
 * an earlier release misses a message then, as it may miss any.
 */
export function replicasTakeRuns(by: Sends, replicas: readonly AnyRef[]): boolean {
  const { nodes } = receiver(by).core
  return replicas.every(ref => {
    const { route, home } = (ref as unknown as ActorRef).address
    return nodes.releaseOf(route?.place ?? home) >= ENTRY_RUNS
  })
}
/**
 * The handler that a message means, whether it says who calls or not. Throws a Refusal where `isRecorded`, as the
 * message is for a log that all replicas apply alike, and some node is of a release that does not know what it says
 * besides.
 */
export function handlerOf(ctx: Sends, method: string, isRecorded: boolean): string {
  if (isRecorded && method.startsWith('~') && !sites(ctx).every(({ release }) => release >= BUILT_IN))
    throw new Refusal('updating', undefined, {
      message: 'a replicated actor cannot be called by somebody, or followed, before all nodes have been updated',
      ran: 'no',
    })
  return handlerIn(method)
}
/**
 * Whether an actor has ended, or is lost, as far as that is known on this thread: what was sent to it would reach
 * nobody.
 */
export function isGone(ctx: Sends, ref: AnyRef): boolean {
  const { core } = receiver(ctx)
  const address = core.routes.of((ref as unknown as ActorRef).address)
  return address.present === undefined && core.unreachable(address) !== undefined
}
/**
 * Gives a function that says whether the system closes: then what is missing has stopped, and that is nobody's fault.
 * Unlike the context, it outlasts the actor.
 */
export function closing(ctx: Sends): () => boolean {
  const { core } = receiver(ctx)
  return () => core.closing
}
/**
 * Whether the thread, or the node, is gone where an actor was last, as far as that is known on this thread. It may have
 * gone elsewhere, or come back: whoever watches it hears of its end once all nodes have said what they know, and one of
 * them may stand still.
 */
export function isPlaceGone(ctx: Sends, ref: AnyRef): boolean {
  const { core } = receiver(ctx)
  return core.peers.hasLost(core.routes.placeOf((ref as unknown as ActorRef).address))
}

/**
 * By an actor, whenever it has started: it is a router of that group. What comes here for it after its end goes to this
 * thread's gateway. Neither it nor the actors of its keys begin a turn while the others may have declared this node
 * down (docs/nodes.md), as they may have the keys by then.
 */
export function routes(ctx: Sends, group: Keyed<AnyBehavior>): void {
  const { core, cell } = receiver(ctx)
  core.leaseGate.bind(cell!)
  core.groups.serves(cell!.address, groupOf((group as unknown as KeyedRefs).group))
}

/**
 * By an actor that has moved, and begins anew what it had under way: promises that it had piped, and that had not
 * settled by then, call no handler any more, and are no fault if they are lost.
 */
export function unpipe(ctx: Sends): void {
  const { extra } = receiver(ctx).cell!
  if (extra !== undefined) extra.pipes = undefined
}

/**
 * By an actor, whenever it has started: it has something on this node that it cannot take along, such as a file. When
 * the node is drained or leaves, it stays, is not reported as left behind, and ends after all others have gone or
 * ended; of several such actors, one ends after those that it watches.
 */
export function resides(ctx: Sends): void {
  receiver(ctx).cell!.more.resident = true
}

/**
 * By the parent of keys' actors, whenever it has started: other nodes have copies of them, which merge later. So its
 * children go on when this node has lost sight of the majority, while all other actors of keys begin no turn then.
 */
export function merges(ctx: Sends): void {
  receiver(ctx).cell!.more.merges = true
}

/**
 * By a child on its parent's thread: the state of its parent itself, and no copy, so that a host and its actors can
 * work on the same objects. Undefined where the parent is elsewhere, or has ended.
 */
export function stateOfParent(ctx: Sends): unknown {
  const { core, cell } = receiver(ctx)
  return cell?.parent && core.directory.at(cell.parent)?.state
}

/**
 * Ends what is left of the children of actors that have ended, wherever that is. Resolves when nobody of them lives any
 * more.
 */
export async function bereft(ctx: Sends, parents: readonly AnyRef[]): Promise<void> {
  const { core } = receiver(ctx)
  const refs = parents as unknown as ActorRef[]
  const nodes = [...new Set(refs.map(({ address }) => core.places.node(address.home)))]
  const others = core.nodes.everywhere.map(thread => {
    const ended = core.calls.ask(thread, 'bereft', [refs])
    // The hub does not know what its main thread has spawned for itself.
    if (refs.some(({ address }) => address.home === thread)) return ended
    return core.stalls.unlessVouched(thread, { nodes }, ended, () => undefined)
  })
  const all = Promise.allSettled([endChildren(core, refs), ...others]) // what is lost with its thread has ended, too
  await core.noted(all, 'the end of what others have left behind')
}
