// Runs an admitted call: reads its body, asks or tells the actor, and deduplicates by Idempotency-Key.
//
// Invariants:
// - A call counts as waiting from its start to its response.
// - A streamed upload is abandoned when its call fails.
import { hash } from 'node:crypto'
import type { Problem } from '../../client/door-types.ts'
import type { CallKey } from '../../core/actors/call.ts'
import { receiver } from '../../hosting/host.ts'
import { inTrace } from '../../hosting/in-trace.ts'
import type { System } from '../../system/system.ts'
import type { HttpAnswer } from '../answer.ts'
import { type CallInput, readInput } from './arguments.ts'
import { answerOf, askInSession, requestedTimeoutOf } from './call.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import { protocolOf } from '../door.ts'
import { asDenied, type CallOutcome, Idempotency, isRandomKey } from './idempotency.ts'
import type { Incoming } from '../incoming.ts'
import { CallKeys } from './keys.ts'
import { HangUps, MIN_WAITING_CALLS, type WatchedCall } from '../access/hang-ups.ts'
import type { Limiter } from '../access/limits.ts'
import { Denied, problemAnswer, SESSION_HEADER } from '../problem.ts'
import { deliver } from './tell.ts'
import type { GatewayThread } from '../thread.ts'
import { jsonOf, keyOf } from '../values.ts'

/**
 * The longest session token (the state version that a caller has seen, for monotonic reads) that a response carries. A
 * longer one is omitted, as proxies limit header sizes.
 */
const MAX_SESSION_LENGTH = 4_096
/** A caller's default timeout, the longest timeout that it may request, and the timeout of an upload. */
const DEFAULT_WAIT_MS = 5_000
const MAX_WAIT_MS = 30_000
const UPLOAD_WAIT_MS = 600_000

export class Calls {
  readonly #system: System
  readonly #core: GatewayThread
  readonly #limiter: Limiter
  readonly #problem: (error: unknown) => Problem
  readonly #idempotency: Idempotency
  readonly #keys: CallKeys
  readonly #hangUps: HangUps

  /** `problem` converts an error into the document that a caller may see. */
  constructor(system: System, limiter: Limiter, problem: (error: unknown) => Problem) {
    const { core } = receiver(system)
    this.#system = system
    this.#core = core
    this.#limiter = limiter
    this.#problem = problem
    this.#idempotency = new Idempotency(limiter.limits.idempotencyKeys, () => core.platform.now())
    this.#hangUps = new HangUps(core)
    this.#keys = new CallKeys(system)
  }

