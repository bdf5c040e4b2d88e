// Watches what steps, undos and receives do, as the services that they call would, and records each broken promise.
//
// Invariant: a crash excuses only the repeat of what ran on the crashed node or was moving there, and the loss of events.
import type { Step } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import type { Application, Release } from './application.ts'
import type { StepAction } from './plans.ts'

interface Attempt {
  readonly node: Application
  readonly run: string
  readonly part: number
  readonly action: StepAction
  readonly step: Step
}

/** A run whose shard has crashed stops within this time. Its step gets 3 s of it. */
const ORPHAN_STOP_MS = 5_000

export class Referee {
  /** The first example of each kind of fault. */
  readonly faults: Record<string, string> = {}
  /** What has happened, for whoever looks into a seed. */
  readonly diary: string[] = []
  /** The releases whose limits may be in force. */
  releases: Release[] = []
  /** When a node last crashed. */
  #crashedAt = -Infinity
  /** True while one node closes and others go on. A step of a run that was moving there gets only 3 s. */
  closesAlone = false
  /** The broken steps up to this id work again. */
  repairedUpTo = 0
  /** By run: the reasons of its `runProblem` events. */
  readonly problems = new Map<string, string[]>()
  /** By run: when its plan was last carried out to the end. */
  readonly finished = new Map<string, number>()
  /** By signal: the action that has received it. */
  readonly received = new Map<number, number>()
  /** By step: the attempt that has taken effect, and has not been undone. */
  readonly effects = new Map<number, Attempt>()
  /** By step: an attempt after which no other is due, as it has neither failed nor been undone. */
  readonly #final = new Map<number, Attempt>()
  readonly #running = new Set<Attempt>()
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  get hasSeenCrash(): boolean {
    return this.#crashedAt > -Infinity
  }
  onCrash(): void {
    this.#crashedAt = this.#now()
  }

  note(text: string): void {
    this.diary.push(`${(this.#now() / 1_000).toFixed(3)} ${text}`)
  }
  fault(kind: string, example: string): void {
    this.note(`FAULT ${kind}: ${example}`)
    this.faults[kind] ??= example
  }

  listenTo(system: Simulation): void {
    system.on('log', ({ key, text }) => this.note(`log of ${key}: ${text}`))
    system.on('deadLetter', letter => this.note(`dead letter ${JSON.stringify(letter)}`))
    system.on('fault', ({ key, method, error }) => {
      this.fault('a handler faults', `${key}.${method}: ${String(error)}`)
    })
    system.on('runProblem', ({ group, key, why }) => {
      const run = `${group}/${key}`
      this.problems.set(run, [...(this.problems.get(run) ?? []), why])
    })
  }

  async attempt(attempt: Attempt, work: (step: Step) => Promise<void>): Promise<void> {
    const { node, action, step } = attempt
    if (node.hasEnded) return
    this.#checkStart(attempt)
    this.#running.add(attempt)
    this.#checkLimits(attempt)
    if (action.fate === 'fine') this.#final.set(action.id, attempt)
    step.signal.addEventListener('abort', () => {
      const isStopped = String(step.signal.reason).includes('its actor stops')
      const mayHaveLostShard = this.closesAlone || this.#now() - this.#crashedAt < ORPHAN_STOP_MS
      if (isStopped && mayHaveLostShard && node.state !== 'stopping') this.#final.delete(action.id)
    })
    try {
      await work(step)
      if (!node.hasEnded) this.effects.set(action.id, attempt)
    } finally {
      this.note(`${describe(attempt)} ends${step.signal.aborted ? ` after ${String(step.signal.reason)}` : ''}`)
      this.#running.delete(attempt)
    }
  }

  onUndo(node: Application, run: string, action: StepAction): void {
    if (node.hasEnded) return
    const what = describe({ run, action })
    this.note(`${what} is undone`)
    if (this.#isRunning(action)) this.fault('an undo overtakes its attempt', what)
    this.effects.delete(action.id)
    this.#final.delete(action.id)
  }

  /** Each replay calls this again. */
  onSignal(signal: number, actionId: number): void {
    if ((this.received.get(signal) ?? actionId) !== actionId && !this.hasSeenCrash)
      this.fault('a signal is received twice', `signal ${signal}`)
    this.received.set(signal, actionId)
  }

  #checkStart(attempt: Attempt): void {
    const { action } = attempt
    this.note(`${describe(attempt)} starts: ${JSON.stringify(action)}`)
    const earlier = this.#final.get(action.id)
    if (this.#isRunning(action)) this.fault('a step runs twice at once', describe(attempt))
    else if (earlier !== undefined && earlier.node.state !== 'crashed')
      this.fault('a step is repeated without a crash', describe(attempt))
  }

  #checkLimits(attempt: Attempt): void {
    const running = [...this.#running].filter(({ node }) => !node.hasEnded)
    const steps = running.filter(({ action }) => action.limit === 'concurrency')
    const jobs = running.filter(({ run }) => run.startsWith('job/'))
    if (steps.includes(attempt) && this.releases.every(({ stepsAtOnce }) => steps.length > stepsAtOnce))
      this.fault('steps exceed their limit', steps.map(describe).join(', '))
    if (jobs.includes(attempt) && this.releases.every(({ jobsAtOnce }) => jobs.length > jobsAtOnce))
      this.fault('runs exceed their limit', jobs.map(describe).join(', '))
  }

  #isRunning({ id }: StepAction): boolean {
    return this.#running.values().some(({ action, node }) => action.id === id && !node.hasEnded)
  }
}

const describe = ({ run, action }: Pick<Attempt, 'run' | 'action'>): string => `step ${action.id} of ${run}`
