// Parses event streams (HTML Standard, 9.2.6) from chunks of bytes that may be split anywhere.
//
// Invariants:
// - An event is emitted when its closing empty line arrives. An event that is cut off before that line is dropped.
// - Comments produce no event. They only keep the connection alive. A connection that is idle for too long is closed.

/** The fields of one server-sent event. An event with only an `id` sets the position from which to resume. */
export interface StreamEvent {
  id?: string
  event?: string
  data?: string
}

/**
 * Returns a parser for one stream. Call it with each chunk in order; it returns the events that the chunk completes.
 */
export function eventReader(): (chunk: Uint8Array) => StreamEvent[] {
  const decoder = new TextDecoder()
  let partialLine = ''
  let trailingCr = ''
  let fields: Record<string, string> = {}
  return chunk => {
    // Only new text is searched, so that a long line takes linear time. A trailing CR may be the first half of a CRLF.
    const text = trailingCr + decoder.decode(chunk, { stream: true })
    trailingCr = text.endsWith('\r') ? '\r' : ''
    const lines = text.slice(0, text.length - trailingCr.length).split(/\r\n|\n|\r/)
    lines[0] = partialLine + lines[0]
    partialLine = lines.pop()!
    const events: StreamEvent[] = []
    for (const line of lines) {
      const [, name, value = ''] = /^([^:]*)(?:: ?(.*))?$/s.exec(line)!
      if (name) fields[name] = name === 'data' && 'data' in fields ? `${fields['data']}\n${value}` : value
      else if (line === '') {
        if (Object.keys(fields).length > 0) events.push(fields)
        fields = {}
      }
    }
    return events
  }
}

/** A connection that receives nothing for this long counts as dead. A gateway sends a heartbeat every 15 s. */
export const IDLE_TIMEOUT_MS = 40_000

const END_OF_STREAM = { value: undefined }

/**
 * Yields the events of a response, and reads no faster than the consumer takes them. Ends without an error when the
 * response ends, is cut off, or is idle for IDLE_TIMEOUT_MS or the time in its header `troupe-idle`.
 */
export async function* eventsOf(
  { body, headers }: Response,
  onBytes?: () => void,
): AsyncGenerator<StreamEvent, void, undefined> {
  const idleMs = Number(headers.get('troupe-idle')) || IDLE_TIMEOUT_MS
  const read = eventReader()
  const reader = body!.getReader()
  const cancel = (): void => void reader.cancel().catch(() => {}) // the stream may have failed already
  try {
    for (;;) {
      const idleTimer = setTimeout(cancel, idleMs)
      const { value } = await reader.read().catch(() => END_OF_STREAM)
      clearTimeout(idleTimer)
      if (value === undefined) return
      onBytes?.()
      yield* read(value)
    }
  } finally {
    cancel()
  }
}
