// Queries a group about its actors without starting one. An HTTP gateway uses this to limit the actors that callers
// create.
//
// Invariant: the query goes to this thread's proxy of the group, which always runs this release.
import { ROUTE, type RoutedRef } from '../../core/actors/keyed-ref.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { traitsOf } from '../../core/behaviors/traits.ts'
import { groupOf } from '../../core/groups/thread.ts'

/**
 * The pseudo-method by which a group's proxy is asked, through `route`, how many actors the group has or whether a key
 * has one. Its argument is a `CensusQuestion`.
 */
export const CENSUS = '~census'
/**
 * `'count'` asks how many actors run in the group. `'has'` asks whether the key has an actor. The group answers `'has'`
 * only after it has forwarded all earlier messages of this thread to that key.
 */
export type CensusQuestion = 'count' | 'has'

export const hasCensus = (ref: RoutedRef): boolean => traitsOf(ref.group.protocol)?.census === true

export async function countActors(ref: RoutedRef, timeoutMs: number): Promise<number> {
  return (await ask(ref, 'count', timeoutMs)) as number
}
/** True if the ref's key has an actor. */
export async function hasActor(ref: RoutedRef, timeoutMs: number): Promise<boolean> {
  return (await ask(ref, 'has', timeoutMs)) === true
}
function ask({ group, key }: RoutedRef, question: CensusQuestion, deadline: number): Promise<unknown> {
  return new ActorRef(groupOf(group).proxy, undefined, { deadline }).askUnknown(ROUTE, [key, CENSUS, question])
}
