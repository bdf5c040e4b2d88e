// `reader(behavior, { bill: ordered })`: an actor whose handler `bill` gets each durable event, once and in order.
//
// Invariants:
// - The position in the stream is part of the actor's state, and advances in the turn that handles the event. So an
//   actor whose state survives resumes, one with a fresh state starts at the first event, and state and position always
//   agree.
// - An error in a handler is no fault of the actor. The attempt is taken back (attempt.ts), and the feeder
//   (feeder.ts) retries the event, or records it as unhandled.
// - If the stream is deleted, its replacement is read from the first event on.
// - Each source cluster has its own position, under a name such as `bill@berlin`.
import type { Behavior } from '../api/behavior.ts'
import type { EventKind } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import { type AnyWrapper, outside, wrapped } from '../api/wrapper.ts'
import { checkOptions } from '../client/check-options.ts'
import { type BehaviorValue, define, remake, remaking, type Wrap } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { opened } from '../core/context/opening.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import { defaultLimits } from '../core/platform.ts'
import { isPromise } from '../core/turns/turn.ts'
import { declareTraits } from '../hosting/declare-traits.ts'
import type { Sends } from '../hosting/host.ts'
import { unseal } from '../hosting/recording/recorded.ts'
import { EventHandlingAttempt } from './attempt.ts'
import { eventsOf, FEED, jetstream } from './event-store.ts'
import { type ReadProgressWire, READ, RETRY, type FeedRequestWire } from './feeder.ts'
import type { StreamPosition } from './position.ts'
import type { StoredMessageWire } from './streams.ts'

/**
 * The read positions that `reader` adds to a subscribing actor's state. They are stored and migrate with it, so the
 * names are fixed.
 */
interface ReaderStateWire {
  /**
   * A random id of this incarnation of the subscribing actor. Event-delivery tasks that were started with another id
   * must stop. Undefined if the actor is replicated.
   */
  by: number | undefined
  /**
   * The stream position by handler. `made` has each stream's generation (position.ts), and `time` when the message at
   * that position was stored.
   */
  readonly at: Record<string, StreamPosition>
  readonly made: Record<string, number>
  time?: Record<string, number> // absent in states that were stored before this field existed
  /** The numbers of the unhandled events, by handler. */
  readonly aside: Record<string, string[]>
}
/** The event name for each handler name: `{ bill: 'ordered' }`, or `{ 'bill@berlin': 'ordered@berlin' }`. */
type Reads = Readonly<Record<string, string>>

/** The maximum number of events that one turn handles. */
const MAX_EVENTS_PER_TURN = 1_000
/** The time after which an actor stops working through a batch of events, so that others on its thread can run. */
const MAX_TURN_MS = 20
/** Added to the longest handler deadline, to give the deadline of a turn that handles a whole batch of events. */
const DEADLINE_SLACK_MS = 1_000

const readerWrapper: AnyWrapper = {
  name: 'reader',
  state: (): ReaderStateWire => ({ by: undefined, at: {}, made: {}, aside: {} }),
  readonly: () => true,
}
type Started = Parameters<NonNullable<BehaviorValue['started']>>[1]
const readerStateOf = (ctx: unknown): ReaderStateWire => outside(ctx).state as ReaderStateWire

const wrap: Wrap = (inner, options) => {
  const reads = options as Reads
  const value = wrapped(import.meta.url, readerWrapper, inner, [reads])
  const { started } = value
  return Object.freeze({
    ...value,
    handlers: {
      ...value.handlers,
      [READ]: (ctx: unknown, ...args: unknown[]) => new ReadTurn(inner, ctx as Context, ...(args as ReadArgs)).run(),
      [RETRY]: (ctx: unknown, ...args: unknown[]) => retry(inner, ctx as Context, ...(args as RetryArgs)),
    },
    options: { ...value.options, ...readDeadlineOptions(inner, reads) },
    started: (ctx: unknown, why: Started, reason?: 'shardLost') => {
      startFeeders(ctx as Context, reads)
      return started?.(ctx, why, reason)
    },
    // replicas may cause no side effects, so the thread that opens the replicated group starts the event delivery
    [opened]: (system: unknown, handle: unknown) => requestFeeders(system as Sends, reads, handle as AnyRef, undefined),
    [remake]: remaking(wrap, inner),
  }) as BehaviorValue
}
define('wrapper', import.meta, readerWrapper.name, wrap)
declareTraits(wrap, { label: 'event reader' })

