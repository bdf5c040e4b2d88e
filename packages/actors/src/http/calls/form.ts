// Reads an upload from an HTML form (multipart/form-data). The package @fastify/busboy parses the envelope.
//
// Invariants:
// - The file is read no faster than it is consumed.
// - The file ends without an error only if the whole envelope is valid. So a truncated form never passes as complete.
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { withSizeLimit, withIdleTimeout } from './body.ts'
import type { Incoming } from '../incoming.ts'
import { Denied } from '../problem.ts'

const MAX_PARTS = 1_000

export interface Form {
  /**
   * The text fields that have arrived so far. The file's own field has the name of the file, as in a form that is sent
   * without files.
   */
  readonly fields: readonly (readonly [name: string, value: string])[]
  readonly file: AsyncIterable<Uint8Array>
}

/**
 * Resolves when the file begins. `maxFileBytes` limits the file, and `maxOtherBytes` the rest of the envelope. Rejects
 * with Denied, and so does reading the file.
 */
export async function readForm(incoming: Incoming, maxFileBytes: number, maxOtherBytes: number): Promise<Form> {
  const parser = await createParser(incoming.header('content-type')!, maxOtherBytes)
  const fields: [string, string][] = []
  const first = Promise.withResolvers<Readable>()
  let file: Readable | undefined
  let fieldBytes = 0
  const fail = (detail: string): void => void parser.destroy(new Denied(422, 'invalid-arguments', detail))
  parser.on('field', (name, value, _isNameCut, isValueCut) => {
    fieldBytes += value.length
    if (isValueCut || fieldBytes > maxOtherBytes)
      parser.destroy(new Denied(413, 'content-too-large', `the fields have more than ${maxOtherBytes} bytes`))
    else fields.push([name, value])
  })
  parser.on('file', (name, stream, filename) => {
    stream.on('error', error => parser.destroy(error))
    // a browser sends a part with an empty file name for an input in which no file was chosen
    if (filename === '') return void stream.resume()
    if (file !== undefined) return fail('the form has more than one file')
    fields.push([name, filename ?? ''])
    first.resolve((file = stream))
  })
  parser.on('partsLimit', () => fail(`the form has more than ${MAX_PARTS} parts`))

  const envelope = Readable.from(withSizeLimit(withIdleTimeout(incoming.body), maxFileBytes + maxOtherBytes), {
    highWaterMark: 1,
  })
  const parsed = pipeline(envelope, parser).catch((error: unknown) => {
    const denied = error instanceof Denied ? error : unreadable()
    file?.destroy(denied)
    throw denied
  })
  parsed.then(() => first.reject(new Denied(422, 'invalid-arguments', 'the form has no file')), first.reject)

  async function* pieces(stream: Readable): AsyncGenerator<Uint8Array> {
    try {
      yield* withSizeLimit(stream as AsyncIterable<Uint8Array>, maxFileBytes)
      await parsed
    } catch (error) {
      throw error instanceof Denied ? error : unreadable()
    } finally {
      parser.destroy()
    }
  }
  return { fields, file: pieces(await first.promise) }
}

/** Loads the parser on first use, because most programs take no forms. */
async function createParser(contentType: string, fieldSize: number) {
  const { Busboy } = await import('@fastify/busboy')
  try {
    return new Busboy({ headers: { 'content-type': contentType }, limits: { fieldSize, parts: MAX_PARTS } })
  } catch {
    throw unreadable()
  }
}
const unreadable = (): Denied => new Denied(400, 'bad-request', 'the body is not valid multipart/form-data')
