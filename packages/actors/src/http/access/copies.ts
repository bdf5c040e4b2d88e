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

/** The header with a replayed request's random id. It survives a framework that builds a request of its own. */
const CHECK_HEADER = 'troupe-check'
const CHECK = Symbol('check')

/** The progress of one replayed request through the application's middleware. */
interface Check {
  readonly id: string
  /** The path at which the replayed request must arrive, with the gateway's base. */
  readonly target: string
  /** The start of the replayed request's path, up to and including the name of the door. */
  readonly door: string
  /** True for a WebSocket upgrade, which the middleware sees only through this replayed request. */
  readonly isUpgrade: boolean
  arrived?: Incoming | undefined
}
type Marked = { [CHECK]?: Check } | undefined

const currentCheck = new AsyncLocalStorage<Check | undefined>()

/** Tags a synthetic request with the running middleware check, so that the gateway recognizes it when it comes back. */
export const markAsCopy = <R extends object>(request: R): R =>
  Object.assign(request, { [CHECK]: currentCheck.getStore() })

export class Copies {
  readonly #base: string
  readonly #running = new Map<string, Check>()

  constructor(base: string) {
    this.#base = base
  }

  /** Replays a request through middleware by `send`. Resolves with its result, and the request if it reached `path`. */
  async track<T>(
    path: string,
    isUpgrade: boolean,
    send: (header: IncomingHttpHeaders) => Promise<T>,
  ): Promise<[result: T, arrived: Incoming | undefined]> {
    const id = randomUUID()
    const door = `${this.#base}/${path.split('/', 1)[0]!}/`
    const check: Check = { id, target: `${this.#base}/${path}`, door, isUpgrade }
    this.#running.set(id, check)
    try {
      return [await currentCheck.run(check, send, { [CHECK_HEADER]: id }), check.arrived]
    } finally {
      this.#running.delete(id)
      check.arrived = undefined // a timer that the middleware has started keeps `check`
    }
  }

  /** Answers a replayed request, or one that claims to be replayed. Returns undefined for any other request. */
  answer(incoming: Incoming): HttpAnswer | undefined {
    if (incoming.isMessage === true) return undefined
    const id = incoming.header(CHECK_HEADER) ?? checkWithoutHeader(incoming)?.id
    if (id === undefined) return undefined
    const check = this.#running.get(id)
    const headers = { 'cache-control': 'no-store' }
    if (check?.target !== pathOfUrl(incoming.target)) return { status: 409, headers }
    incoming.context = currentCheck.run(undefined, () => new AsyncResource('TroupeRequest'))
    check.arrived = incoming
    return { status: 204, headers }
  }

  isCheck(request: IncomingMessage | Request): boolean {
    const { headers } = request
    const id = typeof headers.get === 'function' ? headers.get(CHECK_HEADER) : Reflect.get(headers, CHECK_HEADER)
    return ((request as Marked)?.[CHECK] ?? this.#running.get(id as string))?.isUpgrade === false
  }
}

function checkWithoutHeader(incoming: Incoming): Check | undefined {
  const { carrier } = incoming
  const ofCarrier = (carrier as Marked)?.[CHECK]
  if (ofCarrier !== undefined && incoming instanceof NodeIncoming) return ofCarrier
  // for a server's request, trust its own tag and not the async context, which a queue may take from another request
  const check = (carrier?.socket as { server?: unknown } | undefined)?.server ? ofCarrier : currentCheck.getStore()
  if (check === undefined || incoming.isLocal === true) return undefined
  // middleware may read another door during a check, which is no replayed request. A POST may be a redirected one
  return incoming.method === 'POST' || `${pathOfUrl(incoming.target)}/`.startsWith(check.door) ? check : undefined
}
