// The deadline of one call. A deadline that the caller has chosen is fixed. The default one leaves out the time that
// bytes take on the network, so a large call succeeds on a slow link.
//
// `fetch` does not show how much of a request it has sent. So the request gets time by its size, and the gateway fails
// it if its bytes stop.

const DEFAULT_DEADLINE_MS = 5_000
/** How long the client waits beyond the deadline, so that the gateway's own timeout response can arrive. */
const GRACE_MS = 1_000
/** The cap on a deadline. A timer that is set for more than 2 ** 31 ms fires at once. */
const MAX_DEADLINE_MS = 2 ** 30
/** How long the bytes of a reply may pause, once the default deadline has passed. */
const IDLE_MS = 5_000
/** A request body below this size gets no extra time for its transfer. */
const MIN_TIMED_BYTES = 4_096

export class Deadline {
  /** Aborted when the deadline has passed. */
  readonly controller: AbortController = new AbortController()
  readonly ms: number
  /** The time that the request's body may take: 1 ms for each byte. */
  readonly sendMs: number
  /** Returns when bytes have last come on the connection that carries the reply, by `performance.now()`. */
  receivedAt: (() => number) | undefined
  readonly #isFixed: boolean
  #until: number
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(chosenMs: number | undefined, startedAt: number, bodyBytes: number) {
    this.ms = chosenMs ?? DEFAULT_DEADLINE_MS
    this.#isFixed = chosenMs !== undefined
    this.sendMs = this.#isFixed || bodyBytes < MIN_TIMED_BYTES ? 0 : Math.min(bodyBytes, MAX_DEADLINE_MS)
    this.#until = startedAt + Math.min(this.ms, MAX_DEADLINE_MS)
    this.#expireIn(this.remainingMs)
  }
  get remainingMs(): number {
    return this.#until - performance.now()
  }

  /** Runs an attempt that sends the request's body. Up to `sendMs` of its time do not count towards the deadline. */
  async whileSending<T>(attempt: () => Promise<T>): Promise<T> {
    if (this.sendMs === 0) return attempt()
    const startedAt = performance.now()
    this.#expireIn(this.remainingMs + this.sendMs)
    try {
      return await attempt()
    } finally {
      this.#until += Math.min(performance.now() - startedAt, this.sendMs)
      this.#expireIn(this.remainingMs)
    }
  }
  clear(): void {
    clearTimeout(this.#timer)
  }

  #expireIn(ms: number): void {
    this.clear()
    this.#timer = setTimeout(
      () => {
        const flowingMs = (this.receivedAt?.() ?? -Infinity) + IDLE_MS - performance.now()
        if (flowingMs > 0 && !this.#isFixed) this.#expireIn(flowingMs - GRACE_MS)
        else this.controller.abort()
      },
      Math.max(0, ms + GRACE_MS),
    )
  }
}
