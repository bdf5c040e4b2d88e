// Builds the errors that users see. A handler may throw any object, so the thrown value is copied, or reduced to its
// message if it is not sendable.
//
// Invariants:
// - An error that reaches a user names the actor, the method, and whether the handler ran.
// - Building an error never throws.
import { ONCE } from '../behaviors/built-in.ts'
import { fromRefusal, toRefusal } from '../values/declared-refusals.ts'
import { inMessage } from './display-names.ts'
import type { Address } from './address.ts'
import type { Chain } from './chain.ts'
import { MAILBOX_FULL, type Undelivered } from './dead-letters.ts'
import { assertNever } from '../platform.ts'
import {
  ActorFault,
  ActorStopped,
  AskCycle,
  type ErrorAbout,
  Expired,
  MailboxFull,
  messageOf,
  MoveInDoubt,
  NotSendable,
  relocated,
  OVERLOAD,
  type Ran,
  Refusal,
  SystemClosed,
  tracedRefusals,
  TroupeError,
  UnknownMethod,
  withRan,
} from '../errors.ts'
import { rejectWithCallers, withFramesOf } from './stacks.ts'
import { layersIn } from '../behaviors/traits.ts'
import type { ActorThread } from './thread.ts'

type ErrorMaker = new (message: string, about?: ErrorAbout) => TroupeError

/** How many errors of rejected calls get a stack trace per window. A trace costs more than the call itself. */
const MAX_TRACED_ERRORS = 100
/** The length of the window in which MAX_TRACED_ERRORS applies. */
const TRACE_WINDOW_MS = 100

export class Failures {
  readonly #core: ActorThread
  /** How many calls settle in a later microtask. While there are some, later ones wait too, to keep their order. */
  settling = 0
  /** The errors of asks that this thread has failed for a loss, which `peers.losses` has therefore counted. */
  readonly ofCountedLosses: WeakSet<TroupeError> = new WeakSet()
  #traced = 0
  #tracedUntil = 0
  constructor(core: ActorThread) {
    this.#core = core
  }

  /**
   * True if `error` reports a loss from before `peers.losses` had reached `count`. An ask that was sent at that count cannot
   * have caused such a loss: this thread may learn only later that the ask's target was on the lost thread.
   */
  isOfEarlierLoss(error: TroupeError, count: number): boolean {
    return this.ofCountedLosses.has(error) && this.#core.peers.losses === count
  }

  /** Returns a sendable copy of `error`, or a plain Error with its message if it is not sendable. */
  portable(error: unknown): unknown {
    try {
      return this.#core.copyFor(error, this.#core)
    } catch {
      return new Error(messageOf(error))
    }
  }
  /** Returns a sendable copy of `error` as a TroupeError. Any other error is wrapped in an ActorFault. */
  toTroupeError(error: unknown): TroupeError {
    const portable = this.portable(toRefusal(error))
    if (portable instanceof TroupeError) return portable
    return new ActorFault(messageOf(error), { ran: 'unknown', cause: portable })
  }

