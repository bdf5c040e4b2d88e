// The gateway's response, and its two writers: to a node:http response, or as the Response of a framework.
//
// Invariant: a stream is read no faster than the caller takes it, and ends when the caller disconnects.
import type { ServerResponse } from 'node:http'
import { PIECE_CHARS, piecesOf, STALL_TIMEOUT_MS } from './feeds/event-sink.ts'
import { isHttp2StreamReset } from './calls/body.ts'
import { closeIfBodyPending, discardHttp2Body } from './calls/unread-body.ts'

interface Stream extends AsyncIterable<string | Uint8Array> {
  /** Set by the writer. The stream calls it to close the connection of a reader that does not read. */
  onCut?: (() => void) | undefined
  /** Called by the writer when the reader has taken a piece of a long chunk. */
  noteProgress?(): void
}

export interface HttpAnswer {
  readonly status: number
  readonly headers: Record<string, string>
  /** The values of `set-cookie`, which cannot be joined into one header. */
  readonly cookies?: readonly string[]
  /** The complete body, or a stream of chunks. */
  readonly body?: string | Uint8Array | Stream | undefined
  /** The problem's code, if this response reports a failure. */
  readonly problem?: string
}

export const isStream = (body: HttpAnswer['body']): body is Stream =>
  typeof body === 'object' && Symbol.asyncIterator in body

/** Writes a response. Never throws: if writing fails, the connection is closed. */
export function writeAnswer(answer: HttpAnswer, to: ServerResponse): void {
  try {
    writeOrThrow(answer, to)
  } catch {
    // Node.js has refused a header, or other middleware has started the response
    discardBody(answer.body)
    to.destroy()
  }
}
function writeOrThrow(answer: HttpAnswer, to: ServerResponse): void {
  const { status, headers, cookies, body } = answer
  const { req } = to
  if (to.destroyed || isHttp2StreamReset(req)) return discardBody(body)
  if (req.httpVersionMajor === 1) closeIfBodyPending(req, req.socket ?? to.socket, answer)
  else if (!req.complete) to.once('finish', () => discardHttp2Body(req))
  for (const cookie of cookies ?? []) to.appendHeader('set-cookie', cookie)
  if (isStream(body) && req.method === 'HEAD') {
    discardBody(body)
    return void to.writeHead(status, headers).end()
  }
  if (isStream(body)) {
    to.writeHead(status, headers)
    to.flushHeaders()
    return void pipeStream(body, to)
  }
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body))
  to.writeHead(status, headers)
  to.end(req.method === 'HEAD' ? undefined : body)
}
async function pipeStream(body: Stream, to: ServerResponse): Promise<void> {
  const chunks = inPieces(body)
  let resume: (() => void) | undefined
  let stall: NodeJS.Timeout | undefined
  let isClosed = false
  // one listener for all waits: compression middleware passes `on` to its own stream, where a `once` would leak
  to.on('drain', () => resume?.())
  to.once('close', () => {
    isClosed = true
    clearTimeout(stall)
    resume?.()
    void chunks.return?.()
  })
  body.onCut = () => to.destroy()
  try {
    for (;;) {
      const { done, value } = await chunks.next()
      if (done === true || isClosed || to.destroyed) break
      if (!to.write(value)) await new Promise<void>(resolve => (resume = resolve))
    }
    to.end()
    // the client may never read the rest
    if (!isClosed) stall = setTimeout(() => to.writableFinished || to.destroy(), STALL_TIMEOUT_MS).unref()
  } catch {
    to.destroy() // so the client can tell that the body is incomplete
  }
}
/** Iterates over a stream with its long texts in pieces, so that a slow reader's progress shows. */
function inPieces(body: Stream): AsyncIterator<string | Uint8Array> {
  const chunks = body[Symbol.asyncIterator]()
  let rest: string[] = []
  return {
    async next() {
      if (rest.length > 0) body.noteProgress?.()
      else {
        const next = await chunks.next()
        if (typeof next.value !== 'string' || next.value.length <= PIECE_CHARS) return next
        rest = Array.from(piecesOf(next.value), ([piece]) => piece).reverse()
      }
      return { value: rest.pop()! }
    },
    return: async () => (await chunks.return?.()) ?? { done: true, value: undefined },
  }
}
/** Ends a body that will not be sent, so that the producer of a stream stops. */
export function discardBody(body: HttpAnswer['body']): void {
  if (isStream(body)) void body[Symbol.asyncIterator]().return?.()
}

/** Converts a Response into an answer. The caller decides how its body is read. */
export function answerFrom({ status, headers: all }: Response, body: HttpAnswer['body']): HttpAnswer {
  const { 'set-cookie': _, ...headers } = Object.fromEntries(all)
  return { status, headers, cookies: all.getSetCookie(), body }
}

/** Converts the gateway's answer into a standard Response. A streamed body ends when the client disconnects. */
export function responseOf(
  { status, headers, cookies, body }: HttpAnswer,
  incoming: { signal(): AbortSignal },
): Response {
  const response = new Response(isStream(body) ? readable(body, incoming.signal()) : (body as string | undefined), {
    status,
    headers,
  })
  for (const cookie of cookies ?? []) response.headers.append('set-cookie', cookie)
  return response
}
function readable(body: Stream, disconnected: AbortSignal): ReadableStream<Uint8Array> {
  const chunks = inPieces(body)
  const encoder = new TextEncoder()
  return new ReadableStream(
    {
      start(to) {
        // without a network between client and gateway, only the signal ends the stream
        const leave = (): void => {
          void chunks.return?.()
          to.error(disconnected.reason)
        }
        body.onCut = () => to.error(new Error('the stream was cut off'))
        if (disconnected.aborted) leave()
        else disconnected.addEventListener('abort', leave)
      },
      async pull(to) {
        const { done, value } = await chunks.next()
        if (disconnected.aborted) return
        if (done === true) to.close()
        else to.enqueue(typeof value === 'string' ? encoder.encode(value) : value)
      },
      async cancel() {
        await chunks.return?.()
      },
    },
    { highWaterMark: 1 },
  )
}
