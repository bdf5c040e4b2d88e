// Asks a group about its actors without starting one. A gateway uses this to bound the actors that callers create.
//
// Invariant: the question goes to this thread's proxy of the group, which is always of this release.
import { ROUTE, type RoutedRef } from '../core/actors/keyed-ref.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { groupOf } from '../core/groups/groups.ts'

/** What `route` of a group's proxy gets in place of a method. Its argument is a `CensusQuestion`. */
export const CENSUS = '~census'
/**
 * `'count'`: how many actors run in the group. `'has'`: whether the key has an actor. That answer comes after the
 * group has passed on all that this thread has sent to the key before.
 */
export type CensusQuestion = 'count' | 'has'

const answering = new Set<string>()
/** At module level: the group proxies of this name answer `CENSUS`. */
export function answersCensus(name: string): void {
  answering.add(name)
}
export const hasCensus = (ref: RoutedRef): boolean => answering.has(ref.group.protocol.name)

export async function countActors(ref: RoutedRef, timeoutMs: number): Promise<number> {
  return (await ask(ref, 'count', timeoutMs)) as number
}
/** A node of an earlier release answers with something else than a boolean, which counts as no. */
export async function hasActor(ref: RoutedRef, timeoutMs: number): Promise<boolean> {
  return (await ask(ref, 'has', timeoutMs)) === true
}
function ask({ group, key }: RoutedRef, question: CensusQuestion, deadline: number): Promise<unknown> {
  return new ActorRef(groupOf(group).gateway, undefined, { deadline }).askUnknown(ROUTE, [key, CENSUS, question])
}
