// What the function of a workflow works with: `ctx`, and the options of its steps, waits and children.
//
// This file has only types. execution.ts implements `ctx`, and options.ts validates the options.
import type { AnyBehavior, Behavior, Log } from '../api/behavior.ts'
import type { Scope } from '../api/scope.ts'
import type { Keyed } from '../hosting/hosted.ts'

/** How many steps or runs may be under way at once, and how many may start in a time, in the whole cluster. */
export interface Limit {
  /**
   * All steps and runs of a workflow that give the same name share the limit. Use a name for each customer to limit
   * each one by itself. If they give different numbers, the latest apply.
   * @default the name of the step, or of the workflow
   */
  readonly name?: string | undefined
  /** How many may be under way at once, up to 10,000. @default any number */
  readonly concurrency?: number | undefined
  /** At most `count` may start in any `per` ms. @default any number */
  readonly rate?: { readonly count: number; readonly per: number } | undefined
  /** Of those that wait, the one with the highest priority is next. A 32-bit integer, which may be negative. @default 0 */
  readonly priority?: number | undefined
  /**
   * To share a limit between workflows, give them all the name of the same workflow's group here.
   * @default the group of this workflow
   */
  readonly group?: string | undefined
}

/**
 * The argument of a step's function. `ref.with(step)` takes its key and its signal. It has `lookup` and `run` as the
 * system has, and a resource accepts it: `await db.of(step)`.
 */
export interface Step extends Pick<Scope, 'lookup' | 'run'> {
  /**
   * The same text in each attempt of this step, and in no other step. Pass it to the service that the step calls.
   * `ref.with(step)` can call each handler of an actor once. In a loop, derive a key for each call from this one.
   */
  readonly idempotencyKey: string
  /** Aborted when the attempt's deadline passes, the run is cancelled or has ended, or a stopping node runs out of time. */
  readonly signal: AbortSignal
  /** The number of this attempt, from 1. */
  readonly attempt: number
  /**
   * Gives the handle of a sharded group, as `ctx.group` does: `step.group(account).at('ann')`. Pass `name` if the group
   * was given one. If this process has not spawned it, the step waits for that, or goes on in a process that has.
   */
  group<B extends AnyBehavior>(behavior: B, name?: string): Keyed<B>
}

/** The second argument of an `undo`. */
export interface UndoStep extends Step {
  /** The `idempotencyKey` of the step that is undone. */
  readonly undoes: string
  /**
   * True if the step that is undone has called this handler of a persistent actor through `ref.with(step)` or in a
   * transaction that is stored, and the handler has run without refusing.
   */
  tookEffect<R extends { readonly ask: object }>(ref: R, handler: keyof R['ask'] & string): Promise<boolean>
  /** The keys of a group for which `tookEffect` is true. Use it if the step has chosen its actors itself. */
  calledKeys<B>(group: Keyed<B>, handler: keyof ReturnType<Keyed<B>['at']>['ask'] & string): Promise<string[]>
}

/** The options of `ctx.step`. Its `undo` has the same attempts, back-off, deadline and limit. */
export interface StepOptions<T> {
  /**
   * Undoes the step if the run fails or is cancelled. `result` is undefined if no attempt has returned, so that it
   * is unknown whether the step took effect. For a step that has thrown a refusal, see `undoRefused`.
   * @default nothing is undone
   */
  readonly undo?: ((result: T | undefined, step: UndoStep) => unknown) | undefined
  /**
   * With true, `undo` also runs if the step has thrown a refusal, and must ask `tookEffect` what to undo. False says
   * that such a step leaves nothing behind.
   * @default it is not undone. If one of its calls has changed an actor, the run is stuck until this is set
   */
  readonly undoRefused?: boolean | undefined
  /**
   * How often the step may throw or time out before `ctx.step` throws StepFailed. It may be `Infinity`. A refusal ends
   * the step at once. An attempt that a crash cuts off does not count. Nor does one whose call was rejected for
   * overload without running. If you set this option, that holds only for a step that begins with that call. With 1, a
   * rejected step is never repeated.
   * @default 5
   */
  readonly attempts?: number | undefined
  /**
   * The pause after the first failed attempt, and the longest one, in ms. It doubles with each attempt. `jitter`, from 0
   * to 1, is the share of each pause that may be left out at random. A pause that `RetryAfter` names is extended instead.
   * @default 1,000 and 60,000, without jitter
   */
  readonly backoff?: { readonly [Field in 'first' | 'longest' | 'jitter']?: number | undefined } | undefined
  /**
   * How long one attempt may take, in ms. If the work goes on past it, the next attempt waits for it: at most ten times
   * as long, kept between 1 and 10 minutes.
   * @default 600,000
   */
  readonly deadline?: number | undefined
  /** Each attempt waits for its turn under this limit. @default none */
  readonly limit?: Limit | undefined
}

