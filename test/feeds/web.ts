// The web around a simulated cluster: virtual timers, and a network between real clients and real gateways.
//
// Invariants:
// - Gateways and clients use the global timers, clock and randomness, so these are the simulation's while a Web exists.
// - As in a browser, each request and each opening of a WebSocket carries the cookie of its moment.
// - A connection delivers in order. One that is cut loses what is in transit.
import { EventEmitter } from 'node:events'
import type { Gateway } from '@troupe/actors/http'
import type { Simulation } from '@troupe/actors/testing'
import { WebSocketServer } from 'ws'
import { schedulerOf, type SimScheduler } from '../../packages/actors/test/fixtures/follower.ts'

type Server = Pick<Gateway<unknown>, 'fetch' | 'upgrade'>

const MAX_LATENCY_MS = 20

class Timer {
  readonly #start: () => () => void
  cancel: () => void
  constructor(scheduler: SimScheduler, run: () => void, ms: number, repeats: boolean) {
    this.#start = () => scheduler.timer(Math.max(1, ms), undefined, () => (repeats && this.refresh(), run()))
    this.cancel = this.#start()
  }
  refresh(): this {
    this.cancel()
    this.cancel = this.#start()
    return this
  }
  unref(): this {
    return this
  }
}

interface Connection {
  readonly node: string
  readonly host: string
  cut(): void
}

export class Web {
  /** The gateways that the load balancer chooses from, by node. */
  readonly servers = new Map<string, Server>()
  /** The cookie of each page, by the host name that it calls. */
  readonly cookies = new Map<string, string>()
  readonly #scheduler: SimScheduler
  readonly #undo: (() => void)[] = []
  readonly #connections = new Set<Connection>()

  constructor(system: Simulation) {
    const scheduler = (this.#scheduler = schedulerOf(system))
    const timer =
      (repeats: boolean) =>
      (run: () => void, ms = 0) =>
        new Timer(scheduler, run, ms, repeats)
    const realClear = clearTimeout
    const clear = (one: unknown): void => (one instanceof Timer ? one.cancel() : realClear(one as never))
    this.#replace(globalThis, {
      setTimeout: timer(false),
      setInterval: timer(true),
      clearTimeout: clear,
      clearInterval: clear,
      fetch: this.fetch,
      WebSocket: this.#socketClass(),
    })
    this.#replace(performance, { now: () => scheduler.now })
    this.#replace(Math, { random: () => scheduler.random.unit() })
    this.#replace(WebSocketServer.prototype, {
      handleUpgrade: (_request: unknown, end: unknown, _head: unknown, accept: (end: unknown) => void) => accept(end),
    })
  }
  #replace(target: object, members: Record<string, unknown>): void {
    const real = Object.fromEntries(Object.keys(members).map(name => [name, Reflect.get(target, name)]))
    this.#undo.push(() => Object.assign(target, real))
    Object.assign(target, members)
  }
  restoreGlobals(): void {
    for (const undo of this.#undo) undo()
  }

  get now(): number {
    return this.#scheduler.now
  }
  sleep(ms: number): Promise<void> {
    return this.#scheduler.sleep(ms)
  }
  pick<T>(all: readonly T[]): T {
    return all[this.#scheduler.random.below(all.length)]!
  }
  cut(test: (connection: Pick<Connection, 'node' | 'host'>) => boolean): void {
    for (const connection of this.#connections) if (test(connection)) connection.cut()
  }

  /** Opens a connection to any gateway. `transmit` runs its argument at the other end, after the latency. */
  #connect(host: string, onCut: () => void) {
    const [node, server] = this.pick([...this.servers])
    const latency = 1 + this.#scheduler.random.below(MAX_LATENCY_MS)
    const inTransit: (() => void)[] = []
    const close = (): boolean => this.#connections.delete(connection)
    const connection: Connection = { node, host, cut: () => close() && onCut() }
    this.#connections.add(connection)
    const transmit = (arrive: () => void): void => {
      inTransit.push(arrive)
      setTimeout(() => this.#connections.has(connection) && inTransit.shift()!(), latency)
    }
    return { server, transmit, close, cut: connection.cut }
  }

  readonly fetch = (url: string, init: RequestInit): Promise<Response> => {
    const { host } = new URL(url)
    const headers = { ...(init.headers as Record<string, string>), cookie: this.cookies.get(host)! }
    const { promise, resolve, reject } = Promise.withResolvers<Response>()
    const hungUp = new AbortController()
    let body: ReadableStreamDefaultController<Uint8Array> | undefined
    const { server, transmit, close, cut } = this.#connect(host, () => {
      reject(new TypeError('fetch failed'))
      body?.error(new TypeError('terminated'))
      hungUp.abort()
    })
    init.signal?.addEventListener('abort', cut)
    const serve = async (): Promise<void> => {
      const request = new Request(url, { ...init, headers, signal: hungUp.signal })
      hungUp.signal.addEventListener('abort', () => request) // a Request follows its signal only while it is referenced
      const response = await server.fetch(request, server)
      const stream = response.body && new ReadableStream({ start: to => void (body = to), cancel: cut })
      transmit(() => resolve(new Response(stream, response)))
      for await (const chunk of response.body ?? []) transmit(() => body!.enqueue(chunk as Uint8Array))
      transmit(() => close() && body?.close())
    }
    transmit(() => void serve().catch(cut))
    return promise
  }

  /** The browser's WebSocket. The gateway gets the other end in place of one of the package `ws`. */
  #socketClass(): unknown {
    const [connect, { cookies }] = [this.#connect.bind(this), this]
    return class {
      readonly OPEN = 1
      readyState = 0
      onopen?: () => void
      onclose?: () => void
      onmessage?: (message: { data: string }) => void
      readonly send: (text: string) => void
      readonly close: () => void

      constructor(url: string) {
        const { host, pathname } = new URL(url)
        const { server, transmit, cut } = connect(host, () => {
          this.readyState = end.readyState = 3
          end.emit('close')
          this.onclose?.()
        })
        const end: EventEmitter & { readyState: number } = Object.assign(new EventEmitter(), {
          OPEN: 1,
          readyState: 1,
          send: (data: string, _options?: object, sent?: () => void) => (
            transmit(() => this.onmessage?.({ data })),
            sent?.()
          ),
          write: (frame: Buffer) => transmit(() => this.onmessage?.({ data: textOf(frame) })),
          ping: (position: string) => end.emit('pong', position),
          close: () => transmit(cut),
          terminate: cut,
          end: cut,
          resume() {},
          destroy() {},
        })
        this.send = text => transmit(() => end.emit('message', Buffer.from(text)))
        this.close = () => transmit(cut)
        const headers = { host, upgrade: 'websocket', cookie: cookies.get(host) }
        transmit(() => {
          transmit(() => ((this.readyState = 1), this.onopen?.()))
          server.upgrade({ url: pathname, headers, socket: {} } as never, end as never, Buffer.alloc(0))
        })
      }
    }
  }
}

/** Reads a short WebSocket frame, whose header has two or four bytes. */
const textOf = (frame: Buffer): string => frame.subarray(frame[1]! < 126 ? 2 : 4).toString()
