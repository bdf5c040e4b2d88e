// The record of one run of a program: a tree of spans, as in a trace. checks.ts judges it.
//
// Simulated threads and nodes share this module's objects. So recording sends no messages, and loses nothing with a node.
import type { Simulation } from '@troupe/actors/testing'
import { flatten, type Program, type Step } from './program.ts'

/** Besides steps, spans stand for the code that steps start, and for the parts of a step. */
type SpanKind =
  | Step['do']
  | 'main'
  | 'state'
  | 'start'
  | 'turn'
  | 'goroutine'
  | 'piped'
  | 'idle'
  | 'cleanup'
  | 'acquire'
  | 'held'

/** One execution of a step. A span of the kind `state` lasts from an actor's start to its restart or stop. */
export interface Span {
  readonly id: number
  readonly kind: SpanKind
  readonly step: Step
  /** The span that has started this one. */
  readonly parent: Span | undefined
  readonly children: Span[]
  /** The `state` span of the actor for which the code runs. */
  readonly state: Span | undefined
  node: string
  /** For a `stream`: the node of its producer. */
  producerNode?: string
  /** The version of the code of an actor or goroutine. */
  version?: number
  readonly startedAt: number
  endedAt?: number
  error?: unknown
  /** When the program has asked it to end: by an abort, a stop, or the failure of a group's member. */
  cancelledAt?: number
  /** When its code was told so, by the signal of a worker or of a lock. */
  signalledAt?: number
  /** True if its goroutine knew of its stop when the span began, outside a shield. */
  readonly isAfterStop?: boolean
  /** How often the actor has got its result. */
  deliveries: number
  /** For a `state`: the id of its actor. */
  readonly actorId?: string
  /** For a `state`: aborted at its end. */
  readonly lifetime?: AbortController
}

/** A report that work on a node was cut between two times, or the close of a node. */
interface Loss {
  readonly text: string
  readonly node: string
  readonly from: number
  readonly to: number
  /** True if actors have ended with the node. */
  readonly endsActors?: boolean
}

export class History {
  /** That of the run in progress. */
  static current: History

  readonly steps: Step[]
  readonly spans: Span[] = []
  readonly violations: string[] = []
  readonly losses: Loss[] = []
  /** The errors that `fault` events have reported for goroutines. */
  readonly faults: string[] = []
  /** How many queued starts are reported as dead letters. */
  deadStarts = 0
  /** How many warnings have reported a refused send or receive. */
  refusalWarnings = 0
  areWorkersPaused = false
  /** The nodes that have begun to drain, leave or close; those of them that close; and when each has ended. */
  readonly departingNodes = new Set<string>()
  readonly closedNodes = new Set<string>()
  readonly endedNodes = new Map<string, number>()
  /** The values of the two channels. */
  readonly sent = new Set<string>()
  readonly received = new Set<string>()
  readonly sharedAsks = new Map<string, { readonly span: Span; readonly reply: Promise<void> }>()
  readonly clock: Pick<Simulation, 'now' | 'sleep'>

  constructor(program: Program, clock: History['clock']) {
    this.steps = flatten(program.body)
    this.clock = clock
  }

  begin(kind: SpanKind, step: Step, parent: Span | undefined, more?: Partial<Span>): Span {
    const { node = '', state } = parent ?? {}
    const [id, startedAt] = [this.spans.length, this.clock.now()]
    const span: Span = { id, kind, step, parent, children: [], state, node, startedAt, deliveries: 0, ...more }
    this.spans.push(span)
    parent?.children.push(span)
    return span
  }
  /** Runs the code of a span, and records its end. */
  async run<T>(span: Span, code: (span: Span) => Promise<T> | T): Promise<T> {
    try {
      return await code(span)
    } catch (error) {
      span.error = error
      throw error
    } finally {
      // A real process ends with its node, while simulated I/O would go on.
      if (this.endedNodes.has(span.node)) await new Promise(() => {})
      span.endedAt = this.clock.now()
    }
  }
  cancel(span: Span): void {
    span.cancelledAt ??= this.clock.now()
  }
  endState(state: Span): void {
    this.cancel(state)
    state.endedAt ??= this.clock.now()
    state.lifetime!.abort()
  }
  isRunning(span: Span): boolean {
    return span.endedAt === undefined && !this.endedNodes.has(span.node)
  }
  /** Returns when the span or its node has ended, or else the present. */
  lastMomentOf(span: Span): number {
    return span.endedAt ?? this.endedNodes.get(span.node) ?? this.clock.now()
  }
  /** An upgrade ends a thread without waiting for the handlers and piped promises of an actor that has ended. */
  hasLostThread({ state, node }: Span): boolean {
    return state?.endedAt !== undefined && this.steps.some(step => step.do === 'upgrade' && step.node === node)
  }
  statesOf(actor: number): Span[] {
    return this.spans.filter(({ kind, step }) => kind === 'state' && step.do === 'spawn' && step.actor === actor)
  }

  receive(value: string): void {
    if (this.received.has(value)) this.violate('a value is received twice', value)
    this.received.add(value)
  }
  violate(rule: string, about: Span | string): void {
    this.violations.push(`${rule}: ${typeof about === 'string' ? about : this.describe(about)}`)
  }
  describe({ kind, step, node, startedAt, endedAt, cancelledAt, error }: Span): string {
    return [
      `${kind} of line ${this.steps.indexOf(step) + 1}${node && ` on ${node}`}`,
      `${startedAt.toFixed()} to ${endedAt?.toFixed() ?? '…'} ms`,
      cancelledAt === undefined ? [] : `cancelled at ${cancelledAt.toFixed()}`,
      causesOf(error).map(String),
    ]
      .flat()
      .join(', ')
  }
}

/** Returns an error and its causes, the outermost first. */
export const causesOf = (error: unknown): Error[] => (error instanceof Error ? [error, ...causesOf(error.cause)] : [])
export const ancestorsOf = ({ parent }: Span): Span[] => (parent ? [parent, ...ancestorsOf(parent)] : [])
