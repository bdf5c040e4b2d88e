// The state machine of a limit: which steps or runs hold a permit, which wait, and how many have started lately. One
// key of a workflow's group runs it for each limit, and all its messages are stored tells. README.md has the reasons.
//
// Invariants:
// - At most `concurrency` tickets hold a permit. Waiters get theirs in the order of their requests.
// - A grant counts against the rate until `per` ms after its work has really started. So no window of `per` ms has more
//   than `count` starts, however late a grant arrives.
// - Only the front of the queue is in the state. The rest is in rows, so a backlog needs no memory.
import type { Limit } from './context.ts'
import type { RunKey } from './status.ts'

/** The start of the keys of limiters, and their status in the store. */
export const LIMITER_STATUS = '~limit'
const LIMITER_KEY_PREFIX = `${LIMITER_STATUS}/`
/** The number of waiters that the state holds, and that one read fetches from the rows. */
const QUEUE_PAGE_WAITERS = 32
/** With a rate, the most grants whose work has not started. It keeps the state small when the rate is high. */
const MAX_UNSTARTED_GRANTS = 100
/** Starts are counted in about this many intervals of `per`. A start may count for one interval too long. */
const RATE_INTERVALS = 64
/** While others wait, holders are asked this often whether they still exist. An operator may have deleted one. */
const CHECK_HOLDERS_EVERY_MS = 300_000
/** How long a limiter without work is kept before it is deleted. */
const IDLE_RETENTION_MS = 60_000

export type LimitSettings = Pick<Limit, 'concurrency' | 'rate'>

/** A run's record of a permit that it holds or has requested. */
export interface Permit {
  readonly limiter: RunKey
  /** Identifies the request. No other request of any run has the same ticket. */
  readonly ticket: string
  readonly hasRate: boolean
}

export interface Waiter extends RunKey {
  readonly ticket: string
}

export type LimiterRequest =
  /** `isFirst` is for an attempt that a crash has cut off, which has waited once already. */
  | { readonly kind: 'acquire'; readonly waiter: Waiter; readonly settings: LimitSettings; readonly isFirst: boolean }
  | { readonly kind: 'started'; readonly ticket: string; readonly at: number }
  /** Ends a permit or a request. `startedAt` is the latest time at which its work may have started, if it has. */
  | { readonly kind: 'release'; readonly ticket: string; readonly startedAt?: number }

export interface LimiterState {
  /** The settings of the latest request. */
  settings: LimitSettings
  /** The waiters that have a permit. `isStarted` is true once the permit has stopped counting as a future start. */
  holders: (Waiter & { isStarted: boolean })[]
  /** The recent starts: for each interval the time of its first and last start, and their number. */
  starts: [first: number, last: number, count: number][]
  /** The front of the queue. The rows from `firstRow` up to, but not including, `nextRow` have the rest. */
  front: Waiter[]
  firstRow: number
  nextRow: number
  checkedAt: number
  usedAt: number
}

/** What a limiter does to the world, all in the transaction of its turn. */
export interface LimiterEffects {
  grant(waiter: Waiter): void
  /** Asks a holder to release its permit if its run does not exist any more. */
  check(holder: Waiter): void
  /** Writes a row of the queue, or deletes it. */
  setRow(number: number, waiter: Waiter | null): void
}

export const limiterKey = (name: string): string => LIMITER_KEY_PREFIX + name
export const isLimiterKey = (key: string): boolean => key.startsWith(LIMITER_KEY_PREFIX)

export function newLimiter(now: number): LimiterState {
  return { settings: {}, holders: [], starts: [], front: [], firstRow: 0, nextRow: 0, checkedAt: now, usedAt: now }
}