/**
 * Returns the deadline option of the hidden handler that takes a batch of events: the longest deadline among the event
 * handlers that it calls, counting the default.
 */
function readDeadlineOptions({ options = {} }: BehaviorValue, reads: Reads): BehaviorValue['options'] {
  const deadlines = Object.keys(reads).map(name => (options[name] ?? options[withoutCluster(name)])?.deadline)
  if (deadlines.every(deadline => deadline === undefined)) return {}
  return {
    [READ]: { deadline: Math.max(...deadlines.map(item => item ?? defaultLimits.turnLimit)) + DEADLINE_SLACK_MS },
  }
}

/** Removes the suffix `@cluster` from the name of a handler or an event. */
const withoutCluster = (name: string): string => name.replace(/@[\w.-]+$/, '')

function startFeeders(ctx: Context, reads: Reads): void {
  if (ctx.key !== undefined && ctx.key !== '')
    throw new InvalidCall(
      `${ctx.self.id}: each key of a sharded group would read all events; let one reader tell the keys what is for them`,
    )
  if (ctx.synchronous) return
  const by = (readerStateOf(ctx).by = ctx.random())
  requestFeeders(ctx as unknown as Sends, reads, ctx.self, by)
}
function requestFeeders(by: Sends, reads: Reads, reader: AnyRef, incarnation: number | undefined): void {
  for (const [handler, name] of Object.entries(reads)) {
    const [event, from] = name.split('@') as [string, string?]
    const store = eventsOf(by, event) as unknown as { tellUnknown(name: string, args: unknown[]): void } | undefined
    store?.tellUnknown(FEED, [{ reader, handler, from, by: incarnation } satisfies FeedRequestWire])
  }
}

// ── a turn ──────────────────────────────────────────────────────────────────────────────────────────────────────

type ReadArgs = [
  handler: string,
  by: number | undefined,
  made: number,
  messages: readonly StoredMessageWire[],
  aside: string | undefined,
  /**
   * The stream's previous generation (its number before it was replaced or lost messages). The actor adopts the new
   * generation, `made`, only if it is still at this one.
   */
  before?: number,
]
/** The arguments of `~retry`. If `event` is undefined, the unhandled event is discarded instead of retried. */
type RetryArgs = [handler: string, number: string, event: Uint8Array | undefined]

class ReadTurn {
  readonly #inner: BehaviorValue
  readonly #ctx: Context
  readonly #state: ReaderStateWire
  readonly #handler: string
  readonly #messages: readonly StoredMessageWire[]
  readonly #unhandledNumber: string | undefined
  readonly #isStaleFeeder: boolean
  /** True if these messages are from a generation of the stream that has been replaced. */
  readonly #isOldGeneration: boolean
  readonly #startedAt: number
  #done = 0
  #handled = 0
  /** The decoded events of the current message. */
  #events: readonly Uint8Array[] | undefined

