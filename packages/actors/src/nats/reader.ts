// `reader(behavior, { bill: ordered })`: an actor whose handler `bill` gets each durable event, once and in order.
//
// Invariants: its place in the stream is a part of its state, beside that of the behavior in it, and changes in the
// turn that handles the event. So an actor whose state survives goes on where it was; one that begins anew reads from
// the first event on, and both know no more, and no less, than the events that they have handled. What a handler has
// thrown costs the actor nothing: its events are void, and its feeder (feeder.ts) tries again, or puts the event aside.
// If somebody deletes the stream, its successor is read from the first event on. What is read of other clusters has places
// of its own, named `bill@berlin`.
import type { Behavior } from '../api/behavior.ts'
import type { EventKind } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import { type AnyWrapper, inside, outside, wrapped } from '../api/wrapper.ts'
import { type BehaviorValue, checkParts, define, remake, remaking, type Wrap } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { opened } from '../core/context/opening.ts'
import { host } from '../core/context/scope.ts'
import { InvalidCall, inWords, words } from '../core/errors.ts'
import { defaultLimits } from '../core/platform.ts'
import { isPromise } from '../core/turns/turns.ts'
import type { Sends } from '../hosting/host.ts'
import { unseal } from '../hosting/recorded.ts'
import { eventsOf, FEED, jetstream } from './event-store.ts'
import { type Progress, READ, RETRY, type Wanted } from './feeder.ts'
import type { Place } from './place.ts'
import type { Stored } from './streams.ts'

/** What a reader has besides the state of the behavior in it. */
interface Own {
  /** Whose events it takes; undefined: anybody's. */
  by: number | undefined
  /** By handler; by what the stream is known that this is a place in, and when the message there was stored. */
  readonly at: Record<string, Place>
  readonly made: Record<string, number>
  time?: Record<string, number> // states of an earlier release have none
  /** By handler: the numbers of events that were put aside. */
  readonly aside: Record<string, string[]>
}
/** The events that handlers get, by the names of both: `{ bill: 'ordered' }`, or `{ 'bill@berlin': 'ordered@berlin' }`. */
type Reads = Readonly<Record<string, string>>

/** Events that are handled in one turn, at most; and ms after which it ends: others have to do with this thread, too. */
const [MANY, LONG] = [1_000, 20]
/** ms that such a turn may take beside its last handler. */
const SLACK = 1_000

const own: AnyWrapper = {
  name: 'reader',
  state: (): Own => ({ by: undefined, at: {}, made: {}, aside: {} }),
  readonly: () => true,
}
type Started = Parameters<NonNullable<BehaviorValue['started']>>[1]
const ownOf = (ctx: unknown): Own => outside(ctx).state as Own

const wrap: Wrap = (inner, options) => {
  const reads = options as Reads
  const value = wrapped(import.meta.url, own, inner, [reads])
  const { started } = value
  return Object.freeze({
    ...value,
    handlers: {
      ...value.handlers,
      [READ]: (ctx: unknown, ...args: unknown[]) => new Reading(inner, ctx as Context, ...(args as Given)).run(),
      [RETRY]: (ctx: unknown, ...args: unknown[]) => retry(inner, ctx as Context, ...(args as Again)),
    },
    options: { ...value.options, ...patience(inner, reads) },
    started: (ctx: unknown, why: Started) => {
      begin(ctx as Context, reads)
      return started?.(ctx, why)
    },
    // replicas do nothing by themselves: whoever opens them feeds them
    [opened]: (system: unknown, handle: unknown) => feed(system as Sends, reads, handle as AnyRef, undefined),
    [remake]: remaking(wrap, inner),
  }) as BehaviorValue
}
define('wrapper', import.meta.url, own.name, wrap)

/** A turn that reads may take as long as any of the handlers that it calls, also of those that have the usual limit. */
function patience({ options = {} }: BehaviorValue, reads: Reads): BehaviorValue['options'] {
  const deadlines = Object.keys(reads).map(name => (options[name] ?? options[ownName(name)])?.deadline)
  if (deadlines.every(deadline => deadline === undefined)) return {}
  return { [READ]: { deadline: Math.max(...deadlines.map(one => one ?? defaultLimits.turnLimit)) + SLACK } }
}

