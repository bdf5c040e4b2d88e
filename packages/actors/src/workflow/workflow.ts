// `workflow()`: makes a persistent behavior out of an async function. Each key of its group is one run.
//
// Invariants:
// - All workflows have the same handlers, so their versions differ only in the function.
// - A run is stored with the version at its start. Under older code it is stuck, and newer code takes any run.
import { type Behavior, behavior, type Context, type Later } from '../api/behavior.ts'
import { type Schema, takes } from '../api/takes.ts'
import { checkOptions } from '../client/check-options.ts'
import type { Handler } from '../core/behaviors/definition.ts'
import type { Module } from '../core/behaviors/module-url.ts'
import { remainingTime } from '../hosting/hosted.ts'
import { type KeyData, keyDataOf } from '../persistent/key-data.ts'
import { persistent, setPersistenceHooks } from '../persistent/persistent.ts'
import { type AnyDefinition, checkWorkflow, registerWorkflow, type WorkflowDefinition } from './definition.ts'
import { fromStored, timelineEntryOf, timelineQuery } from './journal/journal.ts'
import { LIMITER_STATUS, type LimiterRequest, PAUSED_STATUS, type PermitCheck } from './limits/limiter-protocol.ts'
import { onGrant, onPermitCheck } from './limits/permit-handlers.ts'
import { paceStart } from './limits/start-pacer.ts'
import { checkLabel } from './options.ts'
import { Resident } from './resident.ts'
import {
  changeRunIfStatusMatches,
  deleteRun,
  onChildRetry,
  retry,
  type RetryOptions,
  type RunChange,
} from './retries/retry-handlers.ts'
import { checkSameInput } from './reused-keys.ts'
import * as runs from './run-handlers.ts'
import { runIndexOf } from './run-index.ts'
import { newRunState, runInfoOf, type RunState } from './run-state.ts'
import {
  CANCEL_CHILD,
  CHANGE_IF,
  CHECK_PERMIT,
  CHILD_ENDED,
  DUE,
  GRANTED,
  LIMIT,
  LIMIT_DUE,
  RETRY_CHILD,
  START_CHILD,
} from './run-store.ts'
import { publicStatusSchema, publicTimelineSchema, withSignalSchemas, timelineSchema } from './schemas.ts'
import type { RunFields, RunInfo, TimelineEntry, TimelineOptions } from './status.ts'
import { threadOf } from './thread.ts'
import { AWAIT_RESULT, type ResultWaiter } from './waiting/results.ts'

/** The arguments of `start` and `run`. An input that may be undefined can be left out. */
type InputArguments<Input> = undefined extends Input ? [input?: Input] : [input: Input]
/** The arguments of `signal`. A value that may be undefined can be left out. */
type SignalArguments<Signals> = {
  [Name in keyof Signals]: undefined extends Signals[Name]
    ? [name: Name, value?: Signals[Name]]
    : [name: Name, value: Signals[Name]]
}[keyof Signals]

/** The methods of a run: `orders.at('17').ask.start(input)`. */
export interface RunMethods<Input, Result, Signals> {
  /** Starts the run. Once this has replied, the run goes on after any crash. False: it was started before. */
  start(...input: InputArguments<Input>): boolean
  /** Waits for the end of the run, and gives its result or throws its refusal. Give the ask a deadline that is long enough. */
  result(): Result
  /** `start` and `result` in one call. It refuses if the run has started with another input. */
  run(...input: InputArguments<Input>): Result
  /** Stores a signal until the run receives it. The run need not have started. False: it has ended. */
  signal(...signal: SignalArguments<Signals>): boolean
  /** True: the run ends as cancelled, and its steps are undone. False: it has not started, has ended, or is failing. */
  cancel(): boolean
  /** Ends the run as cancelled without calling its code, so nothing is undone. False: it has not started, or has ended. */
  terminate(): boolean
  /** Makes a stuck run try its code at once. False: it is not stuck. */
  resume(): boolean
  /**
   * Makes a failed run go on from the step that has failed, after doing again what was undone. It resumes a stuck run.
   * False: it is neither. Without `force`, it refuses to skip steps that a `catch` or `finally` may have taken back.
   */
  retry(options?: { readonly force?: boolean }): boolean
  /** Deletes a run that has ended, so that its key is free again. False: it has not started, or is under way. */
  delete(): boolean
  /** Where the run stands. A page can follow it live. */
  status(): RunInfo
  /** The run's steps and waits, in the order in which it has come to them. */
  timeline(options?: TimelineOptions): TimelineEntry[]
}

