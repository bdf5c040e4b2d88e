// Stands between the runs of one simulation and the user's code. It lists the points at which the process can crash,
// crashes it at one of them, and records what each attempt of a step has read from clocks and random numbers.
//
// Invariants:
// - Until its crash, a simulation passes the same points in the same order as the one without a crash.
// - A step whose process has crashed gets no further than its next simulated wait.
// - An attempt that is repeated reads other random numbers, as it would in a real process.
import { createHash } from 'node:crypto'
import { afterMicrotasks } from '../../runtime/threads/microtasks.ts'
import type { Step } from '../../workflow/context.ts'
import type { WorkflowFunction } from '../../workflow/definition.ts'
import { type CallId, describeCall } from '../../workflow/journal/journal.ts'
import type { WorkflowObserver } from '../../workflow/observer.ts'
import type { RunState } from '../../workflow/run-state.ts'
import type { RunKey } from '../../workflow/status.ts'
import { Random } from '../simulation/random.ts'
import type { SimThread } from '../simulation/thread.ts'
import { currentScope, WaitScope, within } from '../simulation/waiting.ts'
import { isTimer, type Reader, reportingReads, withReader } from './ambient.ts'

/** A moment at which the process can crash. */
export type CrashPoint = { readonly description: string } & (
  | { readonly commit: number; readonly when: 'before' | 'after' }
  /** The position among the points within steps, from 1, and the description of the step. */
  | { readonly inStep: number; readonly step: string }
)

/** What one attempt has read: the seed of its random numbers, and the times. */
interface Reading {
  readonly seed: number
  readonly times: number[]
}

/** The readings of the attempts of each step that no crash has cut off, by its normalized idempotency key. */
export type Readings = ReadonlyMap<string, readonly Reading[]>

interface StepRecord {
  readonly description: string
  readonly readings: Reading[]
  /** The thread of the last attempt, unless that has thrown. */
  thread: SimThread | undefined
}

/** What the recorder needs of its simulation. */
export interface RecorderDeps {
  readonly seed: number
  /** The point to crash at. The simulated store does that for a commit. */
  readonly point: CrashPoint | undefined
  /** Lets the steps read what they have read in another simulation. */
  readonly readings: Readings | undefined
  /** The number of commits since the run was started. */
  commits(): number
  isMain(run: RunKey): boolean
  crash(): void
  fail(message: string): void
}

const hasCrashed = (thread: SimThread | undefined): boolean => thread?.state === 'lost'
const never = (): Promise<never> => new Promise(() => {})

/** The scope of one attempt: it reports each wait, and ends with its process. */
class AttemptScope extends WaitScope {
  onWait: (() => void) | undefined

  override async track<T>(what: string, promise: Promise<T>): Promise<T> {
    this.onWait?.()
    try {
      return await super.track(what, promise)
    } finally {
      if (hasCrashed(this.thread)) await never()
    }
  }
}

export class Recorder {
  readonly points: CrashPoint[] = []
  readonly unsafeCalls: Set<string> = new Set()
  /** The steps that have run again because of the crash. */
  readonly repeated: string[] = []
  /** The groups whose runs have been executed. */
  readonly groups: Set<string> = new Set()
  /** True if a step has read a clock or a random number. */
  hasReadings = false

  readonly #deps: RecorderDeps
  readonly #steps = new Map<string, StepRecord>()
  /** For the random id of each run, a name that is the same in each simulation. */
  readonly #aliases = new Map<string, string>()
  /** The thread of the first attempt of any step. */
  #firstThread: SimThread | undefined
  #commits = 0
  #pointsInSteps = 0
  #lastEvent = 'before any step'

  constructor(deps: RecorderDeps) {
    this.#deps = deps
  }