  constructor(inner: BehaviorValue, ctx: Context, ...[handler, by, made, messages, aside, before]: ReadArgs) {
    this.#inner = inner
    this.#ctx = ctx
    this.#state = readerStateOf(ctx)
    this.#handler = handler
    this.#messages = messages
    this.#unhandledNumber = aside
    this.#isStaleFeeder = by !== this.#state.by
    const last = this.#state.made[handler] ?? 0
    this.#isOldGeneration = made < last || (made > last && before !== undefined && before !== last)
    if (!this.#isStaleFeeder && !this.#isOldGeneration && made > last) {
      this.#state.made[handler] = made
      // start the new generation at the first delivered message
      this.#setPosition([messages[0]?.seq ?? 0, 0], messages[0]?.time)
    }
    this.#startedAt = ctx.synchronous ? 0 : now(ctx)
  }
  get #position(): StreamPosition {
    return this.#state.at[this.#handler] ?? [0, 0]
  }
  #setPosition(at: StreamPosition, time = 0): void {
    this.#state.at[this.#handler] = at
    ;(this.#state.time ??= {})[this.#handler] = time
  }

  /** Handles the batch. Returns a promise only if a handler does, because a replica's turn must be synchronous. */
  run(): ReadProgressWire | PromiseLike<ReadProgressWire> {
    if (this.#isStaleFeeder) return this.#progress({ isOver: true })
    if (this.#isOldGeneration) return this.#progress({ messages: this.#messages.length })
    while (this.#handled < MAX_EVENTS_PER_TURN && !this.#isOutOfTime) {
      const event = this.#next()
      if (event === undefined) break
      const number = this.#number
      if (number === this.#unhandledNumber) {
        ;(this.#state.aside[this.#handler] ??= []).push(number)
        this.#advance()
        continue
      }
      const attempt = new EventHandlingAttempt(this.#inner, this.#ctx, handlerFor(this.#inner, this.#handler))
      const failed = (error: unknown): ReadProgressWire =>
        this.#progress({ failed: { number, event, ...attempt.rollBackFailedEvent(error) } })
      try {
        const result = attempt.run(event)
        if (isPromise(result))
          return result.then(() => {
            this.#advance()
            return this.run()
          }, failed)
      } catch (error) {
        return failed(error)
      }
      this.#advance()
    }
    return this.#progress()
  }
  get #isOutOfTime(): boolean {
    return this.#handled > 0 && !this.#ctx.synchronous && now(this.#ctx) - this.#startedAt > MAX_TURN_MS
  }
  #progress(more: Partial<ReadProgressWire> = {}): ReadProgressWire {
    const [made, time] = [this.#state.made[this.#handler] ?? 0, this.#state.time?.[this.#handler] ?? 0]
    return { at: this.#position, made, time, messages: this.#done, handled: this.#handled, ...more }
  }

  /** Returns the first event in the batch that the reader has not handled. */
  #next(): Uint8Array | undefined {
    for (; this.#done < this.#messages.length; this.#done++) {
      const { seq, bytes } = this.#messages[this.#done]!
      const [message, events] = this.#position
      if (seq < message) continue
      this.#events ??= eventsIn(this.#ctx, bytes)
      const event = this.#events[seq === message ? events : 0]
      if (event !== undefined) return event
      this.#events = undefined
    }
    return undefined
  }
  get #number(): string {
    const { seq } = this.#messages[this.#done]!
    const [message, events] = this.#position
    return `${seq}.${seq === message ? events + 1 : 1}`
  }
  #advance(): void {
    const { seq, time } = this.#messages[this.#done]!
    const [message, events] = this.#position
    this.#setPosition([seq, seq === message ? events + 1 : 1], time)
    this.#handled++
  }
}

/** Decodes the events of a message. A message that Troupe has not written counts as one undecodable event. */
function eventsIn(ctx: Context, bytes: Uint8Array): readonly Uint8Array[] {
  try {
    const events = unseal(ctx as unknown as Sends, { bytes })
    if (Array.isArray(events) && events.every(item => item instanceof Uint8Array)) return events
  } catch {
    // not a sealed list of events
  }
  return [bytes]
}

/** Retries an unhandled event. Returns the error text if it fails again. Does nothing if the event is not unhandled. */
function retry(
  inner: BehaviorValue,
  ctx: Context,
  ...[handler, number, event]: RetryArgs
): string | void | PromiseLike<string | void> {
  const aside = readerStateOf(ctx).aside[handler] ?? []
  const at = aside.indexOf(number)
  if (at < 0) return undefined
  const attempt = new EventHandlingAttempt(inner, ctx, handlerFor(inner, handler))
  const failed = (error: unknown): string => attempt.rollBackFailedEvent(error).error
  const handled = (): void => void aside.splice(aside.indexOf(number), 1)
  if (event === undefined) return handled()
  try {
    const result = attempt.run(event)
    return isPromise(result) ? result.then(handled, failed) : handled()
  } catch (error) {
    return failed(error)
  }
}

