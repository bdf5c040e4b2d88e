// The sending half of a group's proxy (../replica-client.ts): it queues calls, numbers them, and sends those that fit the window.
//
// Invariant: a read is not sent before the writes that arrived before it.
import type { Later, Ref } from '@troupe/actors'
import type { CallKey, Sealed } from '@troupe/actors/hosting'
import { clock, keyForwarderOf, seal } from '@troupe/actors/internal'
import { addWrite, type ProxyState, type ProxyContext, isDormant } from './calls.ts'
import { DEADLINE_MARGIN_MS, TICK_INTERVAL_MS } from './expiry.ts'
import type { Command } from '../machine/command.ts'
import { releasePermit, tryPermit } from './permits.ts'
import { askForLeader, lacksMajority, searchReplicas, searchMissingReplicas } from './leader-search.ts'
import { maxInFlight, tryShed } from './overload.ts'
import type { ReplicaEndpoint, NumberedKey } from '../replica-messages.ts'

/** If the leader is silent for this long, the proxy asks all replicas who leads. */
export const LEADER_SILENCE_TIMEOUT_MS = 2 * TICK_INTERVAL_MS

/** Schedules a tick in `ms`, unless one is due sooner. */
export function scheduleTick(ctx: ProxyContext, ms = TICK_INTERVAL_MS): void {
  const { state } = ctx
  if (state.tick !== undefined && (!state.isKeyed || state.tickAt <= clock(ctx) + ms)) return
  ctx.cancel(state.tick)
  state.tick = ctx.after(ms, 'look')
  state.tickAt = clock(ctx) + ms
}
export function cancelTick(ctx: ProxyContext): void {
  ctx.cancel(ctx.state.tick)
  ctx.state.tick = undefined
}
export function enqueue(
  ctx: ProxyContext,
  command: Sealed,
  reply: Later<unknown> | undefined,
  ms: number,
  key?: CallKey,
  handler?: string,
): void {
  const { state } = ctx
  const startedAt = clock(ctx)
  const until = startedAt + ms - DEADLINE_MARGIN_MS
  const sender = reply && ctx.sender
  const position = state.writes++
  addWrite(state, {
    reply,
    startedAt,
    until,
    sender,
    command,
    position,
    isSent: false,
    key,
    handler,
  })
}
/** Queues a command that the proxy sends for itself, and for which no caller waits. */
export function enqueueProxyCommand(ctx: ProxyContext, command: Command): void {
  enqueue(ctx, seal(ctx, command), undefined, Infinity)
}

export function send(ctx: ProxyContext): void {
  const { state } = ctx
  const { leader, pending } = state
  sendStaleReads(state)
  if (state.size === 0) state.isKeyed ||= keyForwarderOf(ctx) !== undefined
  if (state.isKeyed) {
    if (isDormant(state)) return releasePermit(ctx)
    if (!tryPermit(ctx)) return
    if (lacksMajority(ctx)) searchMissingReplicas(ctx, clock(ctx))
    if (state.owesInquiry) askForLeader(ctx, clock(ctx))
    scheduleTick(ctx)
  }
  if (leader === undefined) return searchReplicas(ctx)
  assignWriteNumbers(ctx)
  if (pending.size > 0 && state.session === 0) {
    if (state.isOpening) return
    state.isOpening = true
    state.openingAt = clock(ctx)
    return leader.tell.open(0)
  }
  const held = sendWrites(ctx, leader)
  const hasMoreReads = sendReads(ctx, leader, held)
  state.isHeld = held < Infinity || hasMoreReads
}
export function sendStaleReads({ reading, contacts }: ProxyState): void {
  for (const [number, read] of reading) {
    if (!read.isStale || read.isSent || contacts.length === 0) continue
    read.isSent = true
    contacts[read.tries % contacts.length]!.tell.read(number, read.query, true)
  }
}
/** Assigns sequence numbers to the queued writes, as far as the limit of calls in flight allows. */
function assignWriteNumbers(ctx: ProxyContext): void {
  const { state } = ctx
  const { backlog, pending } = state
  for (const call of backlog) {
    if (pending.size >= maxInFlight(ctx, 'writes')) return
    backlog.delete(call)
    if (!tryShed(ctx, 'writes', call, backlog.size)) pending.set(state.next++, call)
  }
}
/**
 * Sends the reads that arrived before the write at position `held`, the first not yet sent. Returns true if the limit of
 * reads in flight is reached and more wait.
 */
function sendReads(ctx: ProxyContext, leader: Ref<ReplicaEndpoint>, held: number): boolean {
  const { reading } = ctx.state
  const maxReads = maxInFlight(ctx, 'reads')
  let ahead = 0
  for (const [number, read] of reading) {
    if (read.position > held) return false
    if (!read.isStale && ahead >= maxReads) return true
    if (read.isQueued && tryShed(ctx, 'reads', read, reading.size - ahead - 1)) {
      reading.delete(number)
      continue
    }
    if (!read.isStale) ahead++
    if (read.isSent) continue
    read.isQueued = false
    read.isSent = true
    leader.tell.read(number, read.query, read.isStale)
  }
  return false
}
/**
 * Sends the unsent writes that fit the limit of calls in flight, one message per range of consecutive sequence numbers.
 * Returns the position of the first write that is held back, or Infinity.
 */
function sendWrites(ctx: ProxyContext, leader: Ref<ReplicaEndpoint>): number {
  const { session, pending, backlog, next, window } = ctx.state
  const answered = pending.keys().next().value ?? next
  let first = 0
  let run: (Sealed | undefined)[] = []
  let keys: NumberedKey[] | undefined
  const end = (): void => {
    if (keys !== undefined) leader.tell.submit(session, answered, first, run, keys)
    else if (run.length > 0) leader.tell.submit(session, answered, first, run)
    run = []
    keys = undefined
  }
  let held = backlog.size === 0 ? Infinity : backlog.values().next().value!.position
  let room = window.writes
  for (const [number, call] of pending) {
    if (room-- === 0) {
      held = call.position
      break
    }
    if (call.isSent || number !== first + run.length) end()
    if (call.isSent) continue
    if (run.length === 0) first = number
    call.isSent = true
    call.open = (call.open ?? 0) + 1
    run.push(call.command)
    if (call.key === undefined) continue
    const { key, age, digest, softDigest } = call.key
    keys ??= []
    keys.push([number, key, age && age + clock(ctx) - call.startedAt, digest, softDigest])
  }
  end()
  return held
}

/**
 * True if a stale read (one that any replica may answer) has not been sent yet, as happens while no replica is known.
 */
export function hasUnsentStaleRead({ reading }: ProxyState): boolean {
  return reading.values().some(({ isStale, isSent }) => isStale && !isSent)
}
/** Moves stale reads that have waited too long to the next replica, as the previous one may be unreachable. */
export function retryStaleReads({ reading }: ProxyState, now: number): void {
  for (const read of reading.values()) {
    if (!read.isStale || now - read.startedAt <= LEADER_SILENCE_TIMEOUT_MS * (read.tries + 1)) continue
    read.tries++
    read.isSent = false
  }
}
