// All feeds of a client. They share one line to the gateway: a WebSocket if the gateway takes them, else an event stream.
//
// Invariants:
// - There is one line at most, and only what comes by it counts. A stream cannot be asked for more, or for less:
//   another one takes its place, and each feed goes on behind the last event that was heard.
// - `from` says for each feed when it has to be asked for, and one timer waits for the first of them.
// - A line that has been silent for too long is dead, whatever the socket says.
// - A WebSocket has the cookies of the moment at which it opened, and a page cannot see them change. So a feed is asked
//   for on an open one only after a probe has shown that the caller is still the same.
import { newId } from './call.ts'
import type { FeedState, Problem, Stop } from './door-types.ts'
import { eventsOf, SILENCE } from './event-stream.ts'
import { type CallError, failureOf } from './failure.ts'
import { type Feed, interrupted } from './feed.ts'
import { ALL_FEEDS, type ClientOptions, type Requests } from './requests.ts'
import { fromJson } from './value.ts'

/** What the gateway says of the feed of that number, or of all. */
interface Message {
  readonly of?: number
  readonly id?: string
  readonly event?: 'missed' | 'again' | 'problem' | 'end'
  readonly data?: unknown
  readonly offer?: string
}

interface Line {
  /** Aborted when another line takes its place, or nothing is followed any more. */
  readonly ending: AbortController
  /** Of a WebSocket. Until that is open nothing goes out, and then all that is wanted. */
  say?: ((message: object) => void) | undefined
}

/** ms in which changes are gathered before another stream takes the place of the last one. */
const GATHER = 20
/** WebSockets that may fail before one does without them: something on the way may not let them through. */
const TRIES = 2
/** A proxy may hold an upgrade without answering it. */
const HANDSHAKE_TIMEOUT_MS = 5_000

export class Feeds {
  readonly #requests: Requests
  readonly #options: ClientOptions
  readonly #feeds = new Map<number, Feed>()
  /** By which the gateway knows that one stream takes the place of another. */
  readonly #name = newId()
  #count = 0
  #line: Line | undefined
  /** The line is a stream that has more than is wanted. */
  #stale = false
  #timer: ReturnType<typeof setTimeout> | undefined
  #state = ''
  /** WebSockets that could not be opened, in a row. */
  #shut = 0
  #isProbing = false