  get readings(): Readings {
    return new Map(Array.from(this.#steps, ([key, { readings }]) => [key, readings]))
  }

  get hasStepBeforeCrash(): boolean {
    return hasCrashed(this.#firstThread)
  }

  observerOf(thread: SimThread): WorkflowObserver {
    return {
      wrap: (run, of, state) => this.#wrap(run, of, state),
      seedAt: ({ id }, [index]) => `${this.#deps.seed} ${this.normalize(id)} ${index}`,
      attempt: (of, call, step, work) => this.#attempt(thread, this.#describe(of, call), step, work),
    }
  }

  /** Replaces the ids of runs, which idempotency keys and the keys of children contain. */
  normalize(text: string): string {
    for (const [id, alias] of this.#aliases) text = text.replaceAll(id, () => alias)
    return text
  }

  /** Adds the points of the commits since the last call, and returns true if there were any. */
  noteCommits(): boolean {
    const known = this.#commits
    while (this.#commits < this.#deps.commits()) {
      const commit = ++this.#commits
      for (const when of ['before', 'after'] as const)
        this.points.push({ commit, when, description: `${when} commit ${commit} (${this.#lastEvent})` })
    }
    return this.#commits > known
  }

  #wrap(run: WorkflowFunction, of: RunKey, { id, continued }: RunState): WorkflowFunction {
    this.groups.add(of.group)
    this.#aliases.set(id, `<${of.group} ${this.normalize(of.key)}${continued ? ` #${continued + 1}` : ''}>`)
    return reportingReads(run, this.unsafeCalls)
  }

  #describe(of: RunKey, call: CallId): string {
    return describeCall(call) + (this.#deps.isMain(of) ? '' : ` of ${of.group} '${this.normalize(of.key)}'`)
  }

  async #attempt(thread: SimThread, description: string, step: Step, work: (step: Step) => unknown): Promise<unknown> {
    if (hasCrashed(thread)) await never()
    const key = this.normalize(step.idempotencyKey)
    const record = this.#recordOf(key, description, thread)
    const scope = new AttemptScope(thread)
    const reader = this.#readerOf(key, record, step.attempt, scope)
    let waits = 0
    scope.onWait = () => this.#pass(description, `during ${description}, at its wait ${++waits}`)
    this.#note(`while ${description} runs`)
    const onAbort = (): void => {
      if (scope.waits.size > 0 || (step.signal.reason as { code?: string }).code !== 'step-expired') return
      this.#failUnsimulated(description, ', such as a real timer or a request')
    }
    step.signal.addEventListener('abort', onAbort)
    try {
      return await within(scope, () => withReader(reader, () => work(step)))
    } catch (error) {
      if (!hasCrashed(thread)) record.thread = undefined
      throw error
    } finally {
      scope.onWait = undefined
      if (!hasCrashed(thread)) this.#pass(description, `at the end of ${description}`)
      this.#note(`after ${description}`)
      if (hasCrashed(thread)) await never()
    }
  }

  #recordOf(key: string, description: string, thread: SimThread): StepRecord {
    this.#firstThread ??= thread
    const record = this.#steps.get(key) ?? { description, readings: [], thread }
    this.#steps.set(key, record)
    if (hasCrashed(record.thread)) {
      record.readings.pop()
      this.repeated.push(description)
    }
    record.thread = thread
    return record
  }

  #readerOf(key: string, record: StepRecord, attempt: number, scope: AttemptScope): Reader {
    const given = this.#deps.readings?.get(key)?.[record.readings.length]
    const digest = createHash('sha256').update(`${this.#deps.seed} ${attempt} ${key}`).digest()
    const { seed, times }: Reading = { seed: given?.seed ?? digest.readUIntBE(0, 6), times: [] }
    record.readings.push({ seed, times })
    const random = new Random(seed)
    const now = (): number => {
      times.push(given?.times[times.length] ?? scope.thread.wall())
      return times.at(-1)!
    }
    return (name, caller) => {
      // the handler of an actor that the step has called inherits its async context
      if (currentScope() !== scope) return undefined
      if (isTimer(name)) return void this.#checkTimer(record.description, scope, name, caller())
      this.hasReadings = true
      return { now, random: () => random.unit() }
    }
  }

  /** Fails an attempt that waits for a real timer, before that can fire. One that only guards other work is fine. */
  async #checkTimer(step: string, scope: AttemptScope, name: string, location: string | undefined): Promise<void> {
    if (location === undefined) return
    await afterMicrotasks()
    const isBlocked = scope.onWait !== undefined && scope.waits.size === 0 && !hasCrashed(scope.thread)
    if (isBlocked) this.#failUnsimulated(step, `: ${name} at ${location}`)
  }

  #failUnsimulated(step: string, detail: string): void {
    this.#deps.fail(
      `${step} waits for something that is not simulated${detail}. Replace that service with a fake, which may call sim.sleep()`,
    )
  }

  #note(event: string): void {
    this.noteCommits()
    this.#lastEvent = event
  }

  #pass(step: string, description: string): void {
    this.noteCommits()
    const inStep = ++this.#pointsInSteps
    this.points.push({ inStep, step, description })
    const { point } = this.#deps
    if (point !== undefined && 'inStep' in point && point.inStep === inStep) this.#deps.crash()
  }
}
