// Computes when a reminder is due, and which of its times were missed. Pure: the caller supplies the time.
//
// Invariants:
// - Times are whole ms since 1970. NEVER means that no time is left.
// - A recurring reminder's times follow from its previous due time, so a late call does not shift them.
// - A rule is JSON text, and is a stored format.
import { Cron } from 'croner'
import { checkOptionKeys } from '../core/behaviors/definition.ts'
import { describeValue, InvalidCall, messageOf } from '../core/errors.ts'
import { NEVER } from '../store/contract.ts'

/** How a reminder recurs. */
export type Rule = { readonly every: number } | { readonly cron: string; readonly zone: string }
/**
 * When a reminder is due: `at` a moment, `in` so many ms, `every` so many ms, or by a `cron` pattern in a time `zone`,
 * such as `'Europe/Berlin'`.
 */
export type When = { readonly at: number | Date } | { readonly in: number } | Rule

/** The maximum number of times that one call of a handler gets. */
const MAX_MISSED_TIMES = 1_000
const MAX_CACHED_PATTERNS = 1_000
const KINDS = ['at', 'in', 'every', 'cron'] as const

/** Parsed patterns by zone and text, as parsing costs more than a turn. */
const patterns = new Map<string, Cron>()

/** Returns a reminder's first due time after `now`, and its rule if it recurs. Throws InvalidCall. */
export function firstTime(when: When, now: number): { readonly due: number; readonly rule: string | undefined } {
  checkOptionKeys('remind', when, [...KINDS, 'zone', 'id'])
  if (KINDS.filter(kind => kind in when).length !== 1 || ('zone' in when && !('cron' in when)))
    throw new InvalidCall('remind: pass one of { at }, { in }, { every } and { cron, zone }')
  if ('at' in when) {
    const at = typeof when.at === 'object' && when.at !== null ? Number(when.at) : when.at
    return { due: wholeTime(checked('at', at, -Infinity, 'a Date, or ms since 1970')), rule: undefined }
  }
  if ('in' in when)
    return { due: wholeTime(now + checked('in', when.in, -Infinity, 'a number of ms')), rule: undefined }
  const rule: Rule =
    'cron' in when
      ? { cron: when.cron, zone: when.zone }
      : { every: Math.ceil(checked('every', when.every, 0, 'a number of ms above 0')) }
  const due = nextTime(rule, now)
  // A pattern whose years are over is no mistake: `started` may go on setting it.
  if (due === NEVER && 'cron' in rule && nextTime(rule, 0) === NEVER)
    throw new InvalidCall(`remind: no date fits the cron pattern '${rule.cron}'`)
  return { due, rule: JSON.stringify(rule) }
}

/**
 * Returns the times of a recurring reminder from `due` up to `now`, and the next one. If there are too many, the next
 * one is due at once.
 */
export function timesUpTo(rule: string, due: number, now: number): { times: number[]; next: number } {
  const parsed = JSON.parse(rule) as Rule
  const times = [due]
  let next = nextTime(parsed, due)
  for (; next <= now && times.length < MAX_MISSED_TIMES; next = nextTime(parsed, next)) times.push(next)
  return { times, next }
}

function nextTime(rule: Rule, after: number): number {
  if ('every' in rule) return wholeTime(Math.floor(after) + rule.every)
  const { cron, zone } = rule
  if (typeof zone !== 'string' || zone === '')
    throw new InvalidCall("remind: cron needs a zone, such as 'UTC' or 'Europe/Berlin', as nodes may differ in theirs")
  if (typeof cron !== 'string') throw new InvalidCall(`remind: cron is ${describeValue(cron)}; it must be a string`)
  try {
    const pattern = patternOf(cron, zone)
    // In the hour that a change of the clocks repeats, the next run can be one in the past. That hour counts once.
    for (let from = after; ; from += 60_000) {
      const next = pattern.nextRun(new Date(from))?.getTime() ?? NEVER
      if (next > after) return next
    }
  } catch (error) {
    throw new InvalidCall(`remind: cron '${cron}' in the zone '${zone}': ${messageOf(error)}`)
  }
}

function patternOf(cron: string, zone: string): Cron {
  const key = `${zone} ${cron}`
  let pattern = patterns.get(key)
  if (pattern !== undefined) return pattern
  if (patterns.size >= MAX_CACHED_PATTERNS) patterns.clear()
  patterns.set(key, (pattern = new Cron(cron, { timezone: zone })))
  return pattern
}

function checked(name: string, value: unknown, above: number, expected: string): number {
  if (typeof value === 'number' && Number.isFinite(value) && value > above) return value
  throw new InvalidCall(`remind: ${name} is ${describeValue(value)}; it must be ${expected}`)
}
const wholeTime = (time: number): number => Math.min(NEVER, Math.max(0, Math.ceil(time)))
