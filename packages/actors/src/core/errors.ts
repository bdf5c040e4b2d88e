// Every error that Troupe raises. Few classes, each with a stable `code`; the message says what happened, to what, and
// what to do. `ran` tells whether the handler ran, which is whether a retry is safe.
//
// An error crosses threads as plain data (`packError`/`unpackError`) and comes out as the same class with the same
// fields, so `instanceof` and `code` work wherever the asker stands. What a user's handler threw travels as `cause`.
import { type ActorId, type ErrorAbout, type Ran, Refusal, TroupeError } from '../client/refusal.ts'

export { refusal, Refusal, TroupeError } from '../client/refusal.ts'
export type { ActorId, ErrorAbout, Ran, RefusalKind } from '../client/refusal.ts'

/** The base of an error class with a fixed code. */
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
/** The handler threw anything but a Refusal. `cause` is what it threw. */
export class ActorFault extends coded('fault') {}
/** The mailbox, or the way to it, is at its limit. Wait for `ref.ready()`, or send less. */
export class MailboxFull extends coded('mailbox-full') {}
/** The behavior has no handler of that name. */
export class UnknownMethod extends coded('unknown-method') {}
/** The ask would wait for itself. The message shows the cycle. */
export class AskCycle extends coded('ask-cycle') {}
/** A context was used after its turn or its actor had ended. */
export class TurnEnded extends coded('turn-ended') {}
/** A turn took longer than its limit. */
export class TurnExpired extends coded('turn-expired') {}
/** The thread of the actor, goroutine or channel has ended. */
export class ThreadLost extends coded('thread-lost') {}
/** The node of the actor, goroutine or channel is down or has left. */
export class NodeLost extends coded('node-lost') {}
/**
 * The actor was on its way to a node that cannot be reached, so nobody knows yet where it is. Until then it handles
 * nothing.
 */
export class MoveInDoubt extends coded('move-in-doubt') {}
/** This process could not join its cluster, or nobody can say yet whether a name is free. The message says why. */
export class NodeRefused extends coded('node-refused') {}
/** The actor could not start. `cause` says why. */
export class SpawnFailed extends coded('spawn-failed') {}
/** The thread or node cannot load the behavior, or does not define it. */
export class BehaviorUnavailable extends coded('behavior-unavailable') {}
/** Another actor of this behavior has the name. */
export class NameTaken extends coded('name-taken') {}
/** The actor has not moved, and continues where it was. */
export class MoveFailed extends TroupeError {
  /**
   * `'state'`: it cannot travel. `'too-large'`: its packed state. `'behavior'`: it cannot be loaded there. `'gone'`:
   * the target has ended, or takes no actors. `'late'`: the deadline has passed. `'pinned'`: it is a goroutine, or is
   * being stopped. `'fault'`: its `stopping` threw. `'upgrade'`: the newer version there does not take its state.
   */
  readonly why: 'state' | 'too-large' | 'behavior' | 'gone' | 'late' | 'pinned' | 'fault' | 'upgrade'
  constructor(why: MoveFailed['why'], message: string, about?: ErrorAbout) {
    super('move-failed', message, about)
    this.why = why
  }
}
/** The state of an actor with `checkpoint` cannot be kept. The message says which part of it cannot travel. */
export class CheckpointFailed extends coded('checkpoint-failed') {}
/**
 * New code could not be brought to all threads. `cause` says why. Each actor continues with the old or the new code,
 * and another upgrade can finish the work.
 */
export class UpgradeFailed extends coded('upgrade-failed') {}
/** The system is closed or closing. */
export class SystemClosed extends coded('system-closed') {}
/** An actor whose work `close()` has cut off. */
export interface CutOff {
  /** The id of the actor. */
  readonly actor: ActorId
  /** The name of its behavior. */
  readonly behavior: string
  /** Its key, if it is the actor of one. */
  readonly key: string | undefined
  /** The thread that it ran on. */
  readonly thread: number
  /**
   * `'running'`: its `stopping` hook had not ended. `'waiting'`: the hook had not begun. `'expired'`: the hook threw, as
   * an ask of it got no reply in time. `'unhandled'`: the actor had not handled what the hooks of others had sent it.
   */
  readonly why: 'running' | 'waiting' | 'expired' | 'unhandled'
}
/** The system is closed, but some `stopping` hooks could not finish. What they were to save may be lost. */
export class CloseIncomplete extends TroupeError {
  /** The actors that were cut off, each as `{ actor, behavior, key, thread, why }`. */
  readonly actors: readonly CutOff[]
  /** How many more were on threads that were blocked or lost, and could not name them. */
  readonly unnamed: number
  constructor(message: string, actors: readonly CutOff[] = [], unnamed = 0) {
    super('close-incomplete', message)
    this.actors = actors
    this.unnamed = unnamed
  }
}
/** The channel is closed: nothing more can be sent, and it cannot be closed again. */
export class ChannelClosed extends coded('channel-closed') {}
/** The call can never work: an option is wrong, or a thread does not exist. */
export class InvalidCall extends coded('invalid-call') {}

