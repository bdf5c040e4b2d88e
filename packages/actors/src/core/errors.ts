// The errors that Troupe raises. Each class has a stable `code`. The message states what happened and what to do. `ran`
// states whether the handler ran, and so whether a retry is safe.
//
// An error crosses threads as plain data (`packError`, `unpackError`), and keeps its class and fields, so `instanceof`
// and `code` work on any thread. The value that a handler threw becomes `cause`.
import { type ActorId, type ErrorAbout, InvalidCall, type Ran, Refusal, TroupeError } from '../client/refusal.ts'

export { describeValue } from '../client/check-options.ts'
export { InvalidCall, refusal, Refusal, TroupeError } from '../client/refusal.ts'
export type { ActorId, ErrorAbout, Ran, RefusalKind } from '../client/refusal.ts'

/** Creates the base class of an error with a fixed code. */
function coded(code: string): new (message: string, about?: ErrorAbout) => TroupeError {
  return class extends TroupeError {
    constructor(message: string, about?: ErrorAbout) {
      super(code, message, about)
    }
  }
}

/** No reply came before the ask's deadline. */
export class Expired extends coded('expired') {}
/** The AbortSignal of the ask or the select was aborted. */
export class Aborted extends coded('aborted') {}
/** The actor or goroutine has stopped, or never started. */
export class ActorStopped extends coded('stopped') {}
/** The handler threw anything but a Refusal (a deliberate rejection of the request). `cause` is what it threw. */
export class ActorFault extends coded('fault') {}
/** Too many messages wait, in the process or in a mailbox with a limit. Wait for `ref.ready()`, or send less. */
export class MailboxFull extends coded('mailbox-full') {}
/** The `cause` of a refusal, and of an expiry in a backlog. Unlike a new error code, nodes of all releases pass it on. */
export const OVERLOAD = 'overload'
/** The behavior has no handler of that name. */
export class UnknownMethod extends coded('unknown-method') {}
/** The ask would wait for itself. The message shows the cycle. */
export class AskCycle extends coded('ask-cycle') {}
/** A context was used after its turn or its actor had ended. */
export class TurnEnded extends coded('turn-ended') {}
/**
 * An actor's background work did not end in time for a move, a leave or an upgrade, and was cut. The actor keeps its
 * state. Deferred replies among the arguments of a cut pipe are rejected.
 */
export class WorkCut extends coded('work-cut') {}
/**
 * A turn took longer than its limit. Its `ctx` has ended, with its locks and waits. A persistent key gets a new actor,
 * which loads the state and takes over the mailbox.
 */
export class TurnExpired extends coded('turn-expired') {}
/** The thread of the actor, goroutine or channel has ended. */
export class ThreadLost extends coded('thread-lost') {}
/** The node of the actor, goroutine or channel is down or has left. */
export class NodeLost extends coded('node-lost') {}
/**
 * The actor was moving to a node that cannot be reached, so its location is not known yet. Until it is, the actor
 * handles no messages.
 */
export class MoveInDoubt extends coded('move-in-doubt') {}
/**
 * This process could not join its cluster, or it is not known yet whether a name is free. The message gives the reason.
 */
export class NodeRefused extends coded('node-refused') {}
/** The actor could not start. `cause` gives the reason. */
export class SpawnFailed extends coded('spawn-failed') {}
/** The thread or node cannot load the behavior, or does not define it. */
export class BehaviorUnavailable extends coded('behavior-unavailable') {}
/** Another actor of this behavior has the name. */
export class NameTaken extends coded('name-taken') {}
/** The actor has not moved, and continues where it was. */
export class MoveFailed extends TroupeError {
  /**
   * The reason. `'state'`: the state is not sendable. `'too-large'`: the packed state exceeds the limit. `'behavior'`:
   * the target cannot load the behavior. `'gone'`: the target has ended, or accepts no actors. `'late'`: the deadline
   * has passed. `'pinned'`: the actor is a goroutine, or is being stopped. `'fault'`: its `stopping` hook threw.
   * `'upgrade'`: the target's newer version does not accept the state.
   */
  readonly why: 'state' | 'too-large' | 'behavior' | 'gone' | 'late' | 'pinned' | 'fault' | 'upgrade'
  constructor(why: MoveFailed['why'], message: string, about?: ErrorAbout) {
    super('move-failed', message, about)
    this.why = why
  }
}
/** The state of an actor with `checkpoint` cannot be saved. The message names the part that is not sendable. */
export class CheckpointFailed extends coded('checkpoint-failed') {}
/**
 * New code could not be loaded on all threads. `cause` gives the reason. Each actor continues with the old or the new
 * code, and another upgrade can finish the work.
 */