const handlerFor = ({ handlers }: BehaviorValue, name: string): string =>
  Object.hasOwn(handlers, name) ? name : withoutCluster(name)
const now = (ctx: Context): number => ctx[scopeOwner]().core.platform.now()

// ── what users write ────────────────────────────────────────────────────────────────────────────────────────────

/** The type error for a handler whose parameter does not accept the event's data. */
export interface CannotRead<Event, Takes> {
  readonly 'the event has another type than the handler takes': readonly [Event, Takes]
}
/** The events that handlers read, each checked against its handler's parameter. */
export type ReadBy<Handlers, Events> = {
  readonly [N in keyof Events]: N extends keyof Handlers
    ? Handlers[N] extends (ctx: never, ...args: infer Args) => unknown
      ? Events[N] extends EventKind<infer Data>
        ? [Data] extends [Args extends [] ? Data : Args[0]]
          ? Events[N]
          : CannotRead<Data, Args[0]>
        : never
      : never
    : never
}

/** The options of `reader`. */
export interface ReaderOptions {
  /**
   * The cluster whose events the reader gets, or several of them. Clusters have no common order. One on another server
   * needs a JetStream domain, and the permission to publish to `$JS.DOMAIN.API.>`. A mirror of its stream under the
   * same name is used if there is one.
   * @default its own cluster
   */
  from?: string | readonly string[]
}

/**
 * Lets an actor read durable events: with `reader(billing, { bill: ordered })`, its handler `bill` gets each `ordered`
 * event of the cluster, once and in order, from the first one on. With the option `{ from: 'berlin' }`, it gets those
 * of the cluster `berlin`. Throws InvalidCall.
 */
export function reader<I extends unknown[], S, H, const E extends Record<string, EventKind<unknown>>>(
  inner: Behavior<I, S, H>,
  events: E & ReadBy<H, E>,
  options: ReaderOptions = {},
): Behavior<I, S, H> {
  const { name, handlers } = inner as unknown as BehaviorValue
  const clusters = clustersIn(options)
  const reads = Object.entries<EventKind<unknown>>(events).flatMap(([handler, event]) => {
    if (!Object.hasOwn(handlers ?? {}, handler)) throw new InvalidCall(`reader: '${name}' has no handler '${handler}'`)
    if (event?.durable !== jetstream)
      throw new InvalidCall(
        `reader: ${handler}: pass an event that is stored, made by event(name, { durable: jetstream })`,
      )
    return clusters.map(at => [`${handler}${at}`, `${event.name}${at}`] as const)
  })
  if (Object.hasOwn(handlers, READ))
    throw new InvalidCall(`reader: '${name}' reads events already: name all of them at once`)
  if (reads.length === 0) throw new InvalidCall(`reader: say what '${name}' reads: reader(${name}, { handler: event })`)
  return wrap(inner as unknown as BehaviorValue, Object.fromEntries(reads)) as unknown as Behavior<I, S, H>
}
/** Returns the suffixes for handler and event names: `@cluster` for each source cluster, or one empty suffix. */
function clustersIn(options: ReaderOptions): readonly string[] {
  checkOptions('reader', options, ['from'] satisfies (keyof ReaderOptions)[])
  const { from } = options
  if (from === undefined) return ['']
  const all: readonly unknown[] = Array.isArray(from) ? from : [from]
  const invalid = all.find(item => typeof item !== 'string' || !/^[\w.-]+$/.test(item))
  if (all.length > 0 && invalid === undefined) return all.map(cluster => `@${String(cluster)}`)
  throw new InvalidCall(`reader: from is ${describeValue(invalid ?? from)}; pass the name of a cluster, or several`)
}
