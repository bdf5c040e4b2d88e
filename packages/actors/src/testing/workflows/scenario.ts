// What a user gives to `crashTest`: the run, what happens to it and when, and the world around it.
//
// Invariant: options are validated before any simulation starts, so a mistake is not reported as a fault of the workflow.
import { checkOptions } from '../../client/check-options.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import { checkDuration, checkFunction, checkLabel } from '../../workflow/options.ts'
import type { Simulation } from '../simulation/simulation.ts'

/** A signal that the crash test sends, `at` ms of simulated time after the start. By default it is sent at once. */
export type TimedSignal<Arguments> = Arguments extends [name: infer Name, value: infer Value]
  ? { readonly at?: number; readonly name: Name; readonly value: Value }
  : Arguments extends [name: infer Name, value?: infer Value]
    ? { readonly at?: number; readonly name: Name; readonly value?: Value }
    : never

/** How a run has ended in a crash test. */
export interface TestOutcome<Result, Effects> {
  /** The run's last status. */
  readonly status: 'done' | 'failed' | 'cancelled'
  /** Its result, if it is done. */
  readonly result?: Result
  /** Its refusal, if it has failed or was cancelled. */
  readonly error?: { readonly code: string; readonly message: string; readonly data?: unknown }
  /** What `observe` has returned. */
  readonly effects: Effects
}

/** The options of `crashTest`. `actors` is what `setup` has returned. */
export interface CrashTestOptions<Input, Result, SignalArguments, Actors, Effects> {
  /** The run's input, or a function that makes it from `actors`. @default none */
  readonly input?: Input | ((actors: Actors) => Input)
  /** The run's key. @default 'test' */
  readonly key?: string
  /** The signals to send. Each takes effect once, whatever crashes. @default none */
  readonly signals?: readonly TimedSignal<SignalArguments>[]
  /** Cancels the run, so many ms after its start. @default never */
  readonly cancelAt?: number
  /**
   * Is called at each start of the simulated process, as your program is. Spawn children and other groups here, and stub
   * resources.
   * @default nothing else runs
   */
  readonly setup?: (sim: Simulation) => Actors | Promise<Actors>
  /** Is called once before each run, after `setup`. Empty your fake services here, and fill actors. @default none */
  readonly reset?: (actors: Actors) => unknown
  /** Is called once after each run. It returns the effects that must be equal, as plain data. @default none */
  readonly observe?: (actors: Actors) => Effects | Promise<Effects>
  /** Picks what must be equal, if a part of the outcome may differ, such as a time. @default the whole outcome */
  readonly compare?: (outcome: TestOutcome<Result, Effects>) => unknown
  /** The test fails if the run has not ended after so many ms of simulated time. @default 400 days */
  readonly within?: number
  /** The seed of the simulation. It decides all delays, and the random numbers of steps. @default 1 */
  readonly seed?: number
  /** Crashes only at the point with this number, to replay a failure. @default at each point */
  readonly only?: number
}

export type AnyOptions = CrashTestOptions<unknown, unknown, [string, unknown], unknown, unknown>

/** A call that the test makes to the run. */
export interface TimedCall {
  readonly at: number
  readonly method: 'start' | 'signal' | 'cancel'
  readonly args: (actors: unknown) => unknown[]
}

/** The options with their defaults. `calls` is in the order of time, and starts the run. */
export interface Scenario extends Pick<AnyOptions, 'setup' | 'reset' | 'observe'> {
  readonly key: string
  readonly seed: number
  readonly within: number
  readonly calls: readonly TimedCall[]
}

const DEFAULT_WITHIN_MS = 400 * 86_400_000
const FUNCTIONS = ['setup', 'reset', 'observe', 'compare'] as const
const OPTIONS = ['input', 'key', 'signals', 'cancelAt', ...FUNCTIONS, 'within', 'seed', 'only']

/** Throws InvalidCall. */
export function scenarioOf(options: AnyOptions): Scenario {
  checkOptions('crashTest', options, OPTIONS)
  const { input, key = 'test', signals = [], cancelAt, within = DEFAULT_WITHIN_MS, seed = 1 } = options
  for (const name of FUNCTIONS) if (options[name] !== undefined) checkFunction(`crashTest: ${name}`, options[name])
  if (!Number.isSafeInteger(seed))
    throw new InvalidCall(`crashTest: seed is ${describeValue(seed)}; it must be a whole number`)
  if (typeof signals === 'string' || !(Symbol.iterator in Object(signals)))
    throw new InvalidCall('crashTest: signals is a list of { at, name, value }')
  const start = (actors: unknown): unknown[] => [typeof input === 'function' ? input(actors) : input]
  const calls: TimedCall[] = [{ at: 0, method: 'start', args: start }]
  for (const signal of signals) {
    checkOptions('crashTest: a signal', signal, ['at', 'name', 'value'])
    const args = [checkLabel('crashTest: the name of a signal', signal.name), signal.value]
    calls.push({
      at: checkDuration('crashTest: the time of a signal', signal.at ?? 0),
      method: 'signal',
      args: () => args,
    })
  }
  if (cancelAt !== undefined)
    calls.push({ at: checkDuration('crashTest: cancelAt', cancelAt), method: 'cancel', args: () => [] })
  return {
    ...options,
    key: checkLabel('crashTest: key', key),
    seed,
    within: checkDuration('crashTest: within', within),
    calls: calls.toSorted((a, b) => a.at - b.at),
  }
}
