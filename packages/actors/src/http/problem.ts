// What a caller is told when a call fails: a problem document, with a status that other programs understand
// (README.md).
//
// Invariants: a refusal is an answer, and goes out as it is, also that of an actor behind. No other error's text
// leaves, because it may quote the program's own: callers get a fixed text, and for a fault the number under which the
// log has the rest. `ran` is never better than what is known.
import { randomBytes } from 'node:crypto'
import { STATUS_CODES } from 'node:http'
import type { Problem } from '../client/door-types.ts'
import { toJson } from '../client/value.ts'
import { ActorStopped, type Ran, Refusal, SpawnFailed, TroupeError } from '../core/errors.ts'
import type { Answer } from './answer.ts'

/** The header with what a caller has seen of an actor with several copies. */
export const SESSION_HEADER = 'troupe-session'

/** The gateway itself says no, or not now. */
export class Denied extends TroupeError {
  readonly status: number
  readonly retryAfter: number | undefined
  readonly issues: Problem['issues']
  /** Of a 405: the methods that work. */
  readonly allow: string | undefined
  constructor(
    status: number,
    code: string,
    detail: string,
    more: { retryAfter?: number; issues?: NonNullable<Problem['issues']>; ran?: Ran; allow?: string } = {},
  ) {
    super(code, detail, { ran: more.ran ?? 'no' })
    this.status = status
    this.retryAfter = more.retryAfter
    this.issues = more.issues
    this.allow = more.allow
  }
}
/** One answer for all that is not there, so that nobody learns what is behind a door that is closed. */
export const nothingHere = (): Denied =>
  new Denied(404, 'not-found', 'there is no such door, key or handler; openapi.json lists them')
export const closingDown = (): Denied =>
  new Denied(503, 'system-closed', 'this server is about to end: ask again', { retryAfter: 1 })

/** Carries an error that came before the handler, such as one that a schema or a door's rule has thrown. */
class NotRun extends Error {}
export const notRun = (error: unknown): Error =>
  error instanceof Denied ? error : new NotRun('the handler has not run', { cause: error })

/** What HTTP calls a mistake of the caller's: a refusal of that name has its status. */
const named = new Map([
  ...Object.entries(STATUS_CODES)
    .filter(([status]) => status.startsWith('4'))
    .map(([status, phrase]) => [phrase!.toLowerCase().replaceAll(/\W+/g, '-'), Number(status)] as const),
  // as they are called by now (RFC 9110)
  ...([['content-too-large', 413], ['unprocessable-content', 422]] as const), // prettier-ignore
])
/** What may be over in a moment, by its code, with the text that callers get. */
const PASSING = new Map([
  ['mailbox-full', 'the mailbox of the actor is full'],
  ['stopped', 'the actor has stopped'],
  ['system-closed', 'this server is about to end: ask again'],
  ['thread-lost', 'the thread of the actor was lost'],
  ['node-lost', 'the node of the actor was lost'],
  ['move-in-doubt', 'the actor is moving to a node that cannot be reached'],
  ['no-quorum', 'too few replicas of the actor answer'],
  ['not-begun', 'the actor has no state yet'],
  ['group-refused', 'the replicas of the actor cannot take this call now'],
  ['updating', 'the nodes are being updated'],
  ['node-refused', 'the node is not part of its cluster now'],
  ['aborted', 'the call was aborted'],
])
/** Troupe makes these refusals itself, and their text is for whoever runs the program. */
const OWN_REFUSALS = new Set(['no-quorum', 'not-begun', 'group-refused', 'updating'])

/** `log`: is told of what nobody outside may know, with its number. */
export function problemOf(error: unknown, log: (number: string, error: unknown) => void): Problem {
  if (error instanceof Denied) {
    const { status, code, message: detail, ran, issues, retryAfter } = error
    return { status, code, detail, ran, ...(issues && { issues }), ...(retryAfter !== undefined && { retryAfter }) }
  }
  if (error instanceof NotRun) return { ...problemOf(error.cause, log), ran: 'no' }
  const failedStart = startFailureOf(error)
  if (failedStart?.cause instanceof Refusal) return { ...problemOf(failedStart.cause, log), ran: 'no' }
  if (error instanceof TroupeError && failedStart === undefined) {
    const { code, ran } = error
    const passing = PASSING.get(code)
    const refused = error instanceof Refusal && !OWN_REFUSALS.has(code) ? error.message : undefined
    if (passing !== undefined) return { status: 503, code, detail: refused ?? passing, ran, retryAfter: 1 }
    if (code === 'expired') return { status: 504, code, detail: refused ?? 'the actor has not replied in time', ran }
    if (error instanceof Refusal && !wrapsError(error)) return refusal(error)
  }
  const number = randomBytes(4).toString('hex')
  log(number, error)
  const detail = `this has failed; the server's log has it as ${number}`
  if (wrapsError(error)) return { status: 409, code: error.code, detail, ran: error.ran, refused: true }
  return { status: 500, code: 'fault', detail, ran: failedStart === undefined ? 'yes' : 'no' }
}
/** The call has waited for an actor whose `state` or `started` has thrown. */
function startFailureOf(error: unknown): SpawnFailed | undefined {
  const cause = error instanceof ActorStopped ? error.cause : error
  return cause instanceof SpawnFailed ? cause : undefined
}
/** `later.reject(error)` makes a refusal of any error, whose text was not written for callers. */
const wrapsError = (error: unknown): error is Refusal =>
  error instanceof Refusal && error.code === 'rejected' && error.cause !== undefined

function refusal({ code, message: detail, ran, data }: Refusal): Problem {
  const { retryAfter } = Object(data) as { readonly retryAfter?: unknown }
  return {
    ...{ status: named.get(code) ?? 409, code, detail, ran, refused: true },
    ...(data !== undefined && { data }),
    ...(typeof retryAfter === 'number' && { retryAfter }),
  }
}

/** The response that carries a problem, with the headers that RFC 9110 requires of its status. */
export function problemAnswer(problem: Problem, allow = 'GET, HEAD, POST'): Answer {
  const { status, code, retryAfter } = problem
  const headers: Record<string, string> = { 'content-type': 'application/problem+json' }
  if (retryAfter !== undefined) headers['retry-after'] = String(Math.ceil(retryAfter))
  if (status === 401) headers['www-authenticate'] = 'Bearer'
  if (status === 405) headers['allow'] = allow
  // nobody here can show as much as the caller has seen: the next call may begin anew
  if (code === 'behind') headers[SESSION_HEADER] = ''
  return { status, headers, body: toJson(problem), problem: code }
}