/** Whether what was waited for has gone with its thread, or its node. */
export function isLoss(error: unknown): error is TroupeError {
  return error instanceof ThreadLost || error instanceof NodeLost
}

const all = [Expired, Aborted, ActorStopped, ActorFault, MailboxFull, UnknownMethod, AskCycle, TurnEnded, TurnExpired]
const more = [
  CheckpointFailed,
  UpgradeFailed,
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
/** By code. Each says its own once it is made, so this waits for the first error that comes from elsewhere. */
let classes: Map<string, (typeof all)[number] | (typeof more)[number]> | undefined

/** A value cannot travel in a message. */
export class NotSendable extends TroupeError {
  /** Where it is in the value that was sent, such as `.items[3].fn`. */
  readonly path: string
  /** What is there, in words, such as `a function`. */
  readonly what: string
  constructor(path: string, what: string, about: ErrorAbout & { root?: string } = {}) {
    super(
      'not-sendable',
      `${about.root ?? 'value'}${path} is ${what}, which cannot travel in a message; send plain data, or register a codec for its class`,
      about,
    )
    this.path = path
    this.what = what
  }
}

/** An error as data that msgpack has; `data` and `cause` are whatever the caller's codec can carry. */
export interface PackedError {
  kind: 'troupe' | 'refusal' | 'not-sendable' | 'move-failed' | 'error'
  code: string
  message: string
  actor: string
  method: string
  ran: Ran
  data?: unknown
  cause?: unknown
  /** Where it came from; left out of refusals, which are replies of a kind, and common. */
  stack?: string
}

export function packError(error: unknown): PackedError {
  if (error instanceof TroupeError) {
    const { code, message, actor, method, ran, cause } = error
    // another node refuses what is no text, and a program may have put anything there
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
    if (packed.kind !== 'refusal' && error.stack !== undefined) packed.stack = String(error.stack)
    return packed
  }
  return { kind: 'error', code: '', message: String(error), actor: '', method: '', ran: 'unknown', cause: error }
}

export function unpackError(packed: PackedError): unknown {
  if (packed.kind === 'error') return packed.cause
  const error = rebuilt(packed)
  // where it was unpacked tells nobody anything
  error.stack = packed.stack ?? `${error.name}: ${error.message}`
  return error
}

function rebuilt(packed: PackedError): TroupeError {
  const { kind, code, message, method, ran, data, cause } = packed
  const about = { actor: packed.actor as ActorId, method, ran, cause }
  if (kind === 'refusal') return new Refusal(code, data, { ...about, message })
  if (kind === 'move-failed') return new MoveFailed(data as MoveFailed['why'], message, about)
  if (kind === 'not-sendable') {
    // it may be another node's, which says what it likes
    const [path, what] = Array.isArray(data) ? (data as unknown[]) : []
    return Object.assign(new NotSendable(String(path), String(what), about), { message })
  }
  classes ??= new Map([...all, ...more].map(one => [new one('').code, one]))
  const Class = classes.get(code)
  return Class ? new Class(message, about) : new TroupeError(code, message, about)
}

/** What a caller passed, for an error. */
export function inWords(value: unknown): string {
  switch (typeof value) {
    case 'function':
      return `the function ${value.name || 'without a name'}`
    case 'object':
      return value === null ? 'null' : 'an object'
    case 'string':
      return `the string '${withoutLogin(value)}'`
    case 'symbol':
      return 'a symbol'
    default:
      return String(value)
  }
}

/** Hides the user and password of a URL: errors end up in logs. */
function withoutLogin(text: string): string {
  const [start, end] = [text.indexOf('://') + '://'.length, text.lastIndexOf('@')]
  return text.includes('://') && end > start ? `${text.slice(0, start)}***${text.slice(end)}` : text
}

/** What an error says, whatever it is. */
export function words(error: unknown): string {
  try {
    return error instanceof Error ? error.message : String(error)
  } catch {
    return 'something without words'
  }
}
