// Strips leading blank space from a text stream, and the ``` lines around a block copied from a chat or a README.
//
// Invariants:
// - The first piece, if there is one, starts with a significant character.
// - At most the opening fence, or as many characters as the closing fence has, are buffered.

const FENCE = '```'
/** Matches the opening line of a Markdown code block: three backticks, and an optional language name. */
const OPENING = /^```[^\r\n]{0,40}(?=[\r\n])/
const LONGEST_OPENING = 50
const CLOSING = /[\r\n]```/

export function withoutFence(text: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  return trimmed(unfenced(trimmed(text)))
}

async function* trimmed(text: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  let begun = false
  for await (const piece of text) {
    const rest: string = begun ? piece : piece.trimStart()
    begun ||= rest !== ''
    if (rest !== '') yield rest
  }
}

async function* unfenced(text: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  let inside: boolean | undefined
  let held = ''
  for await (const piece of text) {
    held += piece
    if (inside === undefined) {
      const opening = OPENING.exec(held)
      if (opening === null && held.length < LONGEST_OPENING && FENCE.startsWith(held.slice(0, FENCE.length))) continue
      inside = opening !== null
      held = held.slice(opening?.[0].length ?? 0)
    }
    const closing = inside ? held.search(CLOSING) : -1
    if (closing >= 0) {
      yield held.slice(0, closing)
      return
    }
    const end = inside ? Math.max(0, held.length - FENCE.length) : held.length
    yield held.slice(0, end)
    held = held.slice(end)
  }
  yield held
}