/** The methods for which a door has schemas, with the arguments that it accepts. */
type Checked = 'start' | 'run' | 'signal' | 'timeline'

/** What `workflow` returns: a persistent behavior whose keys are runs. */
export type Workflow<Input, Result, Signals = {}, Fields = {}> = Behavior<
  [],
  unknown,
  {
    readonly [M in keyof RunMethods<Input, Result, Signals>]: RunMethods<Input, Result, Signals>[M] extends (
      ...args: infer A
    ) => infer R
      ? ((ctx: unknown, ...args: A) => R) &
          (M extends Checked ? { readonly '~takes': 'own' } : unknown) &
          (M extends 'signal' ? { readonly '~signals': keyof Signals } : unknown)
      : never
  },
  RunFields & Fields
>

type Ctx = Context<RunState>

const residents = new WeakMap<KeyData, Resident>()
const residentOf = (ctx: Ctx): Resident => residents.get(keyDataOf(ctx))!

/**
 * Declares an async function that goes on after any crash. Call it at module level, and spawn it as a group:
 * `system.spawn(sharded(order))`. Each key is one run. Throws InvalidCall when the definition is wrong.
 */
export function workflow<Input = void, Result = void, Signals = {}, Fields = {}>(
  meta: Module,
  definition: WorkflowDefinition<Input, Result, Signals, Fields>,
): Workflow<Input, Result, Signals, Fields> {
  const untyped = definition as AnyDefinition
  checkWorkflow(untyped)
  const { name, version = 1 } = untyped
  const inner = behavior(meta, {
    name,
    version,
    state: () => newRunState(version),
    upgrade: (_from, old: RunState) => old,
    started(ctx) {
      const keyData = keyDataOf(ctx)
      const resident = new Resident(keyData, untyped)
      residents.set(keyData, resident)
      return resident.activate()
    },
    handlers: handlersOf(untyped),
    options: {
      start: { idempotent: true },
      run: { idempotent: true },
      result: { idempotent: true },
      cancel: { idempotent: true },
      terminate: { idempotent: true },
      resume: { idempotent: true },
      status: { readonly: true },
      timeline: { readonly: true },
    },
  })
  setPersistenceHooks(inner, {
    // A run counts its own crashes and keeps its own alarm. Its steps outlive turns, and are not in its state.
    suspectsStart: false,
    comparesReminders: false,
    followsWork: false,
    reloadsInPlace: false,
    describe: ({ limiter, status, version: own }: RunState) =>
      limiter === undefined
        ? { status, version: own }
        : { status: limiter.isPaused ? PAUSED_STATUS : LIMITER_STATUS, version: 0 },
    visits: {
      allows: status => status !== 'new',
      readers: new Set(['run', 'result', AWAIT_RESULT]),
      check: (handler, [signal]) => handler === 'signal' && checkLabel('the name of a signal', signal),
    },
    index: runIndexOf(untyped),
    beforeStop: keyData => residents.get(keyData)?.stop(),
  })
  const made = persistent(inner)
  registerWorkflow(made, untyped)
  return made as never
}

