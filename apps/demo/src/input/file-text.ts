// The text of a file, from its bytes: UTF-8, UTF-16 or Windows-1252, whatever they turn out to be.
//
// Invariants:
// - Nothing is held but a few bytes at the beginning, and a character that is cut in two.
// - Bytes that are no UTF-8 are Windows-1252 if only ASCII came before. Any other code page of one byte a character
//   will do as well, for what a flight consists of is ASCII. Behind other UTF-8 the file is damaged, and decoding
//   throws.
// - Workbooks and archives are told by their first bytes, and refused as what they are.

const NOTHING: Buffer = Buffer.alloc(0)

/** The file is not text, but what the message says. */
export class NotText extends Error {}

export async function* textOf(bytes: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let decoder: Decoder | undefined
  let held = NOTHING
  for await (const piece of bytes) {
    held = held.length === 0 ? piece : Buffer.concat([held, piece])
    if (decoder === undefined && held.length < SIGNATURE) continue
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

/** Bytes by which a kind of file is told. */
const SIGNATURE = 4

const signatures: readonly (readonly [bytes: Buffer, what: string])[] = [
  [Buffer.from('PK\x03\x04'), 'is a workbook or another ZIP archive, not text; save its sheet as CSV'],
  [Buffer.from([0xd0, 0xcf, 0x11, 0xe0]), 'is a workbook, not text; save its sheet as CSV'],
  [Buffer.from([0x1f, 0x8b]), 'is compressed by gzip; unpack it first'],
]

function decoderFor(opening: Buffer): Decoder {
  const found = signatures.find(([bytes]) => opening.subarray(0, bytes.length).equals(bytes))
  if (found !== undefined) throw new NotText(found[1])
  const [first, second] = opening
  if (first === undefined || second === undefined) return new Bytewise()
  // by a byte order mark, or a first character from ASCII, which has a zero byte
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return new Pairwise('utf-16le')
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return new Pairwise('utf-16be')
  return new Bytewise()
}

class Pairwise implements Decoder {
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

/** UTF-8, until it is known to be Windows-1252. */
class Bytewise implements Decoder {
  readonly #utf8 = new TextDecoder('utf-8', { fatal: true })
  #windows: TextDecoder | undefined
  #ascii = true
  /** What is there of the last character. */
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
      this.#cut = NOTHING // it is among them all
      return this.#windows.decode(all)
    }
  }
}

/** How many bytes at the end are the beginning of a character of UTF-8. */
function cutBytes(bytes: Buffer): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back++) {
    const byte = bytes[bytes.length - back]!
    const isLead = byte >= 0xc0
    if (isLead) return (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) > back ? back : 0
    if (byte < 0x80) return 0
  }
  return 0
}

/** The text again, of which the first piece has been read. */
export async function* joined(first: string, rest: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  yield first
  yield* rest
}
