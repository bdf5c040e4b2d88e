// Recognizes the copy of a middleware check when it comes back to a gateway, whatever the middleware has done to it.
//
// Invariants:
// - A copy has three marks, as middleware may remove some: a property, a header, and its async context.
// - `isCheck` trusts only the marks that no caller's request can have. An async context can pass to another request.
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { randomUUID } from 'node:crypto'
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { HttpAnswer } from '../answer.ts'
import { type Incoming, NodeIncoming } from '../incoming.ts'
import { pathOfUrl } from './canonical-path.ts'

/** The header that identifies a request copy sent through middleware, even if a framework rebuilds the request. */
const REPLAY_ID_HEADER = 'troupe-check'
const MIDDLEWARE_CHECK_KEY = Symbol('check')

/** The progress of one access check, which sends a copy of a request through the application's middleware. */
interface MiddlewareCheck {
  readonly id: string
  /** The path, including the gateway's base, at which the request copy must arrive after the middleware. */
  readonly target: string
  /** The start of the request copy's path, up to and including the name of the exposed actor. */
  readonly door: string
  /** True for a WebSocket upgrade, which the application's middleware sees only as this copy of the request. */
  readonly isUpgrade: boolean
  arrived?: Incoming | undefined
}
type RequestWithMiddlewareCheck = { [MIDDLEWARE_CHECK_KEY]?: MiddlewareCheck } | undefined

const currentMiddlewareCheck = new AsyncLocalStorage<MiddlewareCheck | undefined>()

/** Tags a synthetic request with the running middleware check, so that the gateway recognizes it when it comes back. */
export const tagWithMiddlewareCheck = <R extends object>(request: R): R =>
  Object.assign(request, { [MIDDLEWARE_CHECK_KEY]: currentMiddlewareCheck.getStore() })

export class ReplayedRequests {
  readonly #base: string
  readonly #runningMiddlewareChecks = new Map<string, MiddlewareCheck>()

  constructor(base: string) {
    this.#base = base
  }

  /** Sends a request copy through middleware by `send`. Resolves with the result, and the copy if it reached `path`. */
  async track<T>(
    path: string,
    isUpgrade: boolean,
    send: (header: IncomingHttpHeaders) => Promise<T>,
  ): Promise<[result: T, arrived: Incoming | undefined]> {
    const id = randomUUID()
    const door = `${this.#base}/${path.split('/', 1)[0]!}/`
    const check: MiddlewareCheck = { id, target: `${this.#base}/${path}`, door, isUpgrade }
    this.#runningMiddlewareChecks.set(id, check)
    try {
      return [await currentMiddlewareCheck.run(check, send, { [REPLAY_ID_HEADER]: id }), check.arrived]
    } finally {
      this.#runningMiddlewareChecks.delete(id)
      check.arrived = undefined // a timer that the middleware has started keeps `check`
    }
  }

  /** Answers a request copy that the gateway sent through middleware, or a fake one. Undefined for other requests. */
  answer(incoming: Incoming): HttpAnswer | undefined {
    if (incoming.isMessage === true) return undefined
    const id = incoming.header(REPLAY_ID_HEADER) ?? middlewareCheckByTagOrContext(incoming)?.id
    if (id === undefined) return undefined
    const check = this.#runningMiddlewareChecks.get(id)
    const headers = { 'cache-control': 'no-store' }
    if (check?.target !== pathOfUrl(incoming.target)) return { status: 409, headers }
    incoming.context = currentMiddlewareCheck.run(undefined, () => new AsyncResource('TroupeRequest'))
    check.arrived = incoming
    return { status: 204, headers }
  }

  isCheck(request: IncomingMessage | Request): boolean {
    const { headers } = request
    const id =
      typeof headers.get === 'function' ? headers.get(REPLAY_ID_HEADER) : Reflect.get(headers, REPLAY_ID_HEADER)
    return (
      (
        (request as RequestWithMiddlewareCheck)?.[MIDDLEWARE_CHECK_KEY] ??
        this.#runningMiddlewareChecks.get(id as string)
      )?.isUpgrade === false
    )
  }
}

function middlewareCheckByTagOrContext(incoming: Incoming): MiddlewareCheck | undefined {
  const { carrier } = incoming
  const ofCarrier = (carrier as RequestWithMiddlewareCheck)?.[MIDDLEWARE_CHECK_KEY]
  if (ofCarrier !== undefined && incoming instanceof NodeIncoming) return ofCarrier
  // trust a node:http request's own tag over the async context, which a middleware's queue may swap with another's
  const check = (carrier?.socket as { server?: unknown } | undefined)?.server
    ? ofCarrier
    : currentMiddlewareCheck.getStore()
  if (check === undefined || incoming.isLocal === true) return undefined
  // a GET for another exposed actor is the middleware's own request, not our copy. A POST may be our copy, redirected
  return incoming.method === 'POST' || `${pathOfUrl(incoming.target)}/`.startsWith(check.door) ? check : undefined
}
