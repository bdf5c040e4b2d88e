// A call that the gateway has passed to an actor, as far as `api.dismiss` can still end it.
//
// Invariant: a dismissal drops a call that waits in a mailbox, on any thread. A handler that has begun finishes, unless
// it is cancellable or reads an upload. So a call that logs its own caller out gets its reply.
import type { Ask } from '../../core/actors/ask.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import type { GatewayThread } from '../thread.ts'
import type { Upload } from './upload.ts'

export class RunningCall {
  readonly request: AuthorizedRequest
  isDismissed = false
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

  dismiss(): void {
    const ask = this.#ask
    this.isDismissed = true
    this.#upload?.abandon()
    if (ask === undefined || ask.settled) return
    const { isRead, isCancellable } = this.request.handler!
    if (ask.ran === 'no' || isRead || isCancellable) ask.abort(undefined, false)
    else this.#core.cancellations.dropIfQueued(ask)
  }
}
