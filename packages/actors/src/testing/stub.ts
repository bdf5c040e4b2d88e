// `stub(answers)` makes a fake ref whose answers run inline. It can be stored, sent within its thread, compared by id
// and watched (`stub.stop()` notifies its watchers). Sending it to another thread throws NotSendable with its path.
//
// Invariants:
// - An actor that receives a stub gets a copy bound to itself, so that a probe can record what the actor sends.
// - A bound stub copies arguments and replies, as messages do.
// - An ask of a method without an answer is rejected, and a tell is ignored.
import { ActorRef, type RefReceiver } from '../core/actors/ref.ts'
import { Address } from '../core/actors/address.ts'
import type { Asker, From } from '../core/actors/ask.ts'
import { anyMethods } from '../core/behaviors/protocol.ts'
import type { Cell } from '../core/turns/cell.ts'
import {
  ActorFault,
  type ActorId,
  InvalidCall,
  messageOf,
  NotSendable,
  TroupeError,
  UnknownMethod,
} from '../core/errors.ts'
import { Extra } from '../core/turns/extra.ts'
import type { SupervisionThread } from '../core/supervision/thread.ts'
import { serializerKey, type Serializer } from '../core/values/copy.ts'
import type { Ref } from '../api/ref.ts'
import { toRefusal } from '../core/values/declared-refusals.ts'

/** The answers of a stub, by method. A method that is left out ignores `tell` and rejects `ask`. */
export type Answers<P> = {
  [K in keyof P]?: P[K] extends (...args: infer A) => infer R ? (...args: A) => R | Promise<R> : never
}

type AnyAnswers = Readonly<Record<string, ((...args: unknown[]) => unknown) | undefined>>

/**
 * Makes a fake ref for tests, whose methods run the given functions inline: `stub<Reader>({ get: () => 3 })`. If it
 * throws on a tell, the sender gets the error. It cannot be sent to another thread.
 */
export function stub<P>(answers: Answers<P>): Ref<P> {
  return new StubRef(answers, new StubAddress(), undefined) as unknown as Ref<P>
}

/** A core (a thread's actor runtime) that records the messages that its actor sends to stubs. */
export interface Recorder {
  record(to: ActorId, method: string, args: readonly unknown[]): void
}

let stubCount = 0

/** The address of a stub. It receives no messages, and has a fake cell that only holds watchers. */
class StubAddress extends Address {
  constructor() {
    super(undefined as never, -1, -1, ++stubCount)
    const extra = new Extra()
    const cell: Pick<Cell, 'extra' | 'ensureExtra'> = { extra, ensureExtra: () => extra }
    this.cell = cell as Cell
  }
  override get id(): ActorId {
    return `stub#${this.serial}` as ActorId
  }
  override get local(): boolean {
    return true
  }
}

class StubRef extends ActorRef {
  readonly #tells = anyMethods((method, args) => this.#tell(method, args))
  readonly #asks = anyMethods((method, args) => this.#ask(method, args))
  readonly #answers: AnyAnswers
  readonly #holder: (RefReceiver & { core: Partial<Recorder> }) | undefined

  constructor(answers: AnyAnswers, address: Address, holder: RefReceiver | undefined) {
    super(address, holder?.cell)
    this.#answers = answers
    this.#holder = holder
  }

  override get tell(): object {
    return this.#tells
  }
  override get ask(): object {
    return this.#asks
  }
  /**
   * Ignores the options: a stub replies as soon as the test's function for the method returns, whatever the deadline.
   */
  override with(): this {
    return this
  }
  override async ready(): Promise<void> {}
  override async move(): Promise<void> {
    throw new InvalidCall(`${this.id} is a stub, which stays where it was made`, { actor: this.id, method: 'move' })
  }
  override async stop(): Promise<void> {
    const { watchers } = (this.address.cell as Cell).extra!
    for (const watcher of watchers?.values() ?? []) {
      ;(watcher.core as SupervisionThread).calls.ended(watcher, { actor: this.id, why: 'stopped' })
    }
    watchers?.clear()
  }
  /**
   * Runs the stub's function for a tell. Unlike an actor's fault, its error is thrown to the sender, so that the test
   * sees it.
   */
  #tell(method: string, args: unknown[]): void {
    void this.#call(method, args)
  }

  async #ask(method: string, args: unknown[]): Promise<unknown> {
    if (this.#answers[method] === undefined) {
      const known = Object.keys(this.#answers).join(', ') || 'none'
      this.#record(method, args)
      const about = { actor: this.id, method }
      throw new UnknownMethod(`${this.id} has no answer for '${method}'; it has: ${known}`, about)
    }
    try {
      return this.#copied(await this.#call(method, args), `the answer of ${method}`, this.#holder)
    } catch (error) {
      if (toRefusal(error) instanceof TroupeError) throw error
      const text = `${this.id}.${method} threw: ${messageOf(error)}`
      throw new ActorFault(text, { actor: this.id, method, ran: 'yes', cause: error })
    }
  }

  /** Handles a forwarded message: the stub's answer goes to the original asker. */
  override sendForward(_owner: Cell, from: From, asked: boolean, method: string, args: readonly unknown[]): void {
    if (!asked) return this.#tell(method, [...args])
    const asker = from as Asker
    this.#ask(method, [...args]).then(
      answer => asker.reply(answer, this.address, method),
      (error: TroupeError) => asker.fail(error),
    )
  }

  #call(method: string, args: unknown[]): unknown {
    const copiedArgs = this.#record(method, args)
    return this.#answers[method]?.(...copiedArgs)
  }
  /** Records a call, and returns a copy of its arguments in which refs are bound to no actor. */
  #record(method: string, args: unknown[]): unknown[] {
    const holder = this.#holder
    if (holder === undefined) return args
    const copy = this.#copied(args, `${this.id}.${method}: arguments`, holder.core) as unknown[]
    holder.core.record?.(this.id, method, copy)
    return copy
  }
  #copied(value: unknown, root: string, to: RefReceiver | undefined): unknown {
    return to === undefined ? value : to.core.copyFor(value, to, root)
  }

  static bound(ref: StubRef, holder: RefReceiver): StubRef {
    return new StubRef(ref.#answers, ref.address, holder)
  }
}

const stubSerializer: Serializer<StubRef> = {
  tag: '',
  copy: (ref, to) => StubRef.bound(ref, to as RefReceiver),
  pack() {
    throw new NotSendable('', 'a stub, which stays on its thread')
  },
  unpack(): never {
    throw new Error('a stub is never packed')
  },
}
Object.defineProperty(StubRef.prototype, serializerKey, { value: stubSerializer })
