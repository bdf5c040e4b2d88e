// `crashTest`: runs a workflow once without a crash, then once for each point at which its process can crash, and
// compares the outcomes.
//
// Invariants:
// - A crash is harmless if the run ends as some run without a crash does. Steps may read clocks and random numbers, so
//   a differing outcome is compared again, with a run whose steps read what the crashed run's steps have read.
// - Each failure names the seed and the point that replay it.
import type { Behavior } from '../../api/behavior.ts'
import { describeValue, InvalidCall, messageOf } from '../../core/errors.ts'
import { isHosted } from '../../core/context/opening.ts'
import type { Hosted, Keyed } from '../../hosting/hosted.ts'
import { definitionOf } from '../../workflow/definition.ts'
import { SimulationFailed } from '../simulation/simulation.ts'
import { intercepting, isTimer } from './ambient.ts'
import { differences, structuredCopy } from './difference.ts'
import type { CrashPoint, Readings } from './recorder.ts'
import { type AnyOptions, type CrashTestOptions, type Scenario, scenarioOf, type TestOutcome } from './scenario.ts'
import { Trial } from './trial.ts'

/** The handlers of a workflow from which the test takes the types of its input, result and signals. */
type RunHandlers = Record<'run' | 'signal', (ctx: never, ...args: never) => unknown>
type ArgumentsOf<Handler> = Handler extends (ctx: never, ...args: infer Arguments) => unknown ? Arguments : never

/** The result of `crashTest`: the outcome without a crash, and the points at which a crash has not changed it. */
export interface CrashTestReport<Result, Effects> extends TestOutcome<Result, Effects> {
  /** A description of each point, in order. */
  readonly points: readonly string[]
}

/** The error of a failed `crashTest`. Pass `seed`, and `point` as the option `only`, to replay it. */
export class CrashTestFailed extends Error {
  readonly seed: number
  /** The number of the crash point, from 1. Undefined if the test has failed without a crash. */
  readonly point: number | undefined
  constructor(message: string, seed: number, point: number | undefined, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.seed = seed
    this.point = point
  }
  override get name(): string {
    return 'CrashTestFailed'
  }
}

/**
 * Runs a workflow in simulated time, and crashes its process at every point: before and after each commit, and during
 * each step. Pass its group: `crashTest(sharded(order), { input })`. Rejects with CrashTestFailed if a crash changes
 * the outcome or the effects, if a run gets stuck, or if the function sets a timer or reads a value that is not
 * replayed.
 *
 * It does not detect reads of `process.env`. Inside steps, `Date`, `performance.now` and random numbers are simulated,
 * but `Temporal.Now`, the clocks of `process` and `randomFillSync` are not. `observe` is called when the run has ended
 * and nothing has been committed for 8 s, or after a minute at most.
 */
export async function crashTest<Handlers extends RunHandlers, Actors = undefined, Effects = undefined>(
  group: Hosted<Keyed<Behavior<[], unknown, Handlers>>>,
  options: CrashTestOptions<
    ArgumentsOf<Handlers['run']>[0],
    ReturnType<Handlers['run']>,
    ArgumentsOf<Handlers['signal']>,
    Actors,
    Effects
  > = {},
): Promise<CrashTestReport<ReturnType<Handlers['run']>, Effects>> {
  if (typeof group !== 'object' || group === null || !isHosted(group) || 'handlers' in group) {
    const name = definitionOf(group)?.name
    const given = name === undefined ? describeValue(group) : 'the workflow itself'
    throw new InvalidCall(`crashTest takes the group of a workflow, sharded(${name ?? 'order'}), not ${given}`)
  }
  const test = new CrashTest(group, options as unknown as AnyOptions)
  return (await intercepting(() => test.run())) as never
}

interface NumberedPoint {
  readonly number: number
  readonly total: number
  readonly point: CrashPoint
}

const numbered = (points: readonly CrashPoint[]): NumberedPoint[] =>
  points.map((point, index) => ({ point, number: index + 1, total: points.length }))

interface Played {
  readonly trial: Trial
  readonly outcome: TestOutcome<unknown, unknown>
  /** The part of the outcome that must be equal, without the random ids of runs. */
  readonly compared: unknown
  /** What `observe` has returned, without those ids. */
  readonly effects: unknown
}

/** Matches a time in ms since 1970, or a date. */
const TIME = /\b\d{12,13}\b|\d{4}-\d\d-\d\dT/
const CRASH_SIDES = ['without the crash', 'with it'] as const
const EFFECT_OUTSIDE = 'Look for an effect outside any step: each replay repeats it. Move it into a step.'
const VARIABLE_UNSET = 'Look for a variable that a step sets: a replay leaves it unset.'

class CrashTest {
  readonly #group: Hosted<unknown>
  readonly #options: AnyOptions
  readonly #scenario: Scenario

  constructor(group: Hosted<unknown>, options: AnyOptions) {
    this.#group = group
    this.#options = options
    this.#scenario = scenarioOf(options)
  }

