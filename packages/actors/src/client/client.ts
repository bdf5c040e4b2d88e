// A gateway's doors, as its callers have them: `client<typeof api>('/api')` has an actor, or a group of them, for each
// door, and these the same `ask` and `tell` as refs. Names are those of the gateway's type: nothing is generated, and
// nothing checked here.
//
// Invariants:
// - What one client tells an actor arrives in order, and what it asks arrives behind that. Arguments are taken as they
//   are at that moment.
// - A tell that waits for others does not run out of time while these get through.
import { type Body, bodyOf, call, queryOf, segmentOf } from './call.ts'
import type { AnyDoor, CallOptions, Client, FollowOptions, Stop } from './door-types.ts'
import { failure } from './failure.ts'
import { Feeds } from './feeds.ts'
import { type ClientOptions, type Local, Requests } from './requests.ts'

/** What `client` returns without the type of a gateway. */
export interface NeedsItsType {
  readonly '~doors': { readonly 'write client<typeof api>(url)': AnyDoor }
}

/**
 * Calls the actors behind the doors of a gateway: `client<typeof api>('/api')`, with `import type { api }`. In the
 * process of the gateway, `client(api)` needs no network.
 */
export function client<Gateway extends { readonly '~doors': unknown } = NeedsItsType>(
  to: string | URL,
  options?: ClientOptions,
): Client<Gateway>
export function client<Gateway extends { readonly '~doors': unknown }>(
  to: Gateway,
  options?: ClientOptions,
): Client<Gateway>
export function client(to: string | URL | object, options: ClientOptions = {}): unknown {
  const requests = new Requests(to as string | URL | Local, options)
  const { problem = console.error } = options
  const parts = { requests, feeds: new Feeds(requests, options), problem, told: new Map<string, Promise<number>>() }
  return named(door => remote(parts, `/${door}`, {}))
}

/** What the actors of a client share. */
interface Parts {
  readonly requests: Requests
  readonly feeds: Feeds
  readonly problem: (error: Error) => void
  /** By actor: when the last of what it was told has arrived, it gives the time of the last progress. */
  readonly told: Map<string, Promise<number>>
}

/** Equal for all remotes of one actor from one client, each of which is a new object. The React hooks compare it. */
export type Target = readonly [client: Pick<Requests, 'onLogin'>, path: string]

/** An actor or a group, whose doors' types say what can be called of this. */
function remote(parts: Parts, path: string, how: CallOptions): object {
  const { requests, feeds, told } = parts
  // what the program throws there is its own, and stops nothing here
  const problem = (error: Error): void => queueMicrotask(() => (how.problem ?? parts.problem)(error))
  const tell = (name: string, body: Body): void => tellInOrder(parts, path, name, body, { ...how, problem })
  const ask = async (name: string, body: Body): Promise<unknown> => {
    const called = performance.now()
    await told.get(path)
    return call(requests, `${path}/${name}`, body, how, called)
  }
  const state: CallOptions['state'] = (...args) => {
    try {
      how.state?.(...args)
    } catch (error) {
      problem(error as Error)
    }
  }
  const follow = (of: string, hear: (data: unknown) => void, missed: () => void): Stop =>
    feeds.follow(`${path}/${of}`, { hear, missed, problem, state }, how.signal)
  return {
    '~target': [requests, path] satisfies Target,
    at: (key: string) => remote(parts, `${path}/${segmentOf(key)}`, how),
    with: (more: CallOptions) => remote(parts, path, { ...how, ...more }),
    ask: named(
      name =>
        async (...args: unknown[]) =>
          ask(name, bodyOf(args)),
    ),
    tell: named(
      name =>
        (...args: unknown[]) =>
          tell(name, bodyOf(args)),
    ),
    live: (read: string, listener: (answer: unknown) => void, ...args: unknown[]) =>
      follow(args.length === 0 ? read : `${read}?${queryOf(args)}`, listener, () => {}),
    on: (event: string, listener: (data: unknown) => void, { past = 0, missed }: FollowOptions = {}) =>
      follow(
        `${event}?past=${past}`,
        listener,
        missed ?? (() => problem(failure('missed', `events of ${path}/${event} may be missing`))),
      ),
  }
}

/** Sends it when the earlier tells to this actor have arrived. */
function tellInOrder({ requests, told }: Parts, path: string, name: string, body: Body, how: CallOptions): void {
  const called = performance.now()
  const before = told.get(path) ?? Promise.resolve(called)
  const arrived = before.then(async progress => {
    try {
      await call(requests, `${path}/${name}?tell`, body, how, Math.max(called, progress))
      return performance.now()
    } catch (error) {
      how.problem!(error as Error)
      return progress
    }
  })
  told.set(path, arrived)
  void arrived.then(() => told.get(path) === arrived && told.delete(path))
}

/** Has whatever it is asked for, but for the names that JavaScript and its tools look for on every object. */
function named(make: (name: string) => unknown): object {
  const get = (_: object, name: string | symbol): unknown =>
    typeof name === 'symbol' || NO_NAMES.test(name) ? undefined : make(name)
  return new Proxy({}, { get })
}
const NO_NAMES = /^(then|constructor|__proto__|toJSON|asymmetricMatch|nodeType|\$\$typeof)$/
