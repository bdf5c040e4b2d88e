// The errors of locks. All are refusals: a handler that throws one rejects its ask, and causes no fault.
//
// Invariant: an error is identified by its `code` everywhere. The client makes it an instance of its class on the
// calling thread. After crossing threads again it is a plain Refusal with the same code and data, which
// `Busy.is(error)` also recognizes.
//
// An error that the client makes or converts names the lock server as its `actor`. So a persistent handler that lets it
// escape is rolled back, as for any refusal that is not its own.
import { type ActorId, Refusal } from '@troupe/actors'
import type { WaitStep } from './deadlock.ts'
import { ALL } from './lock.ts'

interface ErrorOrigin {
  readonly actor?: ActorId
  readonly cause?: unknown
}

function lockError<Data>(code: string, text: (data: Data) => string) {
  return class extends Refusal<Data> {
    static readonly code = code
    static is(error: unknown): error is Refusal<Data> {
      return error instanceof Refusal && error.code === code
    }
    constructor(data: Data, about: ErrorOrigin = {}) {
      super(code, data, { message: text(data), ...about })
    }
  }
}

interface OfLock {
  readonly lock: string
}

/** The lock is taken, and the request had `wait: 0`. */
export class Busy extends lockError('lock-busy', ({ lock }: OfLock) => `lock '${lock}' is held by somebody else`) {}

/** The lock was not free within the time to wait. */
export class WaitTimeout extends lockError(
  'lock-wait-timeout',
  ({ lock, waited }: OfLock & { waited: number }) =>
    `lock '${lock}' was not free within ${Math.round(waited)} ms; wait longer, or let its holders release it sooner`,
) {}

const LOST = {
  lease: 'its lease has ended, as it could not be renewed in time',
  taken: 'the lock server no longer knows this holder: the lease had ended, or the server has restarted',
  released: 'it was released',
  ended: 'the actor that acquired it has stopped, restarted or moved',
}
/**
 * The lock is no longer held, or can no longer be trusted. `data.why` is `'lease'`, `'taken'`, `'released'` or
 * `'ended'`.
 */
export class LockLost extends lockError(
  'lock-lost',
  ({ lock, token, why }: OfLock & { token: bigint; why: keyof typeof LOST }) =>
    `lock '${lock}', token ${token}, is not held any more: ${LOST[why]}`,
) {}

/** The caller holds this lock already, and would wait for itself. */
export class LockReentered extends lockError(
  'lock-reentered',
  ({ lock, owner }: OfLock & { owner: string }) =>
    `lock '${lock}': ${owner} holds it already, and would wait for itself; pass the held lock to the code that needs it`,
) {}

/** The request would deadlock: its owner would wait for itself through other owners. `data.path` shows the cycle. */
export class LockCycle extends lockError(
  'lock-cycle',
  ({ lock, path }: OfLock & { path: readonly WaitStep[] }) =>
    `lock '${lock}': this wait would never end: ${describeCycle(path)}; ask for locks in the same order everywhere`,
) {}

/** The name is in use for another kind of lock: a mutex, a semaphore or a read-write lock. */
export class LockMismatch extends lockError(
  'lock-mismatch',
  ({ lock, asked, permits }: OfLock & { asked: number; permits: number }) =>
    `lock '${lock}' is in use with ${kindOf(permits)}, and was requested with ${kindOf(asked)}; give one of the two locks another name`,
) {}

/** The lock server has reached its limit of requests (`most`). */
export class LockTableFull extends lockError(
  'lock-table-full',
  ({ lock, most }: OfLock & { most: number }) =>
    `lock '${lock}': the lock server has ${most} requests, and takes no more; try again later, or spawn it with a higher \`most\``,
) {}

/** The request has ended without a grant: it was withdrawn, or its client has stopped. */
export class LockGivenUp extends lockError(
  'lock-given-up',
  ({ lock }: OfLock) => `lock '${lock}': this request was withdrawn`,
) {}

/** An argument of a lock request is invalid. */
export class LockRequestInvalid extends lockError('lock-request-invalid', ({ what }: { what: string }) => what) {}

/** The protected resource has seen a newer holder of the lock. */
export class StaleToken extends lockError(
  'stale-token',
  ({ what, token, newest }: { what: string; token: bigint; newest: bigint }) =>
    `${what}: token ${token} is refused, as ${newest} has been seen: the holder of the older token has lost the lock to a later one`,
) {}

/** A fenced method was called without a lock's fencing token (`lock.pass`) as its first argument. */
export class NoToken extends lockError(
  'no-token',
  ({ what }: { what: string }) =>
    `${what} is fenced: its first argument must be the pass of a lock; call it through lock.guard(ref)`,
) {}

const kindOf = (permits: number): string =>
  permits === 1 ? 'one permit' : permits === ALL ? 'readers and writers' : `${permits} permits`

function describeCycle(path: readonly WaitStep[]): string {
  return path
    .map(({ owner, lock }, at) => `${owner} waits for '${lock}' of ${path[(at + 1) % path.length]!.owner}`)
    .join(', ')
}

const classes = [Busy, WaitTimeout, LockLost, LockReentered, LockCycle, LockMismatch, LockTableFull, LockGivenUp]
const more = [LockRequestInvalid, StaleToken, NoToken]
const errorClassByCode = new Map<string, new (data: never, about: ErrorOrigin) => Refusal>(
  [...classes, ...more].map(Class => [Class.code, Class as never]),
)

/** Converts a plain Refusal with a lock error's code into an instance of that class. Returns other errors unchanged. */
export function lockErrorOf(error: unknown, actor: ActorId): unknown {
  const Class = error instanceof Refusal && error.constructor === Refusal ? errorClassByCode.get(error.code) : undefined
  return Class === undefined ? error : new Class((error as Refusal).data as never, { actor, cause: error })
}
