// What a gateway does with more calls than its group can answer: it refuses them, when they come or while they wait.
//
//   caller ─▶ the gateway's mailbox ─▶ calls that wait ─▶ window ─▶ leader
//             long where the caller's   long where the
//             thread cannot keep up     group cannot
//
// Invariants: a burst may fill both queues; in a flood both are short. Twice a window may always wait, so the group never
// runs dry. Only asks that were never sent are refused, so `ran` is 'no'; tells wait, up to a fixed limit. What stays keeps
// its order, and no number is left out.
import { intake } from '@troupe/actors/hosting'
import type { Calls, GatewayContext, Waiting } from './calls.ts'
import { GroupRefused } from './group-errors.ts'
import { WIDEST } from './window.ts'

type Kind = 'write' | 'read'

const MOST = 65_536
/** Of the time that a call has, how much it may wait. */
const [IN_BURST, IN_FLOOD] = [0.8, 0.05]

/** Throws unless a call that has so many ms may wait. Stale reads have no window: any replica answers them. */
export function admit(state: Calls, kind: Kind | 'stale', ms: number): void {
  const { pending, reading } = state
  const isInTime = kind === 'stale' || fits(state, kind, kind === 'write' ? pending.size : reading.size, ms)
  if (isInTime && pending.size + reading.size < MOST) return
  state.refused++
  throw refusal(state)
}
function fits({ flood, window, writeSpeed, readSpeed }: Calls, kind: Kind, ahead: number, ms: number): boolean {
  if (ahead < 2 * (kind === 'write' ? window.writes : window.reads)) return true
  const speed = kind === 'write' ? writeSpeed : readSpeed
  return speed.msFor(ahead) <= (flood.isOn ? IN_FLOOD : IN_BURST) * ms
}

/** With each look. In a flood it refuses what was let in while that looked like a burst. */
export function review(ctx: GatewayContext, now: number): void {
  const { state } = ctx
  const { flood, window } = state
  // in a flood the queues are short as they are kept so
  state.writeSpeed.measure(flood.isOn || state.pending.size > window.writes, now, window.writes)
  state.readSpeed.measure(flood.isOn || state.reading.size > window.reads, now, window.reads)
  state.refusal = undefined
  const mailbox = intake(ctx)
  const answered = flood.measure(mailbox.refused + state.refused, now)
  if (answered === undefined) return
  mailbox.limit(flood.isOn ? 2 * Math.max(WIDEST, answered) : Infinity)
  if (!flood.isOn) return
  shedWrites(state)
  shedReads(state)
}
function shedWrites(state: Calls): void {
  const { pending, reading } = state
  const all = [...pending]
  // numbers that a replica may have seen stay as they are
  const unsent = all.slice(all.findLastIndex(([, { open }]) => open !== undefined) + 1)
  if (unsent.length === 0) return
  for (const [number] of unsent) pending.delete(number)
  state.next = unsent[0]![0]
  for (const [, call] of unsent) {
    if (stays(state, call, 'write', pending.size)) pending.set(state.next++, call)
    else call.reply?.reject(refusal(state))
  }
  for (const read of reading.values()) read.next = Math.min(read.next, state.next)
}
function shedReads(state: Calls): void {
  const { reading } = state
  let ahead = 0
  for (const [number, read] of reading) {
    if (read.isStale || read.isSent || stays(state, read, 'read', ahead)) ahead++
    else {
      reading.delete(number)
      read.reply?.reject(refusal(state))
    }
  }
}
function stays(state: Calls, { reply, since, until }: Waiting, kind: Kind, ahead: number): boolean {
  return reply === undefined || fits(state, kind, ahead, until - since)
}

/** One for all until the next look: to make an error takes longer than to answer a call. Each asker gets a copy. */
function refusal(state: Calls): GroupRefused {
  if (state.refusal !== undefined) return state.refusal
  const why =
    state.pending.size + state.reading.size >= MOST
      ? `${MOST} calls wait for its replicas already, which is the limit; send less, or try again later`
      : 'more calls wait for its replicas than they can answer in time; ask for less, or try again later'
  return (state.refusal = new GroupRefused(`${state.group}: ${why}`))
}
