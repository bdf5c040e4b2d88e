// Validates the options of steps and limits, and has their defaults.
//
// Invariant: a wrong option throws InvalidCall where it is given. Inside a workflow's function, that makes the run
// stuck, with the message as its reason.
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import { checkName, MAX_GROUP_BYTES } from '../store/names.ts'
import type { Limit, StepOptions } from './context.ts'
import { MAX_CONCURRENCY, MAX_PRIORITY } from './limits/limiter-protocol.ts'

export const DEFAULT_ATTEMPTS = 5
export const DEFAULT_DEADLINE_MS = 600_000
/** The longest name of a step, signal or limit. It leaves room for the rest of a key or an idempotency key. */
const MAX_NAME_BYTES = 200

const STEP_OPTIONS = ['undo', 'undoRefused', 'attempts', 'backoff', 'deadline', 'limit']
const LIMIT_OPTIONS = ['name', 'concurrency', 'rate', 'priority', 'group']

const invalid = (what: string, value: unknown, expected: string): InvalidCall =>
  new InvalidCall(`${what} is ${describeValue(value)}; it must be ${expected}`)

/** Returns the name of a step, signal or limit, or throws InvalidCall. */
export function checkLabel(what: string, name: unknown, maxBytes: number = MAX_NAME_BYTES): string {
  if (typeof name !== 'string' || name === '') throw invalid(what, name, 'a string that is not empty')
  return checkName(what, name, maxBytes)
}

/** Returns a number of ms, which may be `Infinity`, or throws InvalidCall. */
export function checkDuration(what: string, ms: unknown): number {
  if (typeof ms === 'number' && ms >= 0) return ms
  throw invalid(what, ms, 'a number of ms, 0 or more')
}

export function checkFunction(what: string, value: unknown): void {
  if (typeof value !== 'function') throw invalid(what, value, 'a function')
}

function checkCount(what: string, count: unknown, max: number): void {
  if (typeof count === 'number' && count >= 1 && count <= max && Math.floor(count) === count) return
  throw invalid(what, count, max >= Number.MAX_SAFE_INTEGER ? 'an integer, 1 or more' : `an integer from 1 to ${max}`)
}

export function checkLimit(what: string, limit: Limit): Limit {
  checkOptions(what, limit, LIMIT_OPTIONS)
  const { name, concurrency, rate, priority = 0, group } = limit
  if (concurrency === undefined && rate === undefined) throw new InvalidCall(`${what} needs concurrency, rate or both`)
  if (name !== undefined) checkLabel(`${what}.name`, name)
  if (group !== undefined) checkLabel(`${what}.group`, group, MAX_GROUP_BYTES)
  if (concurrency !== undefined) checkCount(`${what}.concurrency`, concurrency, MAX_CONCURRENCY)
  if (!(Number.isInteger(priority) && Math.abs(priority) <= MAX_PRIORITY))
    throw invalid(`${what}.priority`, priority, `an integer from -${MAX_PRIORITY} to ${MAX_PRIORITY}`)
  if (rate !== undefined) {
    checkOptions(`${what}.rate`, rate, ['count', 'per'])
    checkCount(`${what}.rate.count`, rate.count, Number.MAX_SAFE_INTEGER)
    if (!(Number.isFinite(rate.per) && rate.per > 0))
      throw invalid(`${what}.rate.per`, rate.per, 'a number of ms above 0')
  }
  return limit
}

export function checkStepOptions(what: string, options: StepOptions<never>): void {
  checkOptions(what, options, STEP_OPTIONS)
  const { undo, undoRefused = false, attempts, backoff, deadline, limit } = options
  if (typeof undoRefused !== 'boolean') throw invalid(`${what}: undoRefused`, undoRefused, 'true or false')
  if (undo !== undefined || undoRefused) checkFunction(`${what}: undo`, undo)
  if (attempts !== undefined) checkCount(`${what}: attempts`, attempts, Infinity)
  if (backoff !== undefined) {
    checkOptions(`${what}: backoff`, backoff, { first: 'ms', longest: 'ms', jitter: 'any' })
    const { jitter = 0 } = backoff
    if (!(typeof jitter === 'number' && jitter >= 0 && jitter <= 1))
      throw invalid(`${what}: backoff.jitter`, jitter, 'a number from 0 to 1')
  }
  if (deadline !== undefined && !(typeof deadline === 'number' && deadline > 0))
    throw invalid(`${what}: deadline`, deadline, 'a number of ms above 0')
  if (limit !== undefined) checkLimit(`${what}: limit`, limit)
}
