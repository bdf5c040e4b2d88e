// Runs one turn of a key's actor on its replica's state, and delays the reply until the changes are durable.
//
//   handler ─▶ its changes are recorded ─▶ reply: returned, later, or by another actor ─▶ `write` disks ─▶ caller
//
// Invariants:
// - A turn ends exactly once, however its handler ends, and its changes are never rolled back.
// - A deferred reply also waits for later changes of the key, up to the end of the code that resolves it.
import { type Context, InvalidCall, Refusal, refusal } from '@troupe/actors'
import type { Reply, ReplyInterceptor } from '@troupe/actors/internal'
import type { Replica } from './protocol/replica.ts'
import { Turn } from './protocol/replicator.ts'
import type { LayeredState } from './layered-state.ts'
import type { AvailableSettings } from './settings.ts'

/**
 * What a handler's run needs from its node: the group's settings, the states of the behavior and its
 * wrappers, and the key's replica.
 */
export interface TurnHost {
  readonly settings: AvailableSettings
  readonly states: LayeredState
  copyOf(key: string): Replica<object>
}
/** Builds the reply from a handler's result. `copies` is the number of disks that have the turn's changes. */
export type ReplyFormat = (value: unknown, copies: number, copy: Replica<object>) => unknown

/**
 * The error for a change when fewer nodes are reachable than the option `least` requires. Its `ran` (whether the
 * handler ran) is `'no'`, unless the nodes were lost during the call.
 */
export const TooFewCopies = refusal<{ copies: number; least: number }>('too-few-copies')

export function tooFewCopiesError(id: string, copies: number, least: number, ran: 'yes' | 'no'): Refusal {
  const message = `${id}: ${copies} of the ${least} nodes that must have each change can be reached`
  return new Refusal(TooFewCopies.code, { copies, least }, { message, ran })
}

const NOT_REPLACED = 'the state of an available actor cannot be replaced: change its fields, or use fill(ctx.state, …)'

/** A `merged` handler may repair a state now and then. So many changes in a row are a loop. */
const ECHOES_TO_WARN = 20
/** By a key's state: how many turns of `merged` in a row have changed it. */
const echoes = new WeakMap<object, number>()
const warnedHosts = new WeakSet<TurnHost>()

export class KeyTurn implements ReplyInterceptor {
  readonly #ctx: Context
  readonly #self: Context['self']
  readonly #host: TurnHost
  readonly #key: string
  readonly #replica: Replica<object>
  readonly #format: ReplyFormat
  #turn: Turn | undefined = undefined
  #isMerged = false

  constructor(ctx: Context, host: TurnHost, format: ReplyFormat) {
    this.#ctx = ctx
    this.#self = ctx.self
    this.#host = host
    this.#key = ctx.key ?? ''
    this.#replica = host.copyOf(this.#key)
    this.#format = format
  }

  /** Runs a hook, or the handler `method`. */
  run(handler: () => unknown, method?: string): unknown {
    this.#isMerged = method !== undefined && method === this.#host.settings.merged
    const ctx = this.#ctx
    const merged = this.#replica.state(this.#key)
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
    this.#turn = this.#replica.suspendTurn(this.#key)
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
      if (isOver) return value // the turn was aborted, so the result is unused
      isOver = true
      return end(value)
    } catch (error) {
      fail()
      throw error
    } finally {
      signal.removeEventListener('abort', fail)
    }
  }
  #finish(): ReturnType<Replica<object>['finish']> {
    return this.#replica.finish(this.#key, (this.#turn ??= new Turn()))
  }
  #end(merged: object, state: unknown, value: unknown): unknown {
    const refused = this.#finish()
    if (refused !== undefined) throw refused.error
    if (this.#isMerged) this.#countEcho(merged)
    if (!this.#host.states.isReplaced(merged, state, this.#ctx.state)) return value
    this.#ctx.state = state
    throw new InvalidCall(`${this.#self.id}: ${NOT_REPLACED}`)
  }
  /** Reports a `merged` handler that keeps changing the state: each change calls that of the other replicas. */
  #countEcho(state: object): void {
    const count = this.#turn!.changes.length === 0 ? 0 : (echoes.get(state) ?? 0) + 1
    echoes.set(state, count)
    if (count < ECHOES_TO_WARN || warnedHosts.has(this.#host)) return
    warnedHosts.add(this.#host)
    const problem = `the handler '${this.#host.settings.merged}' changes the state after every merge, so the copies may call each other forever`
    this.#ctx.log.warn(`${problem}. Let it only read, emit and send`)
  }

  replied(value: unknown, caller: Reply, isDeferred: boolean): void {
    const [copy, { least }] = [this.#replica, this.#host.settings]
    const answer = (copies: number): void => {
      if (copies > 0 && copies < least) caller.reject(tooFewCopiesError(this.#self.id, copies, least, 'yes'))
      else caller.resolve(this.#format(value, copies, copy))
    }
    if (!isDeferred) return copy.whenSafe(this.#turn!, answer)
    const turn = copy.resumeTurn(this.#key, this.#turn)
    queueMicrotask(() => copy.ended(this.#key, turn, answer))
  }
}
