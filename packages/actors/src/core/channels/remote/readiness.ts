// What a thread knows about whether a channel on another thread is ready, so that a select can be fair to it.
//
// The thread sends a probe. The home answers with READY at once, and again whenever the channel becomes ready for
// something more. So a channel that stays idle costs one probe, however many selects name it.
//
// Invariants:
// - An operation counts as possibly ready, unless the current home has denied that and will report the change.
// - A home that does not answer in time counts as not ready, so that it cannot hold up the other cases of a select.
// - Only IS_DRAINED is certain. The other flags decide which case is tried first, never whether it happens.
import type { MessagingThread } from '../../messaging/thread.ts'
import { CAN_RECEIVE, CAN_SEND, IS_DRAINED } from '../way.ts'

/** A select waits for an answer twice as long as the home's last answer took, within these bounds. */
const MIN_TIMEOUT_MS = 50
const MAX_TIMEOUT_MS = 5_000
/** A silent home is tried again after this many timeouts. */
const TIMEOUTS_PER_RETRY = 10

export class RemoteReadiness {
  isDrained = false
  readonly #core: MessagingThread
  readonly #sendProbe: (probe: number) => void
  #flags = CAN_RECEIVE | CAN_SEND
  /** The number of the latest probe. Only its answers set the flags. */
  #probe = 0
  #hasProbed = false
  /** Since when a probe has been waiting without any answer. Infinity if none waits. */
  #silentSince = Infinity
  #timeoutMs = MIN_TIMEOUT_MS
  /** The selects that wait for an answer, by the number of their probe. */
  readonly #paused = new Map<number, (flags: number) => void>()

  constructor(core: MessagingThread, sendProbe: (probe: number) => void) {
    this.#core = core
    this.#sendProbe = sendProbe
  }

  /** False if the home is known to be not ready for the operation, or is silent. */
  mayBeReady(flag: number): boolean {
    return (this.#flags & flag) !== 0 && this.#remainingMs() > 0
  }
  /** True if the home has reported that the operation would not wait. */
  isReportedReady(flag: number): boolean {
    return this.#hasProbed && this.#silentSince === Infinity && (this.#flags & flag) !== 0
  }
  #remainingMs(): number {
    if (this.#silentSince === Infinity) return this.#timeoutMs
    return this.#timeoutMs - ((this.#core.platform.now() - this.#silentSince) % (TIMEOUTS_PER_RETRY * this.#timeoutMs))
  }

  /** Makes sure that the home reports to this thread. */
  subscribe(): void {
    if (!this.#hasProbed) this.#send()
  }
  /**
   * Calls `resume` with the home's flags once it has handled this thread's frames so far, or with none if it is late.
   * Returns a function to cancel.
   */
  afterAnswer(resume: (flags: number) => void, isPatient = false): () => void {
    const probe = this.#send()
    const cancel = (): void => {
      this.#paused.delete(probe)
      clearTimer()
    }
    const finish = (flags = 0): void => {
      cancel()
      resume(flags)
    }
    const clearTimer = this.#core.later(isPatient ? MAX_TIMEOUT_MS : Math.max(0, this.#remainingMs()), finish)
    this.#paused.set(probe, finish)
    return cancel
  }
  #send(): number {
    this.#hasProbed = true
    this.#silentSince = Math.min(this.#silentSince, this.#core.platform.now())
    this.#probe = (this.#probe % 0x7fff_ffff) + 1
    this.#sendProbe(this.#probe)
    return this.#probe
  }

  /** Handles READY. */
  update(probe: number, flags: number): void {
    const isLatest = probe === this.#probe
    if (this.#silentSince !== Infinity) {
      const now = this.#core.platform.now()
      this.#timeoutMs = Math.min(MAX_TIMEOUT_MS, Math.max(MIN_TIMEOUT_MS, 2 * (now - this.#silentSince)))
      this.#silentSince = isLatest ? Infinity : now
    }
    if (isLatest && this.#hasProbed) this.#flags = flags
    this.isDrained = (flags & IS_DRAINED) !== 0
    this.#paused.get(probe)?.(flags)
  }

  /** Forgets the flags, because a home that moves forgets whom it reports to. */
  reset(): void {
    this.#flags = CAN_RECEIVE | CAN_SEND
    this.#hasProbed = false
  }
  /** Resumes all selects, because the home has moved to this thread. */
  resumeAll(): void {
    for (const finish of this.#paused.values()) finish(CAN_RECEIVE | CAN_SEND)
  }
}
