// Events of an actor, declared as `event<Line>('said')`. A handler emits them, and the actor's followers receive them:
// pages through a door, programs, and other actors.
//
// Invariants:
// - Only actors publish, and a subscription is always to one actor.
// - A turn's events are delivered in order, after the turn has ended without a fault.
// - The actor retains its last 100 events for followers that reconnect.
// - A durable event is stored before the end of its turn is visible, and can also be read from the store.
import { checkOptions } from '../client/check-options.ts'
import { ActorRef } from '../core/actors/ref.ts'
import type { Context as CoreContext } from '../core/context/context.ts'
import { ActorStopped, InvalidCall, describeValue } from '../core/errors.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { threadOf } from '../core/feeds/thread.ts'
import type { RefReceiver } from '../core/actors/ref.ts'
import type { Stop } from '../client/door-types.ts'
import type { Turn } from './identity.ts'
import type { AnyRef } from './ref.ts'
import type { Scope } from './scope.ts'
import { retryLogOf } from '../core/turns/overload/retry-log.ts'

export type { Stop }

/** Stores durable events: `jetstream`, from `@troupe/actors/nats`. */
export interface EventStore {
  /**
   * Returns the actor that stores the events with this name, or undefined if they are not stored. Throws InvalidCall.
   */
  readonly '~takes': (by: Turn, event: string) => AnyRef | undefined
}
/** The options of `event`. */
export interface EventOptions {
  /**
   * Stores each event until actors have read it: `jetstream`, from `@troupe/actors/nats`. Unless the actor is persistent
   * or replicated, the turn that emits it ends once it is stored.
   * @default only the actor's current subscribers receive it
   */
  durable?: EventStore
}

/** A kind of event, made by `event`. */
export interface EventKind<Data> {
  /** The event's name inside the system. A door (an endpoint for external callers) may expose it under another name. */
  readonly name: string
  /** The store of a durable event; otherwise `undefined`. */
  readonly durable: EventStore | undefined
  /** In a handler: sends the event to all subscribers of this actor, once this turn has ended without a fault. */
  emit(ctx: Turn, data: Data): void
  /**
   * In a handler: subscribes this actor to this event of the actor `of`, until this actor ends or restarts. Each event
   * calls the handler `then` with `args` and the event's data. The turn ends once the subscription is in force.
   */
  follow(ctx: Turn, of: AnyRef, then: string, ...args: unknown[]): void
  /** Outside of actors: calls the listener with the data of each such event that the actor `of` emits, from now on. */
  on(system: Pick<Scope, 'channel'>, of: AnyRef, listener: (data: Data) => void): Stop
}

/** The store of each durable event that a module has declared on this thread. */
const durableStores = new Map<string, EventStore>()
/** Returns the store of the durable event with this name, for events that a persistent actor has yet to publish. */
export function eventStoreOf(name: string): EventStore | undefined {
  return durableStores.get(name)
}

/** The delay before a subscription made with `on` retries an actor that it could not reach. */
const RETRY_DELAY_MS = 1_000

/**
 * Declares a kind of event: `const said = event<{ text: string }>('said')`. Then a handler calls
 * `said.emit(ctx, line)`. With `{ durable: jetstream }`, it is stored as well. Throws InvalidCall.
 */
export function event<Data = void>(name: string, options: EventOptions = {}): EventKind<Data> {
  if (typeof name !== 'string' || name === '')
    throw new InvalidCall(`event: the name must be a string that is not empty, and not ${describeValue(name)}`)
  const durable = storeOf(name, options)
  if (durable !== undefined) durableStores.set(name, durable)
  const checkRef = (of: AnyRef): ActorRef => {
    const ref: unknown = of
    if (ref instanceof ActorRef) return ref
    throw new InvalidCall(`event '${name}': pass the ref of the actor to follow, and not ${describeValue(of)}`)
  }
  return {
    name,
    durable,
    emit(ctx, data) {
      const context = ctx as unknown as CoreContext
      const store = durable?.['~takes'](ctx, name) as ActorRef | undefined
      threadOf(context[scopeOwner]()).feeds.say(context, name, data, store)
    },
    follow(ctx, of, then, ...args) {
      const context = ctx as unknown as CoreContext
      threadOf(context[scopeOwner]()).feeds.followBy(context, { to: checkRef(of), name, method: then, args, at: '' })
    },
    on(system, of, listener) {
      const core = threadOf((system as unknown as { [scopeOwner](): RefReceiver })[scopeOwner]())
      const { feeds } = core
      const [retries, task, { id }] = [retryLogOf(core), `follow the event '${name}'`, checkRef(of)]
      let cancelRetry: (() => void) | undefined
      const following = feeds.follow(
        checkRef(of),
        0,
        ({ events }) => {
          retries.succeeded(task, id)
          const errors: unknown[] = []
          for (const [eventName, data] of events) {
            if (eventName !== name) continue
            try {
              listener(core.copyFor(data, core) as Data)
            } catch (error) {
              errors.push(error)
            }
          }
          // Report the listener's error only after all events have been delivered.
          if (errors.length > 0) throw errors[0]
        },
        error => {
          // A stopped actor emits no more events. Other errors are retried, which also restarts the actor of a key.
          if (error instanceof ActorStopped) return feeds.end(following)
          retries.failed(task, error, id)
          // Renewals fail too, and each would start retries of its own.
          cancelRetry?.()
          cancelRetry = core.later(RETRY_DELAY_MS, () => void following.begin())
        },
      )
      void following.begin()
      return () => feeds.end(following)
    },
  }
}

function storeOf(name: string, options: EventOptions): EventStore | undefined {
  checkOptions(`event '${name}'`, options, ['durable'] satisfies (keyof EventOptions)[])
  const { durable } = options
  if (durable === undefined) return undefined
  if (typeof durable?.['~takes'] !== 'function')
    throw new InvalidCall(
      `event '${name}': durable is ${describeValue(durable)}; pass jetstream, from '@troupe/actors/nats'`,
    )
  if (!/^[\w.-]{1,64}$/.test(name))
    throw new InvalidCall(`event '${name}': the name of a durable event is 1 to 64 letters, digits, '_', '.' and '-'`)
  return durable
}
