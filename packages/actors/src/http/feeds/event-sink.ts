// The outgoing queue of one connection that feeds share. It holds server-sent events, or messages of a WebSocket.
//
// Invariants:
// - A burst alone, such as past events or all events of one turn, never disconnects a reader.
// - A reader is cut off if it stays far behind, or if it takes nothing for STALL_TIMEOUT_MS while it is behind or the
//   sink has ended. The client then resumes from its last event id.
// - A reader that is cut off loses its connection (`onCut`), because it may never read to the end.
// - Nothing is sent after the end. A heartbeat is sent only on an idle connection.

/**
 * One message to a subscribed client, with the fields of a server-sent event. The event `again` asks it to reconnect.
 */
export interface FeedMessage {
  readonly id?: string
  readonly event?: 'missed' | 'again' | 'problem' | 'end' | 'reply' | 'stream' | 'cut'
  /** The payload, as JSON text. */
  readonly data?: string | undefined
  /** In the answer to a call: the headers `troupe-offer` and `troupe-session`. */
  readonly offer?: string | undefined
  readonly session?: string | undefined
}

/** The heartbeat of an event stream, an empty comment. Proxies and clients close a connection that is idle for long. */
export const HEARTBEAT = ':\n\n'
export const HEARTBEAT_INTERVAL_MS = 15_000

/** A client counts as behind if more messages than this are queued for it. It is then cut off if it stalls. */
const BEHIND_MESSAGES = 256
/** A client also counts as behind if more characters than this are queued for it. */
const BEHIND_CHARS = 2 ** 20
export const STALL_TIMEOUT_MS = 5_000
/** A client with more queued characters than this is disconnected, once it has lagged for BURST_MS. */
const MAX_CHARS = 2 ** 24
/** How long a client may be behind before a queue above MAX_CHARS gets it cut off. This lets bursts pass. */
const BURST_MS = 1_000
/** The approximate size of what `take` returns at once. Small chunks show the progress of a slow reader. */
const CHUNK_CHARS = 2 ** 16

export class EventSink implements AsyncIterable<string> {
  readonly #onEnd = new Set<() => void>()
  readonly #onDrain: (() => void)[] = []
  /** Called to close the connection of a client that is cut off. The code that writes to the connection sets it. */
  onCut: (() => void) | undefined
  /** Writes a message past the empty queue, and returns false if the connection has a backlog. WebSockets set it. */
  tryWrite: ((text: string) => boolean) | undefined
  /** The id that the client gives all its connections. Two of them overlap when one replaces the other. */
  line: string | undefined
  /** The text of a heartbeat on this connection. */
  readonly #heartbeatText: string
  #queue: string[] = []
  #chars = 0
  /** Set while the reader waits for a message, and so has written all earlier ones. */
  #wake: (() => void) | undefined
  #hasEnded = false
  #isQuiet = true
  /** The number of running calls whose replies will be sent over this client connection. */
  #running = 0
  #isEnding = false
  /**
   * The timer that cuts off a stalled client. It runs while the client is behind, or the sink has ended with unread
   * messages. Each `take` restarts it.
   */
  #stall: NodeJS.Timeout | undefined
  #behindSince = 0