export class UpgradeFailed extends coded('upgrade-failed') {}
/** The system is closed or closing. */
export class SystemClosed extends coded('system-closed') {}
/** An actor whose `stopping` hook or last messages could not finish before `system.close()` ended it. */
export interface CutOff {
  /** The id of the actor. */
  readonly actor: ActorId
  /** The name of the actor's behavior. */
  readonly behavior: string
  /** The actor's key, if it has one. */
  readonly key: string | undefined
  /** The thread that the actor ran on. */
  readonly thread: number
  /**
   * What was cut off. `'running'`: the actor's `stopping` hook had not ended. `'waiting'`: the hook had not started.
   * `'expired'`: the hook threw because one of its asks timed out. `'unhandled'`: the actor had not handled the
   * messages that were sent before the close, or those from other actors' hooks.
   */
  readonly why: 'running' | 'waiting' | 'expired' | 'unhandled'
}
/** The system is closed, but some earlier messages were not handled, or `stopping` hooks could not finish. */
export class CloseIncomplete extends TroupeError {
  /** The actors that were cut off, each as `{ actor, behavior, key, thread, why }`. */
  readonly actors: readonly CutOff[]
  /** The number of further actors that were cut off on blocked or lost threads, and so cannot be listed. */
  readonly unnamed: number
  constructor(message: string, actors: readonly CutOff[] = [], unnamed = 0) {
    super('close-incomplete', message)
    this.actors = actors
    this.unnamed = unnamed
  }
}
/** The channel is closed: nothing more can be sent, and it cannot be closed again. */
export class ChannelClosed extends coded('channel-closed') {}

/** True if the error reports a lost thread or node. */
export function isLoss(error: unknown): error is TroupeError {
  return error instanceof ThreadLost || error instanceof NodeLost
}

/** A chain of causes may be a cycle. */
const MAX_CAUSES = 16

/** True if the error is a WorkCut, or has one among its causes. */
export function isCut(error: unknown): boolean {
  return isCausedBy(error, WorkCut)
}
export function isCausedBy(error: unknown, kind: new (message: string) => Error): boolean {
  return hasCause(error, cause => cause instanceof kind)
}
/** True if the error, or one in the chain of its causes, passes the test. */
export function hasCause(error: unknown, test: (cause: unknown) => boolean): boolean {
  try {
    for (let depth = 0; depth < MAX_CAUSES && error instanceof Error; depth++, error = error.cause)
      if (test(error)) return true
  } catch {
    // A user's getter threw.
  }
  return false
}

const ASK_ERRORS = [
  Expired,
  Aborted,
  ActorStopped,
  ActorFault,
  MailboxFull,
  UnknownMethod,
  AskCycle,
  TurnEnded,
  TurnExpired,
]
const OTHER_ERRORS = [
  CheckpointFailed,
  UpgradeFailed,
  WorkCut,
  ThreadLost,
  NodeLost,
  MoveInDoubt,
  NodeRefused,
  SpawnFailed,
  BehaviorUnavailable,
  NameTaken,
  SystemClosed,
  ChannelClosed,
  InvalidCall,
]
/**
 * The error classes by code. Only an instance reveals its code, so the map is built when the first error is unpacked.
 */
let classes: Map<string, (typeof ASK_ERRORS)[number] | (typeof OTHER_ERRORS)[number]> | undefined

/**
 * A value cannot be sent in a message. Examples are a function, an instance without a `codec`, a boxed primitive, a
 * `Map` with a named property, and a value that is over 1,000 levels deep.
 */
