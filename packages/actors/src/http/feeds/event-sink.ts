// The outgoing queue of one connection that feeds share. It holds server-sent events, or messages of a WebSocket.
//
// Invariants:
// - A burst alone, such as past events or all events of one turn, never disconnects a reader.
// - A reader is cut off if it stays far behind, or if it takes no bytes for STALL_TIMEOUT_MS while it is behind or the
//   sink has ended. The client then resumes from its last event id.
// - A reader that is cut off loses its connection (`onCut`), because it may never read to the end.
// - A live answer replaces its predecessor in the queue, and a call's short reply overtakes the queue.
// - Nothing is sent after the end. A heartbeat is sent only on an idle connection.

/**
 * One message to a subscribed client, with the fields of a server-sent event. The event `again` asks it to reconnect.
 */
export interface FeedMessage {
  readonly id?: string
  readonly event?: 'missed' | 'again' | 'problem' | 'end' | 'reply' | 'stream' | 'pause' | 'cut'
  /** The payload, as JSON text. */
  readonly data?: string | undefined
  /** True for a live answer, which makes the earlier ones of its feed useless. */
  readonly isAnswer?: boolean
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
/** It is long, because network buffers hide a slow reader's progress. */
export const STALL_TIMEOUT_MS = 30_000
/** A client with more queued characters than this is disconnected, once it has lagged for BURST_MS. */
const MAX_CHARS = 2 ** 24
/** How long a client may be behind before a queue above MAX_CHARS gets it cut off. This lets bursts pass. */
const BURST_MS = 1_000
/** The approximate size of what is written at once. Small pieces show the progress of a slow reader. */
export const PIECE_CHARS: number = 2 ** 14

/** A live answer in the queue. `feed` is any object that stands for its feed. */
interface QueuedAnswer {
  readonly feed: object
  text: string
}

export class EventSink implements AsyncIterable<string> {
  readonly #onEnd = new Set<() => void>()
  readonly #onDrain: { resolve(): void; onProgress(): void }[] = []
  /** Called to close the connection of a client that is cut off. The code that writes to the connection sets it. */
  onCut: (() => void) | undefined
  /** Writes a message past the empty queue, and returns false if the connection has a backlog. WebSockets set it. */
  tryWrite: ((text: string) => boolean) | undefined
  /** The id that the client gives all its connections. Two of them overlap when one replaces the other. */
  line: string | undefined
  /** The text of a heartbeat on this connection. */
  readonly #heartbeatText: string
  #queue: (string | QueuedAnswer)[] = []
  readonly #answers = new Map<object, QueuedAnswer>()
  #replies: string[] = []
  /** The length of the queued messages, without live answers, whose number the feeds bound. */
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
   * messages. Each progress restarts it.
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
  get #count(): number {
    return this.#queue.length + this.#replies.length
  }
  get #isBehind(): boolean {
    return this.#count > BEHIND_MESSAGES || this.#chars > BEHIND_CHARS
  }
  /** Calls `run` once when the sink ends, or at once if it has ended. Returns the function that unregisters it. */
  onEnd(run: () => void): () => void {
    if (this.#hasEnded) run()
    else this.#onEnd.add(run)
    return () => this.#onEnd.delete(run)
  }

  push(text: string): void {
    if (this.#mustQueue(text)) this.#append(this.#queue, text)
  }
  /** Pushes the reply to a call. */
  pushReply(text: string): void {
    if (this.#mustQueue(text)) this.#append(text.length > PIECE_CHARS ? this.#queue : this.#replies, text)
  }
  /** Pushes a live answer of `feed`, in the place of an earlier one that still waits. */
  pushAnswer(text: string, feed: object): void {
    if (!this.#mustQueue(text)) return
    const waiting = this.#answers.get(feed)
    if (waiting !== undefined) return void (waiting.text = text)
    const answer = { feed, text }
    this.#answers.set(feed, answer)
    this.#append(this.#queue, answer)
  }
  /** Writes a message at once if that is possible. Returns true if it has to wait. */
  #mustQueue(text: string): boolean {
    if (this.#hasEnded) return false
    this.#isQuiet = false
    return this.#wake === undefined || this.#count > 0 || this.tryWrite?.(text) !== true
  }
  #append(queue: (string | QueuedAnswer)[], message: string | QueuedAnswer): void {
    queue.push(message)
    if (typeof message === 'string') this.#chars += message.length
    if (this.#isBehind) this.#watchReader()
    if (this.#chars > MAX_CHARS && performance.now() - this.#behindSince > BURST_MS) return this.cut()
    this.#wake?.()
  }
  /** Resolves when the reader has drained the queue, or the sink has ended. Senders use it for backpressure. */
  drained(onProgress: () => void): Promise<void> | undefined {
    if (this.#queue.length === 0 || this.#hasEnded) return undefined
    return new Promise(resolve => this.#onDrain.push({ resolve, onProgress }))
  }
  /** Records that the reader has taken some bytes. */
  noteProgress(): void {
    if (this.#isBehind || this.#hasEnded) this.#stall?.refresh()
    else this.#unwatchReader()
    for (const { onProgress } of this.#onDrain) onProgress()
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
    for (const run of [...this.#onEnd]) run()
    for (const { resolve } of this.#onDrain.splice(0)) resolve()
    this.#onEnd.clear()
  }
  /** Drops the queued messages, ends the sink at once, and closes the connection. */
  cut(): void {
    this.#queue = []
    this.#replies = []
    this.#answers.clear()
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
    while (this.#count === 0) {
      if (this.#hasEnded) {
        this.onCut = undefined // the reader has everything, and its connection may serve other requests
        this.#unwatchReader()
        return undefined
      }
      await new Promise<void>(wake => (this.#wake = wake))
      this.#wake = undefined
    }
    const chunk = this.takeReplies()
    let [count, chars] = [0, 0]
    for (; count < this.#queue.length && chars < PIECE_CHARS; count++) {
      const message = this.#queue[count]!
      if (typeof message === 'string') this.#chars -= message.length
      else this.#answers.delete(message.feed)
      chunk.push(typeof message === 'string' ? message : message.text)
      chars += chunk.at(-1)!.length
    }
    this.#queue.splice(0, count)
    this.noteProgress()
    if (this.#queue.length === 0) for (const { resolve } of this.#onDrain.splice(0)) resolve()
    return chunk
  }
  /** Returns the short replies that wait, if there are any. */
  takeReplies(): string[] {
    for (const reply of this.#replies) this.#chars -= reply.length
    return this.#replies.splice(0)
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

/** Splits a text into pieces of about PIECE_CHARS, and never within a surrogate pair. */
export function* piecesOf(text: string): Generator<[piece: string, isLast: boolean]> {
  for (let start = 0, end = 0; end < text.length; start = end) {
    end = start + PIECE_CHARS
    if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end++
    yield [text.slice(start, end), end >= text.length]
  }
}

/** Returns true if this message is the last one of its subscription or call. */
export const isLast = ({ event }: FeedMessage): boolean =>
  event !== undefined && event !== 'missed' && event !== 'stream' && event !== 'pause'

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
