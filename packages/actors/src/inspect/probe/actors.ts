// Describes the actors and behaviors of one thread: as rows of a list, and one actor in detail.
//
// Invariants:
// - A scan only chooses the actors. Their figures are read when the question is answered, so they are fresh.
// - The node and the logical thread of a row are added by the inspector, which knows whom it has asked.
import { displayBehavior } from '../../core/actors/display-names.ts'
import { handlerIn } from '../../core/behaviors/built-in.ts'
import { METHOD_SHIFT } from '../../core/frames/message.ts'
import { type Cell, NO_STATE } from '../../core/turns/cell.ts'
import { inspectionOf } from '../../hosting/inspectable.ts'
import { Ranking } from './ranking.ts'
import { valueText } from '../value-text.ts'
import type { ActorDetail, ActorRow, ActorsQuery, Load } from '../views.ts'
import { insideOf, isHere, isInternal, labelOf } from './labels.ts'
import type { Profile } from './profile.ts'
import { type ActorFilter, fullnessOf, matches, oldestTurnOf, queuedAt, type Scan } from './scan.ts'
import type { ProbedThread } from './thread.ts'

const MAX_LISTED_CHILDREN = 100
const MAX_LISTED_TIMERS = 100

export type ActorRowWire = Omit<ActorRow, 'node' | 'thread'>
/** An actor in detail, with other actors given by their ids. A caller with the empty id is code outside of actors. */
export interface ActorDetailWire extends Omit<
  ActorDetail,
  'node' | 'thread' | 'parent' | 'children' | 'callers' | 'callees'
> {
  readonly parent: string | null
  readonly children: readonly string[]
  readonly callers: readonly (readonly [id: string, callsPerSecond: number])[]
}
export interface BehaviorWire {
  readonly behavior: string
  readonly internal: boolean
  readonly actors: number
  readonly queued: number
}
/** Figures of one handler. Several for the same handler add up. */
export interface HandlerWire extends Load {
  readonly behavior: string
  readonly internal: boolean
  readonly handler: string
  readonly faults: number
}

/** The figure by which a list ranks an actor. */
export function scoreOf(row: ActorRowWire, by: NonNullable<ActorsQuery['by']>): number {
  return { busy: row.busy, calls: row.callsPerSecond, mailbox: row.queued, turn: row.turn?.ms ?? -1 }[by]
}

export function topActors(
  scan: Scan,
  profile: Profile,
  query: ActorFilter & Required<Pick<ActorsQuery, 'by' | 'limit'>>,
): ActorRowWire[] {
  const { by, limit } = query
  const score = (cell: Cell): number => {
    if (by === 'mailbox') return queuedAt(cell)
    if (by === 'turn') return oldestTurnOf(cell)?.ms ?? -1
    return profile.loadOf(cell)[by === 'busy' ? 'busy' : 'callsPerSecond']
  }
  const ranking = new Ranking<Cell>(limit)
  for (const cell of scan.notable) if (isHere(cell)) ranking.add(score(cell), cell)
  for (const cell of profile.actors.union(new Set(scan.inspectable)))
    if (!scan.notable.has(cell) && isHere(cell) && matches(cell, query)) ranking.add(score(cell), cell)
  return ranking.items.map(cell => rowOf(cell, profile))
}

function rowOf(cell: Cell, profile: Profile): ActorRowWire {
  const queued = queuedAt(cell)
  const own = cell.loaded ?? cell.core.limits
  const limits = own.bytes < Infinity ? own : cell.paced
  const capacity = queued > 0 ? Math.round(queued / fullnessOf(cell, limits)) : limits.capacity
  return {
    ...labelOf(cell),
    ...profile.loadOf(cell),
    id: cell.address.id,
    status: cell.status,
    queued,
    capacity: Math.min(capacity, Number.MAX_SAFE_INTEGER),
    ...(queued > 0 && { utilization: fullnessOf(cell) }),
    turn: oldestTurnOf(cell),
  }
}

export function describeActor(cell: Cell, profile: Profile, maxStateChars: number): ActorDetailWire {
  const { extra, parent } = cell
  const { state, address } = insideOf(cell)?.cell ?? cell
  const shown = inspectionOf(address.protocol)?.state ?? ((own: unknown) => own)
  const children = [...(extra?.remoteChildren?.keys().take(MAX_LISTED_CHILDREN) ?? [])] as string[]
  let childCount = extra?.remoteChildren?.size ?? 0
  for (let child = extra?.firstChild; child !== undefined; child = child.olderSibling)
    if (childCount++ < MAX_LISTED_CHILDREN) children.push(child.address.id)
  return {
    ...rowOf(cell, profile),
    version: address.protocol.version,
    handlers: [...address.protocol.methods.keys()].filter(name => !name.startsWith('~')),
    restarts: extra?.endedIncarnations ?? 0,
    // A key is pinned only against the balancer: it moves with its shard.
    pinned: cell.pinned === true && extra?.as === undefined,
    state: valueText(maxStateChars === 0 || state === NO_STATE ? undefined : shown(state), maxStateChars),
    mailbox: waitingByHandler(cell),
    timers: timersOf(cell).toSorted((a, b) => a.dueInMs - b.dueInMs),
    parent: parent?.id ?? null,
    children,
    childCount,
    callers: [...profile.callersOf(cell)],
  }
}

function waitingByHandler({ core, mailbox, extra }: Cell): ActorDetail['mailbox'] {
  const counts = new Map<string, number>()
  for (const queue of [mailbox, extra?.interleavedQueue]) {
    for (const [method, { length }] of Map.groupBy(queue?.heads() ?? [], head => head >> METHOD_SHIFT)) {
      const handler = handlerIn(core.platform.methods.text(method))
      counts.set(handler, (counts.get(handler) ?? 0) + length)
    }
  }
  return Array.from(counts, ([handler, count]) => ({ handler, count })).toSorted((a, b) => b.count - a.count)
}

function timersOf(cell: Cell): ActorDetail['timers'] {
  const { platform } = cell.core
  const row = (handler: string, dueInMs: number, everyMs: number | undefined): ActorDetail['timers'][number] => {
    return { handler, dueInMs: Math.max(0, Math.round(dueInMs)), everyMs: everyMs ?? null }
  }
  const recorded = insideOf(cell)?.timers.values().take(MAX_LISTED_TIMERS)
  if (recorded !== undefined)
    return Array.from(recorded, ({ method, due, period }) => row(method, due - platform.wall(), period))
  return Array.from(cell.extra?.timers?.values().take(MAX_LISTED_TIMERS) ?? [], timer => {
    const [, handler, , period, due] = timer.data()
    return row(handler, due.at - platform.now(), period)
  })
}

export function countBehaviors({ behaviors }: Scan): BehaviorWire[] {
  return Array.from(behaviors, ([protocol, { actors, queued }]) => {
    return { behavior: displayBehavior(protocol), internal: isInternal(protocol), actors, queued }
  })
}
export function measureHandlers({ platform }: ProbedThread, profile: Profile): HandlerWire[] {
  return Array.from(profile.handlers(), ({ behavior, method, ...load }) => {
    return {
      behavior: displayBehavior(behavior),
      internal: isInternal(behavior),
      handler: handlerIn(platform.methods.text(method)),
      ...load,
      faults: 0,
    }
  })
}