function handlersOf({ input, signals, run }: AnyDefinition): Record<string, Handler> {
  // a function without a parameter for the input needs no schema, and then a door passes none
  const schemas: Schema[] | undefined = input === undefined ? (run.length < 2 ? [] : undefined) : [input]
  const withInput = (handler: (ctx: Ctx, input: unknown) => unknown): unknown =>
    schemas === undefined ? handler : takes(schemas, handler as never)
  const signal = (ctx: Ctx, name: unknown, value: unknown): boolean => runs.signal(residentOf(ctx), name, value)
  const own =
    <A extends unknown[]>(handler: (run: Resident, ...args: A) => unknown) =>
    (ctx: Ctx, ...args: A) =>
      handler(residentOf(ctx), ...args)
  return {
    start: withInput(async (ctx, value) => await start(ctx, value)),
    run: withInput(async (ctx, value) => {
      if (ctx.state.status !== 'new') await checkSameInput(residentOf(ctx), value)
      await start(ctx, value)
      return result(ctx)
    }),
    result,
    signal: withSignalSchemas(signals, signal as Handler),
    cancel: own(runs.cancel),
    terminate: own(runs.terminate),
    resume: own(runs.resume),
    retry: own(retry),
    delete: own(deleteRun),
    status: takes([], (ctx: Ctx) => runInfoOf(ctx.state), publicStatusSchema),
    timeline: takes(
      timelineSchema,
      (ctx: Ctx, options) => timeline(ctx, options as TimelineOptions | undefined),
      publicTimelineSchema,
    ),
    [AWAIT_RESULT]: own((resident, waiters: ResultWaiter[]) => resident.waiters.takeOver(waiters)),
    [DUE]: own(runs.onDue),
    [GRANTED]: own(onGrant),
    [CHECK_PERMIT]: (ctx: Ctx, check: PermitCheck) => onPermitCheck(residentOf(ctx), check, () => ctx.later()),
    [CHANGE_IF]: (ctx: Ctx, status: string, change: RunChange, options?: RetryOptions) =>
      changeRunIfStatusMatches(residentOf(ctx), { status, change, options }, () => ctx.later()),
    [START_CHILD]: own(runs.onChildStart),
    [RETRY_CHILD]: own(onChildRetry),
    [CANCEL_CHILD]: own(runs.onChildCancel),
    [CHILD_ENDED]: own(runs.onChildEnd),
    [LIMIT]: (ctx: Ctx, request: LimiterRequest) =>
      residentOf(ctx).limiter.handle(request, () => ({ withinMs: remainingTime(ctx), reply: ctx.later() })),
    [LIMIT_DUE]: own(key => key.limiter.onDue()),
  } as Record<string, Handler>
}

/** Starts the run, and waits until it has come to its first steps, so that one commit stores both. */
async function start(ctx: Ctx, input: unknown): Promise<boolean> {
  const resident = residentOf(ctx)
  const { keyData } = resident
  const trace = threadOf(keyData).traceHeaders()
  if (ctx.state.status === 'new' && keyData.thread.gate.isHurried) await paceStart(keyData, remainingTime(ctx))
  // `transact` throws if this node has lost the key during the wait above.
  const isNew = keyData.transact(() => runs.start(resident, input, trace))
  if (isNew && ctx.state.notices === 0) await resident.firstCommit()
  return isNew
}

function result(ctx: Ctx): unknown {
  const { outcome } = ctx.state
  if (outcome !== undefined) {
    if ('error' in outcome) throw fromStored(outcome.error)
    return outcome.value
  }
  const reply: Later<unknown> = ctx.later()
  residentOf(ctx).waiters.add({ reply, until: ctx.now() + remainingTime(ctx) })
  return reply
}

async function timeline(ctx: Ctx, options: TimelineOptions | undefined): Promise<TimelineEntry[]> {
  checkOptions('timeline', options ?? {}, { after: 'any', limit: 'any', values: 'boolean' })
  const rows = await keyDataOf(ctx).readRows(timelineQuery(options))
  return rows.map(([, text]) => timelineEntryOf(text, options?.values))
}
