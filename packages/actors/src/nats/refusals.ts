// Classifies the failures of requests to JetStream. One rule covers all error codes, also those of later servers.
//
//     permanent    a missing permission, package or JetStream; status 400, unless listed below    the call fails
//     refused      any other error of the server: full, offline, no leader, too many requests     logged, and retried
//     unanswered   a timeout, no responders, a lost connection, a lost race                       retried, logged later
//
// Invariant: a failure is permanent only if the same request cannot succeed until an operator changes a setting. A
// writer or feeder that has no waiting call to fail retries permanent failures, too (retries.ts).
import { InvalidCall, messageOf } from '../core/errors.ts'
import { Unusable } from './server.ts'

export interface Diagnosis {
  readonly kind: 'permanent' | 'refused' | 'unanswered'
  /** A text for the log or the caller, with the server's own message if there is one. */
  readonly reason: string
}

/** Thrown when Troupe itself, not the server, cannot store an event for now. It is logged at once, and retried. */
export class Blocked extends Error {}

/** JetStream error codes (errors.json of nats-server) that ordinary races cause. The next attempt usually succeeds. */
const RACES: ReadonlySet<number> = new Set([
  10014, // consumer not found
  10054, // message size exceeds maximum allowed: the writer reads the stream's limit again
  10058, // stream name already in use: another node has just created it
  10059, // stream not found: it was deleted, or another cluster has not emitted anything yet
  10071, // wrong last sequence: the writer asks for its last message
  10164, // wrong last sequence, while another message is in flight
])
/** JetStream error codes with status 400 that can clear without a change of settings, and so are retried. */
const TEMPORARY: ReadonlySet<number> = new Set([
  10002, // resource limits exceeded for account
  10005, // no suitable peers
  10026, // maximum consumers limit reached
  10027, // maximum number of streams reached
  10124, // stream move already in progress
  10130, // stream name already in use, cannot restore
  10202, // cluster member change is in progress
  10226, // stream reconfiguration already in progress
])

/** An error that JetStream has answered with. */
interface ApiError extends Error {
  readonly code: number
  readonly status: number
}
interface PermissionError extends Error {
  readonly operation: string
  readonly subject: string
}

export function diagnose(error: unknown): Diagnosis {
  if (error instanceof Unusable) return { kind: 'permanent', reason: error.message }
  if (error instanceof Blocked) return { kind: 'refused', reason: error.message }
  // the client is an optional package, so its errors are recognized by their shape; it wraps some of them
  const chain = [error, (error as Error | undefined)?.cause].filter(candidate => candidate instanceof Error)
  const denied = chain.find(candidate => candidate.name === 'PermissionViolationError')
  if (denied !== undefined) return { kind: 'permanent', reason: missingPermission(denied as PermissionError) }
  const answered = chain.find(candidate => 'apiError' in candidate) as ApiError | undefined
  if (answered !== undefined)
    return { kind: kindOf(answered), reason: `JetStream refuses: ${answered.message} (error ${answered.code})` }
  // the client reports each request without responders as "jetstream is not enabled"
  if (chain[0]?.name === 'JetStreamNotEnabled')
    return { kind: 'unanswered', reason: `JetStream does not answer: ${messageOf(chain.at(-1))}` }
  if (chain[0]?.name === 'TimeoutError') return { kind: 'unanswered', reason: 'JetStream does not answer in time' }
  return { kind: 'unanswered', reason: messageOf(error) }
}
function kindOf({ code, status }: ApiError): Diagnosis['kind'] {
  if (RACES.has(code)) return 'unanswered'
  return status === 400 && !TEMPORARY.has(code) ? 'permanent' : 'refused'
}

/** True if a message could not be deleted because it or its stream does not exist. */
export function isGone(error: unknown): boolean {
  const { code, message } = error as ApiError
  // 10057 is any failure of the server's storage, whose text is the only detail
  if (code === 10057) return message === 'no message found' || message === 'stream store EOF'
  return code === 10037 || code === 10043 || code === 10059
}

/** True if JetStream says that the subject has a message already. Error 10164 says so too, of one that may never be stored. */
export const isStoredAlready = (error: unknown): boolean => (error as ApiError).code === 10071

function missingPermission({ operation, subject }: PermissionError): string {
  const [, cluster, kind, node] = subject.split('.')
  const ofCluster = kind === 'n' ? `troupe.${cluster}.n.${node}.>` : `troupe.${cluster}.${kind}.>`
  const pattern = subject.startsWith('$JS.') ? subject.replace(/\bAPI\..*/, 'API.>') : ofCluster
  const [what, key] = operation === 'publish' ? ['publish to', 'publish'] : ['subscribe to', 'subscribe']
  return `NATS does not let this node ${what} ${subject}: add ${key}: { allow: ["${pattern}"] } to the permissions of its user`
}

/** Converts the error of a failed JetStream request into the error for its caller. */
export function callError(error: unknown): InvalidCall {
  return new InvalidCall(diagnose(error).reason, { cause: error })
}
