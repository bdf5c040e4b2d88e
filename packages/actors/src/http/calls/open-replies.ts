// The streamed replies that a gateway is sending, and what `api.dismiss` and closing do to them.
//
// Invariants:
// - After a dismissal that names its caller, a stream sends no value until a new request has passed as the same caller.
//   Only a new request passes the proxies and the middleware again, with the client's current token.
// - The stream of a client that cannot send that request is cut off.
import { randomUUID } from 'node:crypto'
import type { Identity } from '../../api/identity.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import { type CallerPredicate, dismissed } from '../access/dismissals.ts'
import { createAccessRecheck } from '../access/enter.ts'
import type { Limiter } from '../access/limits.ts'
import type { Incoming } from '../incoming.ts'
import { Denied, SESSION_HEADER } from '../problem.ts'
import { keyOf } from '../values.ts'
import type { ReplyStream } from './streamed-reply.ts'

/** How long calls and streamed replies may go on after the gateway has closed. */
export const CLOSE_TIMEOUT_MS = 10_000

interface OpenReply {
  readonly stream: ReplyStream
  readonly who: Identity | undefined
  /** The caller and the handler, which a request to resume must have too. */
  readonly scope: string
  readonly isResumable: boolean
}

/** Returns the ticket of a request that resumes a stream, or undefined for other requests. */
export const ticketOf = (incoming: Incoming): string | undefined =>
  /^resume=(.+)/.exec(incoming.header('prefer') ?? '')?.[1]

const scopeOf = ({ who, name, key, handler }: AuthorizedRequest): string => keyOf([who, name, key, handler?.name])

export class OpenReplies {
  readonly #byTicket = new Map<string, OpenReply>()
  readonly #limiter: Limiter

  constructor(limiter: Limiter) {
    this.#limiter = limiter
  }

  /** Counts a stream until it ends. Over a limit, or if a dismissal forbids it, ends it and throws Denied. */
  add(stream: ReplyStream, incoming: Incoming, request: AuthorizedRequest): void {
    const { who, limitKey, dismissals } = request
    const isResumable = /(^|[\s,])resumable\b/.test(incoming.header('prefer') ?? '')
    const ticket = randomUUID()
    try {
      if (dismissals.names(who)) {
        if (!isResumable) throw dismissed(!request.handler!.isRead)
        stream.pause(ticket)
      }
      const release = incoming.isLocal === true ? undefined : this.#limiter.countStream(limitKey)
      stream.onEnd = () => {
        release?.()
        this.#byTicket.delete(ticket)
      }
    } catch (error) {
      stream.leave()
      throw error
    }
    this.#byTicket.set(ticket, { stream, who, scope: scopeOf(request), isResumable })
    if (request.door.enter !== undefined)
      stream.checkAccessBeforeEachValue = createAccessRecheck(request, incoming.header(SESSION_HEADER))
    if (incoming.isLocal !== true) stream.watchReader()
  }

  dismiss(test: CallerPredicate): void {
    for (const [ticket, { stream, who, isResumable }] of this.#byTicket) {
      if (who === undefined || !test(who)) continue
      if (isResumable) stream.pause(ticket)
      else stream.cut()
    }
  }
  /** Lets a paused stream go on. Throws Denied. */
  resume(ticket: string, request: AuthorizedRequest): void {
    const open = this.#byTicket.get(ticket)
    // the client retries after a 503, and may then reach the right gateway
    if (open === undefined) throw new Denied(503, 'service-unavailable', 'this gateway does not have the stream')
    if (open.scope !== scopeOf(request)) throw new Denied(403, 'forbidden', 'the caller has changed')
    if (request.dismissals.names(request.who)) throw dismissed(false)
    open.stream.resume()
  }

  /** Cuts off the streams that are open now, unless they end within CLOSE_TIMEOUT_MS. */
  close(): void {
    const tickets = [...this.#byTicket.keys()]
    const cutOff = (): void => tickets.forEach(ticket => this.#byTicket.get(ticket)?.stream.cut())
    if (tickets.length > 0) setTimeout(cutOff, CLOSE_TIMEOUT_MS).unref()
  }
}
