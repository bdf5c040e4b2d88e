// Sends the tells to one actor of another cluster, as fast as its gateway takes them.
//
// Invariants:
// - A tell is sent again only if it is known not to have run: the gateway has refused it, or it has reached none.
// - Each tell runs, or is passed to its `lost`.
// - A refusal pauses the queue. It then sends one tell, and one more at a time for each that the gateway takes.
import type { Problem } from '../client/door-types.ts'

/** The most tells that wait for their answer. */
const MAX_OPEN_TELLS = 1_024
const MAX_QUEUED_TELLS = 65_536
/** How long a tell is repeated while the other cluster is overloaded, closing or unreachable. A rate limit has no bound. */
const MAX_UNAVAILABLE_MS = 30_000

/** Why a tell has not run. The status is 429 for a rate limit, and otherwise 503. */
export type TellRefusal = Pick<Problem, 'status' | 'detail' | 'retryAfter'>

export interface Tell {
  /** Resolves with the refusal, if a later attempt may succeed. */
  send(): Promise<TellRefusal | undefined>
  lost(error: unknown): void
}
export interface TellQueueDeps {
  now(): number
  later(ms: number, run: () => void): unknown
  /** Called when no tell is left. */
  onEmpty(): void
}

export class TellQueue {
  /** Resolves when no tell is left. The queue takes none after that. */
  readonly drained: Promise<void>
  readonly #deps: TellQueueDeps
  readonly #onDrained: () => void
  readonly #queued: Tell[] = []
  readonly #open = new Set<Tell>()
  /** The tells that were refused since the pause began. They go first after it. */
  readonly #refused: Tell[] = []
  #window = MAX_OPEN_TELLS
  #progressAt: number

  constructor(deps: TellQueueDeps) {
    this.#deps = deps
    this.#progressAt = deps.now()
    ;({ promise: this.drained, resolve: this.#onDrained } = Promise.withResolvers<void>())
  }

  /** True if the queue is so long that further tells should be parked instead, as each takes much memory here. */
  get isFull(): boolean {
    return this.#queued.length >= MAX_QUEUED_TELLS
  }
  add(tell: Tell): void {
    this.#queued.push(tell)
    this.#sendMore()
  }
  /** Gives up all tells. `errorFor` is told whether one is in flight. */
  abandon(errorFor: (isSent: boolean) => Error): void {
    for (const tell of this.#open) tell.lost(errorFor(true))
    for (const tell of [...this.#refused.splice(0), ...this.#queued.splice(0)]) tell.lost(errorFor(false))
    this.#open.clear()
    this.#onDrained()
  }

  #sendMore(): void {
    if (this.#refused.length > 0) return
    for (const tell of this.#queued.splice(0, this.#window - this.#open.size)) void this.#send(tell)
    if (this.#open.size > 0) return
    this.#deps.onEmpty()
    this.#onDrained()
  }
  async #send(tell: Tell): Promise<void> {
    this.#open.add(tell)
    const { refusal, error } = await tell.send().then(
      problem => ({ refusal: problem, error: undefined }),
      (thrown: unknown) => ({ refusal: undefined, error: thrown }),
    )
    if (!this.#open.delete(tell)) return
    const now = this.#deps.now()
    if (refusal?.status !== 503) this.#progressAt = now
    if (refusal === undefined) {
      this.#window = Math.min(MAX_OPEN_TELLS, this.#window + 1)
      if (error !== undefined) tell.lost(error)
    } else if (now - this.#progressAt >= MAX_UNAVAILABLE_MS) tell.lost({ message: refusal.detail, ran: 'no' })
    else if (this.#refused.push(tell) === 1) this.#deps.later(1_000 * (refusal.retryAfter ?? 1), () => this.#resume())
    this.#sendMore()
  }
  #resume(): void {
    this.#queued.unshift(...this.#refused.splice(0))
    this.#window = 1
    this.#sendMore()
  }
}