/** Of a handler, or an event, without the cluster behind it. */
const ownName = (name: string): string => name.replace(/@[\w.-]+$/, '')

function begin(ctx: Context, reads: Reads): void {
  if (ctx.key !== undefined && ctx.key !== '')
    throw new InvalidCall(
      `${ctx.self.id}: each key of a sharded group would read all events; let one reader tell the keys what is for them`,
    )
  if (ctx.synchronous) return
  const by = (ownOf(ctx).by = ctx.random())
  feed(ctx as unknown as Sends, reads, ctx.self, by)
}
function feed(by: Sends, reads: Reads, reader: AnyRef, life: number | undefined): void {
  for (const [handler, name] of Object.entries(reads)) {
    const [event, from] = name.split('@') as [string, string?]
    const store = eventsOf(by, event) as unknown as { tellUnknown(name: string, args: unknown[]): void } | undefined
    store?.tellUnknown(FEED, [{ reader, handler, from, by: life } satisfies Wanted])
  }
}

// ── a turn ──────────────────────────────────────────────────────────────────────────────────────────────────────

type Given = [
  handler: string,
  by: number | undefined,
  made: number,
  messages: readonly Stored[],
  aside: string | undefined,
  /** What the stream was known by before; undefined: an earlier release does not say. */
  before?: number,
]
/** Without the event, somebody has discarded it. */
type Again = [handler: string, number: string, event: Uint8Array | undefined]

class Reading {
  readonly #inner: BehaviorValue
  readonly #ctx: Context
  readonly #own: Own
  readonly #handler: string
  readonly #messages: readonly Stored[]
  readonly #aside: string | undefined
  readonly #isOver: boolean
  /** It is of a stream that has a successor. */
  readonly #isOld: boolean
  readonly #began: number
  #done = 0
  #handled = 0
  /** Of the message that it is at. */
  #events: readonly Uint8Array[] | undefined

