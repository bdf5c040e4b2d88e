// What goes out on one connection that feeds share, as text in pieces: server-sent events, or messages of a WebSocket.
//
// Invariants:
// - A burst is no reason to cut a reader off, however large: past events, or all events of one turn. A reader is cut
//   off if it takes nothing for STALL_TIMEOUT_MS while it is behind or the outlet has ended, or if it stays far behind.
//   It comes back with its last id.
// - A reader that is cut off loses its connection (`onCut`), as it may never read up to the end.
// - Nothing is sent after the end. A heartbeat goes out when nothing else has for a while (`beat`).

/** What a feed says: the fields of a server-sent event. */
export interface Message {
  readonly id?: string
  readonly event?: 'missed' | 'again' | 'problem' | 'end' | 'reply'
  /** JSON. */
  readonly data?: string
}

/** A comment in an event stream. Proxies and clients close a connection that is silent for long. */
export const HEARTBEAT = ':\n\n'
export const HEARTBEAT_INTERVAL_MS = 15_000

/** With more than this waiting, a reader is behind. */
const [BEHIND_MESSAGES, BEHIND_CHARS] = [256, 2 ** 20]
export const STALL_TIMEOUT_MS = 5_000
/** No more than this may wait for a reader that has been behind for BURST_MS. */
const [MAX_CHARS, BURST_MS] = [2 ** 24, 1_000]
/** `take` gives about so much at once. Small chunks show the progress of a slow reader. */
const CHUNK_CHARS = 2 ** 16

export class Outlet implements AsyncIterable<string> {
  readonly #onEnd = new Set<() => void>()
  readonly #onRoom: (() => void)[] = []
  /** Closes the connection. Set by whoever writes to it. */
  onCut: (() => void) | undefined
  /** A heartbeat, as it is written. */
  readonly #beat: string
  #waiting: string[] = []
  #chars = 0
  #wake: (() => void) | undefined
  #isOver = false
  #isQuiet = true
  /** Calls whose replies go out here. */
  #running = 0
  #isEnding = false
  /** Runs while the reader is behind, or has not read up to the end. Each `take` restarts it. */
  #stall: NodeJS.Timeout | undefined
  #behindSince = 0

  constructor(beat: string) {
    this.#beat = beat
  }
  get isOver(): boolean {
    return this.#isOver
  }
  get #isBehind(): boolean {
    return this.#waiting.length > BEHIND_MESSAGES || this.#chars > BEHIND_CHARS
  }
  /** Called once: when it has ended, or at once where it has. Gives what takes it back. */
  onEnd(run: () => void): () => void {
    if (this.#isOver) run()
    else this.#onEnd.add(run)
    return () => this.#onEnd.delete(run)
  }

  push(text: string): void {
    if (this.#isOver) return
    this.#isQuiet = false
    this.#waiting.push(text)
    this.#chars += text.length
    if (this.#isBehind) this.#watchReader()
    if (this.#chars > MAX_CHARS && performance.now() - this.#behindSince > BURST_MS) return this.cut()
    this.#wake?.()
  }
  /** Resolves when the reader has taken all that waits, or the outlet has ended. For senders that can wait. */
  room(): Promise<void> | undefined {
    if (this.#waiting.length === 0 || this.#isOver) return undefined
    return new Promise(resolve => this.#onRoom.push(resolve))
  }
  /** Sends a heartbeat, unless something else was sent since the last call. */
  beat(): void {
    if (this.#isQuiet) this.push(this.#beat)
    this.#isQuiet = true
  }
  /** A call runs whose reply goes out here, until what this gives is called: the end waits for it. */
  runs(): () => void {
    this.#running++
    return () => {
      if (--this.#running === 0 && this.#isEnding) this.end()
    }
  }
  /** Ends once what waits has gone. */
  end(): void {
    this.#isEnding = true
    if (this.#isOver || this.#running > 0) return
    this.#isOver = true
    this.#watchReader()
    this.#wake?.()
    for (const run of [...this.#onEnd, ...this.#onRoom.splice(0)]) run()
    this.#onEnd.clear()
  }
  /** Ends at once, and closes the connection. */
  cut(): void {
    this.#waiting = []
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

  /** The next messages, as soon as there are any; undefined at the end. */
  async take(): Promise<readonly string[] | undefined> {
    while (this.#waiting.length === 0) {
      if (this.#isOver) {
        this.onCut = undefined // the reader has everything, and its connection may serve other requests
        this.#unwatchReader()
        return undefined
      }
      await new Promise<void>(wake => (this.#wake = wake))
    }
    let [count, chars] = [0, 0]
    while (count < this.#waiting.length && chars < CHUNK_CHARS) chars += this.#waiting[count++]!.length
    const chunk = this.#waiting.splice(0, count)
    this.#chars -= chars
    if (this.#isBehind || this.#isOver) this.#stall?.refresh()
    else this.#unwatchReader()
    if (this.#waiting.length === 0) for (const run of this.#onRoom.splice(0)) run()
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

/** Whether a feed or a call ends with this message. */
export const isLast = ({ event }: Message): boolean => event !== undefined && event !== 'missed'

/** As a server-sent event. */
export function eventText({ id, event, data }: Message): string {
  const fields = [event && `event: ${event}`, id && `id: ${id}`, data !== undefined && `data: ${data}`]
  return `${fields.filter(Boolean).join('\n')}\n\n`
}
/** As one of several feeds, by its number. */
export function numberedText(of: number, { id, event, data }: Message): string {
  const fields = [
    `"of":${of}`,
    event && `"event":"${event}"`,
    id && `"id":"${id}"`,
    data !== undefined && `"data":${data}`,
  ]
  return `{${fields.filter(Boolean).join(',')}}`
}
