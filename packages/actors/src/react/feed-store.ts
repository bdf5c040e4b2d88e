// A feed as an external store of React: an immutable snapshot, and the components that subscribe to it.
//
// Invariants:
// - A feed runs exactly while it has subscribers, and rendering never starts one.
// - Each run starts with an empty snapshot, so past events are not duplicated.
// - A refused feed drops its data. So does one with a gap at a login, as it may now follow the new user's actor.
import type { HookOptions } from '../client/client.ts'
import type { CallOptions, FeedState, Stop } from '../client/door-types.ts'

export interface Snapshot<Value> {
  /** The feed's data. Undefined until the feed has delivered something. */
  readonly value: Value | undefined
  readonly state: FeedState | 'connecting'
  readonly error: Error | undefined
}
export const EMPTY: Snapshot<never> = { value: undefined, state: 'connecting', error: undefined }

/** Starts the feed with these options. `update` replaces the value. */
export type Follow<Value> = (options: CallOptions, update: (next: (value: Value | undefined) => Value) => void) => Stop

/** A component, with the options of `remote.with(…)` in its latest render. */
export interface Subscriber {
  readonly notify: () => void
  readonly options: { readonly current: CallOptions | undefined }
}

export class FeedStore<Value> {
  snapshot: Snapshot<Value> = EMPTY
  readonly #follow: Follow<Value>
  readonly #subscribers = new Set<Subscriber>()
  #stop: Stop | undefined

  constructor(follow: Follow<Value>) {
    this.#follow = follow
  }
  get isUnused(): boolean {
    return this.#subscribers.size === 0
  }

  subscribe(subscriber: Subscriber): Stop {
    const isFirst = this.isUnused
    this.#subscribers.add(subscriber)
    if (isFirst) this.#start()
    else this.retry() // a component that mounts after a login must not inherit the refusal
    return () => {
      this.#subscribers.delete(subscriber)
      if (this.isUnused) this.#stop?.()
    }
  }
  /** Subscribes again if the server has refused this subscription, as it may accept it after a login. */
  retry(): void {
    if (this.snapshot.state === 'refused') this.#start()
  }

  #start(): void {
    this.#set(EMPTY)
    const options: HookOptions = {
      state: (state, error) => {
        this.#set({ value: state === 'refused' ? undefined : this.snapshot.value, state, error })
        for (const callback of this.#callbacks('state')) queueMicrotask(() => callback?.(state, error))
      },
      problem: error => {
        for (const callback of this.#callbacks('problem')) queueMicrotask(() => callback?.(error))
      },
      '~restart': () => {
        this.#stop!()
        this.#start()
      },
    }
    this.#stop = this.#follow(options, next => this.#set({ ...this.snapshot, value: next(this.snapshot.value) }))
  }
  /** A function that several components share is called once. */
  #callbacks<Name extends 'state' | 'problem'>(name: Name): Set<CallOptions[Name] | undefined> {
    return new Set(Array.from(this.#subscribers, ({ options }) => options.current?.[name]))
  }
  #set(snapshot: Snapshot<Value>): void {
    this.snapshot = snapshot
    for (const { notify } of this.#subscribers) notify()
  }
}
