// The calls of identified callers that no client could send again after `api.dismiss`: confirmed tells that may wait in
// a mailbox, and cancellable writes, which may have begun. So the gateway repeats the checks of their requests itself.
//
// Invariants:
// - A call is ended only if those checks refuse it, and not for an outage or a rate limit. The calls of a valid session
//   keep their places in the mailbox.
// - A dropped tell becomes a dead letter, and the log says why.
import { AsyncResource } from 'node:async_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { TroupeError } from '../../core/errors.ts'
import type { Admission } from '../access/admission.ts'
import type { CallerPredicate } from '../access/dismissals.ts'
import type { MiddlewareChecks } from '../access/middleware.ts'
import { isOutage } from '../access/outage.ts'
import type { Incoming } from '../incoming.ts'
import { Denied } from '../problem.ts'
import type { RunningCall } from './running-call.ts'

/** The delay before a check that gave no verdict is repeated. It doubles with each attempt. */
const FIRST_RETRY_DELAY_MS = 500

interface RecheckDeps {
  readonly admission: Admission
  readonly middleware: MiddlewareChecks
  report(text: string): void
}

export class RecheckedCalls {
  readonly #deps: RecheckDeps
  readonly #waiting = new Map<RunningCall, Incoming>()
  /** An async context without the `AsyncLocalStorage` stores of the request that calls `dismiss`. */
  readonly #outside = new AsyncResource('TroupeRecheck')

  constructor(deps: RecheckDeps) {
    this.#deps = deps
  }

  /** Keeps a call until `reply`, the reply of the ask that carries it, settles. */
  add(call: RunningCall, incoming: Incoming, reply: Promise<unknown>): void {
    call.isRechecked = true
    incoming.context ??= new AsyncResource('TroupeRequest')
    this.#waiting.set(call, incoming)
    const end = (error?: unknown): void => {
      const wasDropped = !this.#waiting.delete(call) && error instanceof TroupeError && error.ran === 'no'
      const { ref, handler } = call.request
      if (wasDropped && call.isTell)
        this.#deps.report(`the tell ${handler!.name} to ${ref.id} is dropped, as its session has ended`)
    }
    reply.then(() => end(), end)
  }

  dismiss(test: CallerPredicate): void {
    for (const [call, incoming] of this.#waiting)
      if (test(call.request.who!)) void this.#outside.runInAsyncScope(() => this.#check(call, incoming))
  }
  async #check(call: RunningCall, incoming: Incoming, retryMs: number = FIRST_RETRY_DELAY_MS): Promise<void> {
    const { admission } = this.#deps
    try {
      // if `identify` refuses synchronously, no turn can begin before the call is dropped
      const passes = admission.passesAgain(incoming, call.request)
      if (passes !== false && (await passes) && (await this.#passesMiddleware(call, incoming))) return
    } catch (error) {
      // the middleware, `identify` and a door's rules may all refuse by throwing
      if (error instanceof Denied ? error.retryAfter !== undefined : isOutage(error)) {
        await sleep(retryMs, undefined, { ref: false })
        return this.#waiting.has(call) ? await this.#check(call, incoming, 2 * retryMs) : undefined
      }
    }
    if (this.#waiting.delete(call)) call.end()
  }
  async #passesMiddleware({ request }: RunningCall, incoming: Incoming): Promise<boolean> {
    const { admission, middleware } = this.#deps
    const copy = await middleware.rerunMiddlewareForCall(incoming)
    return copy === undefined || (await admission.passesAgain(copy, request))
  }
}
