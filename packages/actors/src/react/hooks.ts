// `useLive` and `useEvents`: feeds of a client as React state.
//
// Invariants:
// - A hook compares its arguments by value (client, actor, name, values), so they may be new objects in each render.
// - No render shows data that belongs to other arguments.
// - During server rendering no feed starts, and each hook is loading.
import { useCallback, useEffect, useId, useMemo, useRef, useSyncExternalStore } from 'react'
import { checkOptions } from '../client/check-options.ts'
import type { Target } from '../client/client.ts'
import type { ArgumentsIn, FeedState, Remote, ReplyIn } from '../client/door-types.ts'
import { toJson } from '../client/value.ts'
import { EMPTY, FeedStore, type Follow, type Snapshot, type Subscriber } from './feed-store.ts'

/** The status of a live subscription to an actor, which `useLive` and `useEvents` both return. */
export interface FeedResult {
  /** True until the feed has started or been refused. */
  readonly loading: boolean
  /** Why the feed is `'waiting'` or `'refused'`, if that is known: usually a CallError. */
  readonly error: Error | undefined
  /** `'connecting'` at first, then the state of the feed. `'idle'` without an actor. */
  readonly state: FeedState | 'connecting' | 'idle'
  /**
   * Restarts a refused feed. A login that the client notices does that, too. Other interruptions recover by themselves.
   */
  readonly retry: () => void
}
/** The result of `useLive`. */
export interface LiveResult<Answer> extends FeedResult {
  /** The newest answer. It stays while the feed is `'waiting'`. Undefined while it loads, and once it is refused. */
  readonly data: Answer | undefined
}
/** The result of `useEvents`. */
export interface EventsResult<Event> extends FeedResult {
  /** The events so far, oldest first. */
  readonly events: readonly Event[]
  /** True if the list may have gaps, as after a long disconnect or a restart of the actor. */
  readonly missed: boolean
}
/** The options of `useEvents`. */
export interface EventsOptions<Event> {
  /** How many past events to deliver first, as far as they are retained. @default 0 */
  past?: number
  /** How many events the list holds. Older ones are dropped. With 0, an event causes no render. @default 1,000 */
  keep?: number
  /** Called with each event. It may be a new function in each render. @default none */
  onEvent?: (event: Event) => void
}

/**
 * Returns the reply of a read, and renders again each time that it changes: `const { data } = useLive(api.room.at(id),
 * 'topic')`. Components with the same arguments share one feed. Without an actor it follows nothing.
 */
export function useLive<Calls, Reads extends keyof Calls, Events, M extends Reads>(
  remote: Remote<Calls, Reads, Events> | null | undefined,
  read: M,
  ...args: ArgumentsIn<Calls[M]>
): LiveResult<ReplyIn<Calls[M]>> {
  type Answer = ReplyIn<Calls[M]>
  // boxed, because undefined is a valid answer
  const { value, ...feed } = useFeed<{ readonly data: Answer }>(remote, toJson([read, args]), (options, update) =>
    remote!.with(options).live(read, data => update(() => ({ data })), ...args),
  )
  return { ...feed, data: value?.data, loading: isPending(feed.state) && value === undefined }
}

/**
 * Returns the events of an actor as a list: `const { events } = useEvents(api.room.at(id), 'said', { past: 50 })`.
 * Without an actor it follows nothing.
 */
export function useEvents<Calls, Reads extends keyof Calls, Events, N extends keyof Events>(
  remote: Remote<Calls, Reads, Events> | null | undefined,
  event: N,
  options: EventsOptions<Events[N]> = {},
): EventsResult<Events[N]> {
  checkOptions('useEvents', options, { past: 'whole', keep: 'whole', onEvent: 'function' })
  type List = Pick<EventsResult<Events[N]>, 'events' | 'missed'>
  const { past = 0 } = options
  const latest = useRef(options)
  useEffect(() => {
    latest.current = options
  })
  const key = toJson([useId(), event, past])
  const { value, ...feed } = useFeed<List>(remote, key, (callOptions, update) => {
    const change = (next: (list: List) => Partial<List>): void =>
      update((list = NO_EVENTS) => ({ ...list, ...next(list) }))
    const onData = (data: Events[N]): void => {
      const { keep = 1_000, onEvent } = latest.current
      if (keep > 0) change(({ events }) => ({ events: [...events, data].slice(-keep) }))
      queueMicrotask(() => onEvent?.(data)) // a throw becomes an uncaught error of the page, as in any event handler
    }
    const state: typeof callOptions.state = (next, error) => {
      callOptions.state!(next, error)
      if (next === 'open') change(() => ({}))
    }
    const missed = (): void => change(() => ({ missed: true }))
    return remote!.with({ ...callOptions, state }).on(event, onData, { past, missed })
  })
  return { ...feed, ...(value ?? NO_EVENTS), loading: isPending(feed.state) && value === undefined }
}
const NO_EVENTS = { events: [], missed: false }
const isPending = (state: FeedResult['state']): boolean => state !== 'idle' && state !== 'refused'

/** The React external stores of the subscriptions in use: by client, then by actor path and subscription key. */
const stores = new WeakMap<object, Map<string, FeedStore<unknown>>>()

/** Subscribes to a shared feed. `feedKey` must change whenever `follow` would follow something else of this actor. */
function useFeed<Value>(
  remote: object | null | undefined,
  feedKey: string,
  follow: Follow<Value>,
): Omit<FeedResult, 'loading'> & Pick<Snapshot<Value>, 'value'> {
  const [client, path, callOptions] = remote ? (remote as { readonly '~target': Target })['~target'] : []
  const options = useRef(callOptions)
  useEffect(() => {
    options.current = callOptions
  })
  // The first signal counts: one that is new in each render would restart the feed for ever.
  const key = useMemo(() => `${path} ${feedKey} ${idOf(callOptions?.signal)}`, [client, path, feedKey])
  const current = useCallback(() => client && stores.get(client)?.get(key), [client, key])
  const subscribe = useMemo(
    () => (notify: () => void) =>
      client ? subscribeTo(client, key, follow as Follow<unknown>, { notify, options }) : () => {},
    [client, key],
  )
  const snapshot = useSyncExternalStore(
    subscribe,
    () => (current()?.snapshot ?? EMPTY) as Snapshot<Value>,
    () => EMPTY,
  )
  const retry = useCallback(() => current()?.retry(), [current])
  return { ...snapshot, state: client ? snapshot.state : 'idle', retry }
}

const signalIds = new WeakMap<AbortSignal, number>()
let lastSignalId = 0

/** A signal ends its feed, so only components with the same signal may share one. */
function idOf(signal: AbortSignal | undefined): number {
  if (!signal) return 0
  if (!signalIds.has(signal)) signalIds.set(signal, ++lastSignalId)
  return signalIds.get(signal)!
}

function subscribeTo(client: Target[0], key: string, follow: Follow<unknown>, subscriber: Subscriber): () => void {
  const clientStores = stores.get(client) ?? new Map<string, FeedStore<unknown>>()
  const store = clientStores.get(key) ?? new FeedStore(follow)
  stores.set(client, clientStores.set(key, store))
  client.onLogin ??= () => clientStores.forEach(other => other.retry())
  const unsubscribe = store.subscribe(subscriber)
  return () => {
    unsubscribe()
    if (store.isUnused) clientStores.delete(key)
  }
}