  constructor(requests: Requests, options: ClientOptions) {
    this.#requests = requests
    this.#options = options
    requests.onCallerChange = () => {
      this.#close()
      for (const feed of this.#all(isOpen)) feed.from = 0
      this.#plan()
    }
  }

  follow(path: string, heard: Pick<Feed, 'hear' | 'missed' | 'problem' | 'state'>, signal?: AbortSignal): Stop {
    const of = ++this.#count
    const stop = (): void => {
      signal?.removeEventListener('abort', stop)
      if (!this.#feeds.delete(of)) return
      if (this.#line?.say) this.#line.say({ of })
      else this.#stale = true
      this.#plan()
    }
    if (signal?.aborted) return stop
    if (this.#state === 'refused') this.#state = '' // this one may not be
    signal?.addEventListener('abort', stop)
    this.#feeds.set(of, { ...heard, of, path, asked: 0, from: 0, pauses: 0 })
    this.#plan()
    return stop
  }

  /** Waits until something has to be asked for. */
  #plan(): void {
    clearTimeout(this.#timer)
    const line = this.#line
    if (this.#feeds.size === 0) return this.#close()
    const first = line && this.#stale ? 0 : Math.min(...this.#all(() => true).map(({ from }) => from))
    const wait = Math.max(first - performance.now(), line && !line.say ? GATHER : 0)
    if (wait < OPEN && !this.#isProbing) this.#timer = setTimeout(() => void this.#ask(), wait)
  }
  #all(which: (feed: Feed) => boolean): Feed[] {
    return [...this.#feeds.values()].filter(which)
  }

  #close(): void {
    // the gateway frees their places at once, and not only when the connection has closed
    for (const of of this.#feeds.keys()) this.#line?.say?.({ of })
    this.#line?.ending.abort()
    this.#line = undefined
  }

  async #ask(): Promise<void> {
    const now = performance.now()
    const newest = this.#count // the probe says nothing about a feed that is added while it is under way
    const isDue = ({ of, from }: Feed): boolean => (from <= now && of <= newest) || (from === OPEN && !this.#line?.say)
    try {
      this.#isProbing = this.#wantsSocket
      if (this.#isProbing && !(await this.#requests.probe(AbortSignal.timeout(SILENCE)))) this.#close()
    } catch (error) {
      this.#close()
      this.#isProbing = false
      const feeds = this.#all(isDue)
      for (const feed of feeds) if (!isOpen(feed)) feed.asked = now // this try counts, or the pauses would not grow
      return this.#interrupt(feeds, error as CallError)
    }
    this.#isProbing = false
    if (!this.#wantsSocket) this.#close()
    const line = this.#line
    const feeds = this.#all(isDue)
    for (const feed of feeds) Object.assign(feed, { asked: now, from: OPEN })
    if (line?.say) this.#follow(line, feeds)
    else this.#open()
    this.#plan()
  }
  get #wantsSocket(): boolean {
    return this.#requests.sockets && this.#shut < TRIES
  }

  /** Replaces the line by one that has all open feeds. */
  #open(): void {
    this.#close()
    if (this.#all(isOpen).length === 0) return
    const line: Line = (this.#line = { ending: new AbortController() })
    const cut = (error?: CallError): void => {
      if (this.#line !== line) return // another one has taken its place
      this.#close()
      this.#requests.isDown = true
      this.#interrupt(this.#all(isOpen), error)
    }
    const fallBack = (): Promise<void> | void => {
      if (this.#line !== line) return
      this.#shut++
      return this.#byStream(line, cut)
    }
    this.#stale = false
    const over = this.#wantsSocket ? this.#bySocket(line).catch(fallBack) : this.#byStream(line, cut)
    over.then(() => cut(), cut)
  }

  async #byStream(line: Line, onTimeout: () => void): Promise<void> {
    line.say = undefined
    const headers = { 'content-type': 'application/json', accept: 'text/event-stream', 'troupe-line': this.#name }
    const body = JSON.stringify(this.#all(isOpen).map(feed => wishOf(feed)))
    const late = setTimeout(onTimeout, SILENCE)
    const response = await this.#requests
      .send(ALL_FEEDS, { method: 'POST', headers, body, signal: line.ending.signal })
      .finally(() => clearTimeout(late))
    for await (const { data } of eventsOf(response)) if (data !== undefined && this.#line === line) this.#hear(data)
  }

  /** Resolves when the WebSocket ends. Rejects if it never carried a message. */
  #bySocket(line: Line): Promise<void> {
    line.say = () => {}
    return new Promise((resolve, reject) => {
      const socket = new WebSocket(this.#requests.socketUrl, 'troupe')
      let settle: () => void = reject
      const close = (): void => {
        clearTimeout(late)
        socket.onopen = socket.onclose = socket.onerror = socket.onmessage = null
        socket.close()
        settle()
      }
      let late = setTimeout(close, HANDSHAKE_TIMEOUT_MS)
      line.ending.signal.addEventListener('abort', close)
      socket.onclose = socket.onerror = close
      socket.onopen = () => {
        line.say = message => socket.readyState === socket.OPEN && socket.send(JSON.stringify(message))
        this.#follow(line, this.#all(isOpen))
      }
      socket.onmessage = ({ data }) => {
        settle = resolve
        this.#shut = 0
        clearTimeout(late)
        late = setTimeout(close, SILENCE)
        this.#hear(String(data))
      }
    })
  }
  #follow({ say }: Line, feeds: readonly Feed[]): void {
    // by the `say` of now: once a socket is open, all are asked for there
    const ask = (own: Record<string, string>): void => {
      for (const feed of feeds) if (this.#feeds.has(feed.of)) say!(wishOf(feed, own))
    }
    this.#requests.headers().then(ask, (error: CallError) => this.#interrupt(feeds, error))
  }

  #hear(text: string): void {
    const message = fromJson(text) as Message
    const { of, id, event, data, offer } = message
    if (offer !== undefined) this.#requests.offered(offer)
    const feeds = this.#all(feed => of === undefined || feed.of === of)
    if (event === 'again') {
      const from = performance.now() + Math.random() * Number(data)
      for (const feed of feeds) feed.from = Math.min(feed.from, from)
      return this.#plan()
    }
    const [feed] = feeds
    if (of === undefined || feed === undefined) return
    if (event === 'problem') return this.#interrupt(feeds, failureOf(data as Problem))
    if (!feed.isLive) feed.state?.('open')
    feed.isLive = true
    if (this.#state !== 'refused' && this.#all(isOpen).length === this.#feeds.size) this.#tell('open')
    feed.last = id ?? feed.last
    if (event === 'end') {
      this.#feeds.delete(of)
      return this.#plan()
    }
    if (text === feed.said) return
    feed.said = text
    try {
      if (event === 'missed') feed.missed()
      else if ('data' in message) feed.hear(data)
    } catch (error) {
      feed.problem(error as Error) // the listener's own: the feed goes on
    }
  }

  #interrupt(feeds: readonly Feed[], error?: CallError): void {
    const now = performance.now()
    const chance = Math.random()
    for (const feed of feeds) {
      const isRefused = !interrupted(feed, now, chance, error)
      if (isRefused) this.#feeds.delete(feed.of)
      const state = isRefused ? 'refused' : 'waiting'
      feed.isLive = false
      feed.state?.(state, error)
      this.#tell(state)
      // what has no status was thrown by the program's `headers`, and would be thrown for ever
      if (isRefused || (error && error.status === undefined)) feed.problem(error!)
    }
    this.#plan()
  }
  #tell(state: FeedState): void {
    if (this.#state !== state) this.#options.state?.((this.#state = state))
  }
}

/** The `from` of a feed that is open. */
const OPEN = Number.POSITIVE_INFINITY
const isOpen = ({ from }: Feed): boolean => from === OPEN

const wishOf = ({ of, path, last }: Feed, headers: Record<string, string> = {}): object => ({
  of,
  path,
  headers: last === undefined ? headers : { ...headers, 'last-event-id': last },
})
