// A call that the gateway has passed to an actor, as far as `api.dismiss` can still end it.
//
// Invariant: a dismissal drops a call that waits in a mailbox, on any thread. A write that has begun finishes, unless
// it reads an upload, or is cancellable and its session has ended. So a call that logs its own caller out gets its reply.
import type { Ask } from '../../core/actors/ask.ts'
import type { Linked } from '../../core/offload/linked-list.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import type { GatewayThread } from '../thread.ts'
import type { Upload } from './upload.ts'

const MAX_MARK_INTERVAL_MS = 60_000

export class RunningCall implements Linked<RunningCall> {
  previous: RunningCall | undefined
  next: RunningCall | undefined
  readonly request: AuthorizedRequest
  isDismissed = false
  /** True if rechecked-calls.ts decides whether a dismissal ends the call. */
  isRechecked = false
  readonly #core: GatewayThread
  readonly #upload: Upload | undefined
  /** The latest ask. A call is asked again after a lost thread or node. */
  #ask: Ask | undefined

  constructor(core: GatewayThread, request: AuthorizedRequest, upload: Upload | undefined) {
    this.request = request
    this.#core = core
    this.#upload = upload
  }
  readonly onAsk = (ask: Ask): void => {
    this.#ask = ask
  }

  get isTell(): boolean {
    return this.request.query?.has('tell') === true
  }

  dismiss(): void {
    this.isDismissed = true
    this.#upload?.abandon()
    if (!this.isRechecked) this.end()
  }
  end(): void {
    const ask = this.#ask
    if (ask === undefined || ask.settled) return
    const { isRead, isCancellable } = this.request.handler!
    const needsDeadLetter = this.isRechecked && this.isTell
    if (!needsDeadLetter && (ask.ran === 'no' || isRead || isCancellable)) ask.abort(undefined, false)
    else this.#dropIfQueued()
  }
  #dropIfQueued(): void {
    const [core, ask] = [this.#core, this.#ask]
    if (ask === undefined || ask.settled) return
    core.cancellations.dropIfQueued(ask)
    // the threads' marks cover only asks that arrive within `askDeadline`, and an actor may move later than that
    setTimeout(() => this.#dropIfQueued(), Math.min(core.limits.askDeadline / 2, MAX_MARK_INTERVAL_MS)).unref()
  }
}
