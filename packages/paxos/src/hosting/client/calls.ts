// The state of a group proxy: the unanswered calls from its thread to a replicated group, and the replica it sends to.
//
// Invariants:
// - Writes are numbered in arrival order, and their numbers have no gaps. So a write gets its number only when there is
//   room for it in the window. Until then it can expire or be refused without a trace.
// - A call that has not been sent to the current leader is sent soon.
import type { Context, Later, Ref, Timer } from '@troupe/actors'
import type { CallKey, Sealed } from '@troupe/actors/hosting'
import type { congestion, Permit } from '@troupe/actors/internal'
import type { Ballot } from '../../ballot.ts'
import type { GroupRefused } from '../group-errors.ts'
import type { ReplicaEndpoint } from '../replica-messages.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { Window } from './window.ts'

type Congestion = ReturnType<typeof congestion>

export interface WaitingCall {
  readonly reply: Later<unknown> | undefined
  /** The latest time at which the proxy gives up on the call, in ms by `clock`. `startedAt` is when the call arrived. */
  readonly until: number
  readonly startedAt: number
  /** The actor that has called, and the handler that a user has called. */
  readonly sender: unknown
  readonly handler?: string | undefined
}
export interface PendingWrite extends WaitingCall {
  /** The serialized command. Undefined once the call is abandoned; only its number is still sent. */
  command: Sealed | undefined
  /** How many writes have arrived before this one. */
  readonly position: number
  /** True if the call has been sent to the current leader. */
  isSent: boolean
  /**
   * How many transmissions of this call a leader may still apply, which decides whether a failure can report that it
   * did not run. Undefined if the call was never sent.
   */
  open?: number
  /**
   * True for a tell from another replicated actor. It is retried without a time limit, and the receiver drops
   * duplicates by its sequence number.
   */
  readonly isNumbered?: boolean
  /**
   * Set on the last of a batch of tells from another replicated actor. Resolved when that tell has been applied, which
   * acknowledges the batch to its sender.
   */
  readonly arrived?: Later<void> | undefined
  /** The call's idempotency key. A caller may repeat such a call through any client. */
  readonly key?: CallKey | undefined
}
/** A batch of tells from another replicated actor, with the one reply that acknowledges all of them to their sender. */
export interface NumberedBatch {
  readonly commands: readonly Sealed[]
  readonly arrived: Later<void>
}
interface PendingRead extends WaitingCall {
  /**
   * True if the read only checks that the group's state has been initialized, before tells from other groups are
   * forwarded (numbered-tells.ts).
   */
  readonly isProbe?: true
  readonly query: Sealed
  readonly isStale: boolean
  /** How many writes have arrived before this read. They must be sent first. */
  readonly position: number
  isSent: boolean
  /** True until the read is sent to a leader for the first time. */
  isQueued: boolean
  /** For a stale read, which any replica may answer: how many replicas have failed to answer it. */
  tries: number
}
export interface ProxyState {
  readonly group: string
  /** The known replicas, this node's first. `leader` is the replica that the proxy sends calls to. */
  contacts: readonly Ref<ReplicaEndpoint>[]
  leader: Ref<ReplicaEndpoint> | undefined
  /** The leader's ballot, if a replica has reported it. */
  ballot: Ballot | undefined
  /** True if the proxy reaches the leader through another replica (relay.ts). */
  isRelayed: boolean
  /**
   * True if the presumed leader did not answer this client. Until a leader answers directly, the client accepts a
   * follower's offer to forward its calls.
   */
  isCutOff: boolean
  /** By replica id: until when the proxy ignores other replicas' claims that this replica leads. */
  readonly ruledOut: Map<string, number>
  /** Identifies the leader's current run, so that a change reveals a restart; 0 before the leader's first answer. */
  incarnation: number
  /** The session's id; 0 until one is open. `isOpening` keeps the proxy from requesting a second one. */
  session: number
  /** A replica's spec of the group that has the session. A group of the same name may be created after a deletion. */
  spec: ReplicaSpec | undefined
  /** Set if the group of `spec` has ended for good: how. */
  fate: 'deleted' | 'replaced by a new group of this name' | undefined
  isOpening: boolean
  /** When the proxy last requested a session, in ms by `clock`. */
  openingAt: number
  next: number
  /** The writes that have a number, and those that wait for one, oldest first. `writes` counts all that have arrived. */
  readonly pending: Map<number, PendingWrite>
  readonly backlog: Set<PendingWrite>
  writes: number
  readonly reading: Map<number, PendingRead>
  readonly deferred: Map<number, WaitingCall>
  /** Numbers of the deferred replies that have arrived. The proxy acknowledges them, so the group can drop them. */
  receivedReplies: number[]
  /** How many calls to the group's supervisor are in progress. */
  supervisorCalls: number
  isFlushScheduled: boolean
  /** True if calls wait in the proxy because the limit of calls in flight to the leader (the window) is reached. */
  isHeld: boolean
  isSearching: boolean
  /** When the last search for replicas began. The next waits `searchDelayMs`. `size` is the expected replica count. */
  searchedAt: number
  searchDelayMs: number
  size: number
  /**
   * When the leader last answered or, after an idle time, was first sent a call; in ms by `clock`. The timeout for a
   * silent leader counts from here.
   */
  lastContactAt: number
  /** When the leader last completed any call, and a write, in ms by `clock`. */
  answeredAt: number
  writtenAt: number
  /** When the proxy last asked all replicas who leads, in ms by `clock`. */
  inquiredAt: number
  /** The timer of the next tick, and when it fires, in ms by `clock`. */
  tick: Timer | undefined
  tickAt: number
  /** True if the group is one key of a sharded group. Only then are the next five fields used (permits.ts). */
  isKeyed: boolean
  /** The permit that the proxy holds or waits for, and since when it has held it. */
  permit: Permit | undefined
  permittedAt: number | undefined
  /** True while the proxy waits behind other keys, and knows of nothing that is wrong with its own. */
  isQueued: boolean
  /** True if the proxy has held a permit for long without an answer. */
  isStalled: boolean
  /** True if the proxy must ask the replicas who leads as soon as it may send. */
  owesInquiry: boolean
  /** Names of the readonly handlers. Calls to them need no log entry. */
  readonly: ReadonlySet<string>
  reads: number
  readonly window: Window
  /** The rule against overload for each kind of call, from the first that has expired before it was sent. */
  readonly congestion: { writes?: Congestion; reads?: Congestion }
  /** How many calls of each kind have left the queue for a leader. */
  readonly served: { writes: number; reads: number }
  /** Caches the error for overload. */
  refusal: GroupRefused | undefined
  /** True once the proxy has taken a tell. Asks alone are refused at once if the queue is full. */
  hasTells: boolean
  /** Since when the queue of waiting calls has been full. */
  fullSince: number | undefined
  /**
   * True if the proxy has warned that tells from other groups are stalled, and no write has been answered since.
   * Prevents repeated warnings.
   */
  isStallLogged: boolean
  /**
   * Tells from other groups that wait until this group's state is known to be initialized. Undefined once that is
   * known.
   */
  early: NumberedBatch[] | undefined
}
type Names = 'flush' | 'look' | 'sought' | 'ended'
export type ProxyContext = Context<ProxyState, Names>

