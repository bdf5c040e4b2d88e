// Load shedding in a group proxy: it refuses calls that the group cannot answer in time, on arrival or while they wait.
// Calls pass two queues. The proxy's mailbox grows if the caller's thread is too slow, and the queue of pending calls
// grows if the group is.
//
// Invariants:
// - A burst may fill both queues; in a flood both are kept short.
// - One window of calls may always wait, and a second one if it has the time, so the group never runs out of work.
// - Only asks that were never sent are refused, so `ran` is 'no'.
// - Tells wait. Beyond a fixed limit they stay in the mailbox, as long as the group answers.
// - The remaining calls keep their order, and their numbers have no gaps.
import { clock, countRefusal, intake, isEssentialHandler } from '@troupe/actors/hosting'
import type { ProxyState, ProxyContext, WaitingCall } from './calls.ts'
import { GroupRefused } from '../group-errors.ts'
import { MAX_WINDOW_CALLS } from './window.ts'

type Kind = 'write' | 'read'

const MAX_WAITING_CALLS = 65_536
/** The longest pause of the mailbox without an answer. It outlasts an election, and then lets calls for repair through. */
const MAX_PAUSE_MS = 5_000
/** In a short burst: a call is refused if its estimated wait in the queue exceeds this fraction of its timeout. */
const BURST_WAIT_SHARE = 0.8
/** In sustained overload (a flood): a call is refused if its estimated wait exceeds this fraction of its timeout. */
const FLOOD_WAIT_SHARE = 0.05

/**
 * Admission control: throws GroupRefused if the queue is full, or too long for a call with `ms` until its deadline.
 * Stale reads skip the latter check, as any replica answers them. So do calls that keep a lease.
 */
export function admit(ctx: ProxyContext, state: ProxyState, kind: Kind | 'stale', handler: string, ms: number): void {
  const { pending, reading } = state
  const isInTime = kind === 'stale' || fits(state, kind, kind === 'write' ? pending.size : reading.size, ms)
  if ((isInTime || isEssentialHandler(ctx, handler)) && pending.size + reading.size < MAX_WAITING_CALLS) return
  state.refused++
  throw refusal(ctx)
}
function fits({ flood, window, writeSpeed, readSpeed }: ProxyState, kind: Kind, ahead: number, ms: number): boolean {
  const batch = kind === 'write' ? window.writes : window.reads
  if (ahead < batch) return true
  const speed = kind === 'write' ? writeSpeed : readSpeed
  // A call is answered with its whole batch. In a flood, one that would expire by then takes the place of another.
  if (ahead < 2 * batch) return !flood.isOn || speed.msFor(2 * batch) <= BURST_WAIT_SHARE * ms
  return speed.msFor(ahead) <= (flood.isOn ? FLOOD_WAIT_SHARE : BURST_WAIT_SHARE) * ms
}

/** Pauses the proxy's mailbox while the queue of waiting calls is full, so that a burst of tells is not refused. */
export function paceTells(ctx: ProxyContext): void {
  const { state } = ctx
  const isFull = state.hasTells && state.pending.size + state.reading.size >= MAX_WAITING_CALLS
  if (!isFull && state.fullSince === undefined) return
  const now = clock(ctx)
  state.fullSince = isFull ? (state.fullSince ?? now) : undefined
  intake(ctx).isPaused = state.fullSince !== undefined && now - state.fullSince < MAX_PAUSE_MS
}

/**
 * Updates the load measurements on each tick. Once an overload proves sustained (a flood), refuses the unsent asks that
 * were admitted under the looser limit for bursts.
 */
export function reviewLoad(ctx: ProxyContext, now: number): void {
  const { state } = ctx
  const { flood, window } = state
  // under sustained overload the group counts as saturated, although load shedding keeps the queues short
  state.writeSpeed.measure(flood.isOn || state.pending.size > window.writes, now, window.writes)
  state.readSpeed.measure(flood.isOn || state.reading.size > window.reads, now, window.reads)
  state.refusal = undefined
  paceTells(ctx)
  const mailbox = intake(ctx)
  const answered = flood.measure(mailbox.refused + state.refused, now)
  if (answered === undefined) return
  mailbox.limit(flood.isOn ? 2 * Math.max(MAX_WINDOW_CALLS, answered) : Infinity)
  if (!flood.isOn) return
  shedWrites(ctx)
  shedReads(ctx)
}
function shedWrites(ctx: ProxyContext): void {
  const { state } = ctx
  const { pending, reading } = state
  const all = [...pending]
  // shed only calls after the last one ever sent, as calls that a replica may have seen must keep their sequence
  // numbers
  const unsent = all.slice(all.findLastIndex(([, { open }]) => open !== undefined) + 1)
  if (unsent.length === 0) return
  for (const [number] of unsent) pending.delete(number)
  state.next = unsent[0]![0]
  for (const [, call] of unsent) {
    if (mayStay(state, call, 'write', pending.size) || isEssentialHandler(ctx, call.handler ?? ''))
      pending.set(state.next++, call)
    else call.reply?.reject(refusal(ctx))
  }
  for (const read of reading.values()) read.next = Math.min(read.next, state.next)
}
function shedReads(ctx: ProxyContext): void {
  const { state } = ctx
  const { reading } = state
  let ahead = 0
  for (const [number, read] of reading) {
    if (read.isStale || read.isSent || mayStay(state, read, 'read', ahead)) ahead++
    else {
      reading.delete(number)
      read.reply?.reject(refusal(ctx))
    }
  }
}
function mayStay(state: ProxyState, { reply, since, until }: WaitingCall, kind: Kind, ahead: number): boolean {
  return reply === undefined || fits(state, kind, ahead, until - since)
}

/**
 * Counts a refusal. Returns its error, cached until the next tick: creating an error costs more than answering a call. Each
 * caller gets a copy.
 */
function refusal(ctx: ProxyContext): GroupRefused {
  const { state } = ctx
  countRefusal(ctx)
  if (state.refusal !== undefined) return state.refusal
  const why =
    state.pending.size + state.reading.size >= MAX_WAITING_CALLS
      ? `${MAX_WAITING_CALLS} calls wait for its replicas already, which is the limit; send less, or try again later`
      : 'more calls wait for its replicas than they can answer in time; ask for less, or try again later'
  return (state.refusal = new GroupRefused(`${state.group}: ${why}`))
}
