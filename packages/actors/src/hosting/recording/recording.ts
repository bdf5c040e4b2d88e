// What the turns of a recorded actor (recorded-actor.ts) write to: its timers, its watches, and the effects of one turn.
//
// Invariant: nothing is sent. The host gets each effect as data, and decides whether and when to perform it.
import type { Later } from '../../api/behavior.ts'
import type { AnyRef } from '../../api/ref.ts'
import { Address } from '../../core/actors/address.ts'
import { DeferredReply } from '../../core/actors/deferred-reply.ts'
import type { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { AskAnswer, EffectRecorder } from '../../core/actors/live-actor.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { handlerIn } from '../../core/behaviors/built-in.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { type ActorId, type ErrorAbout, InvalidCall, TroupeError } from '../../core/errors.ts'
import type { FeedThread } from '../../core/feeds/thread.ts'
import type { GroupThread } from '../../core/groups/thread.ts'
import { Cell } from '../../core/turns/cell.ts'

/** Something that a replicated behavior cannot do, as each replica would do it for itself. */
export class NotDeterministic extends TroupeError {
  constructor(message: string, about: ErrorAbout = {}) {
    super('not-deterministic', message, { ran: 'yes', ...about })
  }
}

/** The result of a turn: a value, an error, or a deferred reply, whose number is `late`. */
export type Answered = { readonly value: unknown } | { readonly error: Error } | { readonly late: number }
/** A side effect that a turn has requested. `late` is the number of a deferred reply. */
export type Wanted =
  | { readonly do: 'tell'; readonly to: AnyRef; readonly method: string; readonly args: readonly unknown[] }
  | { readonly do: 'reply'; readonly late: number; readonly outcome: Exclude<Answered, { late: number }> }
  | { readonly do: 'resolve'; readonly reply: Later<unknown>; readonly outcome: Exclude<Answered, { late: number }> }
  | { readonly do: 'watch' | 'unwatch'; readonly ref: AnyRef }
  | { readonly do: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly text: string; readonly data: unknown }

export interface Timer {
  readonly method: string
  readonly args: readonly unknown[]
  readonly due: number
  readonly period: number | undefined
}
export interface Watch {
  readonly ref: ActorRef
  readonly method: string
  readonly args: readonly unknown[]
}

export class Recording implements EffectRecorder {
  readonly core: GroupThread & FeedThread
  readonly cell: Cell
  readonly behavior: BehaviorValue
  readonly timers = new Map<number, Timer>()
  readonly watches = new Map<ActorId, Watch>()
  /** The number of timers and deferred replies created so far, which is the last id. */
  made = 0
  /** The value of `ctx.key`. The replication layer sets it, because all replicas must see the same key. */
  key: string
  /** The actor's start time, in ms on the clock that all replicas share. */
  origin = 0
  /** When the actor's replicas were last recovered from one disk, in ms on the clock that all replicas share. */
  recoveredAt: number | undefined = undefined
  restoredAt: number | undefined = undefined
  effects: Wanted[] = []

  /** `self`: the ref through which other actors address this one. */
  constructor(core: GroupThread & FeedThread, behavior: BehaviorValue, self: RoutedRef) {
    this.core = core
    this.key = self.key
    const loaded = core.behaviors.load(behavior)
    this.behavior = loaded.behavior
    const { thread } = core.platform
    this.cell = new Cell(core, new Address(loaded.protocol, thread, thread, 0), 'running', undefined, undefined)
    this.cell.loaded = loaded
    this.cell.ensureExtra().as = self
    this.cell.ensureExtra().recorded = this
  }

  hasHandler(name: string): boolean {
    return Object.hasOwn(this.behavior.handlers, name) || this.core.feeds.methodNamed(name) !== undefined
  }
  isReadonly(method: string): boolean {
    return this.behavior.options?.[handlerIn(method)]?.readonly === true
  }

  /** Records a tell that the turn sends through a ref. */
  tell(to: ActorRef, method: string, args: readonly unknown[]): void {
    // Recording the key, or refusing it, would part this replica from those of earlier releases.
    if (to.limits?.idempotencyKey !== undefined) {
      const text = `'${this.behavior.name}' is replicated, so its tells of '${handlerIn(method)}' leave without their idempotency key`
      this.core.stateChecks.warnOnce(this.cell, `${text}; pass an id as an argument, and let the receiver check it`)
    }
    const copiedArgs = this.core.copyFor(args, undefined, `${to.id}.${method}: arguments`) as unknown[]
    this.effects.push({ do: 'tell', to: to.bound(undefined, undefined), method, args: copiedArgs })
  }
  /** Records the resolution of a deferred reply. `thread` is negative if this actor created the reply itself. */
  reply(thread: number, number: number, answer: AskAnswer): void {
    const outcome = 'value' in answer ? { value: this.core.copyFor(answer.value, undefined, 'the late reply') } : answer
    if (thread < 0) this.effects.push({ do: 'reply', late: number, outcome })
    else
      this.effects.push({
        do: 'resolve',
        reply: new DeferredReply(this.core, thread, number, undefined) as never,
        outcome,
      })
  }
  refused(what: string, why: string): NotDeterministic {
    const { id } = this.cell.ensureExtra().as!
    return new NotDeterministic(`${id}: ${what}: a replicated behavior runs on each replica, so ${why}`, { actor: id })
  }
  /** Throws InvalidCall unless the behavior has the handler that a timer or watch is to call. */
  checkHandler(name: string): void {
    if (this.hasHandler(name)) return
    const { id } = this.cell.ensureExtra().as!
    throw new InvalidCall(`${id} has no handler '${name}'`, { actor: id })
  }
}
