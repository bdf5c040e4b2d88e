// Passes the session of a sleeping key from the proxy that stops to the thread's next one. A log keeps each session
// with its last replies for an hour, so a new session for each wake would make the key's snapshot grow.
//
// Invariant: a session is parked only if all of its writes are answered, and only one proxy resumes it.
import { perThread } from '@troupe/actors/internal'
import { isIdle, type ProxyContext, type ProxyState } from './calls.ts'

const MAX_PARKED_SESSIONS = 10_000
const parkedOf = perThread(() => new Map<string, Pick<ProxyState, 'session' | 'next' | 'spec'>>())

export function parkSession(ctx: ProxyContext): void {
  const [parked, { group, isKeyed, session, next, spec }] = [parkedOf(ctx), ctx.state]
  if (isKeyed && session !== 0 && isIdle(ctx.state)) parked.set(group, { session, next, spec })
  if (parked.size > MAX_PARKED_SESSIONS) parked.delete(parked.keys().next().value!)
}
export function resumeSession(ctx: ProxyContext): void {
  Object.assign(ctx.state, parkedOf(ctx).get(ctx.state.group))
  parkedOf(ctx).delete(ctx.state.group)
}
