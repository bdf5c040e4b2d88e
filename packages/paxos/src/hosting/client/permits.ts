// The proxy of a key needs a permit of its thread before it sends calls or looks for a leader (../admission.ts).
//
// Invariants:
// - Keys wait only behind keys in the same condition. So a stalled thread, an election or a lost majority delays no
//   call to a key whose leader works.
// - A proxy that waits for a permit sends only stale reads, and suspects no leader.
// - The proxy of a group that is not a key needs no permit.
import type { AnyRef } from '@troupe/actors'
import { clock, perThread, Semaphore, threadIdOf } from '@troupe/actors/internal'
import { threadSilence } from '../liveness.ts'
import { countWaiting, type ProxyContext, scheduleFlush } from './calls.ts'
import { lacksMajority } from './leader-search.ts'

/** How many keys may have calls in flight from one thread to the leaders on another, on a fast network. */
const MIN_CALLING_KEYS = 32
const MAX_CALLING_KEYS = 512
/** On a slow network, the limit is this many keys for each ms of a round trip, so that latency caps no throughput. */
const CALLING_KEYS_PER_MS = 1
/** A key that has had no answer for this long returns its permit, and from then on waits with the stalled keys. */
const MAX_HOLD_MS = 2_000
/** How long a stalled key may try before the next one has its turn. */
const MAX_RETRY_MS = 500

const semaphoresOf = perThread(() => ({
  byLeaderThread: new Map<number, { readonly semaphore: Semaphore; roundTripMs: number }>(),
  searching: new Semaphore(24),
  /** For keys whose leader is silent. They mostly wait for election timeouts, which puts no load on any thread. */
  cutOff: new Semaphore(128),
  stalled: new Semaphore(16),
  withoutMajority: new Semaphore(16),
}))

function routeTo(ctx: ProxyContext, leader: AnyRef): { readonly semaphore: Semaphore; roundTripMs: number } {
  const [routes, thread] = [semaphoresOf(ctx).byLeaderThread, threadIdOf(ctx, leader)]
  if (!routes.has(thread)) routes.set(thread, { semaphore: new Semaphore(MIN_CALLING_KEYS), roundTripMs: Infinity })
  return routes.get(thread)!
}
/** Records how long the leader took to open a session, which needs the network and the disks but no handler. */
export function noteRoundTrip(ctx: ProxyContext, leader: AnyRef, ms: number): void {
  const route = routeTo(ctx, leader)
  route.roundTripMs = Math.min(route.roundTripMs, ms)
  const keys = route.roundTripMs * CALLING_KEYS_PER_MS
  route.semaphore.limit = Math.max(MIN_CALLING_KEYS, Math.min(keys, MAX_CALLING_KEYS))
}

function semaphoreFor(ctx: ProxyContext): Semaphore {
  const { leader, isStalled, isCutOff, permit, permittedAt } = ctx.state
  const { searching, cutOff, stalled, withoutMajority } = semaphoresOf(ctx)
  if (lacksMajority(ctx)) return withoutMajority
  if (isStalled) return stalled
  if (isCutOff && leader === undefined) return cutOff
  // a search lasts until the first answer, so that a key waits for one permit only
  const isSearching = permittedAt !== undefined && permit?.semaphore === searching
  return leader === undefined || isSearching ? searching : routeTo(ctx, leader).semaphore
}

/** Returns true if the proxy may send. Otherwise it gets a `flush` when it may. */
export function tryPermit(ctx: ProxyContext): boolean {
  const { state } = ctx
  if (!state.isKeyed) return true
  if (countWaiting(state) === 0 && state.leader !== undefined) {
    releasePermit(ctx) // the proxy waits only for deferred replies, which may take any time
    return true
  }
  const now = clock(ctx)
  if (now - (state.permittedAt ?? now) > (state.isStalled ? MAX_RETRY_MS : MAX_HOLD_MS)) {
    state.isStalled = true
    releasePermit(ctx)
  }
  const semaphore = semaphoreFor(ctx)
  if (state.permit?.semaphore !== semaphore) {
    releasePermit(ctx)
    state.permit = semaphore.request()
    if (state.permit.wait !== undefined) ctx.pipe(state.permit.wait.promise, 'flush')
  }
  if (state.isQueued) {
    state.writtenAt = now
    // the wait behind other keys is no silence of this key's leader, unless its thread has answered none of them
    const silence = state.leader === undefined || state.isRelayed ? 0 : threadSilence(ctx, state.leader)
    state.lastContactAt = Math.max(state.lastContactAt, now - silence)
  }
  if (semaphore.isGranted(state.permit)) state.permittedAt ??= now
  const isHealthy = !state.isStalled && semaphore !== semaphoresOf(ctx).withoutMajority
  state.isQueued = isHealthy && state.permittedAt === undefined
  return state.permittedAt !== undefined
}
/** Returns the permit after the leader has answered. A key with more calls queues again, so busy keys take turns. */
export function yieldPermit(ctx: ProxyContext): void {
  ctx.state.isStalled = false
  releasePermit(ctx)
  if (countWaiting(ctx.state) > 0) scheduleFlush(ctx)
}
export function releasePermit({ state }: ProxyContext): void {
  state.permit?.semaphore.release(state.permit)
  state.permit = state.permittedAt = undefined
  state.isQueued = false
}