  async run(): Promise<CrashTestReport<unknown, unknown>> {
    const plain = await this.#play()
    const unstable = differences(plain.compared, (await this.#play()).compared, ['the first time', 'the second time'])
    if (unstable.length > 0) {
      const advice = 'Let `reset` empty all that a run leaves behind, such as fake services and variables of modules.'
      throw this.#failure(undefined, 'two runs differ', [...unstable, advice])
    }
    const chosen = this.#choose(plain.trial.recorder.points)
    for (const at of chosen) await this.#crashAt(at, plain)
    return { ...plain.outcome, points: chosen.map(({ point }) => point.description) }
  }

  #choose(points: readonly CrashPoint[]): NumberedPoint[] {
    const { only } = this.#options
    const all = numbered(points)
    if (only === undefined) return all
    const one = all.find(({ number }) => number === only)
    if (one !== undefined) return [one]
    throw new InvalidCall(`crashTest: only is ${describeValue(only)}; this run has the points 1 to ${all.length}`)
  }

  async #crashAt(at: NumberedPoint, plain: Played): Promise<void> {
    const { trial, effects, found } = await this.#compareAt(at, plain)
    if (found.length === 0) return
    const { repeated, hasStepBeforeCrash } = trial.recorder
    const suspects = await this.#harmfulRepeats(repeated, at, plain)
    const advice: string[] = []
    if (suspects.length > 0) {
      const steps = suspects.join(' and ')
      advice.push(`The crash has repeated ${steps}. Use step.idempotencyKey, or ref.with(step) for an actor.`)
    } else {
      const hasOtherEffects = differences(plain.effects, effects, CRASH_SIDES).length > 0
      advice.push(
        repeated.length === 0 ? 'The crash has repeated no step.' : 'A repeated step alone does no harm here.',
      )
      if (hasOtherEffects || !hasStepBeforeCrash) advice.push(EFFECT_OUTSIDE)
      if (hasStepBeforeCrash) advice.push(VARIABLE_UNSET)
    }
    if (found.some(line => TIME.test(line))) advice.push('A crash takes time. Leave times out with `compare`.')
    throw this.#failure(at, 'the outcome differs', [...found, ...advice])
  }

  /** Leaves out each step whose repeat is harmless after a crash within it, because the cause then lies outside. */
  async #harmfulRepeats(repeated: readonly string[], at: NumberedPoint, plain: Played): Promise<string[]> {
    const passed = numbered(plain.trial.recorder.points).slice(0, at.number)
    const harmful: string[] = []
    for (const step of repeated) {
      const inside = passed.findLast(({ point }) => 'step' in point && point.step === step)
      const isHarmless = inside !== undefined && (await this.#compareAt(inside, plain)).found.length === 0
      if (!isHarmless) harmful.push(step)
    }
    return harmful
  }

  async #compareAt(at: NumberedPoint, plain: Played): Promise<Played & { readonly found: string[] }> {
    const played = await this.#play(at)
    const { trial, compared } = played
    const { hasReadings, readings } = trial.recorder
    if (!trial.hasCrashed)
      throw this.#failure(at, 'the run has not come to this point again', ['Let `reset` empty all that a run leaves.'])
    let found = differences(plain.compared, compared, CRASH_SIDES)
    if (found.length > 0 && hasReadings)
      found = differences((await this.#play(undefined, readings)).compared, compared, CRASH_SIDES)
    return { ...played, found }
  }

  async #play(at?: NumberedPoint, readings?: Readings): Promise<Played> {
    const trial = new Trial(this.#group, this.#scenario, at?.point, readings)
    const { recorder } = trial
    const [ended] = await Promise.allSettled([trial.run()])
    // such a call is the likely cause of whatever else has gone wrong
    const timers = [...recorder.unsafeCalls].filter(isTimer)
    if (timers.length > 0) {
      const advice = 'A crash loses it, and a replay sets it again. Use ctx.sleep(), or `within` of ctx.receive().'
      throw this.#failure(at, 'the function sets a real timer', [...timers, advice])
    }
    if (recorder.unsafeCalls.size > 0) {
      const advice = 'A replay gets other values. Use Date, Math.random() or randomUUID(), or read it in a step.'
      const what = 'the function reads a clock or a random number outside a step'
      throw this.#failure(at, what, [...recorder.unsafeCalls, advice])
    }
    if (ended.status === 'rejected') {
      const cause: unknown = ended.reason instanceof SimulationFailed ? ended.reason.cause : ended.reason
      throw this.#failure(at, messageOf(cause), [], cause)
    }
    const { compare = (all: unknown): unknown => all } = this.#options
    const outcome = ended.value
    const withoutIds = (value: unknown): unknown => structuredCopy(value, text => recorder.normalize(text))
    return { trial, outcome, compared: withoutIds(compare(outcome)), effects: withoutIds(outcome.effects) }
  }

  #failure(at: NumberedPoint | undefined, what: string, details: string[], cause?: unknown): CrashTestFailed {
    const { seed } = this.#scenario
    const where = at ? `after a crash at point ${at.number} of ${at.total}, ${at.point.description}` : 'without a crash'
    const replay = `Replay it with { seed: ${seed}${at ? `, only: ${at.number}` : ''} }.`
    return new CrashTestFailed([`${where}: ${what}`, ...details, replay].join('\n  '), seed, at?.number, cause)
  }
}