  constructor(beat: string) {
    this.#heartbeatText = beat
  }
  get hasEnded(): boolean {
    return this.#hasEnded
  }
  /** True from the call of `end` on, also while running calls keep the sink open. */
  get isEnding(): boolean {
    return this.#isEnding
  }
  get #isBehind(): boolean {
    return this.#queue.length > BEHIND_MESSAGES || this.#chars > BEHIND_CHARS
  }
  /** Calls `run` once when the sink ends, or at once if it has ended. Returns the function that unregisters it. */
  onEnd(run: () => void): () => void {
    if (this.#hasEnded) run()
    else this.#onEnd.add(run)
    return () => this.#onEnd.delete(run)
  }

  push(text: string): void {
    if (this.#hasEnded) return
    this.#isQuiet = false
    if (this.#wake !== undefined && this.#queue.length === 0 && this.tryWrite?.(text) === true) return
    this.#queue.push(text)
    this.#chars += text.length
    if (this.#isBehind) this.#watchReader()
    if (this.#chars > MAX_CHARS && performance.now() - this.#behindSince > BURST_MS) return this.cut()
    this.#wake?.()
  }
  /** Resolves when the reader has drained the queue, or the sink has ended. Senders use it for backpressure. */
  drained(): Promise<void> | undefined {
    if (this.#queue.length === 0 || this.#hasEnded) return undefined
    return new Promise(resolve => this.#onDrain.push(resolve))
  }
  /** Sends a heartbeat, unless something else was sent since the last call. */
  sendHeartbeat(): void {
    if (this.#isQuiet) this.push(this.#heartbeatText)
    this.#isQuiet = true
  }
  /** Keeps the client's connection open for the reply of a running call, until the returned function is called. */
  holdOpen(): () => void {
    this.#running++
    return () => {
      if (--this.#running === 0 && this.#isEnding) this.end()
    }
  }
  /** Ends the sink once the running calls have replied. The reader still gets the queued messages. */
  end(): void {
    this.#isEnding = true
    if (this.#hasEnded || this.#running > 0) return
    this.#hasEnded = true
    this.#watchReader()
    this.#wake?.()
    for (const run of [...this.#onEnd, ...this.#onDrain.splice(0)]) run()
    this.#onEnd.clear()
  }
  /** Drops the queued messages, ends the sink at once, and closes the connection. */
  cut(): void {
    this.#queue = []
    this.#chars = this.#running = 0
    this.end()
    this.#unwatchReader()
    const { onCut } = this
    this.onCut = undefined
    onCut?.()
  }
  #watchReader(): void {
    if (this.#stall !== undefined) return
    this.#behindSince = performance.now()
    this.#stall = setTimeout(() => this.cut(), STALL_TIMEOUT_MS).unref()
  }
  #unwatchReader(): void {
    clearTimeout(this.#stall)
    this.#stall = undefined
  }

  /** Resolves with the next messages as soon as there are any, or with undefined at the end. */
  async take(): Promise<readonly string[] | undefined> {
    while (this.#queue.length === 0) {
      if (this.#hasEnded) {
        this.onCut = undefined // the reader has everything, and its connection may serve other requests
        this.#unwatchReader()
        return undefined
      }
      await new Promise<void>(wake => (this.#wake = wake))
      this.#wake = undefined
    }
    let [count, chars] = [0, 0]
    while (count < this.#queue.length && chars < CHUNK_CHARS) chars += this.#queue[count++]!.length
    const chunk = this.#queue.splice(0, count)
    this.#chars -= chars
    if (this.#isBehind || this.#hasEnded) this.#stall?.refresh()
    else this.#unwatchReader()
    if (this.#queue.length === 0) for (const run of this.#onDrain.splice(0)) run()
    return chunk
  }
  [Symbol.asyncIterator](): AsyncIterator<string, undefined> {
    return {
      next: async () => {
        const all = await this.take()
        return all === undefined ? { done: true, value: undefined } : { value: all.join('') }
      },
      return: async () => {
        this.onCut = undefined
        this.cut()
        return { done: true, value: undefined }
      },
    }
  }
}

/** Returns true if this message is the last one of its subscription or call. */
export const isLast = ({ event }: FeedMessage): boolean =>
  event !== undefined && event !== 'missed' && event !== 'stream'

/** Formats a message as a server-sent event. */
export function eventText({ id, event, data }: FeedMessage): string {
  const fields = [event && `event: ${event}`, id && `id: ${id}`, data !== undefined && `data: ${data}`]
  return `${fields.filter(Boolean).join('\n')}\n\n`
}
/** Formats a message as JSON with the number of its feed, for a connection that carries several feeds. */
export function numberedText(of: number, { id, event, data, offer, session }: FeedMessage): string {
  let text = `{"of":${of}`
  if (event) text += `,"event":"${event}"`
  if (id) text += `,"id":"${id}"`
  if (offer) text += `,"offer":"${offer}"`
  if (session !== undefined) text += `,"session":${JSON.stringify(session)}`
  return data === undefined ? `${text}}` : `${text},"data":${data}}`
}
