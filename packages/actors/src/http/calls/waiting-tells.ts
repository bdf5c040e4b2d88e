// The tells of identified callers that may wait in a mailbox, and what `api.dismiss` does to them.
//
// A confirmed tell has no client that could send it again. So the gateway repeats the checks of its request itself.
//
// Invariants:
// - A tell is dropped only if those checks fail. The tells of a valid session keep their places in the mailbox.
// - A dropped tell becomes a dead letter, and the log says why.
import type { Server } from 'node:http'
import { TroupeError } from '../../core/errors.ts'
import type { Admission } from '../access/admission.ts'
import type { CallerTest } from '../access/dismissals.ts'
import type { MiddlewareChecks } from '../access/middleware.ts'
import type { Incoming } from '../incoming.ts'
import type { RunningCall } from './running-call.ts'

interface WaitingTellDeps {
  readonly admission: Admission
  readonly middleware: MiddlewareChecks
  /** True for a server of `serve`, which has no middleware. */
  isOwnServer(server: Server): boolean
  report(text: string): void
}

export class WaitingTells {
  readonly #deps: WaitingTellDeps
  readonly #waiting = new Map<RunningCall, Incoming>()

  constructor(deps: WaitingTellDeps) {
    this.#deps = deps
  }

  /** Keeps a tell until `reply`, the reply of the ask that carries it, settles. */
  add(call: RunningCall, incoming: Incoming, reply: Promise<unknown>): void {
    call.isWaitingTell = true
    this.#waiting.set(call, incoming)
    const end = (error?: unknown): void => {
      const wasDropped = !this.#waiting.delete(call) && error instanceof TroupeError && error.ran === 'no'
      const { ref, handler } = call.request
      if (wasDropped) this.#deps.report(`the tell ${handler!.name} to ${ref.id} is dropped, as its session has ended`)
    }
    reply.then(() => end(), end)
  }

  dismiss(test: CallerTest): void {
    for (const [call, incoming] of this.#waiting) if (test(call.request.who!)) void this.#check(call, incoming)
  }
  async #check(call: RunningCall, incoming: Incoming): Promise<void> {
    const { admission } = this.#deps
    try {
      // if `identify` refuses synchronously, no turn can begin before the tell is dropped
      const passes = admission.passesAgain(incoming, call.request)
      if (passes !== false && (await passes) && (await this.#passesMiddleware(call, incoming))) return
    } catch {
      // the middleware, `identify` and a door's rules may all refuse by throwing
    }
    if (this.#waiting.delete(call)) call.dropIfQueued()
  }
  async #passesMiddleware({ request }: RunningCall, incoming: Incoming): Promise<boolean> {
    const { admission, middleware } = this.#deps
    const { carrier, target } = incoming
    const server = (carrier?.socket as { server?: Server } | undefined)?.server
    if (!server || this.#deps.isOwnServer(server) || server.listenerCount('request') === 0) return true
    return await admission.passesAgain(await middleware.passAgain(server, carrier!, target), request)
  }
}
