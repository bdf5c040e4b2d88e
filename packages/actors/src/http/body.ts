// Reads the body of a request, as a whole or in pieces.
//
// Invariants: no more is read than the limit and one piece, whatever the request says of its length; and a sender
// may be silent for SILENCE ms, which count only while the gateway waits for it. What is whole is known as soon as it is there, which with most
// requests is at once: so a short body costs no timer, and no iterator.
import type { IncomingMessage } from 'node:http'
import { InvalidCall } from '../core/errors.ts'
import { Denied, notRun } from './problem.ts'

/** ms for which nothing may come in the middle of a body. */
const SILENCE = 10_000

export const tooLarge = (most: number): Denied =>
  new Denied(413, 'content-too-large', `the body has more than ${most} bytes, which is the limit`)
const silent = (): Denied => new Denied(408, 'request-timeout', `no data has come for ${SILENCE} ms`)
const broken = (): Denied => new Denied(400, 'bad-request', 'the request was cut off')

/** The whole body of a request to Node.js' own server. Rejects with Denied. */
export function wholeOf(from: IncomingMessage, most: number): Promise<Buffer> {
  return new Promise((done, fail) => {
    if (Number(from.headers['content-length'] ?? 0) > most) return fail(tooLarge(most))
    if (from.destroyed) return fail(broken())
    const pieces: Buffer[] = []
    let length = 0
    let late: NodeJS.Timeout | undefined
    const over = (error?: Denied): void => {
      clearTimeout(late)
      from.off('data', take).off('end', over).off('close', cut)
      if (error === undefined) return done(pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces, length))
      from.pause()
      fail(error)
    }
    const take = (piece: Buffer): void => {
      late?.refresh()
      length += piece.length
      if (length > most) over(tooLarge(most))
      else pieces.push(piece)
    }
    const cut = (): void => over(broken())
    from.on('data', take).on('end', over).on('close', cut).resume()
    process.nextTick(() => {
      if (!from.complete) late = setTimeout(() => over(silent()), SILENCE)
    })
  })
}
/** The same of any other request. */
export async function gathered(body: AsyncIterable<Uint8Array> | undefined, most: number): Promise<Buffer> {
  return await joined(bounded(steady(body), most))
}
export async function joined(body: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Uint8Array[] = []
  for await (const piece of body) pieces.push(piece)
  return Buffer.concat(pieces)
}
/** Throws Denied in place of the piece that passes the limit. */
export async function* bounded(body: AsyncIterable<Uint8Array>, maxBytes: number): AsyncGenerator<Uint8Array> {
  let length = 0
  for await (const piece of body) {
    length += piece.length
    if (length > maxBytes) throw tooLarge(maxBytes)
    yield piece
  }
}

/** The pieces, as they are wanted. Throws Denied. */
export async function* steady(body: AsyncIterable<Uint8Array> | undefined): AsyncGenerator<Uint8Array> {
  if (body === undefined) return
  const pieces = body[Symbol.asyncIterator]()
  try {
    for (;;) {
      const { done, value } = await unlessSilent(pieces.next())
      if (done === true) return
      yield value
    }
  } catch (error) {
    throw error instanceof Denied ? error : broken()
  } finally {
    pieces.return?.().catch(() => {}) // a stream that has failed says so again
  }
}
function unlessSilent<T>(next: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(silent()), SILENCE)
    void next.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

// ── bodies that a framework has read ──────────────────────────────────────────────────────────────────────────────

/** A mistake in the program, so it is logged, and the caller gets a 500. */
export const consumed = (): Error =>
  notRun(
    new InvalidCall(
      'gateway: other code has read the body of this request and has not kept it; mount the gateway before the body parsers (docs/mounts.md)',
    ),
  )

/** The body from what a parser has left on the request, as those of Express do. Throws Denied, or `consumed()`. */
export function parsedBodyOf(from: IncomingMessage): Buffer {
  const { body, rawBody } = from as { body?: unknown; rawBody?: unknown }
  const { 'content-length': length = '0', 'transfer-encoding': encoding, 'content-type': type = '' } = from.headers
  if (from.httpVersionMajor === 1 && length === '0' && encoding === undefined) return Buffer.alloc(0)
  const kept = rawBody ?? body
  if (kept instanceof Uint8Array) return Buffer.from(kept.buffer, kept.byteOffset, kept.length)
  if (typeof rawBody === 'string') return Buffer.from(rawBody)
  if (body !== undefined && /^application\/json\b/i.test(type)) {
    try {
      return Buffer.from(JSON.stringify(body))
    } catch {
      throw new Denied(400, 'bad-request', 'the arguments cannot be read: they are nested too deep')
    }
  }
  if (typeof body === 'string') return Buffer.from(body)
  if (body !== undefined && /^application\/x-www-form-urlencoded\b/i.test(type)) throw unsupportedType()
  throw consumed()
}
export const unsupportedType = (): Denied =>
  new Denied(415, 'unsupported-media-type', 'send application/json (curl --json) or application/msgpack')
