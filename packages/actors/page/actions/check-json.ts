// Checks the JSON that an operator types, so that a handler never gets another number than the one typed.
import { tooLargeNumberIn } from '../format.ts'

/** Returns what is wrong with the text, or the empty string. */
export function checkJson(text: string): string {
  try {
    JSON.parse(text)
  } catch {
    return 'Write JSON. Text needs double quotes.'
  }
  const tooLarge = tooLargeNumberIn(text)
  return tooLarge === undefined ? '' : `${tooLarge} does not fit a number. Write it as text, or as { "$bigint": "…" }.`
}
