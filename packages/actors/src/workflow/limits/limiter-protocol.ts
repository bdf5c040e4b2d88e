// What runs and limiters send each other, and what a limiter stores. README.md describes the exchange.
//
// Invariants:
// - This is a stored format: only add to it. Optional fields are those that older releases neither send nor read.
// - A limiter of an older release ignores a request whose kind it does not know, and replies undefined.
import type { Limit } from '../context.ts'
import type { RunKey } from '../status.ts'

/** The statuses of limiters in the store. */
export const LIMITER_STATUS = '~limit'
export const PAUSED_STATUS = '~paused'
const LIMITER_KEY_PREFIX = '~limit/'
/** A limiter keeps the holders of its permits in memory. */
export const MAX_CONCURRENCY = 10_000
export const MAX_PRIORITY: number = 2 ** 31 - 1

export const limiterKey = (name: string): string => LIMITER_KEY_PREFIX + name
export const isLimiterKey = (key: string): boolean => key.startsWith(LIMITER_KEY_PREFIX)
export const limitNameOf = (key: string): string => key.slice(LIMITER_KEY_PREFIX.length)

export type LimitSettings = Pick<Limit, 'concurrency' | 'rate'>

/** Copies the numbers of a limit, without the fields that are undefined. */
export const settingsOf = ({ concurrency, rate }: LimitSettings): LimitSettings => ({
  ...(concurrency !== undefined && { concurrency }),
  ...(rate !== undefined && { rate: { count: rate.count, per: rate.per } }),
})

export const isSameSettings = (a: LimitSettings, b: LimitSettings = {}): boolean =>
  a.concurrency === b.concurrency && a.rate?.count === b.rate?.count && a.rate?.per === b.rate?.per

/** A run's record of a permit that it holds or has requested. */
export interface Permit {
  readonly limiter: RunKey
  /** Identifies the request. No other request of any run has the same ticket. */
  readonly ticket: string
  /** True if the limiter must be told when the work starts. */
  hasRate: boolean
  /** The numbers that the request has carried. */
  readonly settings?: LimitSettings
}

/** What a limiter sends to a run about one of its tickets. */
export interface Grant extends Pick<Permit, 'limiter' | 'ticket'> {
  /** The numbers of the latest request, and its time. The run compares them with its code. */
  readonly settings?: LimitSettings
  readonly setAt?: number
  readonly hasRate?: boolean
}

/** Asks a run to release a ticket that it does not need. `purpose` asks for more. */
export interface PermitCheck extends Grant {
  /** `offer`: take the permit, and reply. `review`: compare the limit with the code. `preload`: an offer is near. */
  readonly purpose?: 'offer' | 'review' | 'preload'
}

export type OfferReply = 'taken' | 'released'

export interface Waiter extends RunKey {
  readonly ticket: string
}

export interface Acquire {
  readonly kind: 'acquire'
  readonly waiter: Waiter
  readonly settings: LimitSettings
  /** True for one that has waited once already, such as an attempt that a crash has cut off. */
  readonly isFirst: boolean
  readonly priority?: number
  readonly at?: number
  /** True if the numbers come from the store, and so perhaps from earlier code. */
  readonly isStale?: true
}

/** What runs send. `clock` is the node that has timed a start or a hold. It is absent outside a cluster, and from an older release. */
export type LimiterRequest = { readonly clock?: string } & (
  | Acquire
  /** `ignoresRepeats`: a second grant of this ticket would do no harm. */
  | { readonly kind: 'started'; readonly ticket: string; readonly at: number; readonly ignoresRepeats?: true }
  /** Ends a permit or a request. `startedAt` is the latest time at which its work may have started, if it has. */
  | { readonly kind: 'release'; readonly ticket: string; readonly startedAt?: number }
  /** The answer to a review: the code has other numbers. */
  | { readonly kind: 'revise'; readonly settings: LimitSettings; readonly at: number }
  /** `ms` is the time that was left then. An older release leaves it out. */
  | { readonly kind: 'hold'; readonly until: number; readonly ms?: number }
)

/** What a limiter tells itself about an offer that has not been taken. */
export interface OfferFailed {
  readonly kind: 'offerFailed'
  readonly waiter: Waiter
}

/** What `queueOf` asks. */
export type QueueRequest =
  | { readonly kind: 'locate' }
  | { readonly kind: 'status' }
  | { readonly kind: 'control'; readonly change: Pick<LimiterState, 'isPaused' | 'heldUntil' | 'override'> }

export interface LimiterState {
  /** The settings of the latest request, and when it was made. */
  settings: LimitSettings
  setAt?: number
  /** The numbers of `setLimit`, which go before `settings`. */
  override?: LimitSettings | null
  isPaused?: boolean
  /** Nothing is granted before this time, which a failed step has named. */
  heldUntil?: number
  /** The holders whose grant is a stored tell. `isStarted` is true once a permit does not count as a future start. */
  holders: (Waiter & { isStarted: boolean })[]
  /** True if a holder in the rows may not have received its permit yet. */
  hasOffers?: boolean
  /** The recent starts: for each interval the time of its first and last start, and their number. */
  starts: [first: number, last: number, count: number][]
  /** The node by whose clock `starts` are counted. */
  clock?: string
  /** The waiters that an older release has put ahead of the rows. */
  front: Waiter[]
  /** The bounds of the rows, which limiter-queue.ts describes. */
  firstRow: number
  firstWaitingRow?: number
  nextRow: number
  /** How many rows among the waiters are gaps. */
  gaps?: number
  /** The row of the latest waiter whose priority is below 0. */
  lastLowRow?: number
  checkedAt: number
  usedAt: number
}

export function newLimiter(now: number): LimiterState {
  // leaves room for the rows of holders, which also grow downwards
  const row = MAX_CONCURRENCY
  return { settings: {}, holders: [], starts: [], front: [], firstRow: row, nextRow: row, checkedAt: now, usedAt: now }
}

export const effectiveSettings = ({ settings, override }: LimiterState): LimitSettings => ({ ...settings, ...override })
