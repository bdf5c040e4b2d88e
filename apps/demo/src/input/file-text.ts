// Decodes a file's bytes to text, detecting UTF-8, UTF-16 or Windows-1252.
//
// Invariants:
// - Only the first few bytes, and a character split between two chunks, are buffered.
// - Invalid UTF-8 is read as Windows-1252 if only ASCII came before. That also works for other single-byte code pages,
//   because flight data is ASCII. After non-ASCII UTF-8, it means that the file is damaged, and decoding throws.
// - Workbooks and archives are recognized by their first bytes, and refused by name.

const NOTHING: Buffer = Buffer.alloc(0)

/** Thrown for a file that is not text. The message names the kind of file. */
export class NotText extends Error {}

export async function* textOf(bytes: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let decoder: Decoder | undefined
  let held = NOTHING
  for await (const piece of bytes) {
    held = held.length === 0 ? piece : Buffer.concat([held, piece])
    if (decoder === undefined && held.length < SIGNATURE_BYTES) continue
    decoder ??= decoderFor(held)
    yield decoder.take(held)
    held = NOTHING
  }
  decoder ??= decoderFor(held)
  yield decoder.take(held)
  yield decoder.end()
}

interface Decoder {
  take(bytes: Buffer): string
  end(): string
}

/** The number of leading bytes that identify a kind of file. */
const SIGNATURE_BYTES = 4

const signatures: readonly (readonly [bytes: Buffer, what: string])[] = [
  [Buffer.from('PK\x03\x04'), 'is a workbook or another ZIP archive, not text; save its sheet as CSV'],
  [Buffer.from([0xd0, 0xcf, 0x11, 0xe0]), 'is a workbook, not text; save its sheet as CSV'],
  [Buffer.from([0x1f, 0x8b]), 'is compressed by gzip; unpack it first'],
]

function decoderFor(opening: Buffer): Decoder {
  const found = signatures.find(([bytes]) => opening.subarray(0, bytes.length).equals(bytes))
  if (found !== undefined) throw new NotText(found[1])
  const [first, second] = opening
  if (first === undefined || second === undefined) return new Utf8OrWindowsDecoder()
  // UTF-16 shows by a byte order mark, or by the zero byte of a first character from ASCII
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return new Utf16Decoder('utf-16le')
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return new Utf16Decoder('utf-16be')
  return new Utf8OrWindowsDecoder()
}

class Utf16Decoder implements Decoder {
  readonly #decoder: TextDecoder
  constructor(encoding: 'utf-16le' | 'utf-16be') {
    this.#decoder = new TextDecoder(encoding, { fatal: true })
  }
  take(bytes: Buffer): string {
    return this.#decoder.decode(bytes, { stream: true })
  }
  end(): string {
    return this.#decoder.decode()
  }
}

/** Decodes UTF-8, and switches to Windows-1252 if the bytes turn out not to be UTF-8. */
class Utf8OrWindowsDecoder implements Decoder {
  readonly #utf8 = new TextDecoder('utf-8', { fatal: true })
  #windows: TextDecoder | undefined
  #ascii = true
  /** The bytes of an incomplete character at the end of the last chunk. */
  #cut: Buffer = NOTHING

  take(bytes: Buffer): string {
    if (this.#windows !== undefined) return this.#windows.decode(bytes)
    const all = this.#cut.length === 0 ? bytes : Buffer.concat([this.#cut, bytes])
    const end = all.length - cutBytes(all)
    this.#cut = Buffer.from(all.subarray(end))
    return this.#decoded(all.subarray(0, end), all)
  }
  end(): string {
    return this.#decoded(this.#cut, this.#cut)
  }

  #decoded(whole: Buffer, all: Buffer): string {
    try {
      const text = this.#utf8.decode(whole)
      this.#ascii &&= text.length === whole.length
      return text
    } catch (error) {
      if (!this.#ascii) throw error
      this.#windows = new TextDecoder('windows-1252')
      this.#cut = NOTHING // `all` includes these bytes
      return this.#windows.decode(all)
    }
  }
}

/** Returns how many bytes at the end are an incomplete UTF-8 character. */
function cutBytes(bytes: Buffer): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back++) {
    const byte = bytes[bytes.length - back]!
    const isLead = byte >= 0xc0
    if (isLead) return (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) > back ? back : 0
    if (byte < 0x80) return 0
  }
  return 0
}

/** Prepends a piece that was already read to the rest of a text stream. */
export async function* prepend(first: string, rest: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  yield first
  yield* rest
}
