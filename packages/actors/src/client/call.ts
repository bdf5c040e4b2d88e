// One call: it is sent, and sent again where that does no harm, until it is answered or its time is over.
//
// Invariants:
// - All tries have one Idempotency-Key, so a gateway that has run the call answers as before. After a try without an
//   answer the next one says so, and how many ms ago the first one was (`troupe-again`): where it may have run without
//   anybody who still knows, it does not run again, and the caller learns `ran: 'unknown'`.
// - What the gateway has not run is sent again, and what had no answer. Anything else is for the caller to judge.
// - Where nobody answered last, a question goes first that changes nothing. So what is called while a server is down
//   runs once, when it is back.
import type { CallOptions, Problem } from './door-types.ts'
import { eventsOf } from './event-stream.ts'
import { type CallError, failure, failureOf } from './failure.ts'
import type { Ran } from './refusal.ts'
import type { Requests } from './requests.ts'
import { fromJson, toJson } from './value.ts'

/** Arguments, as they are sent. */
export type Body = readonly [body: NonNullable<RequestInit['body']>, type: string, query?: string]

/** A text that nobody else has. (Pages that have come without TLS have no randomUUID.) */
export const newId = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-')

/** ms beyond the deadline in which the gateway's own word that it has passed may come. */
const WAY = 1_000

/** ms: a timer that is set for more than 2 ** 31 goes off at once. */
const LONGEST = 2 ** 30

/** Throws TypeError where something has no form in JSON. Bytes go as they are if they are all, and so does a file. */
export function bodyOf(args: readonly unknown[]): Body {
  const isAlone = args.length === 1
  const at = args.findIndex(
    arg => arg instanceof Blob || arg instanceof ReadableStream || (isAlone && arg instanceof Uint8Array),
  )
  if (at < 0) return [toJson(args), 'application/json']
  const file = [args[at] as Blob, 'application/octet-stream'] as const
  return isAlone ? file : [...file, queryOf(args.filter((_, other) => other !== at))]
}
export function queryOf(args: readonly unknown[]): string {
  return `args=${encodeURIComponent(toJson(args))}`
}

/** A key in a path. Slashes stay, as there are servers that take none in another form. */
export function segmentOf(key: string): string {
  if (/^$|(^|\/)\.\.?(\/|$)|\p{Cs}/u.test(key))
    throw failure('invalid-call', `the key '${key}' cannot be part of a URL`, 'no')
  return encodeURIComponent(key).replaceAll('%2F', '/')
}

/** Gives the reply. `began`: since when its time runs. */
export async function call(
  requests: Requests,
  path: string,
  [body, type, query]: Body,
  { deadline = 5_000, signal }: CallOptions,
  began: number = performance.now(),
): Promise<unknown> {
  const left = (): number => began + Math.min(deadline, LONGEST) - performance.now()
  const over = new AbortController()
  const late = setTimeout(() => over.abort(), left() + WAY)
  const ended = signal ? AbortSignal.any([over.signal, signal]) : over.signal
  const headers = { 'content-type': type, 'idempotency-key': newId() }
  const target = query ? path + (path.includes('?') ? '&' : '?') + query : path
  let ran: Ran = 'no'
  const date = Date.now() // the other clock may stand still while the machine sleeps
  const age = (): number => Math.ceil(Math.max(performance.now() - began, Date.now() - date)) + 1
  try {
    for (let tries = 0; ; tries++) {
      if (left() <= 0) over.abort()
      ended.throwIfAborted()
      const before: Ran = ran
      const again = before === 'no' ? {} : { 'troupe-again': `${age()}` }
      try {
        if (requests.isDown) await requests.probe(ended)
        ran = 'unknown'
        const all = { ...headers, ...again, prefer: `wait=${left() / 1_000}` }
        const response = await requests.send(target, { method: 'POST', body, headers: all, signal: ended, ...STREAMED })
        return await replyOf(response, ended, over)
      } catch (thrown) {
        const error = thrown as CallError
        const pause = pauseAfter(error, tries, Math.random())
        if (error.ran === 'no') ran = before
        if (pause === undefined || pause > left() || body instanceof ReadableStream) {
          // the error is about the last try: an earlier one may have run, or none was sent
          throw error.status === undefined || error.ran === 'yes' ? error : Object.assign(error, { ran })
        }
        await new Promise(resolve => setTimeout(resolve, pause))
      }
    }
  } catch (error) {
    if (signal?.aborted) throw failure('aborted', `${path}: its signal was aborted`, ran)
    throw over.signal.aborted ? failure('expired', `${path} has not answered within ${deadline} ms`, ran) : error
  } finally {
    clearTimeout(late)
  }
}
/** Without it, fetch takes no stream as body. */
const STREAMED = { duplex: 'half' } as const

/** ms after which a call that has failed is made again; undefined where it is not. `chance` is from 0 to 1. */
export function pauseAfter(error: CallError, tries: number, chance: number): number | undefined {
  const { code, status, ran, retryAfter = 0 } = error
  if (status === 401 && tries === 0) return 0 // with fresh headers
  // whoever is behind says less the next time (requests.ts)
  const isPassing = status === 503 || status === 429 || code === 'behind'
  if (code !== 'unreachable' && !(ran === 'no' && isPassing)) return undefined
  return Math.max(retryAfter * 1_000, SOONEST * 2 ** tries) + chance * SOONEST * 2 ** tries
}
/** ms. */
const SOONEST = 50

/** `signal` is that of the request, and `request` aborts it. */
async function replyOf(response: Response, signal: AbortSignal, request: AbortController): Promise<unknown> {
  const type = response.headers.get('content-type')
  try {
    if (type === 'text/event-stream') {
      const values = valuesOf(response, signal, request)
      await values.next() // a generator that has not started would skip its `finally`
      return values
    }
    if (type === 'application/octet-stream') return new Uint8Array(await response.arrayBuffer())
    return response.status === 200 ? fromJson(await response.text()) : undefined
  } catch {
    throw cutOff()
  }
}

/** A streamed reply, behind one empty value. Leaving it, or aborting the signal, ends the request. */
async function* valuesOf(response: Response, signal: AbortSignal, request: AbortController): AsyncGenerator {
  try {
    yield
    for await (const { event, data } of eventsOf(response)) {
      if (signal.aborted) break
      if (event === 'end') return
      const value = fromJson(data!)
      if (event === 'problem') throw failureOf(value as Problem)
      yield value
    }
    throw signal.aborted ? failure('aborted', 'the reply was aborted', 'yes') : cutOff()
  } finally {
    request.abort()
  }
}
const cutOff = (): CallError => failure('unreachable', 'the reply was cut off')