/** Applies a run's request, and grants the permits that have become free. */
export function applyRequest(state: LimiterState, request: LimiterRequest, now: number, effects: LimiterEffects): void {
  state.usedAt = now
  if (request.kind === 'acquire') {
    state.settings = request.settings
    if (state.holders.length === 0) state.checkedAt = now
    if (request.isFirst) state.front.unshift(request.waiter)
    else if (state.firstRow === state.nextRow && state.front.length < QUEUE_PAGE_WAITERS)
      state.front.push(request.waiter)
    else effects.setRow(state.nextRow++, request.waiter)
  } else {
    const at = state.holders.findIndex(holder => holder.ticket === request.ticket)
    const holder = state.holders[at]
    const startedAt = request.kind === 'started' ? request.at : request.startedAt
    if (holder === undefined) state.front = state.front.filter(waiter => waiter.ticket !== request.ticket)
    else {
      if (!holder.isStarted && startedAt !== undefined) countStart(state, Math.min(startedAt, now))
      holder.isStarted = true
      // without a concurrency, a permit whose work has started limits nothing
      if (request.kind === 'release' || state.settings.concurrency === undefined) state.holders.splice(at, 1)
    }
  }
  grantFree(state, now, effects)
}

/** Returns how many rows of the queue `onDue` needs, from `firstRow` on. */
export function rowsWanted({ front, firstRow, nextRow }: LimiterState): number {
  return front.length > QUEUE_PAGE_WAITERS / 2 ? 0 : Math.min(QUEUE_PAGE_WAITERS, nextRow - firstRow)
}

/** Does what has become due. `fetched` has the waiters of the first rows of the queue. */
export function onDue(state: LimiterState, fetched: readonly Waiter[], now: number, effects: LimiterEffects): void {
  for (const waiter of fetched) {
    state.front.push(waiter)
    effects.setRow(state.firstRow++, null)
  }
  if (state.front.length > 0 && now >= state.checkedAt + CHECK_HOLDERS_EVERY_MS) {
    state.checkedAt = now
    for (const holder of state.holders) effects.check(holder)
  }
  grantFree(state, now, effects)
}

/** Returns when `onDue` must be called next, or Infinity. */
export function nextDue(state: LimiterState, now: number): number {
  if (rowsWanted(state) > 0) return now
  if (state.front.length === 0) return state.holders.length === 0 ? obsoleteAt(state) : Infinity
  const { rate } = state.settings
  const [oldest] = state.starts
  const rateFreeAt =
    rate !== undefined && oldest !== undefined && freeByRate(state) <= 0 ? oldest[1] + rate.per : Infinity
  return Math.min(rateFreeAt, state.checkedAt + CHECK_HOLDERS_EVERY_MS)
}

/** True if a new limiter would decide the same from now on, so that this one can be deleted. */
export function isObsolete(state: LimiterState, now: number): boolean {
  const isEmpty = state.holders.length + state.front.length === 0 && state.firstRow === state.nextRow
  return isEmpty && now >= obsoleteAt(state)
}

const obsoleteAt = ({ usedAt, settings }: LimiterState): number =>
  usedAt + Math.max(IDLE_RETENTION_MS, settings.rate?.per ?? 0)

function countStart({ settings: { rate }, starts }: LimiterState, at: number): void {
  if (rate === undefined) return
  const latest = starts.at(-1)
  if (latest === undefined || at - latest[0] > rate.per / RATE_INTERVALS) starts.push([at, at, 1])
  else {
    latest[1] = Math.max(latest[1], at)
    latest[2]++
  }
}

const countUnstarted = ({ holders }: LimiterState): number =>
  holders.reduce((sum, one) => sum + Number(!one.isStarted), 0)

function freeByRate(state: LimiterState): number {
  const started = state.starts.reduce((sum, [, , count]) => sum + count, 0)
  return state.settings.rate!.count - started - countUnstarted(state)
}

function grantFree(state: LimiterState, now: number, effects: LimiterEffects): void {
  const { concurrency = Infinity, rate } = state.settings
  state.starts = rate === undefined ? [] : state.starts.filter(([, last]) => last + rate.per > now)
  let free = concurrency - state.holders.length
  if (rate !== undefined) free = Math.min(free, freeByRate(state), MAX_UNSTARTED_GRANTS - countUnstarted(state))
  for (const waiter of state.front.splice(0, Math.max(0, free))) {
    state.holders.push({ ...waiter, isStarted: rate === undefined })
    effects.grant(waiter)
  }
}
