// The errors that clients and servers share: TroupeError, the base class of all others (core/errors.ts), InvalidCall,
// and Refusal, with which a handler rejects a call. Pages import the modules that declare refusals, so this file loads
// anywhere.
//
// Invariants:
// - The caller gets the same class with the same `code`, `data` and `ran`, wherever the actor is.
// - A kind of refusal is identified by its code alone.

/** The permanent, unique id of an actor: `name#home.birth.serial`. */
export type ActorId = string & { readonly '~actor': true }

/**
 * Whether the handler ran. `'no'`: a retry is safe. `'yes'`: it ran. `'unknown'`: retry only if doing it twice does no
 * harm.
 */
export type Ran = 'no' | 'yes' | 'unknown'

export interface ErrorAbout {
  actor?: ActorId | undefined
  method?: string | undefined
  ran?: Ran | undefined
  cause?: unknown
}

const NO_ACTOR = '' as ActorId

/** The base class of all errors that Troupe raises. docs/reference/errors.md says what each one means. */
export class TroupeError extends Error {
  /** Names the kind of error. Programs can rely on it. */
  readonly code: string
  /** The id of the actor, goroutine or channel that the error is about; empty if there is none. */
  readonly actor: ActorId
  /** The key that was asked, if the call was made through `group.at(key)`. */
  declare readonly key?: string
  /** The method that was called; empty if there is none. */
  readonly method: string
  /** Whether the handler ran, and so whether a retry is safe. */
  readonly ran: Ran
  constructor(code: string, message: string, about: ErrorAbout = {}) {
    super(message, about.cause === undefined ? undefined : { cause: about.cause })
    this.code = code
    this.actor = about.actor ?? NO_ACTOR
    this.method = about.method ?? ''
    this.ran = about.ran ?? 'no'
  }
  override get name(): string {
    return this.constructor.name
  }
}

/** The call can never work: an option is wrong, or a thread does not exist. */
export class InvalidCall extends TroupeError {
  constructor(message: string, about?: ErrorAbout) {
    super('invalid-call', message, about)
  }
}

/**
 * The error that a handler throws to reject a call. The ask fails with it, and the actor continues. `data` must be
 * sendable.
 */
export class Refusal<Data = unknown> extends TroupeError {
  /** The details that the handler has attached to the refusal. */
  readonly data: Data
  constructor(code: string, data?: Data, about: ErrorAbout & { message?: string } = {}) {
    super(code, about.message ?? `refused: ${code}`, { ran: 'yes', ...about })
    this.data = data as Data
  }
}

/**
 * A kind of refusal with typed data, made by `refusal`: `throw Insufficient({ missing })`, `if (Insufficient.is(error))
 * error.data.missing`.
 */
export interface RefusalKind<Data> {
  (data: Data): Refusal<Data>
  is(error: unknown): error is Refusal<Data>
  readonly code: string
}
/**
 * Declares a kind of refusal, which all threads and nodes recognize by its `code`. `message` is a string, or a function
 * that makes one from the data.
 * @default `refused: <code>`
 */
export function refusal<Data = void>(code: string, message?: string | ((data: Data) => string)): RefusalKind<Data> {
  const make = (data: Data): Refusal<Data> => {
    const text = typeof message === 'function' ? message(data) : message
    return new Refusal<Data>(code, data, text === undefined ? {} : { message: text })
  }
  const is = (error: unknown): error is Refusal<Data> => error instanceof Refusal && error.code === code
  return Object.assign(make, { is, code })
}
