// The last step of admission: the actor's own verdict on a caller, by the handler that its door names as `enter`.
//
// Invariants:
// - No verdict is kept. So whatever starts after the actor has removed a member is refused, at every gateway.
// - It is asked as late as possible: after a call's body has arrived, and once a feed would hear of a dismissal.
// - It is asked again while a streamed reply has values to send.
import type { ActorRef } from '../../core/actors/ref.ts'
import { TroupeError } from '../../core/errors.ts'
import { within } from '../../runtime/offload/time-limit.ts'
import { askHandler, askInSession } from '../calls/call.ts'
import { discardReply } from '../calls/streamed-reply.ts'
import { Denied, notRun } from '../problem.ts'
import type { AuthorizedRequest } from './access-control.ts'

/** While a reply streams: how long a passed access check (`enter`) stays valid, and a value waits for the next one. */
const ACCESS_RECHECK_INTERVAL_MS = 250

interface EnterOptions {
  /** The replica that must run the access check (the door's `enter` handler), if not just any may. */
  readonly ref?: ActorRef
  readonly deadline?: number
  /** The caller's session token, so that an `available` actor's access check sees the caller's earlier writes. */
  readonly session?: string | undefined
}

/** Asks the actor's access-check handler (the door's `enter` option), if any. Rejects if it refuses the caller. */
export async function enter(request: AuthorizedRequest, options: EnterOptions = {}): Promise<void> {
  const { door, who: caller } = request
  if (door.enter === undefined) return
  const { ref = request.ref, deadline, session } = options
  const limits = deadline === undefined ? { caller } : { caller, deadline }
  const handler = {
    name: door.enter,
    isRead: false,
    schemas: [],
    gives: undefined,
    deadlineMs: undefined,
    isCancellable: false,
  }
  const asked =
    session === undefined
      ? askHandler(ref, handler, [], limits)
      : askInSession(ref, handler, [], limits, { before: session, key: undefined }).then(({ reply }) => reply)
  const reply = await asked.catch((error: unknown) => Promise.reject(notRun(error)))
  discardReply(reply)
  if (reply === false || reply === null) throw new Denied(403, 'forbidden', 'this is not for you')
}
/** True if an access check (a door's `enter` handler) failed by refusing, not because the actor did not answer. */
export const isRefusalByAccessCheck = (error: unknown): boolean =>
  error instanceof Denied || (error instanceof Error && error.cause instanceof TroupeError && error.cause.ran === 'yes')

/**
 * Returns the access check (the door's `enter` handler) that a streamed reply awaits before each value. It rejects once
 * the caller is refused. It waits only briefly for a busy actor, whose turn may be the stream's producer.
 */
export function createAccessRecheck(request: AuthorizedRequest, session: string | undefined): () => Promise<void> {
  let dueAt = performance.now() + ACCESS_RECHECK_INTERVAL_MS
  let isRefused = false
  const note = (error?: unknown): void => {
    isRefused = isRefusalByAccessCheck(error)
    dueAt = isRefused ? Infinity : performance.now() + ACCESS_RECHECK_INTERVAL_MS
  }
  return async () => {
    if (performance.now() >= dueAt) {
      dueAt = Infinity
      const verdict = enter(request, { session }).then(() => note(), note)
      await within(ACCESS_RECHECK_INTERVAL_MS, verdict)
    }
    if (isRefused) throw new Denied(403, 'forbidden', 'this is no longer for you', { ran: 'yes' })
  }
}
