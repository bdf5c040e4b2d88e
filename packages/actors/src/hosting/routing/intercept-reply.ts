// Lets a host act on the reply to a turn's message before the caller gets it, however that reply is given: returned,
// through `ctx.later()`, or by an actor that the message was forwarded to.
//
//   handler returns ───────────────────────────────┐
//   later, forward ── a local ask in between ──────┴─▶ the host's interceptor ─▶ the caller
//
// Invariants:
// - The interceptor gets at most one reply. Failures go to the caller directly.
// - The local ask is made only for a deferred reply. It ends at the caller's deadline, and outlives the actor.
import type { Address } from '../../core/actors/address.ts'
import { Ask, type Asker } from '../../core/actors/ask.ts'
import type { Chain } from '../../core/actors/chain.ts'
import type { Context } from '../../core/context/context.ts'
import type { TroupeError } from '../../core/errors.ts'
import { receiver, type Sends } from '../host.ts'
import type { HostingThread } from '../thread.ts'

/** The handle with which an interceptor replies to the caller. */
export interface Reply {
  /** Sends the reply. A value that is not sendable fails the ask. */
  resolve(value: unknown): void
  /** Fails the ask. */
  reject(error: TroupeError): void
}
/** Receives a handler's reply before the caller does, and passes it on: the second argument of `interceptReply`. */
export interface ReplyInterceptor {
  /**
   * Receives the reply in place of the caller. `isDeferred` is true if the reply comes through `ctx.later()` or
   * `ctx.forward`. This method then runs synchronously inside the code that replies.
   */
  replied(value: unknown, caller: Reply, isDeferred: boolean): void
}

/**
 * Sends this turn's reply to the interceptor. A handler must call it before it uses its context. Does nothing for a
 * tell.
 */
export function interceptReply(ctx: Sends, interceptor: ReplyInterceptor): void {
  const { core, cell } = receiver(ctx)
  const { turn } = ctx as unknown as Context
  const asker = turn?.asker
  if (asker !== undefined) turn!.from = new Intercepted(core, asker, cell!.address, turn!.method.name, interceptor)
}

class Intercepted implements Asker, Reply {
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  readonly startedAt: number
  readonly until: number
  readonly #core: HostingThread
  readonly #caller: Asker
  readonly #actor: Address
  readonly #method: string
  readonly #interceptor: ReplyInterceptor
  #relay: Relay | undefined = undefined
  #isAnswered = false

  constructor(core: HostingThread, caller: Asker, actor: Address, method: string, interceptor: ReplyInterceptor) {
    this.sender = caller.sender
    this.chain = caller.chain
    this.startedAt = caller.startedAt
    this.until = caller.until
    this.#core = core
    this.#caller = caller
    this.#actor = actor
    this.#method = method
    this.#interceptor = interceptor
  }
  get settled(): boolean {
    return this.#isAnswered || this.#caller.settled
  }
  begin(): void {}
  retarget(to: Address): void {
    this.#defer().retarget(to)
  }
  handle(): { thread: number; number: number } {
    return this.#defer().handle()
  }
  reply(value: unknown, from: Address): void {
    if (this.#relay === undefined) this.#answer(value)
    else this.#relay.reply(value, from)
  }
  fail(error: TroupeError): void {
    if (this.#relay !== undefined) this.#relay.fail(error)
    else if (!this.#isAnswered) this.reject(error)
  }

  resolve(value: unknown): void {
    this.#caller.reply(value, this.#actor, this.#method)
  }
  reject(error: TroupeError): void {
    this.#isAnswered = true
    this.#caller.fail(error)
  }

  #answer(value: unknown): void {
    if (this.#isAnswered) return
    this.#isAnswered = true
    this.#interceptor.replied(value, this, this.#relay !== undefined)
  }
  #defer(): Relay {
    if (this.#relay !== undefined) return this.#relay
    const core = this.#core
    const relay = (this.#relay = new Relay(core, this.#actor, this.#method, this.sender, this.chain))
    relay.promise().catch(() => {})
    relay.onValue = value => this.#answer(value)
    relay.onError = error => this.reject(error)
    relay.begin()
    relay.startedAt = core.platform.now()
    relay.until = this.until
    if (this.until < Infinity) core.timers.set(relay, this.until)
    return relay
  }
}

/**
 * The local ask through which an intercepted deferred reply passes. It reports its outcome by synchronous callbacks, as
 * its promise would settle only after other turns have run.
 */
class Relay extends Ask {
  onValue!: (value: unknown) => void
  onError!: (error: TroupeError) => void

  override get isRelay(): boolean {
    return true
  }
  override settle(value: unknown): void {
    if (this.settled) return
    super.settle(value)
    this.onValue(value)
  }
  override fail(error: TroupeError): void {
    if (this.settled) return
    super.fail(error)
    this.onError(error)
  }
  /** Reports no timeout: the original ask has the same deadline, and fails with its own error. */
  override fire(): void {
    this.onError = () => {}
    super.fire()
  }
}