  async answer(incoming: Incoming, request: AuthorizedRequest): Promise<HttpAnswer> {
    const { schemas, isRead } = request.handler!
    // a read is safe to repeat, so its Idempotency-Key is ignored
    const key = isRead ? undefined : incoming.header('idempotency-key') || undefined
    const input = await readInput(incoming, request.query, schemas, this.#limiter.limits.body, key !== undefined)
    return await (key === undefined ? this.#call(incoming, request, input) : this.#once(incoming, request, input, key))
  }

  #once(incoming: Incoming, request: AuthorizedRequest, input: CallInput, key: string): Promise<HttpAnswer> {
    const { ref, who, limitKey } = request
    const { name } = request.handler!
    const isIdempotent = protocolOf(ref).idempotent.has(name)
    const reportedAge = incoming.header('troupe-again')
    const address = who === undefined && !isRandomKey(key) ? limitKey : undefined
    const isTell = request.query?.has('tell') === true
    const scope = { who, handler: name, isTell, key, address }
    // if the Idempotency-Key is scoped by the caller's IP address, the first attempt may have had another scope, so
    // treat the time since that attempt as unknown ('1')
    const age = reportedAge !== undefined && address !== undefined ? '1' : reportedAge
    const callKey = this.#keys.of(ref, scope, isIdempotent ? undefined : age, input.digest.value)
    const run = async (mayHaveRun: boolean): Promise<CallOutcome> => {
      const isKnownOnly = callKey !== undefined && mayHaveRun && !isIdempotent
      try {
        const answer = await this.#call(incoming, request, input, isKnownOnly ? { ...callKey, age: Infinity } : callKey)
        return { answer, isFinal: true, hasRun: true }
      } catch (error) {
        const problem = this.#problem(callKey === undefined ? error : asDenied(error))
        // an unknown outcome is not cached if the actor deduplicates calls, because a retry may learn the real one
        const isFinal = problem.ran === 'yes' || (problem.ran === 'unknown' && callKey === undefined)
        return { answer: problemAnswer(problem), isFinal, hasRun: problem.ran === 'yes' }
      }
    }
    // an actor that deduplicates has the reply to a tell, so an ask that repeats one must reach it
    const isApart = isTell && callKey !== undefined
    const id = hash('sha256', keyOf([request.name, request.key, who, name, isApart, key, address]), 'base64url')
    const isSafe = isIdempotent || callKey !== undefined
    return this.#idempotency.once({ id, input, isTell, isRepeat: reportedAge !== undefined, isSafe, run })
  }

  async #call(incoming: Incoming, request: AuthorizedRequest, input: CallInput, key?: CallKey): Promise<HttpAnswer> {
    const { ref, handler, who, query } = request
    const { args, upload } = await input.arguments(this.#system)
    const trace = (name: string): string | undefined => incoming.header(name)
    const maxWait = Math.max(handler!.deadlineMs ?? 0, upload === undefined ? MAX_WAIT_MS : UPLOAD_WAIT_MS)
    const deadline = requestedTimeoutOf(incoming, upload === undefined ? DEFAULT_WAIT_MS : maxWait, maxWait)
    const isBusy = this.#core.limits.shedding !== false && this.#limiter.waiting >= MIN_WAITING_CALLS
    // Only a read is useless without its reply. A write may come from a page that closes, or be repeated with its key.
    if (handler!.isRead && isBusy && incoming.hasHungUp) {
      upload?.abandon()
      throw new Denied(503, 'too-many-calls', 'the caller has hung up while other calls wait', { retryAfter: 1 })
    }
    const done = this.#limiter.countWaiting()
    let watched: WatchedCall | undefined
    let failure: unknown
    try {
      if (query?.has('tell') === true) {
        await inTrace(this.#system, trace, () =>
          deliver(this.#core, request, { args, key, upload: upload?.done, timeoutMs: deadline }),
        )
        upload?.abandonSoon()
        return { status: 202, headers: {} }
      }
      const signal = handler!.isCancellable ? incoming.signal() : lateHangUp(incoming, deadline)
      // a caller that states its timeout is served within it
      if (isBusy && upload === undefined && incoming.header('prefer') === undefined)
        watched = this.#hangUps.watch(`${request.name} ${handler!.name} ${request.limitKey}`, incoming, deadline)
      const limits = { deadline: watched?.deadlineMs ?? deadline, signal, caller: who }
      const before = incoming.header(SESSION_HEADER)
      const { reply, seen } = await inTrace(this.#system, trace, () =>
        askInSession(ref, handler!, args, limits, { before, key }),
      )
      const answer = answerOf(incoming, reply, error => jsonOf(this.#problem(error), 'problem'))
      if (seen !== undefined && seen.length <= MAX_SESSION_LENGTH) answer.headers[SESSION_HEADER] = seen
      upload?.abandonSoon()
      return answer
    } catch (error) {
      upload?.abandon()
      failure = error
      throw error
    } finally {
      done()
      watched?.end(failure)
    }
  }
}

/** Returns a signal that ends a long wait some time after a hang-up. With an Idempotency-Key, a retry needs the reply. */
function lateHangUp(incoming: Incoming, deadlineMs: number): AbortSignal | undefined {
  if (deadlineMs <= DEFAULT_WAIT_MS || incoming.header('idempotency-key')) return undefined
  const signal = incoming.signal()
  const later = new AbortController()
  const start = (): void => void setTimeout(() => later.abort(), DEFAULT_WAIT_MS).unref()
  if (signal.aborted) start()
  else signal.addEventListener('abort', start)
  return later.signal
}
