// The way to the durable events of a cluster: an actor on each thread that emits or reads some. It is the gateway of a
// group (core/groups/groups.ts), whose keys are the names of the events.
//
//     a turn that has emitted ── ~store ──▶ this thread's store ── one message at a time ──▶ the event's stream
//     a reader (reader.ts) ◀── ~read, in order ── its feeder, on a thread that has opened it ◀───────┘
//
// Invariants: a turn hears of its end when its events are stored. What a replicated actor emits is part of its log, and
// numbered there: its leader tells it until it is stored. The actor ends with its thread, and its connection with it.
import { randomUUID } from 'node:crypto'
import { behavior, type Context, type Later } from '../api/behavior.ts'
import type { EventStore } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import { STORE } from '../core/behaviors/built-in.ts'
import { InvalidCall, SystemClosed, UnknownMethod } from '../core/errors.ts'
import { RELEASE_9 } from '../core/peers/release.ts'
import { keyed } from '../hosting/hosted.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { seal, unseal } from '../hosting/recorded.ts'
import { sites } from '../hosting/routing.ts'
import { routesOwnKeys } from '../hosting/served-key.ts'
import { Feeder, handlerOf, type Reference, type Wanted } from './feeder.ts'
import type { NatsSettings } from './options.ts'
import { callError } from './refusals.ts'
import { FailureLog } from './retries.ts'
import { identityOf } from './server.ts'
import { senderOf, type Stored, streamAt, type StreamName, streamOf, Streams } from './streams.ts'
import { type WaitingTurn, Writer, type WriterDeps } from './writer.ts'

/** Besides STORE, what it is told, or asked. */
export const [FEED, UNHANDLED, REMOVE, LOAD] = ['~feed', '~unhandled', '~remove', '~load'] as const
/** Writers that are kept, for those who may write again. */
const MANY = 1_000
/** Bytes, and messages, of one answer to UNHANDLED. */
const [PAGE, ROWS] = [256 * 1024, 100]

/** A message of the stream of unhandled events. */
export type Row = Stored