export class NotSendable extends TroupeError {
  /** The path to the offending part of the value, such as `.items[3].fn`. */
  readonly path: string
  /** A description of the offending part, such as `a function`. */
  readonly what: string
  constructor(path: string, what: string, about: ErrorAbout & { root?: string; advice?: string | undefined } = {}) {
    const { advice = 'send plain data, or register a codec for its class' } = about
    super(
      'not-sendable',
      `${about.root ?? 'value'}${path} is ${what}, which cannot travel in a message; ${advice}`,
      about,
    )
    this.path = path
    this.what = what
    if (about.advice !== undefined) givenAdvice.set(this, about.advice)
  }
}

const givenAdvice = new WeakMap<NotSendable, string>()

/** Returns the same refusal, with its advice, for a caller that knows better where the value was. */
export function relocated(
  error: NotSendable,
  path: string,
  about: ConstructorParameters<typeof NotSendable>[2] = {},
): NotSendable {
  return new NotSendable(path, error.what, { ...about, advice: about.advice ?? givenAdvice.get(error) })
}

/** An error as plain data for msgpack. `data` and `cause` may be any sendable values. */
export interface PackedError {
  kind: 'troupe' | 'refusal' | 'not-sendable' | 'move-failed' | 'error'
  code: string
  message: string
  actor: string
  method: string
  ran: Ran
  data?: unknown
  cause?: unknown
  /** The original stack trace. A Refusal is frequent, and has one only if it is in `tracedRefusals`. */
  stack?: string
}

/** The refusals whose stack shows their handler, and so is worth sending. */
export const tracedRefusals = new WeakSet<TroupeError>()

export function packError(error: unknown): PackedError {
  if (error instanceof TroupeError) {
    const { code, message, actor, method, ran, cause } = error
    // Other nodes accept only strings here, and user code may have assigned anything.
    const packed: PackedError = { kind: 'troupe', code: String(code), message: String(message), actor, method, ran }
    if (error instanceof Refusal) {
      packed.kind = 'refusal'
      if (error.data !== undefined) packed.data = error.data
    } else if (error instanceof NotSendable) {
      packed.kind = 'not-sendable'
      packed.data = [error.path, error.what]
    } else if (error instanceof MoveFailed) {
      packed.kind = 'move-failed'
      packed.data = error.why
    }
    if (cause !== undefined) packed.cause = cause
    if ((packed.kind !== 'refusal' || tracedRefusals.has(error)) && error.stack !== undefined)
      packed.stack = String(error.stack)
    return packed
  }
  return { kind: 'error', code: '', message: String(error), actor: '', method: '', ran: 'unknown', cause: error }
}

export function unpackError(packed: PackedError): unknown {
  if (packed.kind === 'error') return packed.cause
  const error = rebuildError(packed)
  // A stack trace of the unpacking would be useless.
  error.stack = packed.stack ?? `${error.name}: ${error.message}`
  if (packed.kind === 'refusal' && packed.stack !== undefined) tracedRefusals.add(error)
  return error
}

function rebuildError(packed: PackedError): TroupeError {
  const { kind, code, message, method, ran, data, cause } = packed
  const about = { actor: packed.actor as ActorId, method, ran, cause }
  if (kind === 'refusal') return new Refusal(code, data, { ...about, message })
  if (kind === 'move-failed') return new MoveFailed(data as MoveFailed['why'], message, about)
  if (kind === 'not-sendable') {
    // The data may come from another node, so do not trust its shape.
    const [path, what] = Array.isArray(data) ? (data as unknown[]) : []
    return Object.assign(new NotSendable(String(path), String(what), about), { message })
  }
  classes ??= new Map([...ASK_ERRORS, ...OTHER_ERRORS].map(ErrorClass => [new ErrorClass('').code, ErrorClass]))
  const Class = classes.get(code)
  return Class ? new Class(message, about) : new TroupeError(code, message, about)
}

/** Returns the message of any thrown value. Never throws. */
export function messageOf(error: unknown): string {
  try {
    return error instanceof Error ? error.message : String(error)
  } catch {
    return 'something without words'
  }
}

/** Corrects an error that says `ran: 'no'` about something other than the call that fails with it. */
export function withRan(error: unknown, ran: Ran): unknown {
  if (!(error instanceof TroupeError) || error.ran !== 'no' || ran === 'no') return error
  return unpackError({ ...packError(error), ran })
}
