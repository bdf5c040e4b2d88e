// What goes back to a caller, and how it is written: to Node.js' own server, or as the Response of a framework.
//
// Invariants: a stream is read no faster than the caller takes it, and ends with the caller.
import type { ServerResponse } from 'node:http'
import { STALL_TIMEOUT_MS } from './outlet.ts'
import { closeIfBodyPending, discardHttp2Body } from './unread-body.ts'

interface Stream extends AsyncIterable<string | Uint8Array> {
  /** Set by the writer. The stream calls it to close the connection of a reader that does not read. */
  onCut?: (() => void) | undefined
}

export interface Answer {
  readonly status: number
  readonly headers: Record<string, string>
  /** The values of `set-cookie`, which cannot be joined into one header. */
  readonly cookies?: readonly string[]
  /** What comes in pieces is a stream. */
  readonly body?: string | Uint8Array | Stream | undefined
  /** The code of the problem, where it tells of one. */
  readonly problem?: string
}

export const isStream = (body: Answer['body']): body is Stream =>
  typeof body === 'object' && Symbol.asyncIterator in body

/** Does not throw. If the answer cannot be written, the connection closes. */
export function write(answer: Answer, to: ServerResponse): void {
  try {
    writeOrThrow(answer, to)
  } catch {
    // a header that Node.js refuses, or a response that other middleware has begun
    if (isStream(answer.body)) end(answer.body)
    to.destroy()
  }
}
function writeOrThrow(answer: Answer, to: ServerResponse): void {
  const { status, headers, cookies, body } = answer
  const { req } = to
  if (to.destroyed) return void (isStream(body) && end(body))
  if (req.httpVersionMajor === 1) closeIfBodyPending(req, req.socket ?? to.socket, answer)
  else if (!req.complete) to.once('finish', () => discardHttp2Body(req))
  for (const cookie of cookies ?? []) to.appendHeader('set-cookie', cookie)
  if (isStream(body) && req.method === 'HEAD') {
    end(body)
    return void to.writeHead(status, headers).end()
  }
  if (isStream(body)) {
    to.writeHead(status, headers)
    to.flushHeaders()
    return void flow(body, to)
  }
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body))
  to.writeHead(status, headers)
  to.end(req.method === 'HEAD' ? undefined : body)
}
async function flow(body: Stream, to: ServerResponse): Promise<void> {
  const pieces = body[Symbol.asyncIterator]()
  let resume: (() => void) | undefined
  // one listener for all: compression middleware passes `on` to its own stream, where `once` would never be removed
  to.on('drain', () => resume?.())
  to.once('close', () => {
    resume?.()
    void pieces.return?.()
  })
  body.onCut = () => to.destroy()
  try {
    for (;;) {
      const { done, value } = await pieces.next()
      if (done === true || to.destroyed) break
      if (!to.write(value)) await new Promise<void>(resolve => (resume = resolve))
    }
    to.end()
    setTimeout(() => to.writableFinished || to.destroy(), STALL_TIMEOUT_MS).unref() // it may never read what is left
  } catch {
    to.destroy() // whoever reads it sees that it is not whole
  }
}
function end(body: Stream): void {
  void body[Symbol.asyncIterator]().return?.()
}

/** `gone`: aborted when the caller does not want the answer any more. */
export function responseOf({ status, headers, cookies, body }: Answer, gone: AbortSignal): Response {
  const response = new Response(isStream(body) ? readable(body, gone) : (body as string | undefined), {
    status,
    headers,
  })
  for (const cookie of cookies ?? []) response.headers.append('set-cookie', cookie)
  return response
}
function readable(body: Stream, gone: AbortSignal): ReadableStream<Uint8Array> {
  const pieces = body[Symbol.asyncIterator]()
  const encoder = new TextEncoder()
  return new ReadableStream(
    {
      start(to) {
        // where there is no network between the two, nothing else ends it
        const leave = (): void => {
          void pieces.return?.()
          to.error(gone.reason)
        }
        body.onCut = () => to.error(new Error('the stream was cut off'))
        if (gone.aborted) leave()
        else gone.addEventListener('abort', leave)
      },
      async pull(to) {
        const { done, value } = await pieces.next()
        if (gone.aborted) return
        if (done === true) to.close()
        else to.enqueue(typeof value === 'string' ? encoder.encode(value) : value)
      },
      async cancel() {
        await pieces.return?.()
      },
    },
    { highWaterMark: 1 },
  )
}
