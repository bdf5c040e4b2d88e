// Prepares users' text for display: keys, state, names and log lines.
//
// Invariant: a character that draws nothing, or that reorders its neighbours, is shown as its escape. So a key cannot
// hide a part of itself, or change the words around it.

export interface Piece {
  readonly text: string
  /** The text is the escape of a character, such as `\u{202e}`. */
  readonly isEscape: boolean
}

/** Controls, format characters (bidi, zero width), lone surrogates, line separators, and fillers that draw nothing. */
const DRAWS_NOTHING = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\u115f\u1160\u3164\uffa0]/u
/** A joiner between two emoji makes one picture of them, such as a family. */
const EMOJI_JOINER = /(?<=\p{Extended_Pictographic}(?:\p{Emoji_Modifier}|\ufe0f)?)\u200d\p{Extended_Pictographic}/u
const INVISIBLE = new RegExp(`(?!${EMOJI_JOINER.source})(${DRAWS_NOTHING.source})`, 'u')
/** On one line, nobody sees the spaces at its ends. */
const INVISIBLE_IN_LINE = new RegExp(`(?!${EMOJI_JOINER.source})(${DRAWS_NOTHING.source}|^\\s|\\s$)`, 'u')

/** With `keepsLines`, line feeds and tabs stay as they are. Neighbouring escapes form one piece. */
export function piecesOf(text: string, keepsLines = false): Piece[] {
  const pieces: Piece[] = []
  for (const [index, part] of text.split(keepsLines ? INVISIBLE : INVISIBLE_IN_LINE).entries()) {
    if (part === '') continue
    const isEscape = index % 2 === 1 && !(keepsLines && (part === '\n' || part === '\t'))
    const before = pieces.at(-1)?.isEscape === isEscape ? pieces.pop()!.text : ''
    pieces.push({ text: before + (isEscape ? escapeOf(part) : part), isEscape })
  }
  return pieces
}

/** The same form as in Troupe's errors and in `npx troupe`. */
const escapeOf = (character: string): string => `\\u{${character.codePointAt(0)!.toString(16)}}`

/** Cuts the text behind `maxLength` code units, but not within a surrogate pair, and marks the cut. */
export function shortened(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text
  const splitsPair = text.codePointAt(maxLength - 1)! > 0xffff
  return `${text.slice(0, splitsPair ? maxLength - 1 : maxLength)}…`
}

/** For places that take no markup: tooltips, labels for screen readers, the window's title. */
export const visible = (text: string, maxLength = 200): string =>
  piecesOf(shortened(text, maxLength))
    .map(piece => piece.text)
    .join('')