/** Belongs to its thread, as the sockets in it do. */
class Way {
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
    // its numbers start at 1, so it shares no name with an earlier store of this thread
    this.#self = `${node!.id}/${thread}/${randomUUID()}`
    this.#settings = node!.over!.options as NatsSettings
    this.#writerDeps = {
      open: () => this.open(),
      pack: events => seal(ctx, events).bytes,
      canReadParts: () => sites(ctx).every(({ release }) => release >= RELEASE_9),
      log: new FailureLog(text => ctx.log.error(text)),
    }
  }
  /** Rejects with SystemClosed at the end. */
  readonly open = (): Promise<Streams> => {
    if (this.#isClosed) return Promise.reject(new SystemClosed('the system is closed: nothing is stored any more'))
    const { node } = receiver(this.#ctx).core.platform
    const warn = (text: string): void => this.#ctx.log.warn(text)
    const opened = (this.#streams ??= Streams.open(this.#settings, identityOf(node!), why => this.#wait(why), warn))
    opened.catch(() => {
      if (this.#streams === opened) this.#streams = undefined // the next one tries again
    })
    return opened
  }
  #wait(why: string): void {
    if (this.#isClosed) throw new SystemClosed('the system is closed')
    this.#writerDeps.log.report(`durable events wait: ${why}`, performance.now())
  }
  /** The number of a turn of an actor on this thread that is not replicated. */
  nextNumber(): number {
    return ++this.#turns
  }
  /** `from`: the replicated actor that has numbered it; else it is one of this thread's turns. */
  write(event: string, turn: WaitingTurn, from = this.#self): void {
    const key = `${event} ${from}`
    let writer = this.#writers.get(key)
    if (writer === undefined) {
      writer = new Writer(this.#writerDeps, event, streamOf(this.#cluster, event), senderOf(from))
      this.#forgetIdle()
      this.#writers.set(key, writer)
    }
    const written = writer.take(turn)
    // an actor that waits for a promise is not ended with the others
    if (written !== undefined) this.#ctx.pipe(written, 'written')
  }
  /** What they know can be asked for again. */
  #forgetIdle(): void {
    if (this.#writers.size < MANY) return
    for (const [key, writer] of this.#writers) if (writer.isIdle) this.#writers.delete(key)
  }
  feed(event: string, given: Wanted): void {
    const isOwn = given.from === this.#cluster
    const wanted = isOwn ? { ...given, handler: handlerOf(given), from: undefined } : given
    const key = `${event} ${wanted.handler} ${wanted.reader.id}`
    const known = this.#feeders.get(key)
    if (known !== undefined && known.by === wanted.by) return
    known?.end()
    // one of a group is there for ever
    if (wanted.by !== undefined) this.#ctx.watch(wanted.reader, 'ended', wanted.reader.id)
    const log = (text: string): void => this.#ctx.log.warn(`event '${event}': ${text}`)
    const names = [this.#streamFor(event, wanted.from), streamOf(this.#cluster, event, true)] as const
    const feeder = new Feeder(wanted, names, this.open, value => seal(this.#ctx, value).bytes, log)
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

  /** A reader has. */
  ended(id: string): void {
    for (const [key, feeder] of this.#feeders) if (key.endsWith(` ${id}`)) feeder.end()
  }

  async unhandled(event: string, from: number): Promise<Row[]> {
    const stream = streamOf(this.#cluster, event, true)
    return await this.#asked(stream, async streams => {
      const rows: Row[] = []
      for (let next = from, bytes = 0; bytes < PAGE && rows.length < ROWS;) {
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
    await this.#asked(stream, streams => streams.remove(stream, seq))
  }
  /** An event that was put aside as a reference. Rejects with the reason if it cannot be had. */
  async load(event: string, from: string | undefined, number: string, reference: Reference): Promise<Uint8Array> {
    const [seq = 0, position = 0] = number.split('.').map(Number)
    const message = await this.#asked(streamOf(this.#cluster, event, true), async streams => {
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
  /** For whoever waits: what goes wrong is said at once. */
  async #asked<T>(stream: StreamName, ask: (streams: Streams) => Promise<T>): Promise<T> {
    try {
      const streams = await this.open()
      await streams.make(stream)
      return await ask(streams)
    } catch (error) {
      throw callError(error)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const feeder of this.#feeders.values()) feeder.end()
    this.#streams?.then(streams => streams.close()).catch(() => {}) // it was never opened
  }
}

type Stores = Context<{ way: Way | undefined }, 'written' | 'ended'>
const wayOf = (ctx: Stores): Way => (ctx.state.way ??= new Way(ctx as Context))

/** The turn does not wait for it, as others want to store something meanwhile. */
function answer<T>(ctx: Stores, work: Promise<T>): Later<T> {
  const reply = ctx.later<T>()
  work.then(
    value => reply.resolve(value),
    (error: Error) => reply.reject(error),
  )
  return reply
}

const store = behavior(import.meta, {
  name: 'event store',
  state: (_group: string) => ({ way: undefined as Way | undefined }),
  handlers: {
    route(ctx, event: string, method: string, ...args: unknown[]): unknown {
      const way = wayOf(ctx)
      switch (method) {
        case STORE: {
          const reply = ctx.later<void>()
          const [stored, fail] = [(): void => reply.resolve(), (why: Error): void => reply.reject(why)]
          const events = args[0] as Uint8Array[]
          way.write(event, { number: way.nextNumber(), logTime: undefined, events, stored, fail })
          return reply
        }
        case FEED:
          return way.feed(event, args[0] as Wanted)
        case UNHANDLED:
          return answer(ctx, way.unhandled(event, args[0] as number))
        case REMOVE:
          return answer(ctx, way.remove(event, args[0] as number))
        case LOAD:
          return answer(ctx, way.load(event, ...(args as [string | undefined, string, Reference])))
      }
      throw new UnknownMethod(`durable events have no '${method}'`, { method })
    },
    /** By whoever leads the replicas of an actor: it forgets what this has answered. */
    routeOnce(ctx, event: string, from: string, number: number, _method: string, ...args: unknown[]): unknown {
      const [events, logTime] = args as [Uint8Array[], number?]
      const reply = ctx.later<void>()
      const stored = (): void => reply.resolve()
      wayOf(ctx).write(event, { number, logTime, events, stored, fail: undefined }, from)
      return reply
    },
    stopKey() {},
    written() {},
    ended: (ctx, reader: string) => ctx.state.way?.ended(reader),
  },
  // a new leader tells all that its log still holds at once, and none of that may be dropped
  mailbox: { capacity: 2 ** 30, bytes: 2 ** 40 },
  stopping: ctx => ctx.state.way?.close(),
})
routesOwnKeys(store.name)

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
      `event '${event}' is durable, which needs a NATS server: createSystem({ node: { name, over: nats({ servers }) } })`,
    )
  },
}
/** What is told of events, or asked; in the name of nobody. */
export function eventsOf(by: Sends, event: string): AnyRef | undefined {
  return jetstream['~takes'](by as never, event)
}
