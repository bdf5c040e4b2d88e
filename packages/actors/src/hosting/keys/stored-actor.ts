// The form in which one host hands its stored actors to another, as from `readReplicated` to `importActors`.

/** One actor that has been read from storage. */
export interface StoredActor<State = unknown> {
  /** Its key; `''` for an actor that is not sharded. */
  readonly key: string
  /** Its state. If the behavior has a `snapshot` hook, this is the hook's result. */
  readonly state: State
  /** The version of the behavior that the state belongs to. */
  readonly version: number
  /** Its pending timers. */
  readonly timers: readonly StoredTimer[]
}
/** A pending timer of a stored actor. */
export interface StoredTimer {
  /** The number in the `Timer` that `ctx.after` or `ctx.every` has returned. */
  readonly id: number
  /** The handler that it calls. */
  readonly handler: string
  /** The arguments of that call. */
  readonly args: readonly unknown[]
  /** When it is due next, in ms since 1970. */
  readonly at: number
  /** Its period in ms, if it repeats. */
  readonly every?: number | undefined
}
