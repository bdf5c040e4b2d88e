// An admitted call, from its body to its answer: asked or told, once under its Idempotency-Key.
//
// Invariants: a call counts as waiting from its start to its answer. A file in pieces is given up when its call fails.
import { hash } from 'node:crypto'
import type { Problem } from '../client/door-types.ts'
import { toJson } from '../client/value.ts'
import type { CallKey } from '../core/actors/keyed-ref.ts'
import { Refusal } from '../core/errors.ts'
import type { Core } from '../core/thread/core.ts'
import { receiver } from '../hosting/host.ts'
import { inTrace } from '../hosting/in-trace.ts'
import type { System } from '../system/system.ts'
import type { Answer } from './answer.ts'
import { type Input, readInput } from './arguments.ts'
import { answerOf, askedInSession, patienceOf } from './call.ts'
import type { Visit } from './entrance.ts'
import { Idempotency, inDoubt, isRandomKey, KEY_REUSED, keyReused, type Outcome } from './idempotency.ts'
import type { Incoming } from './incoming.ts'
import { Keys } from './keys.ts'
import type { Counts } from './limits.ts'
import { problemAnswer, SESSION_HEADER } from './problem.ts'
import { deliver } from './tell.ts'

/** Servers and proxies take no endless headers. */
const MAX_SESSION_LENGTH = 4_096
/** How long a caller waits by default, how long it may ask to wait, and how long a file may take. */
const DEFAULT_WAIT_MS = 5_000
const MAX_WAIT_MS = 30_000
const UPLOAD_WAIT_MS = 600_000

export class Calls {
  readonly #system: System
  readonly #core: Core
  readonly #counts: Counts
  readonly #problem: (error: unknown) => Problem
  readonly #idempotency: Idempotency
  readonly #keys: Keys

  /** `problem` returns what a caller may see of an error. */
  constructor(system: System, counts: Counts, problem: (error: unknown) => Problem) {
    const { core } = receiver(system)
    this.#system = system
    this.#core = core
    this.#counts = counts
    this.#problem = problem
    this.#idempotency = new Idempotency(counts.limits.idempotencyKeys, () => core.platform.now())
    this.#keys = new Keys(core)
  }

  async answer(incoming: Incoming, visit: Visit): Promise<Answer> {
    const { schemas, isRead } = visit.shown!
    // a read changes nothing, so its answer is not worth the memory
    const key = isRead ? undefined : incoming.header('idempotency-key')
    const input = await readInput(incoming, visit.query, schemas, this.#counts.limits.body, key !== undefined)
    return await (key === undefined ? this.#call(incoming, visit, input) : this.#once(incoming, visit, input, key))
  }

  #once(incoming: Incoming, visit: Visit, input: Input, key: string): Promise<Answer> {
    const { ref, who, counted } = visit
    const { name } = visit.shown!
    const { idempotent } = (ref as { protocol?: typeof ref.address.protocol }).protocol ?? ref.address.protocol
    const isIdempotent = idempotent.has(name)
    const again = incoming.header('troupe-again')
    const address = who === undefined && !isRandomKey(key) ? counted : undefined
    const scope = [who, name, visit.query?.has('tell') === true, key, ...(address === undefined ? [] : [address])]
    // the first try may have come from another address, so the actor cannot tell that it has not run
    const age = again !== undefined && address !== undefined ? '1' : again
    const callKey = this.#keys.of(ref, scope, isIdempotent ? undefined : age, input.digest.value)
    const run = async (mayHaveRun: boolean): Promise<Outcome> => {
      const isKnownOnly = callKey !== undefined && mayHaveRun && !isIdempotent
      try {
        const answer = await this.#call(incoming, visit, input, isKnownOnly ? { ...callKey, age: Infinity } : callKey)
        return { answer, isFinal: true }
      } catch (error) {
        const problem = this.#problem(callKey === undefined ? error : asDenied(error))
        // an actor that remembers the call can say more the next time
        const isFinal = problem.ran === 'yes' || (problem.ran === 'unknown' && callKey === undefined)
        return { answer: problemAnswer(problem), isFinal }
      }
    }
    const id = hash('sha256', toJson([visit.name, visit.key, scope]), 'base64url')
    const isSafe = isIdempotent || callKey !== undefined
    return this.#idempotency.once({ id, input, isRepeat: again !== undefined, isSafe, run })
  }

  async #call(incoming: Incoming, visit: Visit, input: Input, key?: CallKey): Promise<Answer> {
    const { ref, shown, who, query } = visit
    const { args, upload } = await input.arguments(this.#system)
    const trace = (name: string): string | undefined => incoming.header(name)
    const maxWait = Math.max(shown!.limit ?? 0, upload === undefined ? MAX_WAIT_MS : UPLOAD_WAIT_MS)
    const deadline = patienceOf(incoming, upload === undefined ? DEFAULT_WAIT_MS : maxWait, maxWait)
    const done = this.#counts.waits()
    try {
      if (query?.has('tell') === true) {
        await inTrace(this.#system, trace, () =>
          deliver(this.#core, visit, { args, key, upload: upload?.done, timeoutMs: deadline }),
        )
        upload?.abandonSoon()
        return { status: 202, headers: {} }
      }
      // a short wait ends by itself soon after the caller has gone, and a repeat may still want the answer
      const isAbandonable = deadline > DEFAULT_WAIT_MS && incoming.header('idempotency-key') === undefined
      const signal = isAbandonable ? delayed(incoming.signal(), DEFAULT_WAIT_MS) : undefined
      const limits = { deadline, signal, caller: who }
      const before = incoming.header(SESSION_HEADER)
      const { reply, seen } = await inTrace(this.#system, trace, () =>
        askedInSession(ref, shown!, args, limits, { before, key }),
      )
      const answer = answerOf(incoming, reply, error => toJson(this.#problem(error)))
      if (seen !== undefined && seen.length <= MAX_SESSION_LENGTH) answer.headers[SESSION_HEADER] = seen
      upload?.abandonSoon()
      return answer
    } catch (error) {
      upload?.abandon()
      throw error
    } finally {
      done()
    }
  }
}

/** A replicated actor refuses a key as the gateway would. */
function asDenied(error: unknown): unknown {
  if (!(error instanceof Refusal)) return error
  if (error.code === KEY_REUSED) return keyReused()
  return error.code === 'in-doubt' && error.ran === 'unknown' ? inDoubt() : error
}
/** Aborted `ms` after `signal`. */
function delayed(signal: AbortSignal, ms: number): AbortSignal {
  const later = new AbortController()
  const start = (): void => void setTimeout(() => later.abort(), ms).unref()
  if (signal.aborted) start()
  else signal.addEventListener('abort', start)
  return later.signal
}
