// Takes the views that the page shows, again and again, and knows how well that goes.
//
// Invariants:
// - A view has one request under way at most, so a slow cluster is asked less often.
// - A page that is hidden or paused takes each view once, and then costs the cluster nothing.
// - A refused token ends all requests, and no late answer changes that.
import { allUnanswered } from './format.ts'
import { InspectError, type Inspector, type Unanswered, type View } from './inspector.ts'

export type Connection = 'live' | 'lost' | 'refused'

export interface Poll<Result extends View> {
  take(): Promise<Result>
  readonly everyMs: number
  /** The server always has this view. Any error of it comes from something else, such as a gateway without the page. */
  readonly provesConnection: boolean
  onResult(result: Result): void
  /** Errors of this view alone. Those of the connection change `Poller.connection`. */
  onError(error: Error): void
  onLost(): void
}

/** A view that takes longer makes the page say that its figures are old. */
const OVERDUE_MS = 5_000

export class Poller {
  readonly inspector: Inspector
  connection: Connection = 'live'
  /** The latest error of any view. */
  failure: Error | undefined
  isPaused = false
  /** Whether the server has ever accepted the token. */
  wasAccepted = false
  /** The latest answer of each open view. */
  readonly #answers = new Map<object, View>()
  readonly #overdue = new Set<object>()
  /** The open views whose latest request was lost. A node that was expelled still answers some of the others. */
  readonly #lost = new Set<object>()
  readonly #events = new EventTarget()

  constructor(inspector: Inspector) {
    this.inspector = inspector
  }

  /** The nodes and threads that any of the open views lacks. */
  get unanswered(): Unanswered[] {
    return allUnanswered(...this.#answers.values())
  }

  /** When the cluster took the oldest of the open views. */
  get answeredAt(): number | undefined {
    return this.#answers.size === 0 ? undefined : Math.min(...Array.from(this.#answers.values(), ({ at }) => at))
  }

  get isOverdue(): boolean {
    return this.#overdue.size > 0
  }

  onChange(listener: () => void, signal: AbortSignal): void {
    this.#events.addEventListener('change', listener, { signal })
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused
    this.#events.dispatchEvent(new Event('change'))
    if (!isPaused) this.refresh()
  }

  /** Takes all open views now. */
  refresh(): void {
    this.#events.dispatchEvent(new Event('refresh'))
  }

  async run<Result extends View>(poll: Poll<Result>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.connection !== 'refused') {
      const outcome = await this.#take(poll)
      if (signal.aborted) break
      this.#record(poll, outcome)
      await this.#untilDue(poll.everyMs, signal)
    }
    this.#answers.delete(poll)
    this.#lost.delete(poll)
  }

  async #take<Result extends View>(poll: Poll<Result>): Promise<Result | Error> {
    const timer = setTimeout(() => {
      this.#overdue.add(poll)
      this.#events.dispatchEvent(new Event('change'))
    }, OVERDUE_MS)
    const outcome = await poll.take().catch((error: unknown) => error as Error)
    clearTimeout(timer)
    this.#overdue.delete(poll)
    return outcome
  }

  #record<Result extends View>(poll: Poll<Result>, outcome: Result | Error): void {
    if (this.connection === 'refused') return
    const code = outcome instanceof InspectError ? outcome.code : undefined
    const isLost = outcome instanceof Error && (code === 'unreachable' || poll.provesConnection)
    if (isLost) this.#lost.add(poll)
    else if (this.#lost.delete(poll) && this.#lost.size > 0) this.refresh() // the other views are as old as the loss
    this.connection = code === 'unauthorized' ? 'refused' : this.#lost.size > 0 ? 'lost' : 'live'
    if (outcome instanceof Error) {
      this.failure = outcome
      if (this.connection === 'live') poll.onError(outcome)
      else poll.onLost()
    } else {
      this.wasAccepted = true
      this.#answers.set(poll, outcome)
      poll.onResult(outcome)
    }
    this.#events.dispatchEvent(new Event('change'))
  }

  #untilDue(everyMs: number, signal: AbortSignal): Promise<void> {
    const waiting = new AbortController()
    const timer = setInterval(() => this.isPaused || document.hidden || waiting.abort(), everyMs)
    const over = AbortSignal.any([signal, waiting.signal])
    this.#events.addEventListener('refresh', () => waiting.abort(), { signal: over })
    return new Promise<void>(resolve => over.addEventListener('abort', () => resolve())).finally(() =>
      clearInterval(timer),
    )
  }
}
