// The typed client of a gateway. `client<typeof api>('/api')` has a remote actor, or a group, for each door, with the
// same `ask` and `tell` as a ref. Names come from the gateway's type: no code is generated, and no name is checked
// here.
//
// Invariants:
// - One client's tells to an actor arrive in order, and its later asks arrive after them.
// - Arguments are encoded at the moment of the call.
// - A queued tell does not time out while the tells ahead of it make progress.
import { type CallBody, encodeArguments, call, appendToActorPath, urlPathOfKeyedActor, queryOf } from './call.ts'
import { checkOptions } from './check-options.ts'
import type { AnyDoor, CallOptions, Client, FollowOptions, Stop } from './door-types.ts'
import { failure } from './failure.ts'
import { Feeds } from './feeds.ts'
import { type ClientOptions, type LocalGateway, Requests } from './requests.ts'

/** The default type argument of `client`. It makes the compiler ask for the type of a gateway. */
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
  checkOptions('client', options, {
    headers: 'function',
    fetch: 'function',
    calls: ['http', 'websocket'],
    state: 'function',
    changed: 'function',
    problem: 'function',
  })
  const requests = new Requests(to as string | URL | LocalGateway, options)
  const { problem = console.error } = options
  const deps = { requests, feeds: new Feeds(requests, options), problem, tells: new Map<string, Promise<number>>() }
  return lazyRecord(door => remote(deps, `/${door}`, {}))
}

/** The objects that all actor handles of one HTTP client share. */
interface ClientDeps {
  readonly requests: Requests
  readonly feeds: Feeds
  readonly problem: (error: Error) => void
  /**
   * The tail of each actor's queue of tells, by path. It resolves when the last queued tell has ended, with the time of
   * the last successful one, from which the next tell's deadline counts.
   */
  readonly tells: Map<string, Promise<number>>
}

/** Identifies an actor of one client. Each handle to it is a new object, so the React hooks compare this instead. */
export type Target = readonly [client: Pick<Requests, 'onLogin'>, path: string, options: CallOptions]
/** The React hooks pass `~restart`, which takes the place of a `missed` that a login has caused. */
export type HookOptions = CallOptions & { readonly '~restart'?: () => void }

/**
 * Creates the client's handle (a remote) to the actor or group at `path`. It has the members of both kinds; the door's
 * type decides which are visible.
 */
function remote(deps: ClientDeps, path: string, options: CallOptions): object {
  const { requests, feeds, tells } = deps
  // a microtask, so that an error in the application's callback cannot break the client
  const problem = (error: Error): void => queueMicrotask(() => (options.problem ?? deps.problem)(error))
  const tell = (name: string, body: CallBody): void => tellInOrder(deps, path, name, body, { ...options, problem })
  const ask = async (name: string, body: CallBody): Promise<unknown> => {
    const calledAt = performance.now()
    await tells.get(path)
    return call(requests, appendToActorPath(path, name), body, options, calledAt)
  }
  const state: CallOptions['state'] = (...args) => {
    try {
      options.state?.(...args)
    } catch (error) {
      problem(error as Error)
    }
  }
  const follow = (of: string, onData: (data: unknown) => void, missed: (isAtLogin: boolean) => void): Stop =>
    feeds.follow(appendToActorPath(path, of), { onData, missed, problem, state }, options.signal)
  return {
    '~target': [requests, path, options] satisfies Target,
    at: (key: string) => remote(deps, urlPathOfKeyedActor(path, key), options),
    with(more: CallOptions) {
      checkOptions('with', more, {
        deadline: 'positive',
        idempotencyKey: 'name',
        signal: 'signal',
        problem: 'function',
        state: 'function',
      })
      return remote(deps, path, { ...options, ...more })
    },
    ask: lazyRecord(
      name =>
        async (...args: unknown[]) =>
          ask(name, encodeArguments(args)),
    ),
    tell: lazyRecord(
      name =>
        (...args: unknown[]) =>
          tell(name, encodeArguments(args)),
    ),
    live: (read: string, listener: (answer: unknown) => void, ...args: unknown[]) =>
      // without `args`, a gateway of 0.8.0 would take the key in the query for an argument
      follow(args.length === 0 && !path.includes('?') ? read : `${read}?${queryOf(args)}`, listener, () => {}),
    on(event: string, listener: (data: unknown) => void, following: FollowOptions = {}) {
      checkOptions('on', following, { past: 'whole', missed: 'function' })
      const {
        missed = () => problem(failure('missed', `events of ${appendToActorPath(path, event)} may be missing`)),
      } = following
      const { '~restart': restart = missed } = options as HookOptions
      return follow(`${event}?past=${following.past ?? 0}`, listener, isAtLogin => (isAtLogin ? restart() : missed()))
    },
  }
}

/** Sends a tell after the earlier tells to the same actor have ended. */
function tellInOrder(
  { requests, tells }: ClientDeps,
  path: string,
  name: string,
  body: CallBody,
  options: CallOptions,
): void {
  const calledAt = performance.now()
  const before = tells.get(path) ?? Promise.resolve(calledAt)
  const arrived = before.then(async progress => {
    try {
      await call(requests, appendToActorPath(path, `${name}?tell`), body, options, Math.max(calledAt, progress))
      return performance.now()
    } catch (error) {
      options.problem!(error as Error)
      return progress
    }
  })
  tells.set(path, arrived)
  void arrived.then(() => tells.get(path) === arrived && tells.delete(path))
}

/** Returns a proxy that creates any property on access, except those that JavaScript and tools probe on all objects. */
function lazyRecord(make: (name: string) => unknown): object {
  const get = (_: object, name: string | symbol): unknown =>
    typeof name === 'symbol' || RESERVED_NAMES.test(name) ? undefined : make(name)
  return new Proxy({}, { get })
}
const RESERVED_NAMES = /^(then|constructor|__proto__|toJSON|asymmetricMatch|nodeType|\$\$typeof)$/
