// Reads and writes histories as JSON lines, one operation per line, as `pnpm chaos` writes and other checkers read
// them: `{"client":3,"call":1001,"return":1042,"op":"write","key":"a","input":7,"output":null,"status":"ok"}`
//
// Invalid input is an error that names its line, because a checker that guesses proves nothing. A client runs one
// operation at a time, and none after an operation of unknown outcome. A history that breaks this was recorded wrongly.
import { type Operation, formatValue } from './model.ts'

/** The codes of a HistoryError: `not-json`, `bad-operation`, `bad-time`, `client-overlaps`, `client-used-again`. */
export type HistoryErrorCode = 'not-json' | 'bad-operation' | 'bad-time' | 'client-overlaps' | 'client-used-again'

/** The error for a malformed history of operations. `code` says why, `line` where. */
export class HistoryError extends Error {
  readonly code: HistoryErrorCode
  /** The line of the text, from 1 on; undefined where the operations were given as objects. */
  readonly line: number | undefined
  constructor(code: HistoryErrorCode, message: string, line?: number) {
    super(message)
    this.code = code
    this.line = line
  }
  override get name(): string {
    return 'HistoryError'
  }
}

/** Reads a history from JSON lines. Empty lines are skipped. Throws HistoryError. */
export function readHistory(text: string): Operation[] {
  const history: Operation[] = []
  const lineOf = new Map<Operation, number>()
  for (const [at, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue
    const op = checkOperation(parseLine(line, at + 1), `line ${at + 1}`, at + 1)
    history.push(op)
    lineOf.set(op, at + 1)
  }
  checkClients(history, lineOf)
  return history
}

/** Writes a history as JSON lines. Tokens and other bigints become strings. */
export function writeHistory(history: Iterable<Operation>): string {
  let text = ''
  for (const { client, call, return: end, op, key, input, output, status } of history) {
    const line = { client, call, return: end, op, key, input: input ?? null, output: output ?? null, status }
    text += `${JSON.stringify(line, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))}\n`
  }
  return text
}

function parseLine(line: string, number: number): unknown {
  try {
    return JSON.parse(line)
  } catch (error) {
    throw new HistoryError('not-json', `line ${number} is not JSON: ${(error as Error).message}`, number)
  }
}

const isTime = (value: unknown): value is number =>
  typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER

/** Validates the fields and times of an operation. Throws HistoryError. */
export function checkOperation(value: unknown, where: string, line?: number): Operation {
  const wrong = (code: HistoryErrorCode, what: string) => new HistoryError(code, `${where} ${what}`, line)
  if (typeof value !== 'object' || value === null)
    throw wrong('bad-operation', `is not an operation: ${formatValue(value)}`)
  const { client, call, return: end, op, key, status } = value as { [field in keyof Operation]?: unknown }
  if (typeof client !== 'number' && typeof client !== 'string')
    throw wrong('bad-operation', `has the client ${formatValue(client)}: it must be a number or a string`)
  if (typeof op !== 'string')
    throw wrong('bad-operation', `has the op ${formatValue(op)}: it must be a string such as "read"`)
  if (key !== undefined && typeof key !== 'string')
    throw wrong('bad-operation', `has the key ${formatValue(key)}: it must be a string, or left out`)
  if (status !== 'ok' && status !== 'fail' && status !== 'info')
    throw wrong('bad-operation', `has the status ${formatValue(status)}: it must be "ok", "fail" or "info"`)
  if (!isTime(call))
    throw wrong('bad-time', `was called at ${formatValue(call)}: a time is a number up to 2^53, from any origin`)
  if (status === 'ok' && !isTime(end))
    throw wrong('bad-time', `returned at ${formatValue(end)}: a time is a number up to 2^53, from any origin`)
  if (status !== 'info' && isTime(end) && end < call)
    throw wrong('bad-time', `returned at ${end}, before it was called at ${call}`)
  return value as Operation
}

/** Checks that no client has overlapping operations, or continues after an operation of unknown outcome. */
function checkClients(history: readonly Operation[], lineOf: ReadonlyMap<Operation, number>): void {
  const last = new Map<Operation['client'], Operation>()
  for (const op of history.toSorted((a, b) => a.call - b.call)) {
    const before = last.get(op.client)
    last.set(op.client, op)
    if (before === undefined) continue
    const [line, other] = [lineOf.get(op)!, lineOf.get(before)!]
    const who = `line ${line}: client ${op.client}`
    if (before.status === 'info') {
      const why = `does not know what came of its operation on line ${other}, and cannot be used again`
      throw new HistoryError('client-used-again', `${who} ${why}`, line)
    }
    if (before.return !== null && op.call < before.return) {
      const why = `calls at ${op.call}, before its operation on line ${other} returned at ${before.return}`
      throw new HistoryError('client-overlaps', `${who} ${why}`, line)
    }
  }
}
