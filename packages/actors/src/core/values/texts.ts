// Detects strings that do not survive UTF-8. A lone surrogate has no encoding, and a TextDecoder, which msgpackr uses
// for long strings, drops a leading U+FEFF as a byte order mark.
//
// Invariant: the writer escapes such a string, or puts other text before it. The reader never compensates, because
// replicas of different releases must decode the same log to the same values.
const BYTE_ORDER_MARK = 0xfeff

/** True if every UTF-8 decoder returns the string unchanged. */
export function isPlainText(text: string): boolean {
  return text.isWellFormed() && text.charCodeAt(0) !== BYTE_ORDER_MARK
}

/** Returns an equivalent RegExp source in which the characters that do not survive UTF-8 are escaped. */
export function patternText(source: string): string {
  if (isPlainText(source)) return source
  // A backslash before such a character is redundant. Other escape sequences stay unchanged.
  return source.replace(/\\?(\p{Surrogate}|^\uFEFF)|\\./gsu, (all, unit?: string) =>
    unit === undefined ? all : `\\u${unit.charCodeAt(0).toString(16)}`,
  )
}