  make(ErrorClass: ErrorMaker, what: string, cause: unknown, { id }: Address, method: string, ran: Ran): TroupeError {
    const about = { actor: id, method, ran, cause: this.portable(cause) }
    return withFramesOf(about.cause, new ErrorClass(`${what}: ${messageOf(cause)}`, about))
  }
  /** Builds the ActorFault for a handler that threw something other than a Refusal. */
  fault(error: unknown, address: Address, method: string): TroupeError {
    if (error instanceof ActorFault && error.actor === address.id) return error
    return this.make(
      ActorFault,
      method === '' ? inMessage(address.id) : `${inMessage(address.id, method)} threw`,
      error,
      address,
      method,
      'yes',
    )
  }
  /**
   * Copies a Refusal for the asker, and names this actor in it unless it already names one. The copy keeps `ran`, so a
   * router can report that a call did not run. But a user's handler that passes on another actor's refusal has begun.
   */
  refusal(error: Refusal, { id, protocol }: Address, method: string): TroupeError {
    if (error.ran === 'no' && error.actor !== '' && error.actor !== id) {
      const isRelayed = layersIn(protocol).some(({ traits }) => traits?.internal === true || traits?.router === true)
      if (!isRelayed) return this.toTroupeError(withRan(error, 'unknown'))
    }
    if (error.actor !== '') return this.toTroupeError(error)
    const { code, message, ran, cause } = error
    const about = {
      message,
      actor: id,
      method,
      ran,
      cause: cause === undefined ? undefined : this.portable(cause),
    }
    try {
      const data = this.#core.copyFor(error.data, this.#core)
      return ran === 'no' ? this.makeThrottled(() => new Refusal(code, data, about)) : new Refusal(code, data, about)
    } catch (failure) {
      return this.unsendable(failure, `the data of Refusal('${code}')`, id, method, ran)
    }
  }
  /** Like `refusal`, with the handler's stack. Replicas must not use it, as their answers have to be equal. */
  tracedRefusal(error: Refusal, address: Address, method: string): TroupeError {
    const copy = this.refusal(error, address, method)
    if (error.ran === 'yes' && this.#mayTrace()) tracedRefusals.add(withFramesOf(error, copy))
    return copy
  }

  /** Rejects the promise of a call with the error as its caller should see it. */
  reject(error: unknown, resolve: (value: unknown) => void, reject: (error: unknown) => void): void {
    const shown = fromRefusal(error)
    if (!this.#mayTrace()) return this.settling > 0 ? this.settleLater(reject, shown) : reject(shown)
    this.settling++
    rejectWithCallers(shown, resolve, () => (this.settling--, reject(shown)))
  }
  settleLater(settle: (outcome: unknown) => void, outcome: unknown): void {
    this.settling++
    void Promise.resolve().then(() => (this.settling--, settle(outcome)))
  }

  #mayTrace(): boolean {
    const now = this.#core.platform.now()
    if (now >= this.#tracedUntil) [this.#traced, this.#tracedUntil] = [0, now + TRACE_WINDOW_MS]
    return this.#traced++ < MAX_TRACED_ERRORS
  }
  /** Builds the error of a rejected call, without a stack trace if there is a flood of such errors. */
  makeThrottled(make: () => TroupeError): TroupeError {
    if (this.#mayTrace()) return make()
    const frames: unknown = Reflect.get(Error, 'stackTraceLimit')
    Reflect.set(Error, 'stackTraceLimit', 0) // Unlike an assignment, this does not throw if intrinsics are frozen.
    try {
      return make()
    } finally {
      Reflect.set(Error, 'stackTraceLimit', frames)
    }
  }
  unsendable(error: unknown, root: string, actor: Address['id'], method: string, ran: Ran): TroupeError {
    if (error instanceof NotSendable) return relocated(error, error.path, { root, actor, method, ran })
    if (error instanceof TroupeError) return withRan(error, ran) as TroupeError
    return new ActorFault(`${root}: ${messageOf(error)}`, { actor, method, ran })
  }
  /** Builds the error for a message that was still queued when its actor stopped because of `error`. */
  ended(address: Address, method: string, error: unknown): TroupeError {
    return this.make(
      ActorStopped,
      `${inMessage(address.id, method)}: the actor has stopped; spawn another one, or look it up`,
      error,
      address,
      method,
      'no',
    )
  }
  /** Builds the error that an asker receives when its message becomes a dead letter. */
  undelivered(to: Address, method: string, reason: Undelivered, ran: Ran = 'no', advice = ''): TroupeError {
    const { id } = to
    const about = { actor: id, method, ran }
    switch (reason) {
      case 'stopped':
        return new ActorStopped(
          `${inMessage(id, method)}: the actor has stopped; spawn another one, or look it up`,
          about,
        )
      case 'expired': {
        const text = `${inMessage(id, method)}: the deadline passed before its handler began; ask again, or set a longer deadline${advice}`
        return this.makeThrottled(() => new Expired(text, { ...about, cause: this.#core.shedder.causeOfExpiry() }))
      }
      case 'full': {
        const text = `${inMessage(id, method)}: ${MAILBOX_FULL}`
        return this.makeThrottled(() => new MailboxFull(text, { ...about, cause: OVERLOAD }))
      }
      case 'unknown':
        return this.unknownMethod(to, method)
      case 'unreadable':
        return new NotSendable('', 'something that its codec cannot decode', {
          ...about,
          root: `${inMessage(id, method)}: arguments`,
        })
      case 'doubt': {
        const text = `${inMessage(id, method)}: it was moving to ${this.#core.threadIds.describe(this.#core.routes.threadIdOf(to))}, which cannot be reached, so it is not known yet where the actor is; ask again later`
        return new MoveInDoubt(text, about)
      }
      case 'lost':
        if (this.#core.phase.isStoppingAll)
          return new SystemClosed(`${inMessage(id, method)}: the system is closed`, about)
        return this.#core.nodes.lossOf(
          this.#core.routes.lostThreadOf(to),
          what => `${inMessage(id, method)}: ${what}`,
          about,
        )
      default:
        return assertNever(reason)
    }
  }
  /** Builds the error for a reply that cannot be decoded on this thread. */
  unreadable({ id }: Address, method: string, error: unknown): TroupeError {
    const root = `${inMessage(id, method)}: the reply`
    const about = { root, actor: id, method, ran: 'unknown' as const, cause: this.portable(error) }
    return new NotSendable('', 'something that its codec cannot decode here', about)
  }
  unknownMethod({ id, protocol }: Address, method: string): TroupeError {
    if (method === ONCE) return new UnknownMethod(`${inMessage(id)} takes no idempotency key`, { actor: id, method })
    const known = [...protocol.methods.keys()].filter(name => !name.startsWith('~')).join(', ') || 'none'
    return new UnknownMethod(`${inMessage(id)} has no method '${method}'; it has: ${known}`, { actor: id, method })
  }
  /** Builds the AskCycle error for an ask whose target is already in the call chain (innermost entry first). */
  cycle(address: Address, method: string, chain: Chain): TroupeError {
    const steps = [inMessage(address.id, method)]
    for (let entry: Chain | undefined = chain; entry !== undefined; entry = entry.outer) {
      steps.unshift(inMessage(entry.actor.id, entry.method))
      if (entry.actor.equals(address)) break
    }
    const text = `this ask would wait for itself: ${steps.join(' → ')}; use tell for one of these steps, or let a handler interleave`
    return new AskCycle(text, { actor: address.id, method })
  }
}
