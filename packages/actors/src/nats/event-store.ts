// The event store: an actor on each thread that emits or reads durable events. It is the proxy of a group whose keys
// are event names (core/groups/groups.ts). It owns the thread's writers (writer.ts) and feeders (feeder.ts).
//
// Invariants:
// - A turn that emits is confirmed only when its events are stored.
// - A replicated actor's events are part of its log, and are numbered there. Its leader resends them until they are
//   stored.
// - The actor ends with its thread, and closes its connection.
import { randomUUID } from 'node:crypto'
import { behavior, type Context, type Later } from '../api/behavior.ts'
import type { EventStore } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import { STORE } from '../core/behaviors/built-in.ts'
import { InvalidCall, SystemClosed, UnknownMethod } from '../core/errors.ts'
import { declareTraits } from '../hosting/declare-traits.ts'
import { keyed } from '../hosting/hosted.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { seal, unseal } from '../hosting/recording/recorded.ts'
import type { InspectedReader } from '../hosting/inspectable.ts'
import { Feeder, handlerOf, type EventReferenceWire, type FeedRequestWire } from './feeder.ts'
import type { NatsSettings } from './options.ts'
import { callError } from './refusals.ts'
import { FailureLog } from './retries.ts'
import { identityOf } from './server.ts'
import { senderOf, type StoredMessageWire, streamAt, type StreamName, streamOf, Streams } from './streams.ts'
import { type WaitingTurn, Writer, type WriterDeps } from './writer.ts'

/** The event store's method that starts a feeder, which delivers a stream's events to a reader. */
export const FEED = '~feed'
/** The method that returns a page of unhandled events. */
export const UNHANDLED = '~unhandled'
/** The method that deletes the record of an unhandled event. */
export const REMOVE = '~remove'
/** The method that loads an unhandled event from its original stream. */
export const LOAD = '~load'
/** The number of writers (per-sender queues of events for JetStream) on a thread at which idle ones are dropped. */
const MAX_WRITERS = 1_000
/** A page of unhandled events ends once it has this many bytes. */
const PAGE_BYTES = 256 * 1024
/** The maximum number of unhandled events in a page. */
const PAGE_ROWS = 100

/** A message of the stream of unhandled events. */
export type UnhandledRow = StoredMessageWire

/**
 * One thread's JetStream connection, with its tasks that write events and deliver them to subscribing actors. It holds
 * sockets, so it cannot migrate.
 */
class ThreadEventStore {
  readonly #ctx: Context
  readonly #cluster: string
  readonly #self: string
  readonly #settings: NatsSettings
  readonly #writerDeps: WriterDeps
  readonly #writers = new Map<string, Writer>()
  readonly #feeders = new Map<string, Feeder>()
  #streams: Promise<Streams> | undefined
  #turns = 0
  #isClosed = false

