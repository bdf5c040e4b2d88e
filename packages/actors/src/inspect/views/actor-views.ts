// The views of behaviors and actors. Each thread ranks its own actors, and this merges their lists.
//
// Invariant: no list of all actors is ever made, on any thread.
import { InspectError } from '../api.ts'
import { type Cluster, type ThreadPlace, unansweredOf } from '../questions/cluster.ts'
import { allUnanswered } from '../format.ts'
import { DEFAULT_LIMIT } from '../inputs.ts'
import { scoreOf } from '../probe/actors.ts'
import { labelOfId } from '../probe/labels.ts'
import type {
  ActorDetail,
  ActorLabel,
  ActorsQuery,
  ActorsView,
  BehaviorRow,
  BehaviorsView,
  HandlerRow,
  Load,
  Target,
  Traffic,
  Unanswered,
} from '../views.ts'

const sum = <T>(all: readonly T[], of: (one: T) => number): number => all.reduce((total, one) => total + of(one), 0)
const totalOf = (all: readonly (Load & { readonly faults: number })[]): Load & { readonly faults: number } => ({
  callsPerSecond: sum(all, one => one.callsPerSecond),
  busy: sum(all, one => one.busy),
  faults: sum(all, one => one.faults),
})

export async function behaviorsView(cluster: Cluster): Promise<Omit<BehaviorsView, 'at'>> {
  const { answers, unanswered } = await cluster.askAll('behaviors', null)
  const counts = Map.groupBy(
    answers.flatMap(({ value }) => value.behaviors),
    one => one.behavior,
  )
  const figures = Map.groupBy(
    answers.flatMap(({ value }) => value.handlers),
    one => one.behavior,
  )
  const rows = Array.from(new Set([...counts.keys(), ...figures.keys()]), (behavior): BehaviorRow => {
    const byHandler = Map.groupBy(figures.get(behavior) ?? [], one => one.handler)
    const handlers = Array.from(byHandler, ([handler, parts]): HandlerRow => {
      const total = totalOf(parts)
      return {
        handler,
        ...total,
        meanMs: total.callsPerSecond > 0 ? (1_000 * total.busy) / total.callsPerSecond : null,
      }
    })
    const ofThreads = counts.get(behavior) ?? []
    return {
      behavior,
      internal: [...ofThreads, ...(figures.get(behavior) ?? [])].every(one => one.internal),
      actors: sum(ofThreads, one => one.actors),
      queued: sum(ofThreads, one => one.queued),
      ...totalOf(handlers),
      handlers: handlers.toSorted((a, b) => b.busy - a.busy),
    }
  })
  return { behaviors: rows.toSorted((a, b) => b.busy - a.busy || b.actors - a.actors), unanswered }
}

export async function actorsView(cluster: Cluster, query: ActorsQuery): Promise<Omit<ActorsView, 'at'>> {
  const { by = 'busy', limit = DEFAULT_LIMIT, search = '', behavior = '', internal = false, node } = query
  const { answers, unanswered } = await cluster.askAll('actors', { by, limit, search, behavior, internal }, node)
  const rows = answers.flatMap(({ value, ...place }) => value.actors.map(row => ({ ...row, ...place })))
  const actors = rows.toSorted((a, b) => scoreOf(b, by) - scoreOf(a, by)).slice(0, limit)
  return { total: sum(answers, ({ value }) => value.total), actors, unanswered }
}

/** The name by which threads find an actor: its id, its own name, or `group/key`. */
export function nameOfTarget(target: Target): string {
  if ('actor' in target) return target.actor
  return target.key === '' ? target.group : `${target.group}/${target.key}`
}

export interface Located {
  /** Undefined if no thread that has answered has the actor. */
  readonly found: (ThreadPlace & { readonly id: string }) | undefined
  readonly unanswered: readonly Unanswered[]
}
/** Finds a running actor. Of a replicated one, it finds the replica that knows the most. */
export async function locate(cluster: Cluster, target: Target): Promise<Located> {
  const { answers, unanswered } = await cluster.askAll('find', { name: nameOfTarget(target) })
  const all = answers
    .flatMap(({ value, ...place }) => value.map(one => ({ ...place, ...one })))
    .filter(({ isOfGroup }) => isOfGroup || 'actor' in target)
  const named = all.find(({ isOfGroup }) => !isOfGroup)
  if (named !== undefined && all.some(({ isOfGroup }) => isOfGroup)) {
    const why = `'${nameOfTarget(target)}' names both an actor and a key: give the actor's id, ${named.id}, or the group and the key`
    throw new InspectError('bad-request', why)
  }
  return { found: all.toSorted((a, b) => b.rank - a.rank)[0], unanswered }
}

/** `retries`: how often it looks again for an actor that moves or ends between two questions. */
export async function actorDetail(
  cluster: Cluster,
  target: Target,
  maxStateChars: number,
  retries = 2,
): Promise<{ actor: ActorDetail | null; unanswered: readonly Unanswered[] }> {
  // All threads start to sample now, so that their first figures are ready together.
  const [located] = await Promise.all([locate(cluster, target), cluster.askAll('watch', null)])
  const { found } = located
  if (found === undefined) return { actor: null, unanswered: located.unanswered }
  const { id, node, thread } = found
  const answer = await cluster.tryOne(found, 'actor', { id, maxStateChars })
  if (!('value' in answer)) {
    if (answer.code === 'not-found' && retries > 0)
      return await actorDetail(cluster, target, maxStateChars, retries - 1)
    return { actor: null, unanswered: allUnanswered(located, { unanswered: [unansweredOf(node, thread, answer)] }) }
  }
  const { parent, children, callers, ...detail } = answer.value
  const ids = [...(parent === null ? [] : [parent]), ...children, ...callers.map(([caller]) => caller)]
  // A replicated actor calls another one under its name.
  const callerIds = [...new Set([id, nameOfTarget(detail.target)])]
  const related = await cluster.askAll('related', { callerIds, ids })
  const labels = new Map(related.answers.flatMap(({ value }) => value.labels))
  const labelOf = (other: string): ActorLabel => labels.get(other) ?? labelOfId(other)
  const busiestFirst = (all: Traffic[]): Traffic[] => all.toSorted((a, b) => b.callsPerSecond - a.callsPerSecond)
  // Each replica of a callee reports it. The one with the most calls has the reads too.
  const callees = Map.groupBy(busiestFirst(related.answers.flatMap(({ value }) => value.callees)), ({ peer }) =>
    JSON.stringify(peer?.target),
  )
  const actor = {
    ...detail,
    node,
    thread,
    parent: parent === null ? null : labelOf(parent),
    children: children.map(labelOf),
    callers: busiestFirst(
      callers.map(([caller, callsPerSecond]) => ({ peer: caller ? labelOf(caller) : null, callsPerSecond })),
    ),
    callees: Array.from(callees.values(), ([busiest]) => busiest!),
  }
  return { actor, unanswered: allUnanswered(located, related) }
}
