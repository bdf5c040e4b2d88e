// Decodes a file's bytes as UTF-8 text.
//
// Invariants:
// - A byte that is not UTF-8 becomes U+FFFD. Flight data is ASCII, so a file in a code page such as Windows-1252 is read
//   too, unless such a byte is in a cell that counts (row-error.ts).
// - Workbooks, archives and UTF-16 files are refused by name, because an error about their header would not help.

/** Thrown for a file that cannot be read as UTF-8 text. The message names the kind of file. */
export class NotText extends Error {}

/** The number of leading bytes that identify a kind of file. */
const SIGNATURE_BYTES = 4
/** Patterns for those bytes in hex. UTF-16 starts with a byte order mark, or with a character that has one zero byte. */
const signatures: readonly (readonly [hex: RegExp, what: string])[] = [
  [/^504b0304/, 'is a workbook or another ZIP archive, not text; save its sheet as CSV'],
  [/^d0cf11e0/, 'is a workbook, not text; save its sheet as CSV'],
  [/^1f8b/, 'is compressed by gzip; unpack it first'],
  [/^(?!0000)(?:fffe|feff|00..|..00)/, 'is UTF-16 text; save it as UTF-8'],
]

export async function* textOf(bytes: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder()
  let opening = ''
  for await (const piece of bytes) {
    if (opening.length < 2 * SIGNATURE_BYTES) {
      opening += piece.toString('hex', 0, SIGNATURE_BYTES)
      for (const [hex, what] of signatures) if (hex.test(opening)) throw new NotText(what)
    }
    yield decoder.decode(piece, { stream: true })
  }
  yield decoder.decode()
}

/** Prepends a piece that was already read to the rest of a text stream. */
export async function* prepend(first: string, rest: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  yield first
  yield* rest
}
