// Walks over all actors of a thread, to count them and to find those with full mailboxes and old turns. The inspector
// and the metrics both read this scan.
//
// Invariants:
// - A scan yields to the event loop every SLICE_MS, so a million actors do not block their thread.
// - A scan keeps at most some thousand actors, and those that packages report on.
import { displayBehavior } from '../../core/actors/display-names.ts'
import type { Protocol } from '../../core/behaviors/protocol.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Turn } from '../../core/turns/turn.ts'
import { inspectionOf } from '../../hosting/inspectable.ts'
import { matchesSearch } from '../format.ts'
import { Ranking } from './ranking.ts'
import { isInternal, mentions } from './labels.ts'
import type { ProbedThread } from './thread.ts'

const SLICE_MS = 4
const ACTORS_PER_CLOCK_READ = 1_024
/** The most rows that a view may ask for. */
const MAX_ROWS = 1_000

export interface ActorFilter {
  readonly search: string
  /** A behavior's display name; empty for all. */
  readonly behavior: string
  readonly internal: boolean
}
export const USERS_ACTORS: ActorFilter = { search: '', behavior: '', internal: false }

export interface Scan {
  /** The number of actors that match the filter, and those of them that a list may need. */
  readonly total: number
  readonly notable: ReadonlySet<Cell>
  /** These two ignore the filter: the counts by behavior, and the actors that have an `Inspection`. */
  readonly behaviors: ReadonlyMap<Protocol, BehaviorCount>
  readonly inspectable: readonly Cell[]
  readonly costMs: number
}
interface BehaviorCount {
  actors: number
  queued: number
  /** The highest `fullnessOf` an actor, and the age of the oldest unfinished turn in ms. */
  fullest: number
  oldest: number
  /** Whether the filter takes all, none, or only some of the behavior's actors. */
  readonly takes: 'all' | 'none' | 'some'
  readonly isInspectable: boolean
}

/** Calls `visit` for each actor. Resolves with the ms that this has kept the thread busy. */
export async function visitActors({ directory, platform }: ProbedThread, visit: (cell: Cell) => void): Promise<number> {
  let [costMs, since, count] = [0, platform.now(), 0]
  for (const cell of directory) {
    visit(cell)
    if (++count % ACTORS_PER_CLOCK_READ !== 0 || platform.now() - since < SLICE_MS) continue
    costMs += platform.now() - since
    await platform.yieldToEventLoop()
    since = platform.now()
  }
  return costMs + platform.now() - since
}

export async function scanActors(core: ProbedThread, filter: ActorFilter): Promise<Scan> {
  const behaviors = new Map<Protocol, BehaviorCount>()
  const [fullest, oldest] = [new Ranking<Cell>(MAX_ROWS), new Ranking<Cell>(MAX_ROWS)]
  const [first, inspectable]: [Cell[], Cell[]] = [[], []]
  let [total, protocol, count]: [number, Protocol?, BehaviorCount?] = [0]
  const costMs = await visitActors(core, cell => {
    // Neighbours mostly have the same behavior.
    if (cell.address.protocol !== protocol) {
      protocol = cell.address.protocol
      count = behaviors.get(protocol) ?? newCount(protocol, filter)
      behaviors.set(protocol, count)
    }
    const queued = queuedAt(cell)
    const turn = cell.turn !== undefined || cell.extra?.concurrentTurns?.size ? oldestTurnOf(cell) : null
    count!.actors++
    count!.queued += queued
    if (queued > 0) count!.fullest = Math.max(count!.fullest, fullnessOf(cell))
    if (turn !== null) count!.oldest = Math.max(count!.oldest, turn.ms)
    if (count!.isInspectable) inspectable.push(cell)
    if (count!.takes === 'none' || (count!.takes === 'some' && !mentions(cell, filter.search))) return
    if (total++ < MAX_ROWS) first.push(cell)
    if (queued > 0) fullest.add(queued, cell)
    if (turn !== null) oldest.add(turn.ms, cell)
  })
  return { total, notable: new Set([...fullest.items, ...oldest.items, ...first]), behaviors, inspectable, costMs }
}

export function matches(cell: Cell, filter: ActorFilter): boolean {
  const taken = takes(cell.address.protocol, filter)
  return taken === 'all' || (taken === 'some' && mentions(cell, filter.search))
}
function takes(protocol: Protocol, { search, behavior, internal }: ActorFilter): BehaviorCount['takes'] {
  if (behavior === '' ? !internal && isInternal(protocol) : displayBehavior(protocol) !== behavior) return 'none'
  return matchesSearch(displayBehavior(protocol), search) ? 'all' : 'some'
}
function newCount(protocol: Protocol, filter: ActorFilter): BehaviorCount {
  // A behavior that only says how to show its state may have millions of actors, which no report needs.
  const isInspectable = Object.keys(inspectionOf(protocol) ?? {}).some(hook => hook !== 'state')
  return { actors: 0, queued: 0, fullest: 0, oldest: 0, takes: takes(protocol, filter), isInspectable }
}

export function queuedAt({ mailbox, extra }: Cell): number {
  return (mailbox?.count ?? 0) + (extra?.interleavedQueue?.count ?? 0) + (extra?.parked?.count ?? 0)
}

/**
 * From 0 to 1, by count or by bytes. At 1, a queue has no room for another message of the mean size of those in it. By
 * default the room for bursts of tells does not count, as an actor that needs it is far behind.
 */
export function fullnessOf({ paced, mailbox, extra }: Cell, { capacity, bytes } = paced): number {
  const of = (queue: Cell['mailbox']): number =>
    queue?.count ? queue.count / Math.min(capacity, Math.floor((bytes * queue.count) / queue.bytes)) : 0
  return Math.min(1, Math.max(of(mailbox), of(extra?.interleavedQueue)))
}

export function oldestTurnOf({ turn, extra }: Cell): { handler: string; ms: number } | null {
  if (extra?.run !== undefined) return null // a goroutine's body is one turn, as long as its life
  const open = [...(turn === undefined ? [] : [turn]), ...(extra?.concurrentTurns ?? [])]
  // Concurrent turns are in the order of their start.
  const [oldest] = open.slice(0, 2).toSorted((a, b) => ageOf(b) - ageOf(a))
  return oldest === undefined ? null : { handler: oldest.method.name, ms: Math.round(ageOf(oldest)) }
}

/** When a scan first found each turn that has no deadline. */
const firstFound = new WeakMap<Turn, number>()
/** A turn does not store its start, which would cost each message a clock read. So its age comes from its deadline. */
function ageOf(turn: Turn): number {
  const { platform, limits } = turn.cell.core
  if (turn.slot >= 0) return Math.max(0, platform.now() - (turn.due - (turn.method.limit ?? limits.turnLimit)))
  if (!firstFound.has(turn)) firstFound.set(turn, platform.now())
  return platform.now() - firstFound.get(turn)!
}
