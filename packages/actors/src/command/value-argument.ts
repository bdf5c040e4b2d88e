// Reads the value of a handler's argument, or of a signal, from the command line. Pure.
//
// Invariant: a value arrives as it was written, or is refused. An order's number is never rounded.
import { parseJson, tooLargeNumberIn } from '../inspect/format.ts'
import { CommandError, EXIT } from './command.ts'

/** Reads a word as JSON. One that is no JSON is a string, unless it begins like an object, an array or a string. */
export function valueIn(word: string): unknown {
  let value: unknown
  try {
    value = parseJson(word)
  } catch (error) {
    if (!/^\s*["[{]/.test(word)) return word
    throw new CommandError(EXIT.usage, `${word} is not valid JSON: ${(error as Error).message}`)
  }
  const source = tooLargeNumberIn(word)
  if (source === undefined) return value
  const advice = `write '"${source}"' for a string, or '{"$bigint":"…"}'`
  throw new CommandError(EXIT.usage, `${source} is too large for a number; ${advice}`)
}
