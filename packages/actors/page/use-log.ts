// Follows the log of the cluster, and connects again when the stream ends.
//
// Invariants:
// - The page keeps the last MAX_LINES lines, and draws at most twice a second however fast they come.
// - Each new stream starts with the recent lines. Those that the page has already are not listed twice.
// - A hidden page holds no stream: a browser has few connections to one server for all its tabs.
import { useEffect, useState } from 'preact/hooks'
import { identityOfLine } from './format.ts'
import type { Inspector, LogLine } from './inspector.ts'
import { usePoller } from './use-view.tsx'

export type NumberedLine = LogLine & { readonly id: number }

export const MAX_LINES = 2_000
const REDRAW_MS = 500
const RECONNECT_MS = 2_000

class Tail {
  /** In order of arrival. */
  lines: NumberedLine[] = []
  received = 0
  /** Why the last stream has ended. It is cleared once the next one has lasted. */
  failure: Error | undefined
  #connectedAt = 0
  #stream: AbortController | undefined
  #retryAt = 0

  follow(inspector: Inspector): void {
    const now = performance.now()
    if (this.#stream !== undefined && now > this.#connectedAt + RECONNECT_MS) this.failure = undefined
    if (this.#stream !== undefined || now < this.#retryAt) return
    this.#connectedAt = now
    const stream = (this.#stream = new AbortController())
    void this.#read(inspector, stream.signal).catch((error: unknown) => {
      this.failure = error as Error
      this.#retryAt = performance.now() + RECONNECT_MS
      if (this.#stream === stream) this.#stream = undefined
    })
  }

  stop(): void {
    this.#stream?.abort()
    this.#stream = undefined
  }

  async #read(inspector: Inspector, signal: AbortSignal): Promise<void> {
    const known = new Set(this.lines.map(identityOfLine))
    for await (const line of inspector.logs({ signal })) {
      if (known.has(identityOfLine(line))) continue
      this.lines.push({ ...line, id: this.received++ })
      if (this.lines.length >= 2 * MAX_LINES) this.lines = this.lines.slice(MAX_LINES)
    }
  }
}

/** `lines` has the newest first. It is undefined until the recent lines have had time to come. */
export function useLog(): { lines: readonly NumberedLine[] | undefined; failure: Error | undefined } {
  const poller = usePoller()
  const [lines, setLines] = useState<readonly NumberedLine[]>()
  const [failure, setFailure] = useState<Error>()
  useEffect(() => {
    const tail = new Tail()
    let drawn: number | undefined
    const timer = setInterval(() => {
      if (document.hidden) return tail.stop()
      tail.follow(poller.inspector)
      setFailure(tail.failure)
      if (drawn === tail.received || (poller.isPaused && drawn !== undefined && drawn > 0)) return
      drawn = tail.received
      setLines(tail.lines.slice(-MAX_LINES).toSorted((a, b) => b.at - a.at || b.id - a.id))
    }, REDRAW_MS)
    tail.follow(poller.inspector)
    return () => {
      clearInterval(timer)
      tail.stop()
    }
  }, [poller])
  return { lines, failure }
}