/** The options of `ctx.receive`. */
export interface ReceiveOptions {
  /** How long to wait, in ms. The result is then `undefined`. A negative time counts as 0. @default without end */
  readonly within: number
}

/** The options of `ctx.start`. */
export interface StartOptions {
  /** The key of the new run. If that run exists, it is not started again, and `ctx.child` refuses another input. @default a key of its own */
  readonly key?: string | undefined
  /** The name under which the other workflow's group was spawned. @default the name of that workflow */
  readonly group?: string | undefined
}

/** The options of `ctx.child`. */
export interface ChildOptions<T> extends StartOptions {
  /** Undoes a child that is done, if this run fails or is cancelled. @default nothing is undone */
  readonly undo?: ((result: T, step: UndoStep) => unknown) | undefined
}

/** One of several signals, as `ctx.receive` returns it for a list of names. */
export type Received<Signals, Name extends keyof Signals> = {
  [N in Name]: { readonly name: N; readonly value: Signals[N] }
}[Name]

/** A workflow, as far as `ctx.child` and `ctx.start` need to know it. */
export type Startable<Input, Result> = Behavior<[], unknown, { run(ctx: never, input: Input): Result }>

/** The input and the options of a child. An input that may be undefined can be left out. */
type ChildArguments<Input, Options> = undefined extends Input
  ? [input?: Input, options?: Options]
  : [input: Input, options?: Options]

/**
 * `ctx`, the first argument of a workflow's function. `Signals` maps the name of each signal to the type of its value.
 * The function may await only the promises of `ctx`, alone or combined.
 */
export interface WorkflowContext<Signals = {}> {
  /** The key of this run. */
  readonly key: string
  /** The version of the workflow with which this run has started. */
  readonly version: number
  /** Writes lines for the system's `log` event. A replay does not write them again. */
  readonly log: Log
  /** When the last step or wait has ended, in ms since 1970. A replay gets the same times. */
  now(): number
  /**
   * Runs `work`, stores its result, and returns it. `work` runs at least once, and never again after its result is
   * stored. Throws the refusal of `work`, StepFailed or Cancelled.
   */
  step<T>(name: string, work: (step: Step) => T, options?: StepOptions<Awaited<T>>): Promise<Awaited<T>>
  /** Waits for some ms, or until a date. Throws Cancelled. */
  sleep(time: number | Date): Promise<void>
  /** Takes the oldest signal of this name, or waits for one. Throws Cancelled. */
  receive<Name extends keyof Signals & string>(name: Name): Promise<Signals[Name]>
  receive<Name extends keyof Signals & string>(name: Name, options: ReceiveOptions): Promise<Signals[Name] | undefined>
  receive<Name extends keyof Signals & string>(names: readonly Name[]): Promise<Received<Signals, Name>>
  receive<Name extends keyof Signals & string>(
    names: readonly Name[],
    options: ReceiveOptions,
  ): Promise<Received<Signals, Name> | undefined>
  /**
   * Starts a run of a workflow, waits for it, and returns its result or throws its refusal. The child is cancelled if
   * this run is cancelled or ends first, unless others need it.
   */
  child<Input, Result>(
    workflow: Startable<Input, Result>,
    ...rest: ChildArguments<NoInfer<Input>, ChildOptions<NoInfer<Result>>>
  ): Promise<Result>
  /** Starts a run of a workflow that goes on by itself, and returns its key. */
  start<Input>(
    workflow: Startable<Input, unknown>,
    ...rest: ChildArguments<NoInfer<Input>, StartOptions>
  ): Promise<string>
  /**
   * Ends the function, and calls it again with this input and an empty journal: `return ctx.continueAsNew(next)`. The
   * run keeps its key, its signals, and those who wait for its result. Its steps so far are never undone.
   */
  continueAsNew(input?: unknown): Promise<never>
  /** Sets the `progress` that `status` shows. A step may call it, too. Keep the value small. */
  progress(value: unknown): void
}