  constructor(ctx: Context) {
    this.#ctx = ctx
    const { node, thread } = receiver(ctx).core.platform
    this.#cluster = node!.cluster!
    // turn numbers restart at 1 in each store, so its sender id must differ from those of earlier stores
    this.#self = `${node!.id}/${thread}/${randomUUID()}`
    this.#settings = node!.over!.options as NatsSettings
    this.#writerDeps = {
      open: () => this.open(),
      pack: events => seal(ctx, events).bytes,
      log: new FailureLog(text => ctx.log.error(text)),
    }
  }
  /** Returns the JetStream client, and connects on first use. Rejects with SystemClosed after `close`. */
  readonly open = (): Promise<Streams> => {
    if (this.#isClosed) return Promise.reject(new SystemClosed('the system is closed: nothing is stored any more'))
    const { node } = receiver(this.#ctx).core.platform
    const warn = (text: string): void => this.#ctx.log.warn(text)
    const opened = (this.#streams ??= Streams.open(this.#settings, identityOf(node!), why => this.#wait(why), warn))
    opened.catch(() => {
      if (this.#streams === opened) this.#streams = undefined // the next call tries again
    })
    return opened
  }
  #wait(why: string): void {
    if (this.#isClosed) throw new SystemClosed('the system is closed')
    this.#writerDeps.log.report(`durable events wait: ${why}`, performance.now())
  }
  /** Returns the next turn number for this thread's actors that are not replicated. */
  nextNumber(): number {
    return ++this.#turns
  }
  /**
   * Queues a turn's events for storage. `from` names the sender that has numbered the turn: a replicated actor, or by
   * default this store.
   */
  write(event: string, turn: WaitingTurn, from = this.#self): void {
    const key = `${event} ${from}`
    let writer = this.#writers.get(key)
    if (writer === undefined) {
      writer = new Writer(this.#writerDeps, event, streamOf(this.#cluster, event), senderOf(from))
      this.#forgetIdle()
      this.#writers.set(key, writer)
    }
    const written = writer.take(turn)
    // a piped promise keeps this actor alive at shutdown until the write has ended
    if (written !== undefined) this.#ctx.pipe(written, 'written')
  }
  /** Drops the idle writers if there are many. A new writer reads its state from the stream. */
  #forgetIdle(): void {
    if (this.#writers.size < MAX_WRITERS) return
    for (const [key, writer] of this.#writers) if (writer.isIdle) this.#writers.delete(key)
  }
  feed(event: string, original: FeedRequestWire): void {
    const isOwn = original.from === this.#cluster
    const request = isOwn ? { ...original, handler: handlerOf(original), from: undefined } : original
    const key = `${event} ${request.handler} ${request.reader.id}`
    const known = this.#feeders.get(key)
    if (known !== undefined && known.by === request.by) return
    known?.end()
    // watch the subscribing actor to end its event delivery; a replicated one or a singleton never stops for good
    if (request.by !== undefined && !((request.reader as unknown) instanceof RoutedRef))
      this.#ctx.watch(request.reader, 'ended', request.reader.id)
    const log = (text: string): void => this.#ctx.log.warn(`event '${event}': ${text}`)
    const names = [this.#streamFor(event, request.from), streamOf(this.#cluster, event, true)] as const
    const feeder = new Feeder(event, request, names, this.open, value => seal(this.#ctx, value).bytes, log)
    this.#feeders.set(key, feeder)
    void feeder.run().then(() => {
      if (this.#feeders.get(key) === feeder) this.#feeders.delete(key)
    })
  }
  #streamFor(event: string, from: string | undefined): StreamName {
    if (from === undefined) return streamOf(this.#cluster, event)
    const { domains = {} } = this.#settings
    return streamAt(from, event, Object.hasOwn(domains, from) ? domains[from] : undefined)
  }

  /** Reports the readers that this thread feeds, for operators. */
  readers(): Promise<InspectedReader[]> {
    return Promise.all(Array.from(this.#feeders.values(), feeder => feeder.report()))
  }

  setAside(reader: string, number: string): void {
    for (const feeder of this.#feeders.values()) feeder.setAside(reader, number)
  }

  /** Stops delivering events to the subscribing actor `id`, which has terminated. */
  ended(id: string): void {
    for (const [key, feeder] of this.#feeders) if (key.endsWith(` ${id}`)) feeder.end()
  }

  async unhandled(event: string, from: number): Promise<UnhandledRow[]> {
    const stream = streamOf(this.#cluster, event, true)
    return await this.#request(stream, async streams => {
      const rows: UnhandledRow[] = []
      for (let next = from, bytes = 0; bytes < PAGE_BYTES && rows.length < PAGE_ROWS;) {
        const found = await streams.next(stream, next)
        if (found === undefined) break
        rows.push({ seq: found.seq, bytes: new Uint8Array(found.bytes) })
        next = found.seq + 1
        bytes += found.bytes.length
      }
      return rows
    })
  }
  async remove(event: string, seq: number): Promise<void> {
    const stream = streamOf(this.#cluster, event, true)
    await this.#request(stream, streams => streams.remove(stream, seq))
  }
  /** Loads an unhandled event whose record holds only a reference. Rejects with the reason if it is unavailable. */
  async load(
    event: string,
    from: string | undefined,
    number: string,
    reference: EventReferenceWire,
  ): Promise<Uint8Array> {
    const [seq = 0, position = 0] = number.split('.').map(Number)
    const message = await this.#request(streamOf(this.#cluster, event, true), async streams => {
      const source = await streams.source(this.#streamFor(event, from))
      return await source.message(seq, reference.storedAt)
    })
    if (message === undefined) throw new InvalidCall('the stream does not have it any more')
    if ('reason' in message) throw new InvalidCall(message.reason)
    const events = unseal(this.#ctx, message) as Uint8Array[]
    if (reference.isWholeMessage && events.length > 1)
      throw new InvalidCall(`it stands for all ${events.length} events of its message, which only a new reader can get`)
    return events[position - 1] ?? message.bytes
  }
  /** Runs a request for a waiting caller. A failure is not retried, but thrown at once as InvalidCall. */
  async #request<T>(stream: StreamName, ask: (streams: Streams) => Promise<T>): Promise<T> {
    try {
      const streams = await this.open()
      await streams.ensure(stream)
      return await ask(streams)
    } catch (error) {
      throw callError(error)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const feeder of this.#feeders.values()) feeder.end()
    this.#streams?.then(streams => streams.close()).catch(() => {}) // the connection was never opened
  }
}

type Stores = Context<{ way: ThreadEventStore | undefined }, 'written' | 'ended'>
const storeOf = (ctx: Stores): ThreadEventStore => (ctx.state.way ??= new ThreadEventStore(ctx as Context))

/** Replies with the result of `work` as a deferred reply, so that the store can handle other messages meanwhile. */
function deferReply<T>(ctx: Stores, work: Promise<T>): Later<T> {
  const reply = ctx.later<T>()
  work.then(
    value => reply.resolve(value),
    (error: Error) => reply.reject(error),
  )
  return reply
}

const store = behavior(import.meta, {
  name: 'event store',
  state: (_group: string) => ({ way: undefined as ThreadEventStore | undefined }),
  handlers: {
    route(ctx, event: string, method: string, ...args: unknown[]): unknown {
      const threadStore = storeOf(ctx)
      switch (method) {
        case STORE: {
          const reply = ctx.later<void>()
          const [stored, fail] = [(): void => reply.resolve(), (why: Error): void => reply.reject(why)]
          const events = args[0] as Uint8Array[]
          threadStore.write(event, { number: threadStore.nextNumber(), logTime: undefined, events, stored, fail })
          return reply
        }
        case FEED:
          return threadStore.feed(event, args[0] as FeedRequestWire)
        case UNHANDLED:
          return deferReply(ctx, threadStore.unhandled(event, args[0] as number))
        case REMOVE:
          return deferReply(ctx, threadStore.remove(event, args[0] as number))
        case LOAD:
          return deferReply(ctx, threadStore.load(event, ...(args as [string | undefined, string, EventReferenceWire])))
      }
      throw new UnknownMethod(`durable events have no '${method}'`, { method })
    },
    /**
     * Stores the events that one turn of a replicated actor has emitted. The leader replica sends them, and drops them
     * from its outbox after the reply.
     */
    routeOnce(ctx, event: string, from: string, number: number, _method: string, ...args: unknown[]): unknown {
      const [events, logTime] = args as [Uint8Array[], number?]
      const reply = ctx.later<void>()
      const stored = (): void => reply.resolve()
      storeOf(ctx).write(event, { number, logTime, events, stored, fail: undefined }, from)
      return reply
    },
    stopKey() {},
    written() {},
    ended: (ctx, reader: string) => ctx.state.way?.ended(reader),
  },
  // a new leader resends all unconfirmed turns of its log at once, and none of them may be dropped
  mailbox: { capacity: 2 ** 30, bytes: 2 ** 40 },
  stopping: ctx => ctx.state.way?.close(),
})
declareTraits<Stores['state']>(store, {
  label: 'durable event store',
  internal: true,
  userKey: () => undefined,
  inspection: {
    readers: async ({ state }) => (await state.way?.readers()) ?? [],
    setAside: ({ state }, reader, number) => state.way?.setAside(reader, number),
  },
})

/**
 * Stores durable events in JetStream, on the NATS server that connects the nodes: `event<Order>('ordered', { durable:
 * jetstream })`. Needs `node: { over: nats({ servers }) }` in `createSystem`, and the package `@nats-io/jetstream`.
 */
export const jetstream: EventStore = {
  '~takes'(by, event) {
    const { platform } = receiver(by as unknown as Sends).core
    if (platform.node?.over !== undefined) return keyed(by as unknown as Sends, store, store, 'events').at(event)
    if (platform.simulated !== undefined || platform.isProbe) return undefined
    throw new InvalidCall(
      `event '${event}' is durable, which needs a NATS server: createSystem({ node: { name, over: nats({ servers }), expect } })`,
    )
  },
}
/** Returns the ref of this thread's event store for that event. Undefined in a simulation or a probe. */
export function eventsOf(by: Sends, event: string): AnyRef | undefined {
  return jetstream['~takes'](by as never, event)
}