/**
 * Microtasks to wait before sending queued calls, so that callers that just got replies can add their next calls to the
 * same batch.
 */
const FLUSH_DELAY_MICROTASKS = 16

export function initialProxyState(group: string): ProxyState {
  return {
    group,
    contacts: [],
    leader: undefined,
    ballot: undefined,
    isRelayed: false,
    isCutOff: false,
    ruledOut: new Map(),
    incarnation: 0,
    session: 0,
    spec: undefined,
    fate: undefined,
    isOpening: false,
    openingAt: 0,
    next: 1,
    pending: new Map(),
    backlog: new Set(),
    writes: 0,
    reading: new Map(),
    deferred: new Map(),
    receivedReplies: [],
    supervisorCalls: 0,
    isFlushScheduled: false,
    isHeld: false,
    isSearching: false,
    searchedAt: -Infinity,
    searchDelayMs: 0,
    size: 0,
    lastContactAt: 0,
    answeredAt: -Infinity,
    writtenAt: -Infinity,
    inquiredAt: 0,
    tick: undefined,
    tickAt: Infinity,
    isKeyed: false,
    permit: undefined,
    permittedAt: undefined,
    isQueued: false,
    isStalled: false,
    owesInquiry: false,
    readonly: new Set(),
    reads: 0,
    window: new Window(),
    congestion: {},
    served: { writes: 0, reads: 0 },
    refusal: undefined,
    hasTells: false,
    fullSince: undefined,
    isStallLogged: false,
    early: [],
  }
}
export function countWaiting({ pending, backlog, reading }: ProxyState): number {
  return pending.size + backlog.size + reading.size
}
export function isIdle(state: ProxyState): boolean {
  const { deferred, receivedReplies, isOpening } = state
  return countWaiting(state) === 0 && deferred.size === 0 && receivedReplies.length === 0 && !isOpening
}
/** True if a key's proxy has nothing to send but the numbers of abandoned writes, which can wait for the next call. */
export function isDormant({ isKeyed, pending, backlog, reading, deferred, receivedReplies }: ProxyState): boolean {
  if (!isKeyed || backlog.size + reading.size + deferred.size + receivedReplies.length > 0) return false
  return pending.values().every(({ command }) => command === undefined)
}
/** Queues a write. It gets its number at once if it fits into the window, and no other waits for one. */
export function addWrite(state: ProxyState, call: PendingWrite): void {
  if (state.backlog.size > 0 || state.pending.size >= state.window.writes) return void state.backlog.add(call)
  state.pending.set(state.next++, call)
  state.served.writes++
}

/**
 * Schedules a send of the waiting calls, after callers that were answered together have had time to call again.
 * Otherwise the first call would get a disk write of its own, and all others would wait behind it.
 */
export function scheduleFlush(ctx: ProxyContext): void {
  const { state } = ctx
  if (state.isFlushScheduled) return
  state.isFlushScheduled = true
  ctx.pipe(yieldMicrotasks(), 'flush')
}
async function yieldMicrotasks(): Promise<void> {
  for (let n = 0; n < FLUSH_DELAY_MICROTASKS; n++) await Promise.resolve()
}