  constructor(inner: BehaviorValue, ctx: Context, ...[handler, by, made, messages, aside, before]: Given) {
    this.#inner = inner
    this.#ctx = ctx
    this.#own = ownOf(ctx)
    this.#handler = handler
    this.#messages = messages
    this.#aside = aside
    this.#isOver = by !== this.#own.by
    const last = this.#own.made[handler] ?? 0
    this.#isOld = made < last || (made > last && before !== undefined && before !== last)
    if (!this.#isOver && !this.#isOld && made > last) {
      this.#own.made[handler] = made
      // what came before that is not for it
      this.#place([messages[0]?.seq ?? 0, 0], messages[0]?.time)
    }
    this.#began = ctx.synchronous ? 0 : now(ctx)
  }
  get #at(): Place {
    return this.#own.at[this.#handler] ?? [0, 0]
  }
  #place(at: Place, time = 0): void {
    this.#own.at[this.#handler] = at
    ;(this.#own.time ??= {})[this.#handler] = time
  }

  /** A promise only where a handler gives one: replicas have to end at once. */
  run(): Progress | PromiseLike<Progress> {
    if (this.#isOver) return this.#progress({ isOver: true })
    if (this.#isOld) return this.#progress({ messages: this.#messages.length })
    while (this.#handled < MANY && !this.#isLong) {
      const event = this.#next()
      if (event === undefined) break
      const number = this.#number
      if (number === this.#aside) {
        ;(this.#own.aside[this.#handler] ??= []).push(number)
        this.#step()
        continue
      }
      const undo = undoing(this.#ctx)
      const failed = (error: unknown): Progress => {
        undo()
        const failed = { number, error: words(error), event, isFinal: this.#ctx.synchronous }
        return this.#progress({ failed })
      }
      try {
        const result = call(this.#inner, this.#ctx, this.#handler, event)
        if (isPromise(result))
          return result.then(() => {
            this.#step()
            return this.run()
          }, failed)
      } catch (error) {
        return failed(error)
      }
      this.#step()
    }
    return this.#progress()
  }
  get #isLong(): boolean {
    return this.#handled > 0 && !this.#ctx.synchronous && now(this.#ctx) - this.#began > LONG
  }
  #progress(more: Partial<Progress> = {}): Progress {
    const [made, time] = [this.#own.made[this.#handler] ?? 0, this.#own.time?.[this.#handler] ?? 0]
    return { at: this.#at, made, time, messages: this.#done, handled: this.#handled, ...more }
  }

  /** The first event that it has not handled. */
  #next(): Uint8Array | undefined {
    for (; this.#done < this.#messages.length; this.#done++) {
      const { seq, bytes } = this.#messages[this.#done]!
      const [message, events] = this.#at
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
    const [message, events] = this.#at
    return `${seq}.${seq === message ? events + 1 : 1}`
  }
  #step(): void {
    const { seq, time } = this.#messages[this.#done]!
    const [message, events] = this.#at
    this.#place([seq, seq === message ? events + 1 : 1], time)
    this.#handled++
  }
}

/** One that no node has sent counts as an event that nobody can read. */
function eventsIn(ctx: Context, bytes: Uint8Array): readonly Uint8Array[] {
  try {
    const events = unseal(ctx as unknown as Sends, { bytes })
    if (Array.isArray(events) && events.every(one => one instanceof Uint8Array)) return events
  } catch {
    // it is none
  }
  return [bytes]
}

/** Gives why it has failed again; an event that is not aside any more is done. */
function retry(
  inner: BehaviorValue,
  ctx: Context,
  ...[handler, number, event]: Again
): string | void | PromiseLike<string | void> {
  const aside = ownOf(ctx).aside[handler] ?? []
  const at = aside.indexOf(number)
  if (at < 0) return undefined
  const undo = undoing(ctx)
  const failed = (error: unknown): string => {
    undo()
    return words(error)
  }
  const handled = (): void => void aside.splice(aside.indexOf(number), 1)
  if (event === undefined) return handled()
  try {
    const result = call(inner, ctx, handler, event)
    return isPromise(result) ? result.then(handled, failed) : handled()
  } catch (error) {
    return failed(error)
  }
}

function call({ handlers }: BehaviorValue, ctx: Context, name: string, bytes: Uint8Array): unknown {
  const handler = Object.hasOwn(handlers, name) ? name : ownName(name)
  return handlers[handler]!(inside(ctx), unseal(ctx as unknown as Sends, { bytes }))
}
/** Takes back what the turn emits from now on. */
function undoing(ctx: Context): () => void {
  const cell = ctx[host]()
  const { turn } = ctx
  const count = cell.extra?.feed?.count(turn) ?? 0
  return () => cell.extra?.feed?.forget(turn, count)
}
const now = (ctx: Context): number => ctx[host]().core.platform.now()

// ── what users write ────────────────────────────────────────────────────────────────────────────────────────────

/** The type of a handler that cannot read an event, as it takes something else. */
export interface CannotRead<Event, Takes> {
  readonly 'the event has another type than the handler takes': readonly [Event, Takes]
}
/** The events that handlers read, checked with what these take. */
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
  /** The cluster whose events it reads, or several of them. @default its own cluster */
  from?: string | readonly string[]
}

/**
 * Lets an actor read durable events: with `reader(billing, { bill: ordered })`, its handler `bill` gets each `ordered`
 * event of the cluster, once and in order, from the first one on. With `{ from: 'berlin' }` behind that, it gets those of
 * the cluster `berlin`. Throws InvalidCall.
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
/** What stands behind the names of handlers and events. */
function clustersIn(options: ReaderOptions): readonly string[] {
  checkParts('reader', options, ['from'] satisfies (keyof ReaderOptions)[])
  const { from } = options
  if (from === undefined) return ['']
  const all: readonly unknown[] = Array.isArray(from) ? from : [from]
  const wrong = all.find(one => typeof one !== 'string' || !/^[\w.-]+$/.test(one))
  if (all.length > 0 && wrong === undefined) return all.map(cluster => `@${String(cluster)}`)
  throw new InvalidCall(`reader: from is ${inWords(wrong ?? from)}; pass the name of a cluster, or several`)
}
