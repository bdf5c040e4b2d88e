// Tells the two reasons apart for which `identify` throws: an invalid token, and a database or service that is down.
//
// Invariant: only an error's code or name counts, and not its text.
import { Refusal, TroupeError } from '../../core/errors.ts'

/**
 * Matches the codes of the system (`ECONNREFUSED`), of SQLite, MySQL and `fetch`, of timeouts, and a SQLSTATE. Class 22 of
 * SQLSTATE is left out, as it means that the token was malformed.
 */
const OUTAGE_CODE_PATTERN =
  /^(?:E[A-Z]+$|(?:EAI|(?:ERR_)?SQLITE|ER|PROTOCOL|UND_ERR)_|(?!22)(?=.*\d)[\dA-Z]{5}$)|_TIMEOUT$/
const MAX_CAUSE_DEPTH = 8

/** True if the error or one of its causes has the code of an outage, is a timeout, or is that of an unanswered ask. */
export function isOutage(error: unknown, depth: number = 0): boolean {
  if (error instanceof TroupeError) return !(error instanceof Refusal) || error.ran !== 'yes'
  if (typeof error !== 'object' || error === null || depth === MAX_CAUSE_DEPTH) return false
  const { code, name, cause } = error as Partial<NodeJS.ErrnoException>
  return (
    (typeof code === 'string' && OUTAGE_CODE_PATTERN.test(code)) ||
    name === 'TimeoutError' ||
    isOutage(cause, depth + 1)
  )
}
