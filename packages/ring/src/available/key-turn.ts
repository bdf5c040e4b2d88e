// One turn of the actor of a key, on the state that its replica has, and the reply to its message.
//
//   handler ─▶ its changes are recorded ─▶ reply: returned, later, or by another actor ─▶ `write` disks ─▶ caller
//
// Invariants: a turn ends once, however its handler ends, and what it has changed stays. A deferred reply also waits for
// what has changed in the key since, up to the end of the code that gives it.
import { type Context, InvalidCall, Refusal, refusal } from '@troupe/actors'
import type { Reply, ReplyInterceptor } from '@troupe/actors/hosting'
import type { Copy } from './protocol/copy.ts'
import { Turn } from './protocol/spread.ts'
import type { LayeredState } from './layered-state.ts'

/** What a turn needs of the host. */
export interface TurnHost {
  readonly least: number
  readonly states: LayeredState
  copyOf(key: string): Copy<object>
}
/** What the caller gets for a handler's value, when so many disks have its changes. */
export type ReplyFormat = (value: unknown, copies: number, copy: Copy<object>) => unknown

/** Fewer nodes can be reached than `least` says. `ran` is `'no'`, unless they were lost meanwhile. */
export const TooFewCopies = refusal<{ copies: number; least: number }>('too-few-copies')

export function tooFew(id: string, copies: number, least: number, ran: 'yes' | 'no'): Refusal {
  const message = `${id}: ${copies} of the ${least} nodes that must have each change can be reached`
  return new Refusal(TooFewCopies.code, { copies, least }, { message, ran })
}

const NOT_REPLACED = 'the state of an available actor cannot be replaced: change its fields, or use fill(ctx.state, …)'

export class KeyTurn implements ReplyInterceptor {
  readonly #ctx: Context
  readonly #self: Context['self']
  readonly #host: TurnHost
  readonly #key: string
  readonly #copy: Copy<object>
  readonly #format: ReplyFormat
  #turn: Turn | undefined = undefined

  constructor(ctx: Context, host: TurnHost, format: ReplyFormat) {
    this.#ctx = ctx
    this.#self = ctx.self
    this.#host = host
    this.#key = ctx.key ?? ''
    this.#copy = host.copyOf(this.#key)
    this.#format = format
  }

  run(handler: () => unknown): unknown {
    const ctx = this.#ctx
    const merged = this.#copy.state(this.#key)
    if (ctx.state !== merged && this.#host.states.isForeign(ctx.state)) {
      ctx.log.error(`${this.#self.id}: a new ctx.state, set outside of a turn, is ignored: ${NOT_REPLACED}`)
      ctx.state = undefined
    }
    const state = (ctx.state = this.#host.states.forTurn(merged, ctx.state))
    let value: unknown
    try {
      value = handler()
    } catch (error) {
      this.#finish()
      throw error
    }
    if (typeof (value as PromiseLike<unknown> | undefined)?.then !== 'function') return this.#end(merged, state, value)
    this.#turn = this.#copy.waits(this.#key)
    return this.#settled(value as PromiseLike<unknown>, result => this.#end(merged, state, result))
  }
  async #settled(work: PromiseLike<unknown>, end: (value: unknown) => unknown): Promise<unknown> {
    let isOver = false
    const fail = (): void => {
      if (!isOver) this.#finish()
      isOver = true
    }
    const { signal } = this.#ctx
    signal.addEventListener('abort', fail, { once: true })
    try {
      const value = await work
      if (isOver) return value // nobody waits for it any more
      isOver = true
      return end(value)
    } catch (error) {
      fail()
      throw error
    } finally {
      signal.removeEventListener('abort', fail)
    }
  }
  #finish(): ReturnType<Copy<object>['finish']> {
    return this.#copy.finish(this.#key, (this.#turn ??= new Turn()))
  }
  #end(merged: object, state: unknown, value: unknown): unknown {
    const refused = this.#finish()
    if (refused !== undefined) throw refused.error
    if (!this.#host.states.isReplaced(merged, state, this.#ctx.state)) return value
    this.#ctx.state = state
    throw new InvalidCall(`${this.#self.id}: ${NOT_REPLACED}`)
  }

  replied(value: unknown, caller: Reply, isDeferred: boolean): void {
    const [copy, { least }] = [this.#copy, this.#host]
    const answer = (copies: number): void => {
      if (copies > 0 && copies < least) caller.reject(tooFew(this.#self.id, copies, least, 'yes'))
      else caller.resolve(this.#format(value, copies, copy))
    }
    if (!isDeferred) return copy.whenSafe(this.#turn!, answer)
    const turn = copy.resumes(this.#key, this.#turn)
    queueMicrotask(() => copy.ended(this.#key, turn, answer))
  }
}
