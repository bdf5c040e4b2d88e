// Checks the JSON that an operator types, so that a handler never gets another number than the one typed.

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/** Returns what is wrong with the text, or the empty string. */
export function checkJson(text: string): string {
  try {
    JSON.parse(text)
  } catch {
    return 'Write JSON. Text needs double quotes.'
  }
  const tooLarge = text.match(STRING_OR_NUMBER)?.find(token => !token.startsWith('"') && !fitsNumber(token))
  return tooLarge === undefined ? '' : `${tooLarge} does not fit a number. Write it as text, or as { "$bigint": "…" }.`
}

/** Whoever writes an exponent does not mean each digit. */
const fitsNumber = (token: string): boolean =>
  /e/i.test(token) ? Number.isFinite(Number(token)) : Math.abs(Number(token)) <= Number.MAX_SAFE_INTEGER
